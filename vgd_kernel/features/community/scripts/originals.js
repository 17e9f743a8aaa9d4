// Remembers the objects of a message that passes through Python, as at a delay node of a deployment.
// Python works on copies. Where one comes back unchanged, the message gets the object itself again.
'use strict';
const border = require('../../../services/nodejs/scripts/border');
const { digestOf, isRestorable } = require('./contexts');
const { clone } = require('./core');

/** Many messages never come back, so the oldest are forgotten. */
const MAX_BYTES = 32 * 2 ** 20;
const [ENTRY_BYTES, REQUEST_BYTES] = [1024, 8192];

/** The nodes that send the very message that they hold. */
const HOLDERS = new Set(['batch', 'delay', 'sort']);
const STORING = new Set([...HOLDERS, 'join', 'trigger']);
const COPIED_NAMES = new Set(['length', 'message', 'name', 'size']);
const COPY_FIRST = 'If it needs that, put the value in a plain property first.';
const ONLY_DATA =
  'It saves only the data of messages. Getters, freezing, offsets of views, and properties added ' +
  'to dates or buffers are lost in a join or at a restart. Send plain objects instead.';

const away = new Map(); // by message ID, which clones and the parts of a sequence share
let bytes = 0;

const dataOf = msg => ({ ...msg, req: undefined, res: undefined });

const objectsOf = msg =>
  Object.entries(dataOf(msg)).filter(([, value]) => typeof value === 'object' && value);

const partsOf = (msg, visit) =>
  objectsOf(msg).map(([key, value]) => ({ key, value, ...digestOf(value, visit) }));

const changedKeys = (now, sent) =>
  Object.keys({ ...now, ...sent }).filter(key => !Object.is(now[key], sent[key]));

/** Whether a property is a method, or is inherited and so missing from Python's copy. */
const isHidden = (object, name) =>
  Object.hasOwn(object, name)
    ? typeof object[name] === 'function'
    : name in object && !COPIED_NAMES.has(name);

const isMoreThanData = object =>
  !Object.getOwnPropertySymbols(object).length &&
  Object.getPrototypeOf(object) &&
  !isRestorable(object);

function warnOnce(node, text) {
  if (!(node.losses ??= new Set()).has(text)) border.notify('log', node.id, 'warn', text);
  node.losses.add(text);
}

/** Return a visitor that warns if a node reads by these names, or stores, what a copy lacks. */
const lossCheck = (node, names) => object => {
  const name = names.find(each => isHidden(object, each));
  if (name)
    warnOnce(
      node,
      `It gets copies, which lack the method or inherited property "${name}". ${COPY_FIRST}`
    );
  if (STORING.has(node.type) && !node.losses?.has(ONLY_DATA) && isMoreThanData(object))
    warnOnce(node, ONLY_DATA);
};

/** The routes name the nodes that in Node-RED get its objects, clones of them, or the message. */
function remember(msg, routes, visit) {
  const { receivers, ofClones } = routes;
  const parts = partsOf(msg, visit);
  const sent = dataOf(msg);
  visit?.(sent);
  const clones = ofClones.length > receivers.length && parts.length ? clone(sent) : undefined;
  let size = parts.reduce((sum, part) => sum + part.size, msg.req ? REQUEST_BYTES : ENTRY_BYTES);
  for (const value of Object.values(sent)) size += typeof value === 'string' ? value.length : 0;
  if (!away.has(msg._msgid)) away.set(msg._msgid, new Set());
  away.get(msg._msgid).add({ original: msg, sent, clones, parts, ...routes, size });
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
      .map(p => (isClone ? { ...p, value: entry.clones[p.key] } : p)) // which share buffers
      .filter(p => [p.digest, p.latest ?? ''].includes(digests.get(p.key)));
    const scalars = Object.keys(entry.sent).filter(key => Object.is(entry.sent[key], msg[key]));
    const score = parts.length + scalars.length;
    if (!best || score > best.score) best = { entry, parts, score };
  }
  return best;
}

/** Return the original with Python's changes, or else the copy with the original's parts. */
function restore(msg, receiver) {
  const { entry, parts } = find(msg, receiver) ?? {};
  if (!entry) return msg;
  for (const { key, value } of parts) msg[key] = value;
  bytes -= entry.size;
  away.get(msg._msgid).delete(entry);
  if (!away.get(msg._msgid).size) away.delete(msg._msgid);
  const [now, { sent }] = [dataOf(msg), entry];
  const changed = changedKeys(now, sent);
  const route = changed.length ? entry.inPlace : entry.receivers;
  const original = route.includes(receiver) && entry.original;
  if (!original) return msg;
  for (const key of changed)
    if (Object.hasOwn(now, key)) original[key] = now[key];
    else delete original[key];
  return original;
}

/** Return the current properties of a message that Python has a copy of; deleted ones are undefined. */
function changes(msg, holder, type) {
  const { entry, parts } = find(msg, holder) ?? {};
  if (!entry) return [];
  away.get(msg._msgid).delete(entry);
  away.get(msg._msgid).add(entry); // an equal message gets the next one
  for (const part of parts) part.latest = digestOf(part.value).digest;
  const current = new Map(parts.map(({ key, value }) => [key, value]));
  if (HOLDERS.has(type) && entry.inPlace.includes(holder)) {
    const now = dataOf(entry.original);
    for (const key of changedKeys(now, entry.sent)) {
      current.set(key, now[key]);
      entry.parts = [...entry.parts.filter(p => p.key !== key), ...partsOf({ [key]: now[key] })];
    }
    entry.sent = now;
  }
  return [...current];
}

module.exports = { changes, lossCheck, remember, restore };
