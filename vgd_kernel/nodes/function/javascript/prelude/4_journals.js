// Finds the changes in a large context value without looking at all of it, where the host must
// have them after every turn. Code gets proxies of the wide containers only, which record writes.
// Their entries are ordinary objects, and are compared at the end of the turn that received them.

const WIDE_BYTES = 1500;
const MOST_PATCHES = 1000;
const wide = new WeakSet();
function isWide(value) {
  if (!isContainer(value) || !Object.isExtensible(value) || requests.has(value)) return false;
  if (wide.has(value)) return true;
  if (isMap(value) && Object.getPrototypeOf(value).constructor.name !== 'Map') return false;
  return exceeds(value, WIDE_BYTES) && !!wide.add(value);
}
const isKey = key => typeof key === 'string' || Number.isSafeInteger(key);

// The changes of one top-level value.
class Journal {
  constructor(slot, root) {
    Object.assign(this, { slot, root, isLossy: false, epoch: 0 });
    this.entries = new WeakMap(); // the text that the host has of an entry
    this.reset();
  }
  reset() {
    Object.assign(this, { patches: [], visits: new Set(), current: null, needsWhole: false });
    this.epoch++;
  }
  visit(self) {
    if (self.spec.clones) return void (this.needsWhole = true); // V8's serializer rejects proxies
    this.visits.add((this.current ??= new Visit(this, self)));
    return this.current;
  }
  compares(entry) {
    const parts = [...this.visits].flatMap(visit => [...visit.parts.values()]);
    return parts.some(part => !part.proxy && count(part.raw, new Map()).has(entry));
  }
  rebase(entry) {
    const known = this.entries.get(entry);
    if (known) known.text = crossing(entry);
  }
  // `rest` follows the path in the patch; `value` is what it carries.
  record(kind, path, rest = '', value = null) {
    if (path === null || this.needsWhole) return;
    if (this.patches.length >= MOST_PATCHES || !path.every(isKey) || rest.includes('"$vgd":"r"'))
      this.needsWhole = true;
    else {
      this.patches.push(`["${kind}",${JSON.stringify(path)}${rest && ','}${rest}]`);
      this.isLossy ||= !plain(value) && loses(value);
    }
  }
  // Returns null if the whole value has to be compared.
  takePatches() {
    for (const visit of this.visits) if (!this.needsWhole) visit.compare();
    const { patches } = this;
    this.patches = [];
    this.visits.clear();
    this.current = null;
    return this.needsWhole ? null : patches;
  }
}

// What the code of one turn has received of a value. Using it later resumes the visit.
class Visit {
  constructor(journal, self) {
    this.journal = journal;
    this.self = self;
    this.parts = new Map();
    this.isBlind = false; // the code has objects that are not among the parts
    this.root = this.part(journal.root, null, null, true).proxy;
  }
  resume() {
    const { slot, visits } = this.journal;
    if (visits.has(this)) return;
    refresh(this.self);
    if (slot.journal === this.journal) this.journal.visits.add(this);
    else if (valueIn(slot) !== this.journal.root) return;
    else if (slot.journal) slot.journal.needsWhole = true;
    use(slot, USED);
  }
  part(raw, parent, key, hasProxy) {
    const part = new Part(this, raw, parent, key);
    if (hasProxy) views.set((part.proxy = new Proxy(raw, part)), part);
    this.parts.set(raw, part);
    return part;
  }
  compare() {
    const { journal } = this;
    journal.needsWhole ||= this.isBlind;
    const entries = [];
    for (const part of this.parts.values()) {
      if (part.proxy) continue;
      entries.push(part);
      const text = crossing(part.raw),
        known = journal.entries.get(part.raw);
      if (known?.epoch === journal.epoch && known.text === text) continue;
      const path = part.path();
      journal.record('set', path, text, part.raw);
      if (path) part.note(text);
      else this.parts.delete(part.raw);
    }
    if (entries.length < 2 || !journal.patches.length) return;
    // An object that two entries now share would later change in only one of the host's copies.
    const counts = new Map();
    for (const part of entries) if (part.path()) count(part.raw, counts);
    for (const times of counts.values()) journal.needsWhole ||= times > 1;
  }
}

// An object inside a value; for a wide container, this is also the handler of its proxy.
class Part {
  constructor(visit, raw, parent, key) {
    this.visit = visit;
    this.raw = raw;
    this.parent = parent;
    this.key = key;
    this.proxy = null;
  }
  // Returns null if the object has been removed.
  path(...below) {
    if (this.parent === null) return below;
    if (!this.isInParent()) return null;
    return this.parent.path(this.key, ...below);
  }
  isInParent() {
    const holder = this.parent.raw;
    if (childOf(holder, this.key) === this.raw) return true;
    if (!Array.isArray(holder)) return false;
    this.key = holder.lastIndexOf(this.raw);
    return this.key >= 0;
  }
  note(text) {
    const { entries, epoch, slot } = this.visit.journal;
    slot.version?.index(this.raw);
    entries.set(this.raw, { text, epoch });
  }
  // Returns a child for the code.
  hand(key, child) {
    if (!isObject(child)) return child;
    const { visit } = this,
      { journal } = visit,
      raw = rawOf(child);
    visit.resume();
    let part = visit.parts.get(raw);
    if (part === undefined) {
      const known = journal.entries.get(raw),
        isKnown = known?.epoch === journal.epoch;
      const isSmall = isKnown && known.text.length < LARGE;
      part = visit.part(raw, this, key, !isSmall && isWide(raw));
      if (part.proxy) journal.entries.delete(raw);
      else if (!isKnown) part.note(crossing(raw));
    }
    return part.proxy ?? raw;
  }
  // Call before a child is inserted: the code keeps it, and may go on changing it.
  adopt(key, child) {
    const { journal, parts } = this.visit;
    const text = crossing(child);
    if (!isObject(child)) return text;
    if (this.isElsewhere(child, key)) journal.needsWhole = true;
    if (child === journal.root) return text;
    if (!parts.get(child)?.proxy) this.visit.part(child, this, key, false).note(text);
    else Object.assign(parts.get(child), { parent: this, key });
    return text;
  }
  // Whether an object, or one inside it, is at another place too, which patches cannot express.
  isElsewhere(value, key, depth = 8) {
    if (!isObject(value) || ArrayBuffer.isView(value) || isOpaque(value)) return false;
    const part = this.visit.parts.get(rawOf(value));
    if (part?.parent === null || !depth) return true;
    if (part && !(part.parent === this && `${part.key}` === `${key}`) && part.path()) return true;
    return Object.values(container(value)).some(item => this.isElsewhere(item, key, depth - 1));
  }
  put(key, input, write) {
    const { raw, visit } = this,
      value = rawOf(input);
    visit.resume();
    if (isObject(value) && childOf(raw, key) === value && visit.parts.has(value)) return true;
    if (!isKey(key) || key === '__proto__' || key === '$vgd' || typeof value === 'function')
      visit.journal.needsWhole = true;
    const text = this.adopt(key, value),
      isDone = write(value);
    if (isDone) visit.journal.record('set', this.path(key), text, value);
    return isDone;
  }
  splice(start, count, inputs) {
    const { raw, visit } = this,
      items = inputs.map(rawOf);
    const removed =
      start === 0 && count === 1 && raw.length && !items.length
        ? [raw.shift()]
        : raw.splice(start, count);
    if (new Set(items.filter(isObject)).size < items.filter(isObject).length)
      visit.journal.needsWhole = true;
    const texts = items.map((item, index) => {
      if (this.isElsewhere(item, null)) visit.journal.needsWhole = true;
      return this.adopt(start + index, item);
    });
    if (start === raw.length) raw.push(...items);
    else if (items.length) raw.splice(start, 0, ...items);
    visit.journal.record('splice', this.path(), `${start},${removed.length},[${texts}]`, items);
    return removed;
  }
  untracked() {
    this.visit.resume();
    this.visit.journal.needsWhole = this.visit.isBlind = true;
    return this.raw;
  }

  get(raw, key) {
    const value = raw[key];
    if (typeof value !== 'function') {
      if (!isObject(value) || !Object.hasOwn(raw, key)) return value;
      if (Object.getOwnPropertyDescriptor(raw, key).writable && !isMap(raw))
        return this.hand(key, value);
      this.untracked();
      return value;
    }
    if (key === 'constructor' || Object.hasOwn(raw, key)) return value;
    const methods = Array.isArray(raw) ? ARRAY_METHODS : isMap(raw) ? MAP_METHODS : null;
    if (methods !== null && Object.hasOwn(methods, key))
      return (...args) => (this.visit.resume(), methods[key](this, ...args));
    return methods === MAP_METHODS ? (...args) => value.apply(this.untracked(), args) : value;
  }
  set(raw, key, value, receiver) {
    if (receiver !== this.proxy) return Reflect.set(raw, key, value, receiver);
    this.visit.resume();
    if (Array.isArray(raw)) {
      if (key === String(raw.length)) return !!this.splice(raw.length, 0, [value]);
      if (key === 'length' && Number.isInteger(value) && value >= 0 && value <= raw.length)
        return !!this.splice(value, raw.length, []);
      if (typeof key !== 'string' || key !== String(key >>> 0) || key > raw.length)
        this.untracked();
    } else if (isMap(raw) || Object.getOwnPropertyDescriptor(raw, key)?.set) this.untracked();
    return this.put(key, value, plainValue => Reflect.set(raw, key, plainValue));
  }
  deleteProperty(raw, key) {
    this.visit.resume();
    if (Array.isArray(raw) || isMap(raw)) this.untracked();
    const isDone = Reflect.deleteProperty(raw, key);
    if (isDone) this.visit.journal.record('delete', this.path(key));
    return isDone;
  }
  defineProperty(raw, key, descriptor) {
    return Reflect.defineProperty(this.untracked(), key, descriptor);
  }
}

const ARRAY_METHODS = {
  push: (part, ...items) => (part.splice(part.raw.length, 0, items), part.raw.length),
  unshift: (part, ...items) => (part.splice(0, 0, items), part.raw.length),
  pop: part => part.splice(Math.max(0, part.raw.length - 1), 1, [])[0],
  shift: part => part.splice(0, 1, [])[0],
  splice(part, ...args) {
    const { length } = part.raw,
      from = Math.trunc(args[0]) || 0,
      start = from < 0 ? Math.max(0, length + from) : Math.min(from, length);
    return part.splice(start, args.length === 1 ? length : (args[1] ?? 0), args.slice(2));
  }
};
for (const name of ['includes', 'indexOf', 'lastIndexOf'])
  ARRAY_METHODS[name] = (part, item, ...rest) => part.raw[name](rawOf(item), ...rest);
for (const name of ['copyWithin', 'fill', 'reverse', 'sort'])
  ARRAY_METHODS[name] = (part, ...args) => (part.untracked()[name](...args), part.proxy);

const MAP_METHODS = {
  has: (part, key) => part.raw.has(key),
  keys: part => part.raw.keys(),
  get: (part, key) => part.hand(key, part.raw.get(key)),
  set: (part, key, value) => (part.put(key, value, item => part.raw.set(key, item)), part.proxy),
  delete(part, key) {
    if (part.raw.has(key)) part.visit.journal.record('delete', part.path(key));
    return part.raw.delete(key);
  }
};
