/**
 * Reads and writes the environment variables of tabs, groups and subflow instances, and the inputs
 * that subflows declare.
 */

import { isObject, textOf, type Entry, type Json, type JsonObject } from './entry.js';

export interface Variable {
  readonly name: string;
  readonly type: string;
  readonly value: Json;
  /** How instances of a subflow edit it; absent for tabs and groups. */
  readonly ui: VariableUi | null;
}

export type Widget =
  | 'input'
  | 'select'
  | 'checkbox'
  | 'spinner'
  | 'cred'
  | 'conf-types'
  | 'none'
  | 'hide';

export interface VariableUi {
  readonly widget: Widget;
  readonly label: string;
  readonly types: readonly string[];
  readonly options: readonly { readonly label: string; readonly value: string }[];
  readonly minimum: number | null;
  readonly maximum: number | null;
}

/** Node-RED's types of environment values, in its order. */
export const VARIABLE_TYPES = ['str', 'num', 'bool', 'json', 'bin', 're', 'date', 'jsonata', 'env'];

const WIDGETS: readonly Widget[] = [
  'input',
  'select',
  'checkbox',
  'spinner',
  'cred',
  'conf-types',
  'none',
  'hide'
];

/** The types of a plain input of a subflow when it names none. */
const INPUT_TYPES = ['str', 'num', 'bool', 'json', 'bin', 'env'];

/** Reads the field `env`; rows that are no objects are left out. */
export function variablesOf(entry: Entry): Variable[] {
  const rows = entry['env'];
  if (!Array.isArray(rows)) return [];
  return rows.filter(isObject).map(row => ({
    name: textOf(row['name']),
    type: textOf(row['type']) || 'str',
    value: (row['value'] ?? '') as Json,
    ui: readUi(row)
  }));
}

function readUi(row: Record<string, unknown>): VariableUi {
  const ui = isObject(row['ui']) ? row['ui'] : {};
  const options = isObject(ui['opts']) ? ui['opts'] : {};
  const widget = WIDGETS.find(item => item === ui['type']);
  const list = Array.isArray(options['opts']) ? options['opts'].filter(isObject) : [];
  const types = Array.isArray(options['types'])
    ? options['types'].filter(item => typeof item === 'string')
    : [];
  return {
    widget: widget ?? (row['type'] === 'cred' ? 'cred' : 'input'),
    label: localText(ui['label']) || textOf(row['name']),
    types: types.length > 0 ? types : INPUT_TYPES,
    options: list.map(item => ({
      label: localText(item['l']) || textOf(item['v']),
      value: textOf(item['v'])
    })),
    minimum: typeof options['min'] === 'number' ? options['min'] : null,
    maximum: typeof options['max'] === 'number' ? options['max'] : null
  };
}

/** Node-RED keeps labels by language. */
function localText(data: unknown): string {
  if (!isObject(data)) return textOf(data);
  return textOf(data['en-US']) || textOf(Object.values(data).find(Boolean));
}

/** Serializes a subflow input's settings as Node-RED's `ui`, omitting defaults. */
export function writeUi(ui: VariableUi, name: string): JsonObject {
  const options: Record<string, Json> = {};
  if (ui.widget === 'input' && String(ui.types) !== String(INPUT_TYPES)) {
    options['types'] = [...ui.types];
  }
  if (ui.widget === 'select') {
    options['opts'] = ui.options.map(({ label, value }) => ({ l: { 'en-US': label }, v: value }));
  }
  if (ui.widget === 'spinner') {
    if (ui.minimum !== null) options['min'] = ui.minimum;
    if (ui.maximum !== null) options['max'] = ui.maximum;
  }
  const written: Record<string, Json> = {};
  if (ui.widget !== 'input') written['type'] = ui.widget;
  if (ui.label !== name) written['label'] = { 'en-US': ui.label };
  if (Object.keys(options).length > 0) written['opts'] = options;
  return written;
}

/** The value of a variable in a subflow instance, defaulting to the subflow's. */
export function instanceValue(instance: Entry | Values, variable: Variable): Variable {
  const rows = Array.isArray(instance['env']) ? instance['env'].filter(isObject) : [];
  const own = rows.find(row => row['name'] === variable.name);
  if (!own) return variable;
  return {
    ...variable,
    type: textOf(own['type']) || variable.type,
    value: (own['value'] ?? '') as Json
  };
}

type Values = Readonly<Record<string, Json | undefined>>;

/** The `env` of an instance after one value was set; a value like the subflow's own is left out. */
export function withInstanceValue(
  instance: Entry | Values,
  variable: Variable,
  type: string,
  value: Json
): Json {
  const rows = Array.isArray(instance['env']) ? instance['env'].filter(isObject) : [];
  const rest = rows.filter(row => row['name'] !== variable.name);
  if (type === variable.type && value === variable.value) return rest as Json;
  const at = rows.findIndex(row => row['name'] === variable.name);
  const row = { name: variable.name, value, type };
  return rest.toSpliced(at < 0 ? rest.length : at, 0, row) as Json;
}
