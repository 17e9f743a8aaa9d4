/**
 * Three-way merge of flows. Mirrors `vgd_kernel/model/revisions/three_way.py`, which documents the
 * rules.
 */

import { VERSION } from '../version.js';
import { canonicalKeys } from '../canonical.js';
import { sameJson, textOf, type Entry, type Json } from '../entry.js';
import { mergeTexts } from './lines.js';
import { contested } from './wires.js';

/** A field that both sides changed differently. An absent value means that it was removed. */
export interface Conflict {
  readonly id: string;
  /** Name of the field; empty for the entry itself (one side removed it). */
  readonly field: string;
  readonly base?: Json;
  readonly ours?: Json;
  readonly theirs?: Json;
}

export interface Merged {
  /** The merged flow, ours in every conflict. */
  readonly entries: Entry[];
  readonly conflicts: Conflict[];
}

const IDS = ['links', 'scope', 'nodes'];
const PLACES = ['x', 'y', 'w', 'h'];

type Value = Json | undefined;
type Sides = readonly [base: Value, ours: Value, theirs: Value];
type Side = ReadonlyMap<string, Entry>;

export function merge(
  base: readonly Entry[],
  ours: readonly Entry[],
  theirs: readonly Entry[]
): Merged {
  const old = byId(base);
  const mine = byId(ours);
  const other = byId(theirs);
  const conflicts: Conflict[] = [];
  const merged: Entry[] = [];
  const rewired = contested(old, mine, other);
  for (const id of orderOf(mine, other)) {
    const entry = mergeEntry(old.get(id), mine.get(id), other.get(id), conflicts, rewired.has(id));
    if (entry) merged.push(entry);
  }
  const left = new Set(merged.map(entry => entry.id));
  const removed = new Set(
    [...old.keys(), ...mine.keys(), ...other.keys()].filter(id => !left.has(id))
  );
  return { entries: merged.map(entry => without(entry, removed)), conflicts };
}

/** Resolves one conflict in favor of one side. */
export function decide(
  entries: readonly Entry[],
  conflict: Conflict,
  side: 'ours' | 'theirs'
): Entry[] {
  const { id, field } = conflict;
  const value = conflict[side];
  if (field !== '') {
    return entries.map(entry => {
      if (entry.id !== id) return entry;
      const rest = Object.fromEntries(Object.entries(entry).filter(([key]) => key !== field));
      return (value === undefined ? rest : { ...rest, [field]: value }) as Entry;
    });
  }
  if (value === undefined) {
    const removed = new Set([id]);
    return entries.filter(entry => entry.id !== id).map(entry => without(entry, removed));
  }
  const entry = value as Entry;
  const there = entries.some(known => known.id === id);
  return there ? entries.map(known => (known.id === id ? entry : known)) : [...entries, entry];
}

function byId(entries: readonly Entry[]): Map<string, Entry> {
  return new Map(entries.map(entry => [entry.id, entry]));
}

/** Our order, with each entry that only they have inserted after its predecessor. */
function orderOf(mine: Side, other: Side): string[] {
  const order = [...mine.keys()];
  let before = '';
  for (const id of other.keys()) {
    if (!mine.has(id)) order.splice(before ? order.indexOf(before) + 1 : 0, 0, id);
    before = id;
  }
  return order;
}

function mergeEntry(
  base: Entry | undefined,
  ours: Entry | undefined,
  theirs: Entry | undefined,
  conflicts: Conflict[],
  isRewired: boolean
): Entry | null {
  if (!ours || !theirs) {
    const left = ours ?? theirs;
    if (!left || !base) return left ?? null;
    if (sameJson(left, base) || (sameJson(own(left), own(base)) && !isRewired)) return null;
    conflicts.push(conflictOf(left.id, '', [base, ours, theirs]));
    return left;
  }
  const sides = [base, ours, theirs] as const;
  const entry: Record<string, Json> = {};
  const moved = PLACES.some(key => !sameJson(ours[key], base?.[key]));
  for (const key of canonicalKeys(sides.flatMap(side => Object.keys(side ?? {})))) {
    const values: Sides = [base?.[key], ours[key], theirs[key]];
    let value = ours[key];
    if (PLACES.includes(key)) value = (moved ? ours : theirs)[key];
    else if (key === 'wires' && isRewired && !sameJson(value, theirs[key])) {
      conflicts.push(conflictOf(ours.id, key, values));
    } else value = mergeField(ours.id, key, values, conflicts);
    if (value !== undefined) entry[key] = value;
  }
  return { ...entry, id: ours.id, type: textOf(entry['type']) };
}

function mergeField(id: string, key: string, sides: Sides, conflicts: Conflict[]): Value {
  const [base, ours, theirs] = sides;
  if (sameJson(ours, theirs) || sameJson(theirs, base)) return ours;
  if (sameJson(ours, base)) return theirs;
  const lists = sides.map(value => value ?? []);
  if (IDS.includes(key) && lists.every(isList)) {
    const [one = [], two = [], three = []] = lists;
    return mergeIds(one, two, three);
  }
  if (key === 'wires' && lists.every(areWires)) {
    const [one = [], two = [], three = []] = lists;
    return mergeWires(one, two, three);
  }
  if (typeof base === 'string' && typeof ours === 'string' && typeof theirs === 'string') {
    const text = (base + ours + theirs).includes('\n') ? mergeTexts(base, ours, theirs) : null;
    if (text !== null) return text;
  }
  conflicts.push(conflictOf(id, key, sides));
  return ours;
}

function conflictOf(id: string, field: string, [base, ours, theirs]: Sides): Conflict {
  return {
    id,
    field,
    ...(base === undefined ? {} : { base }),
    ...(ours === undefined ? {} : { ours }),
    ...(theirs === undefined ? {} : { theirs })
  };
}

type List = readonly Json[];

function isList(value: Json): value is List {
  return Array.isArray(value);
}

function areWires(value: Json): value is readonly List[] {
  return isList(value) && value.every(isList);
}

function mergeWires(base: readonly List[], ours: readonly List[], theirs: readonly List[]): Json {
  let count = ours.length === base.length ? theirs.length : ours.length;
  if (base.length !== ours.length && base.length !== theirs.length) {
    count = Math.max(ours.length, theirs.length);
  }
  return Array.from({ length: count }, (_, port) =>
    mergeIds(base[port] ?? [], ours[port] ?? [], theirs[port] ?? [])
  );
}

function mergeIds(base: List, ours: List, theirs: List): List {
  const retained = ours.filter(id => theirs.includes(id) || !base.includes(id));
  return [...retained, ...theirs.filter(id => !base.includes(id) && !ours.includes(id))];
}

/** An entry without its references and place, which change when others come and go. */
function own(entry: Entry): Record<string, Json> {
  const ignored = ['wires', VERSION, ...IDS, ...PLACES];
  return Object.fromEntries(Object.entries(entry).filter(([key]) => !ignored.includes(key)));
}

function without(entry: Entry, removed: ReadonlySet<string>): Entry {
  const fresh: Record<string, Json> & Entry = { ...entry };
  const stays = (id: Json): boolean => typeof id !== 'string' || !removed.has(id);
  for (const key of IDS) {
    const list = fresh[key];
    if (list !== undefined && isList(list)) fresh[key] = list.filter(stays);
  }
  const wires = fresh['wires'];
  if (wires !== undefined && areWires(wires)) {
    fresh['wires'] = wires.map(port => port.filter(stays));
  }
  return fresh;
}
