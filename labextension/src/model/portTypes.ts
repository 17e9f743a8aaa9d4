/**
 * Parses and resolves the message types that a node type accepts and sends. An unknown type matches
 * everything. Mirrors `vgd_kernel/model/catalog/port_types.py`.
 */

import { isObject, textOf, typedText, type Json } from './entry.js';

export type Types = readonly string[];
type PortType = Types | { readonly field: string; readonly cases: ReadonlyMap<string, Types> };

/** Maps message properties to types. `=field` is the property that this config field names. */
export type Shape = ReadonlyMap<string, PortType>;

export interface PortTypes {
  readonly accepts: Shape;
  readonly gives: Shape;
  /** Properties that the node does not set pass through unchanged. */
  readonly keeps: boolean;
}

export const UNTYPED: PortTypes = { accepts: new Map(), gives: new Map(), keeps: false };

/** Parses `ports` of a palette item. Malformed data counts as untyped. */
export function parsePortTypes(data: unknown): PortTypes {
  if (!isObject(data)) return UNTYPED;
  return {
    accepts: parseShape(data['accepts']),
    gives: parseShape(data['gives']),
    keeps: data['keeps'] === true
  };
}

function parseShape(data: unknown): Shape {
  return new Map(Object.entries(isObject(data) ? data : {}).flatMap(parsePortType));
}

function parsePortType([key, data]: [string, unknown]): [string, PortType][] {
  if (!isObject(data)) return [];
  const field = textOf(data['byField']);
  if (!field) return [[key, names(data)]];
  const cases = Object.entries(isObject(data['cases']) ? data['cases'] : {});
  return [[key, { field, cases: new Map(cases.map(([value, types]) => [value, names(types)])) }]];
}

function names(data: unknown): Types {
  const list = isObject(data) ? data['type'] : undefined;
  return Array.isArray(list) ? list.filter(item => typeof item === 'string') : [];
}

/** The types of the properties of a node, those that depend on its fields included. */
export function resolve(shape: Shape, raw: Readonly<Record<string, Json>>): Map<string, Types> {
  const resolved = new Map<string, Types>();
  for (const [key, type] of shape) {
    let name = key;
    if (key.startsWith('=')) {
      name = textOf(raw[key.slice(1)]);
      const kind = raw[`${key.slice(1)}Type`] ?? 'msg';
      if (kind !== 'msg' || !/^[\p{L}_][\p{L}\p{N}_]*$/u.test(name)) continue;
    }
    const types = 'cases' in type ? (type.cases.get(typedText(raw[type.field])) ?? []) : type;
    if (types.length > 0) resolved.set(name, types);
  }
  return resolved;
}
