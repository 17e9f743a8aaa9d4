// Node-RED's context stores, with values on loan from Python (../../../engine/state/context_loans.py).
//
// Values are real objects here. Python recalls a key when one of its nodes needs it, and gets
// copies of what has changed for its record: the larger a value, the less often. In between,
// changes go to a journal file, which Python reads only if this process dies.
'use strict';
const { hash } = require('node:crypto');
const fs = require('node:fs');
const { inspect, types } = require('node:util');
const border = require('../../../services/nodejs/scripts/border');
const codec = require('../../../services/nodejs/scripts/codec');
const { markRestored } = require('./realms');
const nextTurn = require('./turns');

/** See ../flat_flow.py. Python's scope IDs omit this part. */
const NO_TAB = /:?vgd-no-tab$/;
const ERROR_KEYS = ['name', 'message', 'stack', 'cause'];
const NO_ITEMS = { customInspect: false, depth: 0, maxArrayLength: 0, showHidden: true };
const SAVE_MS = 2000;
/** The interval of Node-RED's own file store. */
const LATEST_SAVE_MS = 30000;
const SAVED_BYTES_PER_MS = 4;
/** Larger values are journaled only while a budget of time lasts. */
const SMALL_BYTES = 512;
const [BUDGET_MS, TIME_SHARE] = [30, 0.0002];
/** After so many writes in quick succession, the journal is written at intervals. */
const [PROMPT_WRITES, BUSY_JOURNAL_MS] = [200, 200];

/** An acknowledgment waits for so many of the `exposed` keys, if they have at most so many bytes. */
const [RECENT_KEYS, RECENT_BYTES] = [16, 4096];

/** Keys that share an object are saved together, unless one that is not due has more bytes. */
const SHARING_BYTES = 65536;

/** Saving a value with more objects blocks the process noticeably. */
const MANY_OBJECTS = 25000;

const stores = new Map();
const unsaved = new Set();
/** Keys with objects, which code that still has them can change without a `get`; newest last. */
const exposed = new Set();
const unjournaled = [];
const identities = new WeakMap();
/** The key in which each object was last seen, and the keys that may have objects in common. */
let holders = new WeakMap();
let sharing = new Set();
/** The keys that had a view of each ArrayBuffer when they were saved. */
const users = new WeakMap();
let journal;
let journalBytes = 0;
let budgetMs = BUDGET_MS;
let budgetAt = 0;
let writes = PROMPT_WRITES;
let writesAt = 0;
let timer;

/** Serializes without lending: a live object is represented by a stable number. */
const probe = new (class extends codec.Packer {
  last = 0;
  lend(value) {
    this.isLive = true;
    if (typeof value === 'symbol' || !this.key) return 0;
    if (!identities.has(value)) identities.set(value, ++this.last);
    return identities.get(value);
  }

  conversions() {
    return [null, null];
  }

  /** Copies are compared without it, because an error that Python made has none. */
  stack(error) {
    return this.key ? super.stack(error) : null;
  }

  value(value, depth) {
    super.value(value, depth);
    if (isObject(value)) this.visit?.(value);
  }

  held(value, depth) {
    this.isLive = true;
    return super.held(value, depth);
  }
})();

const isObject = value => typeof value === 'object' && value !== null;

/** Python stores these without an identity. */
const isAtom = object => types.isDate(object) || Buffer.isBuffer(object);

/** Whether a typed array has only its items. Listing the keys of a long one would be slow. */
function hasOnlyItems(view) {
  if (view.length <= SMALL_BYTES) return Reflect.ownKeys(view).length === view.length;
  return inspect(view, NO_ITEMS) === inspect(view.subarray(), NO_ITEMS);
}

/** Whether an object is nothing but its data. */
function isRestorable(object) {
  if (!Object.isExtensible(object) || !Object.getPrototypeOf(object)) return false;
  if (Buffer.isBuffer(object)) return hasOnlyItems(object); // most are parts of a pool
  if (types.isTypedArray(object))
    return object.byteLength === object.buffer.byteLength && hasOnlyItems(object);
  const keepsKeys = !(types.isDate(object) || types.isSet(object) || types.isRegExp(object));
  return Reflect.ownKeys(object).every(key => {
    const { enumerable, value, writable } = Object.getOwnPropertyDescriptor(object, key);
    if (enumerable) return writable && keepsKeys && typeof key === 'string';
    if (types.isRegExp(object)) return key === 'lastIndex' && !value;
    if (types.isNativeError(object)) return ERROR_KEYS.includes(key);
    return key === 'length' && Array.isArray(object);
  });
}

/** Called for each object of a key that is saved. Most of a large value are examined once. */
function examine(object) {
  const [{ key }, other, isView] = [probe, holders.get(object), types.isTypedArray(object)];
  if (!probe.isLive && (!other || isView || key.size <= RECENT_BYTES))
    key.isExact &&= isRestorable(object);
  if (other !== key) holders.set(object, key);
  if (other && other !== key && !isAtom(object)) sharing.add(other).add(key);
  key.objects++;
  if (types.isDate(object)) {
    if (other?.dates.has(object) && !unsaved.has(other)) key.overlaps(other);
    key.dates.add(object);
  }
  if (!isView) return;
  const { buffer: memory, byteOffset: start, byteLength: size } = object;
  if (!key.spans.has(memory)) key.spans.set(memory, []);
  if (size) key.spans.get(memory).push({ key, object, start, end: start + size });
}

/** Report the views that overlap, because a restart separates them. */
function reportOverlaps(spans) {
  let last;
  for (const span of spans.sort((a, b) => a.start - b.start)) {
    if (span.start < last?.end && (span.object !== last.object || isAtom(span.object)))
      span.key.overlaps(last.key);
    if (!last || span.end > last.end) last = span;
  }
}

function findOverlaps(key) {
  for (const [memory, spans] of key.spans) {
    const others = users.get(memory)?.filter(each => each !== key && each.spans.has(memory)) ?? [];
    users.set(memory, [...others, key]);
    reportOverlaps(spans);
    const current = others.filter(each => !unsaved.has(each)); // an object may merely have moved
    if (current.length) reportOverlaps([...current, key].flatMap(each => each.spans.get(memory)));
  }
}

/** Return a digest of what Python sees of a value, and its size in bytes. */
function digestOf(value, visit) {
  Object.assign(probe, { at: 0, key: undefined, visit });
  probe.frame(value);
  return { digest: hash('sha256', probe.bytes.subarray(0, probe.at)), size: probe.at };
}

/** One top-level key. `isAway`: Python has it, and what is here may be out of date. */
class Key {
  size = 0;
  savedAt = 0;
  changedAt = 0;
  digest = '';
  /** It was added to its scope since the last save. Python must get such keys in that order. */
  isNew = false;
  isJournaled = false;
  isTouched = false;
  isLive = false;
  isExact = true;
  hasWarned = false;
  hasOverlap = false;
  wasLarge = false;
  /** At the last save: its number of objects, its dates, and its parts of each ArrayBuffer. */
  objects = 0;
  dates = new Set();
  spans = new Map();

  constructor(scope, name, isAway) {
    this.scope = scope;
    this.name = name;
    this.isAway = isAway;
  }

  get record() {
    return [...this.scope.place, this.name, this.scope.values[this.name]];
  }

  /** Pack into `probe`; false if the value cannot be. */
  pack(visit) {
    Object.assign(probe, { at: 0, isLive: false, key: this, visit });
    try {
      codec.withSubclasses(() => probe.frame(this.record));
      this.size = probe.at;
      return true;
    } catch (error) {
      if (!this.hasWarned)
        console.error(`The context value "${this.name}" cannot be stored: ${error.message}`);
      this.hasWarned = true;
      this.size = Infinity;
      return false;
    }
  }

  hasChanged(visit) {
    const before = this.digest;
    if (this.pack(visit)) this.digest = hash('sha256', probe.bytes.subarray(0, probe.at));
    this.isLive = probe.isLive;
    return this.digest !== before;
  }

  take() {
    const { place, values } = this.scope;
    let answer;
    do answer = border.ask('context.take', ...place, this.name);
    while (!answer); // Python has yet to use what it has just recalled
    this.isAway = false;
    if (!answer.length) return;
    if (answer[0] === undefined) delete values[this.name];
    else values[this.name] = answer[0];
    this.hasChanged(markRestored);
  }

  overlaps(other) {
    if (other === this) return void (this.isExact = false);
    if (this.hasOverlap && other.hasOverlap) return;
    this.hasOverlap = other.hasOverlap = true;
    border.notify('context.overlap', ...[other, this].map(key => [...key.scope.place, key.name]));
  }

  forgetObjects() {
    this.objects = 0;
    this.dates.clear();
    this.spans.clear();
  }

  moveLast() {
    this.isNew = true;
    this.scope.keys.delete(this.name);
    this.scope.keys.set(this.name, this);
    if (unsaved.delete(this)) unsaved.add(this);
  }

  touch() {
    if (this.isTouched) return;
    this.isTouched = true;
    if (unjournaled.push(this) === 1) scheduleJournal(this.scope.isShared);
    else if (this.scope.isShared) nextTurn(writeJournal);
    unsaved.add(this);
    timer ??= setTimeout(saveDue, SAVE_MS).unref();
  }

  save() {
    const { keys, values, isShared } = this.scope;
    if (unsaved.delete(this)) {
      exposed.delete(this);
      this.changedAt = performance.now();
    }
    this.isJournaled = this.isTouched = false;
    this.savedAt = performance.now();
    const { isExact: wasExact, isNew } = this;
    this.isNew = false;
    if (isNew) this.digest = '';
    this.forgetObjects();
    if (this.hasChanged(examine)) {
      this.changedAt = this.savedAt;
      codec.withSubclasses(() => border.notify('context.save', ...this.record, isNew));
    }
    findOverlaps(this);
    if (this.objects > MANY_OBJECTS && !this.wasLarge) {
      this.wasLarge = true;
      border.notify('context.large', this.scope.place[1], this.name, MANY_OBJECTS);
    }
    if (wasExact && !this.isExact && !this.isLive)
      border.notify('context.inexact', ...this.scope.place, this.name);
    if (isShared) this.isAway = true;
    else if (!this.isAway && !(this.name in values)) keys.delete(this.name);
    if (!this.isAway && isObject(values[this.name])) exposed.add(this);
    else exposed.delete(this);
  }
}

function scheduleJournal(isUrgent) {
  const now = performance.now();
  writes = Math.min(PROMPT_WRITES, writes + (now - writesAt) / BUSY_JOURNAL_MS);
  writesAt = now;
  if (isUrgent || writes >= 1) nextTurn(writeJournal);
  else setTimeout(writeJournal, BUSY_JOURNAL_MS).unref();
  writes = Math.max(-1, writes - 1);
}

function writeJournal() {
  for (const key of unjournaled.splice(0)) {
    if (!key.isTouched) continue;
    key.isTouched = false;
    if (key.scope.isShared) key.save();
    else if (key.size <= SMALL_BYTES) append(key);
    else {
      const now = performance.now();
      budgetMs = Math.min(BUDGET_MS, budgetMs + (now - budgetAt) * TIME_SHARE);
      budgetAt = now;
      if (budgetMs <= 0) continue;
      append(key);
      budgetMs -= performance.now() - now;
    }
  }
}

function append(key) {
  if (!key.pack() || probe.isLive) return;
  key.isJournaled = true;
  journalBytes += fs.writeSync(journal, probe.bytes, 0, probe.at, journalBytes);
}

/** Save some keys and all journaled ones, then truncate the journal. */
function save(keys) {
  for (const key of keys) key.save();
  if (keys.some(key => sharing.has(key))) saveSharing(keys);
  if (!journalBytes) return;
  for (const key of unsaved) if (key.isJournaled) key.save();
  border.flush();
  fs.ftruncateSync(journal, (journalBytes = 0));
}

/** Python stores each key by itself. So it also gets one value with all that share an object. */
function saveSharing(due) {
  const [candidates, all] = [[...sharing], holders];
  if (candidates.some(key => key.size > SHARING_BYTES && !due.includes(key))) return;
  [sharing, holders] = [new Set(), new WeakMap()]; // an object may merely have moved
  for (const key of candidates) key.save();
  holders = all;
  const keys = [...sharing].filter(key => !key.isLive && key.size < Infinity);
  border.notify('context.share', ...keys.map(({ scope, record }) => [scope.id, ...record]));
}

/** Replace the separate copies that an earlier process left with values that share their objects. */
function restoreSharing() {
  for (const [id, store, , name, value] of border.ask('context.sharing')) {
    stores.get(store)?.use(id, name, false);
    const values = stores.get(store)?.memory.data[id];
    if (values?.[name] === undefined) continue;
    const isCurrent = digestOf(values[name]).digest === digestOf(value, markRestored).digest;
    const text = `The context value "${name}" no longer shares objects with other keys.`;
    if (isCurrent) values[name] = value;
    else border.notify('log', '', 'warn', text);
  }
}

/** The larger a value is, and the longer it has not changed, the less often it is compared. */
function saveDue() {
  const now = performance.now();
  const pauseMs = key =>
    Math.max(key.size / SAVED_BYTES_PER_MS, unsaved.has(key) ? 0 : key.savedAt - key.changedAt);
  const isDue = key => key.isNew || now - key.savedAt >= Math.min(LATEST_SAVE_MS, pauseMs(key));
  save([...new Set([...unsaved, ...exposed])].filter(isDue));
  timer = unsaved.size + exposed.size ? timer.refresh() : undefined;
}

function saveChanged() {
  const isRecent = key => key.size <= RECENT_BYTES && !unsaved.has(key);
  save([...unsaved, ...[...exposed].slice(-RECENT_KEYS).filter(isRecent)]);
}

/** Node-RED's memory store, which fetches a key before it is used. */
function createStore(name, memory, { normalisePropertyExpression }) {
  const scopes = new Map();
  const lent = new Map(); // the same by Python's ids

  function open(id) {
    const place = [name, id.replace(NO_TAB, '')];
    const names = border.ask('context.open', ...place);
    const values = (memory.data[id] = Object.create(null));
    const scope = { id, place, values, keys: new Map(), isShared: !names };
    for (const each of names ?? []) {
      scope.keys.set(each, new Key(scope, each, true));
      values[each] = undefined; // keeps its place in the order of keys
    }
    scopes.set(id, scope);
    lent.set(place[1], scope);
    return scope;
  }

  function rootOf(path) {
    try {
      return /^\w+(?=$|[.[])/.exec(path)?.[0] ?? String(normalisePropertyExpression(path)[0]);
    } catch {
      return path; // the store reports it
    }
  }

  function use(id, path, isSet) {
    if (Array.isArray(path)) return path.forEach(each => use(id, each, isSet));
    const scope = scopes.get(id) ?? open(id);
    const root = rootOf(path);
    let key = scope.keys.get(root);
    if (!key && !isSet && !scope.isShared) return;
    if (!key) scope.keys.set(root, (key = new Key(scope, root, scope.isShared)));
    if (key.isAway) key.take();
    if (isSet && !scope.isShared && !(root in scope.values)) key.moveLast();
    if (isSet || scope.isShared || isObject(scope.values[root])) key.touch();
  }

  const nothing = async () => {};
  stores.set(name, { scopes, lent, memory, use });
  return {
    open: nothing,
    close: nothing,
    delete: nothing,
    clean: async () => dropRemoved(),
    get: (id, path, callback) => (use(id, path, false), memory.get(id, path, callback)),
    set: (id, path, value, callback) => (
      use(id, path, true),
      memory.set(id, path, value, callback)
    ),
    keys(id, callback) {
      const { place, keys, isShared } = scopes.get(id) ?? open(id);
      const hasAway = isShared || [...keys.values()].some(key => key.isAway);
      const isAway = each => keys.get(each)?.isAway ?? isShared;
      const away = new Set(hasAway ? border.ask('context.keys', ...place).filter(isAway) : []);
      const here = memory.keys(id).filter(each => !isAway(each) || away.has(each));
      const all = [...new Set(isShared ? [...away, ...here] : [...here, ...away])];
      return callback ? callback(null, all) : all;
    }
  };
}

const removed = [];

/** Forget the scopes that Python has removed, now that their nodes have closed. */
function dropRemoved() {
  for (const [name, id] of removed.splice(0)) {
    const { scopes, lent, memory } = stores.get(name);
    const scope = lent.get(id);
    save([...unsaved].filter(key => key.scope === scope));
    for (const key of scope.keys.values()) {
      exposed.delete(key);
      key.forgetObjects();
    }
    lent.delete(id);
    scopes.delete(scope.id);
    delete memory.data[scope.id];
  }
}

/** The keys that may have changed: an object's owner needs no `get` to change it. */
const doubtful = ({ keys, values }) =>
  [...keys.values()].filter(key => !key.isAway && (unsaved.has(key) || isObject(values[key.name])));

function saveAll() {
  save([...stores.values()].flatMap(({ scopes }) => [...scopes.values()].flatMap(doubtful)));
}

/** Hand a key over to Python. Without a key, only save the changes of one scope or of all. */
function recall(store, id, name) {
  const scope = stores.get(store)?.lent.get(id);
  if (store === undefined) saveAll();
  else if (scope && name === undefined) save(doubtful(scope));
  else if (scope) {
    const key = scope.keys.get(name);
    if (!key || key.isNew || !(name in scope.values))
      for (const each of unsaved) if (each.isNew && each.scope === scope) each.save();
    if (scope.keys.has(name)) save([Object.assign(key, { isAway: true })]);
    else scope.keys.set(name, new Key(scope, name, true));
  }
}

/** Put Python's stores and its seed of the global context into Node-RED's settings. */
function configure(settings, fromRuntime, journalFile) {
  const [names, seed] = border.ask('context.stores');
  const memory = fromRuntime('@node-red/runtime/lib/nodes/context/memory');
  const { util } = fromRuntime('@node-red/util');
  journal = fs.openSync(journalFile, 'w');
  settings.functionGlobalContext = { ...seed, ...settings.functionGlobalContext };
  settings.contextStorage = Object.fromEntries(
    names.map(name => [name, { module: () => createStore(name, memory(), util) }])
  );
}

module.exports = {
  configure,
  digestOf,
  isRestorable,
  recall,
  restoreSharing,
  remove: (...place) => removed.push(place),
  saveAll,
  writeJournal,
  saveChanged
};
