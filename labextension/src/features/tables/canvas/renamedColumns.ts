/** Offers to give a renamed column its new name in the steps that follow. */

import type { EditorState } from '../../../canvas/state.js';
import {
  fieldsOf,
  isObject,
  sameJson,
  textOf,
  wiresOf,
  type Entry,
  type Json,
  type JsonObject
} from '../../../model/entry.js';
import { nodeLabel } from '../../../model/labels.js';
import { builtinType } from '../../../model/palette.js';
import { formFields, type Field } from '../../../model/schema.js';

/** A step with its changed fields. */
interface Step {
  readonly entry: Entry;
  readonly to: JsonObject;
}

export function offerRenames(before: Entry, after: Entry, now: () => EditorState): void {
  const { palette, live, store } = now();
  if (builtinType(palette, after.type) !== 'select columns') return;
  const [old, current] = [namesOf(before), namesOf(after)];
  const columns = [...new Set([...old.keys(), ...current.keys()])];
  const names = new Map(columns.map(each => [old.get(each) ?? each, current.get(each) ?? each]));
  const steps = renamedSteps(after.id, names, now());
  if (steps.length === 0) return;
  const labels = steps
    .map(({ entry }) => `“${nodeLabel(entry, palette.get(entry.type))}”`)
    .join(', ');
  live.say('info', `The old column name is still used in ${labels}.`, {
    label: 'Use the new name',
    run: () => {
      store.change(writer => {
        for (const step of renamedSteps(after.id, names, now()))
          writer.update(step.entry.id, step.to);
      });
    }
  });
}

function namesOf(entry: Entry): Map<string, string> {
  const rows = Array.isArray(entry['renames']) ? entry['renames'].map(fieldsOf) : [];
  const pairs = rows.map(row => [textOf(row['column']), textOf(row['to']).trim()] as const);
  return new Map(pairs.filter(([column, to]) => column && to));
}

/** The steps after a node that use an old name. */
function renamedSteps(
  id: string,
  names: ReadonlyMap<string, string>,
  state: EditorState,
  start = id
): Step[] {
  const { byId, entries } = state.store.getSnapshot();
  const wires = entries.flatMap(entry => wiresOf(entry).flat());
  const next = byId.get(id);
  return (next ? wiresOf(next).flat() : []).flatMap((target): Step[] => {
    const entry = byId.get(target);
    const type = entry && state.palette.get(entry.type);
    // a second table or a piece of code may have a column of that name
    if (
      !entry ||
      target === start ||
      !type?.previews ||
      wires.filter(each => each === target).length > 1
    )
      return [];
    const to = renamed(formFields(type.schema), entry, names);
    // a step that gives the old name to a new column passes that column on
    const text = JSON.stringify({ ...entry, ...to });
    const rest = new Map([...names].filter(([old]) => !text.includes(JSON.stringify(old))));
    const own = Object.keys(to).length > 0 ? [{ entry, to }] : [];
    return rest.size > 0 ? [...own, ...renamedSteps(target, rest, state, start)] : own;
  });
}

/** The fields of a node or a row that name a renamed column, with the new name. */
function renamed(
  fields: readonly Field[],
  values: JsonObject,
  names: ReadonlyMap<string, string>
): JsonObject {
  const rename = (name: string): string => names.get(name) ?? name;
  const valueOf = (field: Field, value: Json): Json => {
    if (Array.isArray(value)) return value.map((item: Json) => valueOf(field, item));
    if (field.kind === 'list' && isObject(value))
      return { ...value, ...renamed(field.fields, value, names) };
    if (field.kind !== 'table' || typeof value !== 'string') return value;
    if (!field.widget.startsWith('column')) return value;
    const isJoined = field.widget === 'columns' && typeof field.initial === 'string';
    return isJoined ? value.replace(/[^,\s]([^,]*[^,\s])?/g, rename) : rename(value);
  };
  return Object.fromEntries(
    fields
      .map(field => [field.key, valueOf(field, values[field.key] ?? null)] as const)
      .filter(([key, value]) => !sameJson(value, values[key] ?? null))
  );
}
