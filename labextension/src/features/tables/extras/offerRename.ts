/** After a form has renamed a column, offers to rename it in the later steps. */

import type { SaveScope } from '../../../canvas/slots.js';
import { fieldsOf, wiresOf, type Entry, type JsonObject } from '../../../model/entry.js';
import { reasonOf } from '../../../model/reason.js';

/** See `vgd_kernel/features/tables/inspection/column_renames.py`. */
interface RenamePlan {
  /** The renames in words. */
  readonly renames: string;
  readonly changes: readonly (readonly [string, JsonObject])[];
  /** A sentence that names the steps that cannot be rewritten, or an empty string. */
  readonly advice: string;
}

export function offerRename(scope: SaveScope, before: Entry): void {
  const { host, live } = scope;
  const hasKernel = host.capabilities.files ?? host.capabilities.run;
  const hasLaterSteps = wiresOf(before).flat().length > 0;
  if (!hasKernel || !hasLaterSteps) return;
  planRename(scope, before).then(
    ({ renames, changes, advice }) => {
      if (changes.length === 0) {
        if (advice) live.say('warn', `You renamed ${renames}.${advice}`);
        return;
      }
      const steps = changes.length === 1 ? '1 later step' : `${changes.length} later steps`;
      live.say('info', `You renamed ${renames}.${advice}`, {
        label: `Rename in ${steps}`,
        run: () => void applyRename(scope, before)
      });
    },
    () => undefined // the edit is saved, and the later steps report a missing column themselves
  );
}

/** Plans again, because the flow may have changed since the offer. */
async function applyRename(scope: SaveScope, before: Entry): Promise<void> {
  const { live, store } = scope;
  try {
    const { changes, advice } = await planRename(scope, before);
    store.change(writer => {
      for (const [id, fields] of changes) writer.update(id, fields);
    });
    if (advice) live.say('warn', advice.trim());
  } catch (error) {
    live.say('error', `Could not rename the column in the later steps: ${reasonOf(error)}`);
  }
}

async function planRename({ host, store }: SaveScope, before: Entry): Promise<RenamePlan> {
  await host.code?.pending(); // an edit that the code refuses has renamed nothing
  const flow = store.getSnapshot().entries;
  const reply = fieldsOf(await host.ask('table.rename', { flow, before }));
  const renames = Object.entries(fieldsOf(reply['renames']));
  const changes = Object.entries(fieldsOf(reply['changes']));
  const manual = ((reply['manual'] ?? []) as readonly string[]).map(label => `“${label}”`);
  return {
    renames: renames.map(([old, name]) => `“${old}” to “${String(name)}”`).join(', '),
    changes: changes.map(([id, fields]) => [id, fields as JsonObject]),
    advice:
      manual.length > 0
        ? ` Check ${manual.join(', ')} and the steps after that yourself, because they cannot be updated automatically.`
        : ''
  };
}
