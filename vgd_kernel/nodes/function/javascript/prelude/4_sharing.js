// Finds the context values that code can change through another key: those that contain the same
// object, and those that a stored function may have in its closure.

const INDEXED_OBJECTS = 20_000, // of a value that has just been converted
  INDEXED_ON_SET = 32;
const containing = new WeakMap(); // an object to the versions that it was found in
const newlyLinked = [];
const watched = new Map(); // a shared object to its text and the slots whose journals would miss it

// The value of a slot, until it is indexed again.
class Version {
  constructor(slot) {
    this.slot = slot;
    this.alone = [this];
    this.shared = null; // by version, the objects that both contain
    this.hasFunctions = false;
  }
  get isCurrent() {
    return this.slot.version === this && isStored(this.slot);
  }
  index(root, budget = INDEXED_OBJECTS) {
    const waiting = [root];
    for (let i = 0; i < waiting.length; i++) {
      if (typeof waiting[i] === 'function') this.hasFunctions = true;
      if (leaf(waiting[i]) || ArrayBuffer.isView(waiting[i])) continue;
      const item = rawOf(waiting[i]);
      if (!this.add(item) && i) continue;
      const isIterable = (Array.isArray(item) && !isSparse(item)) || isMap(item) || isSet(item);
      for (const inner of isIterable ? item.values() : Object.values(item)) {
        if (waiting.length >= budget) break;
        if (!plain(inner)) waiting.push(inner);
      }
    }
  }
  // Returns false if the object is known to be in it.
  add(item) {
    const known = containing.get(item);
    if (known?.includes(this)) return false;
    const others = known?.filter(other => other.isCurrent).slice(-RECENT);
    containing.set(item, others?.length ? [...others, this] : this.alone);
    for (const other of others ?? []) {
      this.share(other, item);
      other.share(this, item);
    }
    return true;
  }
  share(other, item) {
    this.shared ??= new Map();
    if (!this.shared.has(other)) this.shared.set(other, []);
    this.shared.get(other).push(item);
    markLinked(other.slot);
  }
}
const isStored = slot => slot.place.slots.get(slot.key) === slot;
function markLinked(slot) {
  if (!slot.isLinked) newlyLinked.push(slot);
  slot.isLinked = true;
}
function indexSlot(slot, budget) {
  const { version } = slot;
  if (version?.shared) for (const other of version.shared.keys()) other.shared.delete(version);
  slot.version = plain(valueIn(slot)) ? null : new Version(slot);
  slot.version?.index(valueIn(slot), budget);
}

// Links a new value to those used with it, where an index cannot tell: closures are invisible, and
// the entries that a leading value has gained are indexed only when the host fetches it.
function linkUsedWith(slot, others) {
  slot.captured = null;
  for (const other of others) {
    if (other === slot) continue;
    if (slot.version?.hasFunctions) {
      (slot.captured ??= new Set()).add(other);
      markLinked(other);
    }
    if (other.leads && slot.version && (other.suspects ??= new Set()).size < RECENT) {
      other.suspects.add(slot);
      markLinked(slot);
    }
  }
}

// Makes this turn check the values that code can reach from one.
function useLinked({ version, captured, suspects }) {
  if (captured || suspects)
    for (const slot of [...(captured ?? []), ...(suspects ?? [])])
      if (!slot.journal && isObject(valueIn(slot))) use(slot, USED);
  if (!version?.shared) return;
  for (const [{ slot, isCurrent }, items] of version.shared)
    if (!isCurrent) continue;
    else if (!slot.journal) use(slot, USED);
    else
      for (const item of items) {
        if (!watched.has(item)) watched.set(item, { text: crossing(item), slots: new Set() });
        watched.get(item).slots.add(slot);
      }
}
function useChangedShared() {
  const all = [...watched];
  watched.clear();
  for (const [item, { text, slots }] of all)
    for (const slot of crossing(item) === text ? [] : slots) {
      if (slot.journal?.compares(item)) continue;
      if (slot.journal) slot.journal.needsWhole = true;
      use(slot, USED);
    }
}
