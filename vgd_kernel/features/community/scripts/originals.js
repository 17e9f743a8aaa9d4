// Remembers the objects of a message that passes through Python, as at a delay node of a deployment.
// Python works on copies. Where one comes back unchanged, the message gets the object itself again.
'use strict';
const { digestOf } = require('./contexts');

/** Many messages never come back, so the oldest are forgotten. */
const MAX_BYTES = 32 * 2 ** 20;
const ENTRY_BYTES = 1024;

const away = new Map(); // by message ID, which clones and the parts of a sequence share
let bytes = 0;

const objectsOf = msg =>
  Object.entries(msg).filter(
    ([key, value]) => typeof value === 'object' && value && key !== 'req' && key !== 'res'
  );

/** `receivers`: the IDs of the nodes at which the message is expected back. */
function remember(msg, receivers) {
  const parts = objectsOf(msg).map(([key, value]) => ({ key, value, ...digestOf(value) }));
  if (!parts.length) return;
  const size = parts.reduce((sum, part) => sum + part.size, ENTRY_BYTES);
  if (!away.has(msg._msgid)) away.set(msg._msgid, new Set());
  away.get(msg._msgid).add({ parts, receivers, size });
  bytes += size;
  for (const [id, entries] of away) {
    if (bytes <= MAX_BYTES) break;
    for (const entry of entries) bytes -= entry.size;
    away.delete(id);
  }
}

/** The most messages with one ID that are compared. */
const MAX_SEARCHED = 100;

function restore(msg, receiver) {
  const entries = away.get(msg._msgid);
  if (!entries) return;
  const digests = new Map(objectsOf(msg).map(([key, value]) => [key, digestOf(value).digest]));
  const isUnchanged = part => digests.get(part.key) === part.digest;
  const score = ({ parts, receivers }) =>
    parts.filter(isUnchanged).length + (receivers.includes(receiver) ? 0.5 : 0);
  const best = entries
    .values()
    .take(MAX_SEARCHED)
    .reduce((one, other) => (score(other) > score(one) ? other : one));
  for (const { key, value } of best.parts.filter(isUnchanged)) msg[key] = value;
  bytes -= best.size;
  entries.delete(best);
  if (!entries.size) away.delete(msg._msgid);
}

module.exports = { remember, restore };
