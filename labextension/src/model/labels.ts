/**
 * Builds a node's label from its name, or from its fields and its type's templates. Mirrors
 * `vgd_kernel/model/catalog/labels.py`, which documents the rules.
 */

import { isObject, textOf, type Entry, type Json, type JsonObject } from './entry.js';

export interface Label {
  readonly text: string;
  /** Path of a field to the values that it may have. */
  readonly when: Readonly<Record<string, readonly Json[]>>;
  /** Path of a field to a regular expression with placeholders, which must match from its start. */
  readonly matches?: Readonly<Record<string, unknown>>;
}

const MAX_LENGTH = 32;
const PLACEHOLDER = /\{(-?)([\w.]+)(?::(\d+))?\}/g;

export function parseLabels(data: unknown): readonly Label[] {
  if (!Array.isArray(data)) return [];
  return data.filter(isObject).map(({ text, when, matches }) => ({
    ...(isObject(matches) && { matches }),
    text: textOf(text),
    when: isObject(when) ? (when as Label['when']) : {}
  }));
}

/** The part of a node type that labels are built from. */
export interface LabeledType {
  readonly label: string;
  readonly labels: readonly Label[];
  readonly marks: readonly Label[];
  readonly defaults: JsonObject;
}

const cache = new WeakMap<Entry, { type: LabeledType | undefined; label: string }>();

export function nodeLabel(entry: Entry, type: LabeledType | undefined): string {
  const before = cache.get(entry);
  if (before && before.type === type) return before.label;
  const label = buildLabel(entry, type);
  cache.set(entry, { type, label });
  return label;
}

function buildLabel(entry: Entry, type: LabeledType | undefined): string {
  const own = textOf(entry['name']) || textOf(entry['label']);
  if (!type) return own || entry.type;
  const config = { ...type.defaults, ...entry };
  return (own || firstOf(type.labels, config) || type.label) + firstOf(type.marks, config);
}

/** The fields that give a node a label: "unpivot" is a *pivot table* with that action. */
export function fieldsForLabel(type: LabeledType, text: string): JsonObject | undefined {
  const label = type.labels.find(each => each.text === text.trim().toLowerCase());
  const conditions = Object.entries(label?.when ?? {}).filter(([path]) => path in type.defaults);
  if (conditions.length === 0) return undefined;
  return Object.fromEntries(conditions.map(([key, [value = null]]) => [key, value]));
}

/** The text of the first label that applies, empty when none does. */
export function firstOf(labels: readonly Label[], config: Entry): string {
  for (const label of labels) {
    const text = textFor(label, config);
    if (text !== null) return text;
  }
  return '';
}

function textFor({ text, when, matches = {} }: Label, config: Entry): string | null {
  const holds = Object.entries(when).every(([path, values]) =>
    values.includes((at(config, path) ?? null) as Json)
  );
  const escaped = (_: string, _sign: string, path: string): string =>
    fieldText(at(config, path), false).replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  const fits = ([path, pattern]: [string, unknown]): boolean =>
    new RegExp(textOf(pattern).replace(PLACEHOLDER, escaped), 'y').test(
      fieldText(at(config, path), false)
    );
  if (!holds || !Object.entries(matches).every(fits)) return null;
  const places = [...text.matchAll(PLACEHOLDER)];
  if (places.some(([, sign, path = '']) => fieldText(at(config, path), sign !== '') === ''))
    return null;
  return text.replace(PLACEHOLDER, (_, sign: string, path: string, length?: string) => {
    const value = fieldText(at(config, path), sign !== '');
    if (length !== undefined) return value.slice(0, Number(length));
    return value.length > MAX_LENGTH ? `${value.slice(0, MAX_LENGTH - 1)}…` : value;
  });
}

function at(config: Entry, path: string): unknown {
  return path.split('.').reduce<unknown>((value, step) => {
    if (Array.isArray(value)) return step === 'length' ? value.length : value[Number(step)];
    return isObject(value) ? value[step] : undefined;
  }, config);
}

/** A field's value as it is shown; empty for one that is not set. */
function fieldText(value: unknown, negative: boolean): string {
  const text = typeof value === 'string' || typeof value === 'number' ? String(value) : '';
  if (!negative) return text;
  return text.startsWith('-') ? text.slice(1) : '';
}
