/** The steps that the grid's menus offer, each with its fields filled in. */

import type { JsonObject } from '../../../model/entry.js';
import type { TableColumn } from '../../../model/nodeData.js';

export interface Step {
  /** Its row in a submenu. If it is empty, the step is the only one of its choice. */
  readonly label: string;
  readonly type: string;
  readonly fields: JsonObject;
  /** The same step as a formula, which gives shorter code. */
  readonly expression?: string | null;
  /** The path of a field that the user has to fill in. Without one, no form opens. */
  readonly focus?: string;
  /** The node that sends a join its second table. */
  readonly second?: string;
  /** The column that it converts, and the path of the field for that column's notation. */
  readonly notation?: { readonly column: string; readonly kind: string; readonly path: string };
  /** The words that a user would find the step with, which some of its defaults follow. */
  readonly search?: string;
}

/** A row of a menu. */
export interface StepChoice {
  readonly id: string;
  readonly label: string;
  readonly icon: string;
  /** The result is another kind of table, so the nodes that follow keep their input. */
  readonly branches?: boolean;
  readonly steps: readonly Step[];
}

export const typeOf = (column: TableColumn): string => column.type_name ?? column.kind;

/** A *clean table* step with one rule for a column. */
export function cleaningStep(label: string, column: TableColumn, rule: JsonObject): Step {
  return { label, type: 'clean table', fields: { rules: [{ ...rule, columns: [column.name] }] } };
}

/** An *add column* step, which may replace a column. */
export function formulaStep(label: string, column: string, expression: string): Step {
  return { label, type: 'add column', fields: { column, mode: 'expression', expression } };
}
