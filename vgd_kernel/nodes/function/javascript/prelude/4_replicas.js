// This engine's replicas of context values, and their change reports to the host; see mirror.py. A
// place is one scope of one store; a slot describes one top-level value of a place.

const LARGE = 200; // as in replicas.py
const USED = 1,
  SET = 2,
  REPLACED = 3;
const places = new Map();
let usedSlots = new Set(), // in this turn
  reportedSlots = [], // in this call, whose result the host may never get
  lastUpdate = 0;

const isObject = value => value !== null && typeof value === 'object';
const crossing = value =>
  value === undefined ? '{"$vgd":"u"}' : (JSON.stringify(plainly(value)) ?? 'null');
// Whether a value loses something on its way to the host: a Map, a function, a hole.
function loses(value, seen = new Set()) {
  if (!isObject(value)) return ['function', 'symbol', 'bigint'].includes(typeof value);
  if (seen.has(value)) return false;
  seen.add(value);
  if (isSparse(value)) return true;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++)
      if (!plain(value[i]) && loses(value[i], seen)) return true;
    return isIrregular(value) || isSubclassed(value);
  }
  if (isPlain(value)) return Object.values(value).some(item => !plain(item) && loses(item, seen));
  if (isSubclassed(value)) return true;
  if (isDate(value)) return isOddDate(value);
  return !(value instanceof Buffer || value instanceof HostObject);
}
const lossOf = value => (isMap(value) || isSet(value) ? 'collection' : loses(value));

function placeOf([number, mayLead]) {
  if (!places.has(number))
    // An engine that is discarded when a promise loops must not hold the only copy.
    places.set(number, { number, mayLead: mayLead && !mayBeLost, values: {}, slots: new Map() });
  return places.get(number);
}
function slotOf(place, key) {
  let slot = place.slots.get(key);
  if (slot === undefined) {
    slot = {
      place,
      key,
      text: null, // of the host's copy, if known
      saved: 'null', // the last whole text that both sides had
      leads: false, // changes stay here until the host fetches them
      use: 0, // since the last report or, where it leads, the last fetch
      announced: 0, // the use that the host knows of
      isShared: false, // another engine has it too
      isFaithful: true, // the host's copy has no types that JavaScript lacks
      isPatchable: true,
      wasDeleted: false,
      journal: null,
      version: null, // this and the rest: see 4_sharing.js
      captured: null,
      suspects: null,
      isLinked: false
    };
    place.slots.set(key, slot);
  }
  return slot;
}
const valueIn = slot => slot.place.values[slot.key];

// Chooses how changes are found from now on, given that both sides have the same value.
function agree(slot, text) {
  const value = valueIn(slot),
    isLarge = isObject(value) && text.length > LARGE;
  indexSlot(slot);
  slot.suspects = null;
  slot.text = slot.saved = text;
  slot.use = slot.announced = 0;
  slot.leads = isLarge && slot.place.mayLead && slot.isFaithful && !slot.isShared;
  const hasJournal =
    isLarge && !slot.leads && slot.isPatchable && isWide(value) && !text.includes('"$vgd":"r"');
  if (!hasJournal) slot.journal = null;
  else if (slot.journal?.root === value) slot.journal.reset();
  else slot.journal = new Journal(slot, value);
}
function use(slot, how) {
  if (how > slot.use) slot.use = how;
  if (slot.leads && slot.use <= slot.announced) return;
  usedSlots.add(slot);
  sidecar?.stir();
}

// Code may keep an object and change it in a later turn, so the latest ones are checked again.
const RECENT = 8;
function remember(self, slot, visit) {
  if (!self.spec.retains) return;
  const { recent } = self;
  if (visit) recent.delete(slot);
  recent.set(visit ?? slot, slot);
  if (recent.size > RECENT) recent.delete(recent.keys().next().value);
}
function useRecent(self) {
  for (const [visit, slot] of self.recent)
    if (slot.place.slots.get(slot.key) !== slot) self.recent.delete(visit);
    else if (visit !== slot) visit.resume();
    else {
      if (slot.journal) slot.journal.needsWhole = true; // the code has the object, not a proxy
      use(slot, USED);
    }
}

// Returns a top-level object for code that may change it.
function checkOut(self, place, key) {
  const slot = slotOf(place, key);
  lastSlots[lastSlotCount++ & 15] = slot;
  use(slot, USED);
  useLinked(slot);
  const visit = slot.journal?.visit(self);
  remember(self, slot, visit);
  return visit ? visit.root : place.values[key];
}
function assign(self, place, key, input) {
  const slot = slotOf(place, key),
    view = isObject(input) ? views.get(input) : undefined,
    value = view ? view.raw : input;
  if (view && view.visit.journal === slot.journal && value === valueIn(slot)) {
    view.visit.resume();
    return;
  }
  const how = value === valueIn(slot) ? SET : REPLACED;
  // The host must get new keys in the order in which they were added.
  if (!Object.hasOwn(place.values, key) && usedSlots.delete(slot)) usedSlots.add(slot);
  if (value === undefined) {
    delete place.values[key];
    slot.wasDeleted = true;
  } else place.values[key] = value;
  slot.journal = null;
  if (isObject(value)) {
    lastSlots[lastSlotCount++ & 15] = slot;
    remember(self, slot);
  } else slot.leads = false;
  if (how === REPLACED && (slot.leads || plain(value))) indexSlot(slot, INDEXED_ON_SET);
  use(slot, how);
}

function reportSlot(slot, changes) {
  const { place, key, journal } = slot,
    value = valueIn(slot),
    addChange = (...change) => changes.push([place.number, key, ...change]);
  if (slot.leads) {
    slot.announced = slot.use;
    return addChange('ahead', slot.use >= SET, slot.use === REPLACED);
  }
  if (slot.wasDeleted) addChange('delete');
  if (!Object.hasOwn(place.values, key)) return place.slots.delete(key);
  if (slot.wasDeleted) slot.isLinked = false;
  slot.wasDeleted = false;
  if (plain(value)) {
    if (slot.use >= SET) addChange('scalar', value);
    slot.use = 0;
    return;
  }
  const patches = journal?.takePatches();
  if (patches) {
    if (patches.length) {
      slot.text = null;
      addChange('patch', patches, journal.isLossy);
    }
    journal.isLossy = false;
    return;
  }
  const text = crossing(value);
  if (slot.use >= SET || text !== slot.text)
    addChange(slot.use >= SET ? 'set' : 'changed', text, lossOf(value));
  agree(slot, text);
}
// Returns the changes to the values that this turn used.
function takeChanges() {
  const changes = [];
  storeChangedSeeds();
  if (watched.size) outcomeOf(useChangedShared);
  const replaced = [];
  for (const slot of usedSlots) {
    if (slot.place.slots.get(slot.key) !== slot) continue;
    if (!sidecar) reportedSlots.push(slot);
    if (slot.use === REPLACED && !plain(valueIn(slot))) replaced.push(slot);
    try {
      reportSlot(slot, changes);
    } catch (error) {
      const message = `The context value "${slot.key}" cannot be stored: ${error}`;
      current().op('e', null, { message }, {});
    }
  }
  for (const slot of replaced) linkUsedWith(slot, slotsOfTurn());
  for (const { place, key } of newlyLinked.splice(0)) changes.push([place.number, key, 'linked']);
  usedSlots = new Set();
  return changes;
}
// The sidecar sends changes immediately instead of with the effects, because the host must have
// them before it answers the next request.
function storeChanges() {
  const changes = usedSlots.size || usedSeeds.size || watched.size ? takeChanges() : [];
  turnStart = lastSlotCount;
  if (!changes.length) return;
  if (sidecar) sidecar.notify(JSON.stringify(['changes', [changes]]));
  else written.unshift(JSON.stringify(['', 'c', changes]));
}
// In the sidecar, each node requests updates once per call or callback.
function refresh(self) {
  if (!sidecar?.lacksContexts(self)) return;
  const open = [...usedSlots].map(slot => [slot, slot.journal && [...slot.journal.visits]]);
  storeChanges();
  for (const [slot, visits] of open) {
    // their code may still be running
    if (!isObject(valueIn(slot))) continue;
    use(slot, USED);
    useLinked(slot);
    if (!visits && slot.journal) slot.journal.needsWhole = true;
    for (const visit of visits ?? []) slot.journal?.visits.add(visit);
  }
  applyUpdates(JSON.parse(askHost('contexts', self.key)));
}

// -- after the host has stopped a call -------------------------------------------------------
const lastSlots = [];
let lastSlotCount = 0,
  turnStart = 0;
const slotsOfTurn = () =>
  lastSlots.filter((_, index) => ((lastSlotCount - 1 - index) & 15) < lastSlotCount - turnStart);
function recoverContexts(self, retainedBytes) {
  for (const slot of retainedBytes ? new Set([...lastSlots, ...usedSlots]) : []) {
    const limit = retainedBytes / 8 + 8 * slot.saved.length;
    if (!exceeds(valueIn(slot), limit)) continue;
    const { place, key } = slot;
    if (slot.journal) {
      // The host has all earlier patches, and sends its copy again.
      delete place.values[key];
      slot.journal = null;
      usedSlots.delete(slot);
      reportedSlots = reportedSlots.filter(other => other !== slot);
      written.unshift(JSON.stringify(['', 'c', [[place.number, key, 'lost']]]));
    } else {
      place.values[key] = pruned(valueIn(slot), receive(slot.saved), limit);
      usedSlots.add(slot);
    }
    const advice = 'exhausted the memory, so its most recently added entries were removed.';
    self?.op('l', 'error', `The context value "${slot.key}" ${advice}`);
  }
  for (const slot of new Set([...reportedSlots, ...usedSlots])) {
    const isWhole = !slot.leads || slot.use === 0;
    if (!slot.place.slots.has(slot.key)) slot.place.slots.set(slot.key, slot);
    if (isWhole) Object.assign(slot, { leads: false, use: SET, journal: null });
    usedSlots.add(slot);
  }
}
// Whether a value takes more than roughly so many bytes.
function exceeds(value, bytes) {
  const seen = new Set();
  for (const waiting = [value]; waiting.length && bytes >= 0;) {
    const item = waiting.pop();
    if (typeof item === 'string') bytes -= item.length;
    else if (ArrayBuffer.isView(item) || isArrayBuffer(item)) bytes -= item.byteLength;
    else if (isObject(item) && !seen.has(item) && !isOpaque(item)) {
      seen.add(item);
      const isIterable = (Array.isArray(item) && !isSparse(item)) || isMap(item) || isSet(item);
      bytes -= 16;
      for (const inner of isIterable ? item.values() : Object.values(item))
        if ((bytes -= 16) < 0) break;
        else waiting.push(inner);
    }
  }
  return bytes < 0;
}
// Returns a value without the entries that its overgrown containers lacked when it was last saved.
function pruned(value, saved, limit) {
  if (!isContainer(value) || !isObject(saved)) return saved ?? null;
  for (const key of Object.keys(saved))
    if (exceeds(childOf(value, key), limit))
      putChild(value, key, pruned(childOf(value, key), saved[key], limit));
  if (!exceeds(value, limit)) return value;
  if (Array.isArray(value)) value.length = Math.min(value.length, saved.length ?? 0);
  else
    for (const key of isMap(value) ? value.keys() : Object.keys(value))
      if (!Object.hasOwn(saved, key)) deleteChild(value, key);
  return exceeds(value, limit) ? saved : value;
}

// -- what the host sends and asks ------------------------------------------------------------
// The host sees a Map as an object, whose keys are strings.
const isContainer = value =>
  isObject(value) && (Array.isArray(value) || isPlain(value) || isMap(value));
const keyIn = (map, key) =>
  [key, String(key), Number(key)].find(each => map.has(each) && `${each}` === `${key}`) ?? key;
const childOf = (parent, key) =>
  rawOf(
    isMap(parent)
      ? parent.get(keyIn(parent, key))
      : Object.hasOwn(parent, key)
        ? parent[key]
        : undefined
  );
function putChild(parent, key, value) {
  if (isMap(parent)) parent.set(keyIn(parent, key), value);
  else if (key !== '__proto__') parent[key] = value;
}
const deleteChild = (parent, key) =>
  isMap(parent) ? parent.delete(keyIn(parent, key)) : delete parent[key];

function applyPatch(slot, [kind, path, ...rest]) {
  if (kind === 'assign') {
    slot.journal = null;
    return void outcomeOf(() => setAt(slot.place.values, [slot.key, ...path], rest[0]));
  }
  const keys = [slot.key, ...path],
    last = kind === 'splice' ? undefined : keys.pop(),
    parents = [];
  let parent = slot.place.values;
  for (const key of keys) {
    let child = childOf(parent, key);
    if (child === undefined && kind === 'delete') return;
    if (!isObject(child)) putChild(parent, key, (child = {}));
    else if (isSet(child)) putChild(parent, key, (child = [...child]));
    else if (!Object.isExtensible(child)) putChild(parent, key, (child = clone(child)));
    parents.push((parent = child));
  }
  if (kind === 'splice') parent.splice(rest[0], rest[1], ...rest[2]);
  else if (kind === 'delete') deleteChild(parent, last);
  else putChild(parent, last, rest[0]);
  for (const each of parents) slot.journal?.rebase(each);
}
function moveLast(values, key) {
  const value = values[key];
  if (Object.hasOwn(values, key) && delete values[key]) values[key] = value;
}
function applyUpdate(number, key, kind, content, isFaithful, isPatchable) {
  if (kind === 'seed') return Object.assign(nodes.get(key)?.seed ?? {}, receive(content));
  if (kind === 'close') return places.delete(number);
  const place = places.get(number);
  if (place === undefined || key === '__proto__') return;
  if (kind === 'order') return content.forEach(each => moveLast(place.values, each));
  if (kind === 'delete') return delete place.values[key] && place.slots.delete(key);
  const slot = slotOf(place, key);
  slot.isFaithful = isFaithful;
  if (kind === 'patch') {
    for (const text of content) for (const patch of receive(text)) applyPatch(slot, patch);
    slot.text = null;
    if (slot.leads ? !isFaithful && !slot.use : !slot.journal) agree(slot, crossing(valueIn(slot)));
    return;
  }
  const value = receive(content),
    text = crossing(value),
    old = valueIn(slot);
  // Keep a Map while the host's value still equals its serialized form.
  const known = slot.use ? null : slot.text;
  const isCopy =
    !plain(old) && !content.includes('"$vgd":"k"') && (known ?? crossing(old)) === text;
  if (!isCopy || !loses(old)) place.values[key] = value;
  slot.isPatchable = isPatchable;
  agree(slot, text);
}
function applyUpdates(updates) {
  for (const [serial, ...update] of updates)
    if (serial > lastUpdate) {
      applyUpdate(...update);
      lastUpdate = serial;
    }
}

// A scalar that the host has read twice comes with the next results, which saves it a call.
const PREFETCHES = 4,
  PREFETCH_CALLS = 64;
const prefetches = new Map();
let lastReads = [];
function noteRead(slot, path) {
  const name = JSON.stringify([slot.place.number, slot.key, ...path]);
  if (!lastReads.includes(name)) lastReads = [name, ...lastReads.slice(0, PREFETCHES - 1)];
  else if (prefetches.size < PREFETCHES)
    prefetches.set(name, { slot, path, calls: PREFETCH_CALLS });
}
function prefetch() {
  for (const [name, each] of prefetches) {
    let value = valueIn(each.slot);
    for (const key of each.path)
      value =
        isContainer(value) && !isMap(value)
          ? Object.getOwnPropertyDescriptor(value, key)?.value
          : undefined;
    if (!each.calls-- || value === undefined || !plain(value) || value?.length > LARGE)
      prefetches.delete(name);
    else written.push(`["","v",${name},${JSON.stringify(JSON.stringify(value))}]`);
  }
}

const REQUESTS = {
  read(slot, path) {
    let value = valueIn(slot);
    for (const key of path) {
      if (value === undefined || value === null) return crossing(undefined);
      if (key === 'size' && (isMap(value) || isSet(value))) value = rawOf(value).size;
      else if (isContainer(value)) value = childOf(value, key);
      else return null;
    }
    if (plain(value)) noteRead(slot, path);
    return crossing(typeof value === 'function' ? undefined : value);
  },
  write(slot, path, text, expected) {
    let value = valueIn(slot);
    for (const key of path) {
      if (value === undefined) {
        if (typeof key !== 'string') return false;
        continue;
      }
      if (!(expected ? isObject(value) : isContainer(value))) return false;
      if (Array.isArray(value) && !(key >= 0 && key < value.length)) return false;
      value = childOf(isSet(value) ? [...value] : value, key);
    }
    if (expected && crossing(value) !== crossing(receive(expected))) return false;
    if (path.length) applyPatch(slot, text ? ['set', path, receive(text)] : ['delete', path]);
    slot.text = null;
    return true;
  },
  fetch(slot, toShare) {
    const value = valueIn(slot),
      isSimple = simple(value, new Set()),
      text = isSimple ? JSON.stringify(value) : crossing(value),
      isSet = slot.announced >= SET;
    const answer = [isSet || text !== slot.text ? text : null, isSet, !isSimple && lossOf(value)];
    slot.isShared ||= toShare;
    agree(slot, text);
    return answer;
  },
  exact: slot => JSON.stringify(exactly(valueIn(slot))) ?? 'null'
};
// A request begins with "?", or with "!" when the answer to the first attempt was lost.
function answerRequest(text) {
  const [[kind, number, key, ...rest], updates] = JSON.parse(text.slice(1));
  try {
    applyUpdates(updates);
    const slot = slotOf(places.get(number), key);
    if (slot.announced === REPLACED) slot.use = slot.announced = SET; // the host may keep a part
    if (text[0] === '!') slot.text = null;
    return JSON.stringify([REQUESTS[kind](slot, ...rest), '']);
  } catch (error) {
    return JSON.stringify([null, String(error)]);
  }
}
