/** Checks before a deploy: applies open forms, and asks for confirmation if types are missing. */

import { tabOf } from '../../../model/entry.js';
import { missingTypes } from '../../../model/packages.js';
import type { Scope } from '../../../canvas/commands/command.js';
import { afterForms } from '../../../canvas/form/openForms.js';

type Parts = Pick<Scope, 'live' | 'palette' | 'store'>;

export function deployChecked(parts: Parts, deploy: () => void): void {
  afterForms(parts, () => {
    deployKnown(parts, deploy);
  });
}

function deployKnown({ live, palette, store }: Parts, deploy: () => void): void {
  const { entries, byId } = store.getSnapshot();
  const enabled = entries.filter(
    entry => entry['d'] !== true && byId.get(tabOf(entry))?.['disabled'] !== true
  );
  const missing = [...missingTypes(enabled, palette)];
  if (missing.length === 0) {
    deploy();
    return;
  }
  const names = missing.map(([type, name]) => `“${type}”${name ? ` (from ${name})` : ''}`);
  live.say(
    'warn',
    `Not deployed: ${names.join(', ')} ${names.length === 1 ? 'is' : 'are'} not installed.`,
    { label: 'Deploy anyway', run: deploy }
  );
}
