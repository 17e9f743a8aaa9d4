/** The steps that a column's menu offers, each with its fields filled in. */

import type { JsonObject } from '../../../model/entry.js';
import { valueOf } from '../../../model/gridValues.js';
import type { TableColumn } from '../../../model/nodeData.js';
import { formulaName, formulaOf } from './ruleFormulas.js';
import { cleaningStep, formulaStep, typeOf, type Step, type StepChoice } from './steps.js';
import { shortened, valueFilter } from './valueSteps.js';

/** The most columns that a submenu lists. */
const MAX_COLUMNS = 10;

const CASES = [
  ['lowercase', 'lower'],
  ['UPPERCASE', 'upper'],
  ['Title Case', 'str.to_titlecase']
] as const;

/** The label of each part, the name of its column, and its formula for the column `$`. */
const DATE_PARTS = [
  ['Year', 'year', 'year($)'],
  ['Quarter', 'quarter', 'quarter($)'],
  ['Month', 'month', 'month($)'],
  ['Month name', 'month_name', 'dt.strftime($, "%B")'],
  ['Year and month', 'year_month', 'dt.strftime($, "%Y-%m")'],
  ['ISO week', 'week', 'week($)'],
  ['Day of the month', 'day', 'day($)'],
  ['Weekday', 'weekday', 'dt.strftime($, "%A")'],
  ['Hour', 'hour', 'hour($)']
] as const;

const isNumber = (column: TableColumn): boolean =>
  typeOf(column) === 'number' || column.has_amounts === true;

/** A node that sends a table. */
export interface OtherTable {
  readonly id: string;
  readonly label: string;
}

interface Surroundings {
  /** The most frequent values of the column. */
  readonly values: readonly string[];
  /** The grid's selected columns. They count only if the column is one of them. */
  readonly selected: readonly TableColumn[];
  readonly tables: readonly OtherTable[];
}

/** The label of a choice that applies to several columns says so. */
const labelFor = (label: string, { length }: readonly TableColumn[]): string =>
  length > 1 ? `${label} (${length} columns)` : label;

const namesOf = (columns: readonly TableColumn[]): string[] => columns.map(({ name }) => name);

/** The sections of the menu: steps for the rows, the cells, the column itself and the table. */
export function columnChoices(
  column: TableColumn,
  columns: readonly TableColumn[],
  { values, selected, tables }: Surroundings
): StepChoice[][] {
  const { name } = column;
  const chosen = namesOf(selected).includes(name) ? selected : [column];
  const partners = columns.filter(other => isNumber(other) !== isNumber(column));
  const sorts = (['ascending', 'descending'] as const).map(order => ({
    label: order === 'ascending' ? 'Ascending' : 'Descending',
    type: 'sort rows',
    fields: { by: [{ column: name, order }] }
  }));
  const grouping = chosen.length > 1 ? groupsByAll(chosen, columns) : groups(column, partners);
  const unique = [
    { label: 'In all columns', type: 'unique rows', fields: {} },
    { label: 'In this column', type: 'unique rows', fields: { columns: [name] } }
  ];
  const select = (fields: JsonObject, focus = ''): Step[] => [
    { label: '', type: 'select columns', fields, focus }
  ];
  const rename = select({ renames: [{ column: name, to: name }] }, 'renames.0.to');
  const remove = select({ action: 'drop', columns: [name] });
  const formula = formulaStep('', unusedName('result', columns), formulaName(name));
  const calculate = [{ ...formula, focus: 'column' }];
  const chart = [{ label: '', type: 'plot', fields: chartOf(column, partners) }];
  return [
    [
      { id: 'filter', label: 'Filter', icon: 'filter', steps: filters(column, values) },
      { id: 'sort', label: 'Sort', icon: 'sort', steps: sorts },
      { id: 'unique', label: 'Remove duplicates', icon: 'copy', steps: unique },
      {
        id: 'group',
        label: labelFor('Group by', chosen),
        icon: 'group',
        branches: true,
        steps: grouping
      },
      { id: 'chart', label: 'Chart', icon: 'chart', branches: true, steps: chart }
    ],
    cleanings(column, columns, chosen),
    [
      { id: 'formula', label: 'New column from formula…', icon: 'plus', steps: calculate },
      { id: 'type', label: 'Change type', icon: 'change', steps: conversions(column) },
      { id: 'rename', label: 'Rename…', icon: 'pencil', steps: rename },
      { id: 'remove', label: 'Remove', icon: 'trash', steps: remove }
    ],
    tableChoices(chosen, tables)
  ];
}

function tableChoices(kept: readonly TableColumn[], tables: readonly OtherTable[]): StepChoice[] {
  const fields = { action: 'unpivot', rows: namesOf(kept) };
  const unpivot = [{ label: '', type: 'pivot table', fields, focus: 'namesTo' }];
  const keys = kept.map(({ name }) => ({ column: name, other: '' }));
  const join = { type: 'join tables', fields: { keys }, focus: 'keys.0.other' };
  const joins = [
    ...tables.slice(0, MAX_COLUMNS).map(({ id, label }) => ({ ...join, label, second: id })),
    { ...join, label: 'Other table…', focus: 'right' }
  ];
  const write = [{ label: '', type: 'write table', fields: {}, search: 'xlsx' }];
  const loop = [{ label: '', type: 'for each', fields: { by: namesOf(kept) } }];
  return [
    { id: 'unpivot', label: 'Unpivot other columns…', icon: 'grid', steps: unpivot },
    { id: 'join', label: 'Join with', icon: 'merge', steps: joins },
    { id: 'loop', label: labelFor('For each', kept), icon: 'refresh', branches: true, steps: loop },
    { id: 'write', label: 'Write table to Excel', icon: 'export', branches: true, steps: write }
  ];
}

function filters(column: TableColumn, values: readonly string[]): Step[] {
  const step = (label: string, test: string): Step => {
    const rule = { column: column.name, test, value: '', value2: '', values: [] };
    return {
      label,
      type: 'filter rows',
      fields: { rules: [rule] },
      expression: formulaOf(rule, typeOf(column)),
      focus: label.endsWith('…') ? 'rules.0.value' : ''
    };
  };
  const tests = ['text', 'boolean'].includes(typeOf(column))
    ? [step('contains…', 'contains')]
    : [step('is at least…', '>='), step('is at most…', '<='), step('is between…', 'between')];
  const equal = values.filter(Boolean).flatMap(text => {
    const value = valueOf(text, column);
    const filter = value && valueFilter(column, value, 'keep');
    return filter ? [{ ...filter, label: `is ${shortened(text)}` }] : [];
  });
  const emptiness = [step('is empty', 'empty'), step('is not empty', 'not empty')];
  return [step('is…', '=='), step('is not…', '!='), ...tests, ...emptiness, ...equal];
}

/** IDs make no sums, and dates may make a group of every row. */
const isPoorPartner = (column: TableColumn): boolean =>
  typeOf(column) === 'date' || /(^|[\W_])id$/i.test(column.name);

const bestOf = (partners: readonly TableColumn[]): TableColumn[] =>
  partners
    .toSorted((one, other) => Number(isPoorPartner(one)) - Number(isPoorPartner(other)))
    .slice(0, MAX_COLUMNS);

const groupStep = (label: string, by: string[], summary: string, of = ''): Step => ({
  label,
  type: 'group rows',
  fields: { by, summaries: [{ function: summary, column: of }] },
  focus: label.endsWith('…') ? 'summaries.0.function' : ''
});

const otherGroups = (by: string[]): Step[] => [
  groupStep('Count rows', by, 'count'),
  groupStep('Other aggregation…', by, 'sum')
];

/** Each of several selected columns is a key. */
function groupsByAll(keys: readonly TableColumn[], columns: readonly TableColumn[]): Step[] {
  const by = namesOf(keys);
  const numbers = bestOf(columns.filter(other => isNumber(other) && !by.includes(other.name)));
  const sums = numbers.map(({ name }) => groupStep(`Sum of ${name}`, by, 'sum', name));
  return [...sums, ...otherGroups(by)];
}

/** A number is summed by another column. Any other column is the key. */
function groups(column: TableColumn, partners: readonly TableColumn[]): Step[] {
  const { name } = column;
  const sums = bestOf(partners).map(other =>
    isNumber(column)
      ? groupStep(`Sum by ${other.name}`, [other.name], 'sum', name)
      : groupStep(`Sum of ${other.name}`, [name], 'sum', other.name)
  );
  const periods = (typeOf(column) === 'date' ? ['day', 'week', 'month'] : []).map(period => ({
    label: `By ${period}…`,
    type: 'resample',
    fields: { column: name, period },
    focus: 'summaries.0.column'
  }));
  return [...periods, ...sums, ...otherGroups([name])];
}

function cleanings(
  column: TableColumn,
  columns: readonly TableColumn[],
  chosen: readonly TableColumn[]
): StepChoice[] {
  const { name } = column;
  const clean = (action: string, focus = ''): Step[] => [
    { ...cleaningStep('', column, { action }), focus }
  ];
  const into = [unusedName(`${name}_1`, columns), unusedName(`${name}_2`, columns)];
  const splitting = { column: name, action: 'parts', into };
  const split = [{ label: '', type: 'dates and texts', fields: splitting, focus: 'separator' }];
  const texts = chosen.filter(other => typeOf(other) === 'text');
  const trimming = { rules: [{ action: 'trim', columns: namesOf(texts) }] };
  const trim = [{ label: '', type: 'clean table', fields: trimming }];
  const cases = CASES.map(([label, call]) => caseStep(label, call, texts));
  const parts = DATE_PARTS.map(([label, part, formula]) => {
    const isTaken = columns.some(other => other.name === part);
    const target = isTaken ? unusedName(`${name}_${part}`, columns) : part;
    return formulaStep(label, target, formula.split('$').join(formulaName(name)));
  });
  const forText = [
    { id: 'split', label: 'Split…', icon: 'split', steps: split },
    { id: 'trim', label: labelFor('Trim spaces', texts), icon: 'cut', steps: trim },
    { id: 'case', label: labelFor('Change case', texts), icon: 'label', steps: cases }
  ];
  const forDates = [{ id: 'part', label: 'Add date part', icon: 'clock', steps: parts }];
  const replace = clean('replace', 'rules.0.value');
  return [
    { id: 'replace', label: 'Replace values…', icon: 'replace', steps: replace },
    ...(typeOf(column) === 'text' ? forText : []),
    ...(typeOf(column) === 'date' ? forDates : []),
    { id: 'down', label: 'Fill down', icon: 'down', steps: clean('down') },
    { id: 'fill', label: 'Fill empty cells…', icon: 'plus', steps: clean('fill', 'rules.0.value') }
  ];
}

function caseStep(label: string, call: string, columns: readonly TableColumn[]): Step {
  const [first, ...more] = columns.map(({ name }) => ({
    column: name,
    expression: `${call}(${formulaName(name)})`
  }));
  const fields = { ...first, mode: 'expression', ...(more.length > 0 && { more }) };
  return { label, type: 'add column', fields };
}

/** A name for a new column, with a number if the table has one of that name. */
function unusedName(name: string, columns: readonly TableColumn[]): string {
  let unused = name;
  const names = new Set(columns.map(column => column.name));
  for (let number = 2; names.has(unused); number += 1) unused = `${name}_${number}`;
  return unused;
}

function conversions(column: TableColumn): Step[] {
  const step = (type: string): Step => {
    const label = `To ${type}`;
    const notation = (path: string): Partial<Step> =>
      typeOf(column) === 'text' ? { notation: { column: column.name, kind: type, path } } : {};
    if (type === 'date') {
      const isCount = typeOf(column) === 'number';
      const fields = { column: column.name, action: 'read', order: isCount ? 'seconds' : 'auto' };
      const choice = isCount ? { focus: 'order' } : notation('order');
      return { label, type: 'dates and texts', fields, ...choice };
    }
    const rule = { action: type, columns: [column.name], value: '', to: '', decimal: '.' };
    const choice = type === 'number' && notation('rules.0.decimal');
    return { label, type: 'clean table', fields: { rules: [rule] }, ...choice };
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
