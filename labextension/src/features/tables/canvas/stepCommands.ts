/** Turns the choices of the grid's menus into commands that add their steps to the flow. */

import type { EditorCommand, Scope } from '../../../canvas/commands/command.js';
import type { MenuSection } from '../../../canvas/commands/menus.js';
import { afterDone, applyOpenForm } from '../../../canvas/form/openForms.js';
import type { TableOrigin, ValueActionProps } from '../../../canvas/slots.js';
import { tabOf, wiresOf, type Entry } from '../../../model/entry.js';
import { builtinName, builtinType } from '../../../model/palette.js';
import { extendSelection } from '../model/extendSelection.js';
import type { Step, StepChoice } from '../model/steps.js';
import { valueChoices } from '../model/valueSteps.js';

/** The menu of a cell or a bar. */
export function valueActions({ origin, column, value }: ValueActionProps): MenuSection[] {
  return [stepCommands('value', valueChoices(column, value), origin)];
}

/**
 * @param menu The beginning of the commands' IDs.
 * @param complete Fills in the fields that depend on the data.
 */
export function stepCommands(
  menu: string,
  choices: readonly StepChoice[],
  origin: TableOrigin,
  complete?: (step: Step, add: (scope: Scope, whole: Step) => void) => void
): MenuSection {
  return choices.map(({ steps, branches = false, ...choice }) => {
    const id = `${menu}-${choice.id}`;
    const commands = steps.map((step, index): EditorCommand => ({
      ...(step.label ? { id: `${id}-${index}`, label: step.label } : { ...choice, id }),
      group: 'Insert',
      edits: true,
      run: scope => {
        const add = (): void => {
          const addWhole = (now: Scope, whole: Step): void => {
            addStep(now, whole, origin, branches);
          };
          if (complete && (step.notation ?? step.second)) complete(step, addWhole);
          else addWhole(scope, step);
        };
        // the step builds on the table that the form previews
        if (scope.ui.editing === origin.node) afterDone(scope, add);
        else add();
      }
    }));
    return commands[0]?.id === id ? commands[0] : { ...choice, id, commands };
  });
}

/** Inserts the step between the table's node and all that follow it, or starts a branch. */
function addStep(scope: Scope, step: Step, origin: TableOrigin, branches: boolean): void {
  const { actions, palette, store, ui } = scope;
  applyOpenForm(store);
  const snapshot = store.getSnapshot();
  const source = snapshot.byId.get(origin.node);
  if (!source) return;
  if (tabOf(source) !== ui.tab) {
    actions.reveal(source.id);
    scope.live.say('info', 'The table’s node is on this tab. Choose the step again to add it.');
    return;
  }
  if (extendStep(scope, source, step)) return;
  const { port } = origin;
  const at = { x: Number(source['x']), y: Number(source['y']) };
  const across = snapshot.direction === 'down' ? 'x' : 'y';
  const offset = (id: string): number =>
    Math.abs(Number(snapshot.byId.get(id)?.[across]) - at[across]);
  const targets = origin.target ? [origin.target] : (wiresOf(source)[port] ?? []);
  const [target, ...others] = targets.toSorted((one, other) => offset(one) - offset(other));
  const wiring =
    target && !branches
      ? { into: { source: source.id, port, target }, others, at }
      : { from: { node: source.id, port } };
  const { expression, focus, second, search } = step;
  const writesCode = scope.host.code?.isActive;
  const fields = expression && writesCode ? { mode: 'expression', expression } : step.fields;
  const settings = { fields, focus, second, search, isComplete: !focus };
  actions.append(builtinName(palette, step.type), { ...wiring, ...settings });
  // a writer has no table before a run, so the grid stays with the one that it writes
  if (step.type === 'write table') scope.graph.select([source.id]);
}

/** Lets a *select columns* step drop or rename one more column, and returns whether it does. */
function extendStep({ actions, palette, host, ui }: Scope, entry: Entry, step: Step): boolean {
  const types = [builtinType(palette, entry.type), step.type];
  if (types.some(type => type !== 'select columns')) return false;
  const code = host.code?.state();
  const hasVariables = Object.keys(code?.bindings[entry.id] ?? {}).length > 0;
  if (hasVariables || code?.usedNodes?.includes(entry.id)) return false;
  const change = extendSelection(entry, step);
  if (!change) return false;
  if (change.focus) actions.prefill(entry, change.fields, change.focus);
  else {
    actions.save(entry.id, change.fields);
    if (ui.panel === 'form') actions.closeForm();
  }
  return true;
}
