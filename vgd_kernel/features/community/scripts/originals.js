// Remembers the objects of a message that passes through Python, as at a delay node of a deployment.
// Python works on copies. Where one comes back unchanged, the message gets the object itself again.
'use strict';
const { types } = require('node:util');
const { digestOf } = require('./contexts');

/** Many messages never come back, so the oldest are forgotten. */
const MAX_BYTES = 32 * 2 ** 20;
const ENTRY_BYTES = 1024;

const away = new Map(); // by message ID, which clones and the parts of a sequence share
let bytes = 0;

const isSharedByClones = value => Buffer.isBuffer(value) || types.isNativeError(value);

const objectsOf = msg =>
  Object.entries(msg).filter(
    ([key, value]) => typeof value === 'object' && value && key !== 'req' && key !== 'res'
  );

/** The IDs are those of the nodes that would get these objects in Node-RED, or clones of them. */
function remember(msg, receivers, ofClones) {
  const parts = objectsOf(msg).map(([key, value]) => ({ key, value, ...digestOf(value) }));
  if (!parts.length) return;
  const size = parts.reduce((sum, part) => sum + part.size, ENTRY_BYTES);
  if (!away.has(msg._msgid)) away.set(msg._msgid, new Set());
  away.get(msg._msgid).add({ parts, receivers, ofClones, size });
  bytes += size;
  for (const [id, entries] of away) {
    if (bytes <= MAX_BYTES) break;
    for (const entry of entries) bytes -= entry.size;
    away.delete(id);
  }
}

/** The most messages with one ID that are compared. */
const MAX_SEARCHED = 100;

/** Return the entry of a message that has reached a node, and the parts that Python left unchanged. */
function find(msg, receiver) {
  const entries = away.get(msg._msgid)?.values().take(MAX_SEARCHED) ?? [];
  let digests, best;
  for (const entry of entries) {
    if (!entry.ofClones.includes(receiver)) continue;
    const isClone = !entry.receivers.includes(receiver);
    digests ??= new Map(objectsOf(msg).map(([key, value]) => [key, digestOf(value).digest]));
    const parts = entry.parts
      .filter(p => !isClone || isSharedByClones(p.value))
      .filter(p => [p.digest, p.latest ?? ''].includes(digests.get(p.key)));
    if (!best || parts.length > best.parts.length) best = { entry, parts };
  }
  return best;
}

function restore(msg, receiver) {
  const { entry, parts } = find(msg, receiver) ?? {};
  if (!entry) return;
  for (const { key, value } of parts) msg[key] = value;
  bytes -= entry.size;
  away.get(msg._msgid).delete(entry);
  if (!away.get(msg._msgid).size) away.delete(msg._msgid);
}

/** Return, by property, the objects of which a Python node has copies. */
function changes(msg, holder) {
  const { entry, parts } = find(msg, holder) ?? {};
  if (!entry) return [];
  away.get(msg._msgid).delete(entry);
  away.get(msg._msgid).add(entry); // an equal message gets the next one
  for (const part of parts) part.latest = digestOf(part.value).digest;
  return parts.map(({ key, value }) => [key, value]);
}

module.exports = { changes, remember, restore };
