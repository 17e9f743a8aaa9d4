/** The steps that a column's menu offers, each with its fields filled in. */

import type { JsonObject } from '../../../model/entry.js';
import type { TableColumn } from '../../../model/nodeData.js';
import { formulaOf } from './ruleFormulas.js';

export interface Step {
  readonly label: string;
  readonly type: string;
  readonly fields: JsonObject;
  /** The same step as a formula, which gives shorter code. */
  readonly expression?: string | null;
  /** The path of a field that the user has to fill in. The form opens there. */
  readonly focus?: string;
}

export interface StepChoice {
  readonly id: string;
  readonly label: string;
  readonly icon: string;
  /** The result is another kind of table, so the nodes that follow keep their input. */
  readonly branches?: boolean;
  readonly steps: readonly Step[];
}

/** The most columns that a submenu lists. */
const MAX_COLUMNS = 10;

const typeOf = (column: TableColumn): string => column.type_name ?? column.kind;
const isNumber = (column: TableColumn): boolean =>
  typeOf(column) === 'number' || column.has_amounts === true;

/** @param values The most frequent values of the column. */
export function stepsFor(
  column: TableColumn,
  columns: readonly TableColumn[],
  values: readonly string[]
): StepChoice[] {
  const { name } = column;
  const partners = columns.filter(other => isNumber(other) !== isNumber(column));
  const sorts = (['ascending', 'descending'] as const).map(order => ({
    label: order === 'ascending' ? 'Ascending' : 'Descending',
    type: 'sort rows',
    fields: { by: [{ column: name, order }] }
  }));
  const select = (fields: JsonObject, focus = ''): Step[] => [
    { label: '', type: 'select columns', fields, focus }
  ];
  const rename = select({ renames: [{ column: name, to: name }] }, 'renames.0.to');
  const remove = select({ action: 'drop', columns: [name] });
  const chart = [{ label: '', type: 'plot', fields: chartOf(column, partners) }];
  return [
    { id: 'filter', label: 'Filter', icon: 'filter', steps: filters(column, values) },
    { id: 'sort', label: 'Sort', icon: 'sort', steps: sorts },
    { id: 'group', label: 'Group', icon: 'group', branches: true, steps: groups(column, partners) },
    { id: 'clean', label: 'Clean', icon: 'check', steps: cleanings(column) },
    { id: 'rename', label: 'Rename…', icon: 'pencil', steps: rename },
    { id: 'type', label: 'Change type', icon: 'change', steps: conversions(column) },
    { id: 'remove', label: 'Remove', icon: 'trash', steps: remove },
    { id: 'chart', label: 'Chart', icon: 'chart', branches: true, steps: chart }
  ];
}

function filters(column: TableColumn, values: readonly string[]): Step[] {
  const step = (label: string, test: string, value = ''): Step => {
    const rule = { column: column.name, test, value, value2: '', values: [] };
    return {
      label,
      type: 'filter rows',
      fields: { rules: [rule] },
      expression: formulaOf(rule, typeOf(column)),
      focus: label.endsWith('…') ? 'rules.0.value' : ''
    };
  };
  const tests = ['text', 'boolean'].includes(typeOf(column))
    ? [step('is…', '=='), step('contains…', 'contains')]
    : [step('is at least…', '>='), step('is at most…', '<='), step('is between…', 'between')];
  const equal = values.filter(Boolean).map(value => step(`is ${value.slice(0, 40)}`, '==', value));
  return [...tests, step('is not empty', 'not empty'), ...equal];
}

/** IDs make no sums, and dates may make a group of every row. */
const isPoorPartner = (column: TableColumn): boolean =>
  typeOf(column) === 'date' || /(^|[\W_])id$/i.test(column.name);

/** A number is summed by another column. Any other column is the key. */
function groups(column: TableColumn, partners: readonly TableColumn[]): Step[] {
  const step = (label: string, key: string, summary: string, of = ''): Step => ({
    label,
    type: 'group rows',
    fields: {
      by: [key],
      summaries: [{ function: summary, column: of }]
    },
    focus: label.endsWith('…') ? 'summaries.0.function' : ''
  });
  const { name } = column;
  const sums = partners
    .toSorted((one, other) => Number(isPoorPartner(one)) - Number(isPoorPartner(other)))
    .slice(0, MAX_COLUMNS)
    .map(other =>
      isNumber(column)
        ? step(`Sum by ${other.name}`, other.name, 'sum', name)
        : step(`Sum of ${other.name}`, name, 'sum', other.name)
    );
  const periods = (typeOf(column) === 'date' ? ['day', 'week', 'month'] : []).map(period => ({
    label: `By ${period}…`,
    type: 'resample',
    fields: { column: name, period },
    focus: 'summaries.0.column'
  }));
  const rest = [step('Count rows', name, 'count'), step('Other aggregation…', name, 'sum')];
  return [...periods, ...sums, ...rest];
}

function cleanings(column: TableColumn): Step[] {
  const { name } = column;
  const clean = (label: string, action: string, focus = ''): Step => ({
    label,
    type: 'clean table',
    fields: { rules: [{ action, columns: [name] }] },
    focus
  });
  const fields = { column: name, action: 'title' };
  const texts = [
    clean('Trim spaces', 'trim'),
    { label: 'Title Case', type: 'dates and texts', fields }
  ];
  return [
    ...(typeOf(column) === 'text' ? texts : []),
    clean('Fill empty cells…', 'fill', 'rules.0.value'),
    { label: 'Remove rows that repeat in all columns', type: 'unique rows', fields: {} }
  ];
}

function conversions(column: TableColumn): Step[] {
  const step = (type: string): Step => {
    const label = `To ${type}`;
    if (type === 'date') {
      const order = isNumber(column) ? 'seconds' : 'auto';
      const fields = { column: column.name, action: 'read', order };
      return { label, type: 'dates and texts', fields, focus: isNumber(column) ? 'order' : '' };
    }
    const rule = { action: type, columns: [column.name], value: '', to: '', decimal: '.' };
    return { label, type: 'clean table', fields: { rules: [rule] } };
  };
  const types = ['text', 'number', 'date', 'duration'];
  return types.filter(type => type !== typeOf(column) || column.kind === 'mixed').map(step);
}

/** Bars over text, a line over dates. A number without one obvious X gets a histogram. */
function chartOf(column: TableColumn, partners: readonly TableColumn[]): JsonObject {
  const x = isNumber(column) ? partners.length === 1 && partners[0] : column;
  if (!x) return { kind: 'histogram', xColumn: column.name };
  const y = isNumber(column) ? { yColumns: column.name } : {};
  if (typeOf(x) !== 'date') return { kind: 'bar', xColumn: x.name, ...y };
  return { kind: 'line', xColumn: x.name, summary: partners.length > 0 ? 'sum' : 'count', ...y };
}
