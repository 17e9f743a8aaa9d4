/** Has a flow run by the clock: by the form of the surroundings, or by one of the canvas. */

import { reasonOf } from '../model/reason.js';
import type { Scope } from './commands/command.js';

export async function schedule({ host, live, ui }: Scope): Promise<void> {
  try {
    const isOpen = await host.schedule?.();
    if (isOpen === false) ui.set({ dialog: { kind: 'schedule' } });
  } catch (error) {
    live.say('error', reasonOf(error));
  }
}
