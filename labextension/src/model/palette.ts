/**
 * Parses the node types sent by the kernel or server, and groups them by category. Also resolves
 * qualified type names, and counts and labels a node's ports.
 */

import { isObject, sameJson, textOf, type Entry, type Json, type JsonObject } from './entry.js';
import { parseLabels, type Label } from './labels.js';
import { parsePortTypes, type PortTypes } from './portTypes.js';
import { parsePhrases, type Phrase } from './summaries.js';

/** Output ports: a number, or the config field that holds it. */
export type Outputs = number | { readonly field: string; readonly by: 'value' | 'length' };

export interface NodeType {
  readonly type: string;
  readonly category: string;
  readonly label: string;
  readonly labels: readonly Label[];
  readonly marks: readonly Label[];
  /** Its nodes are drawn with a second line, which says what they do. */
  readonly hasSummary?: boolean;
  readonly summary?: readonly Phrase[];
  /** An unnamed node shows the name of its type above its summary, instead of its label. */
  readonly summaryReplacesLabel?: boolean;
  readonly color: string;
  readonly icon: string;
  readonly inputs: number;
  readonly outputs: Outputs;
  /** The boolean field that makes its nodes table steps; see `NodeSpec.table_mode`. */
  readonly tableMode?: string;
  readonly outputLabels: readonly string[];
  readonly button: '' | 'press' | 'toggle';
  readonly alignRight: boolean;
  /** Its nodes display a chart preview. */
  readonly displays: boolean;
  /** Its form has a preview of tables. */
  readonly previews?: boolean;
  /** Its nodes never start without a wire, whatever their settings. */
  readonly needsInput?: boolean;
  /** With its default settings, a node waits for outside events. */
  readonly listens?: boolean;
  readonly config: boolean;
  readonly tags: readonly string[];
  /** Search terms for which it is the first result. */
  readonly bestFor?: readonly string[];
  readonly ports: PortTypes;
  readonly help: string;
  readonly defaults: JsonObject;
  readonly schema: JsonObject;
  /** Its secrets: name to `text` or `password`. */
  readonly credentials: JsonObject;
  /** The labels of a community node's credentials. */
  readonly credentialLabels?: Readonly<Record<string, string>>;
  /** Of a community node, its package on npm; else empty. */
  readonly package: string;
  /** Of a type that is not built in, its name with its package: `plant_nodes:forecast`. */
  readonly qualified?: string;
}

export type Palette = ReadonlyMap<string, NodeType>;

/** Qualifies a built-in type; the rules are in `vgd_kernel/model/catalog/type_names.py`. */
const BUILTIN_PREFIX = 'vgd:';

/** A palette that lists each type once, and also finds it by its qualified name. */
export class NodeTypes extends Map<string, NodeType> {
  override get(name: string): NodeType | undefined {
    const listed = super.get(name);
    if (listed || !name.includes(':')) return listed;
    const plain = super.get(name.slice(name.indexOf(':') + 1));
    return plain && name === (plain.qualified ?? BUILTIN_PREFIX + plain.type) ? plain : undefined;
  }

  override has(name: string): boolean {
    return this.get(name) !== undefined;
  }
}

/** The name under which the palette lists a type that a flow may name in either way. */
export function listedName(palette: Palette, name: string): string {
  return palette.get(name)?.type ?? name;
}

/** The name under which the palette lists a built-in type: qualified if a package overrides it. */
export function builtinName(palette: Palette, plain: string): string {
  return palette.get(plain)?.qualified ? BUILTIN_PREFIX + plain : plain;
}

/** A type name without the prefix of built-in types. */
export function withoutPrefix(name: string): string {
  return name.startsWith(BUILTIN_PREFIX) ? name.slice(BUILTIN_PREFIX.length) : name;
}

/** The plain name of a built-in type; an empty string for the type of a package. */
export function builtinType(palette: Palette, name: string): string {
  return palette.get(name)?.qualified ? '' : withoutPrefix(name);
}

/** The listed name of a type that a field of `owner` asks for; built-in asks for built-in. */
export function referencedType(palette: Palette, owner: string, plain: string): string {
  const name = builtinName(palette, plain);
  const isBuiltin = builtinType(palette, owner) && !owner.startsWith('subflow');
  return isBuiltin && palette.has(name) ? name : plain;
}

/** Inject and debug nodes begin and end most flows, so they are listed first. */
const FIRST: readonly NodeType['button'][] = ['press', 'toggle', ''];

/**
 * Reads the palette; items that are no node types are left out. Unchanged types keep their schema
 * from the `previous` palette, because a new one rebuilds an open form, which loses the focus.
 */
export function parsePalette(data: unknown, previous?: Palette): Palette {
  const reused = (type: NodeType): NodeType => {
    const old = previous?.get(type.type);
    return old && sameJson(old, type) ? { ...type, schema: old.schema } : type;
  };
  const list: readonly unknown[] = Array.isArray(data) ? data : [];
  const types = list
    .map(parseType)
    .filter(item => item !== null)
    .sort((one, other) => FIRST.indexOf(one.button) - FIRST.indexOf(other.button));
  return new NodeTypes(types.map(item => [item.type, reused(item)]));
}

function parseType(data: unknown): NodeType | null {
  if (!isObject(data) || textOf(data['type']) === '') return null;
  const type = textOf(data['type']);
  const button = data['button'];
  return {
    type,
    category: textOf(data['category']) || 'other',
    label: textOf(data['label']) || type,
    labels: parseLabels(data['labels']),
    marks: parseLabels(data['marks']),
    hasSummary: data['hasSummary'] === true,
    summary: parsePhrases(data['summary']),
    summaryReplacesLabel: data['summaryReplacesLabel'] === true,
    color: /^#[0-9a-f]{6}$/i.test(textOf(data['color'])) ? textOf(data['color']) : '#cccccc',
    icon: textOf(data['icon']) || 'unknown',
    inputs: data['inputs'] === 0 ? 0 : 1,
    outputs: parseOutputs(data['outputs']),
    tableMode: textOf(data['tableMode']),
    outputLabels: texts(data['outputLabels']),
    button: button === 'press' || button === 'toggle' ? button : '',
    alignRight: data['alignRight'] === true,
    displays: data['displays'] === true,
    previews: data['previews'] === true,
    needsInput: data['needsInput'] === true,
    listens: data['listens'] === true,
    config: data['config'] === true,
    tags: texts(data['tags']),
    bestFor: texts(data['bestFor']),
    ports: parsePortTypes(data['ports']),
    help: textOf(data['help']),
    defaults: isObject(data['defaults']) ? (data['defaults'] as JsonObject) : {},
    schema: isObject(data['schema']) ? (data['schema'] as JsonObject) : {},
    package: textOf(data['package']),
    ...(textOf(data['qualified']) ? { qualified: textOf(data['qualified']) } : {}),
    ...(isObject(data['credentialLabels'])
      ? { credentialLabels: data['credentialLabels'] as Record<string, string> }
      : {}),
    credentials: isObject(data['credentials']) ? (data['credentials'] as JsonObject) : {}
  };
}

function parseOutputs(data: unknown): Outputs {
  if (isObject(data) && textOf(data['field'])) {
    return { field: textOf(data['field']), by: data['by'] === 'length' ? 'length' : 'value' };
  }
  return typeof data === 'number' && data >= 0 ? Math.floor(data) : 0;
}

function texts(data: unknown): string[] {
  return Array.isArray(data) ? data.filter(item => typeof item === 'string') : [];
}

export function isInTableMode(
  values: Readonly<Record<string, unknown>> | undefined,
  type: NodeType | undefined
): boolean {
  return values?.[type?.tableMode ?? ''] === true;
}

/** The number of output ports of an entry; of an unknown type: as many as it has wires for. */
export function countOutputs(entry: Entry, type: NodeType | undefined): number {
  const wires = entry['wires'];
  if (!type) return Array.isArray(wires) ? wires.length : 0;
  if (typeof type.outputs === 'number') return type.outputs;
  if (isInTableMode(entry, type)) return 1;
  const value = entry[type.outputs.field];
  if (type.outputs.by === 'length') return Array.isArray(value) ? value.length : 1;
  const count = Number(value ?? 1);
  return Number.isFinite(count) ? Math.max(0, Math.trunc(count)) : 1;
}

/** The number of inputs. An unknown type is assumed to have one, so that its wires are kept. */
export function countInputs(type: NodeType | undefined): number {
  return type ? type.inputs : 1;
}

/** The tooltip of an output port. */
export function outputLabel(entry: Entry, type: NodeType | undefined, port: number): string {
  const labels = entry['outputLabels'];
  const own: Json | undefined = Array.isArray(labels) ? (labels[port] as Json) : undefined;
  const named = textOf(own) || type?.outputLabels[port] || rowName(entry, type, port);
  return named || `output ${port + 1}`;
}

/** The name of the row that a port stands for, where each row of a list has one port. */
function rowName(entry: Entry, type: NodeType | undefined, port: number): string {
  if (isInTableMode(entry, type)) return '';
  const rows = typeof type?.outputs === 'object' ? entry[type.outputs.field] : undefined;
  const row: unknown = Array.isArray(rows) ? rows[port] : undefined;
  const name = typeof row === 'object' && row !== null && 'name' in row ? row.name : '';
  return typeof name === 'string' ? name : '';
}

export interface Category {
  readonly name: string;
  readonly types: readonly NodeType[];
}

const GENERAL = 'common function network sequence parser storage'.split(' ');

/** The categories by task, the most common first; those of packages follow. */
const ORDER =
  'common function data notebook ai documents agents network storage parser sequence'.split(' ');

function rank({ name }: Category): number {
  return ORDER.includes(name) ? ORDER.indexOf(name) : ORDER.length;
}

/** Within a category, sources come first and outputs last. */
function stage({ tags }: NodeType): number {
  return Number(tags.includes('output')) - Number(tags.includes('input'));
}

/**
 * Node types by category, without config nodes. The specialized categories that a flow uses come
 * first, the most used one on top: `data` for a table flow.
 */
export function categories(palette: Palette, entries: readonly Entry[] = []): Category[] {
  const uses = new Map<string, number>();
  for (const entry of entries) {
    const type = palette.get(entry.type);
    if (
      type &&
      !type.config &&
      !GENERAL.includes(type.category) &&
      !entry.type.startsWith('subflow')
    )
      uses.set(type.category, (uses.get(type.category) ?? 0) + 1);
  }
  const byName = new Map<string, NodeType[]>();
  for (const item of palette.values()) {
    if (!item.config) byName.set(item.category, [...(byName.get(item.category) ?? []), item]);
  }
  const count = ({ name }: Category): number => uses.get(name) ?? 0;
  return [...byName]
    .map(([name, types]) => ({
      name,
      types: types.sort((one, other) => stage(one) - stage(other))
    }))
    .sort((one, other) => count(other) - count(one) || rank(one) - rank(other));
}
