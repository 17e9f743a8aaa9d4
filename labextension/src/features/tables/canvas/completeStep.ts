/** Asks the kernel for those fields of a menu's step that depend on the data. */

import type { Scope } from '../../../canvas/commands/command.js';
import type { TableOrigin } from '../../../canvas/slots.js';
import { fieldsOf, type JsonObject } from '../../../model/entry.js';
import { remedyFields } from '../model/remedies.js';
import type { Step } from '../model/steps.js';
import { addresses } from './usePreview.js';

/** If the data does not decide them, the step's form opens at that field. */
export async function completeStep(
  { host, store }: Scope,
  step: Step,
  { node, port }: TableOrigin
): Promise<Step> {
  const { notation, second, fields } = step;
  const flow = store.getSnapshot().entries;
  const ask = (question: string, args: JsonObject): Promise<JsonObject> =>
    host.ask(question, { flow, node, port, addresses: [...addresses], ...args }).then(
      answer => fieldsOf(answer) as JsonObject,
      () => ({})
    );
  if (second) {
    const columns = (fields['keys'] as readonly JsonObject[]).map(key => key['column'] ?? '');
    return { ...step, fields: { ...fields, ...(await ask('table.keys', { second, columns })) } };
  }
  if (!notation) return step;
  const { path, ...column } = notation;
  const { notation: value } = await ask('table.notation', column);
  if (typeof value !== 'string') return { ...step, focus: path };
  if (value === '') return step;
  return { ...step, fields: { ...fields, ...remedyFields({ fields: { [path]: value } }, fields) } };
}
