/** Adds New Visual Flow and the active canvas's commands to JupyterLab, as `vgd:verb-noun`. */

import type { JupyterFrontEnd } from '@jupyterlab/application';
import type { ICommandPalette, WidgetTracker } from '@jupyterlab/apputils';
import { COMMANDS } from '../canvas/commands/index.js';
import type { CanvasBox, CommandRunner } from '../canvas/FlowEditor.js';
import type { FlowDocument } from './flowDocument.js';
import { flowIcon } from './icon.js';
import { folderOf } from './selectedFile.js';

export const NEW_FLOW = 'vgd:new-flow';
export const CATEGORY = 'VisualGridDev';
/** Between Notebook (rank 0) and Console (rank 20). */
export const LAUNCHER_SECTION = { category: CATEGORY, categoryRank: 10 } as const;
export const EMPTY_FLOW = '[]\n';

/** By this time the command palette has closed and restored the focus. */
const PALETTE_CLOSES_MS = 50;
export const NO_ARGUMENTS = { type: 'object', properties: {} } as const;

export function addCommands(
  app: JupyterFrontEnd,
  tracker: WidgetTracker<FlowDocument>,
  factory: string,
  palette: ICommandPalette | null
): void {
  app.commands.addCommand(NEW_FLOW, {
    label: args => (args['isPalette'] === true ? 'New Visual Flow' : 'Visual Flow'),
    caption: 'Create a flow file: a canvas without code',
    icon: flowIcon,
    describedBy: {
      args: {
        type: 'object',
        properties: {
          cwd: { type: 'string', description: 'Folder for the new file' },
          isPalette: {
            type: 'boolean',
            description: 'Whether the command is shown in the command palette'
          }
        }
      }
    },
    execute: async args => {
      const { contents } = app.serviceManager;
      const cwd = folderOf(app, args);
      const file = await contents.newUntitled({ path: cwd, type: 'file', ext: '.flow.json' });
      await contents.save(file.path, { type: 'file', format: 'text', content: EMPTY_FLOW });
      return (await app.commands.execute('docmanager:open', {
        path: file.path,
        factory
      })) as unknown;
    }
  });

  const commands = shownCommands(app, tracker);
  for (const { id, label } of COMMANDS) {
    const name = `vgd:${id}`;
    app.commands.addCommand(name, {
      label: () => {
        const unopened = typeof label === 'string' ? label : id.replaceAll('-', ' ');
        return `Flow: ${commands()?.label(id) ?? unopened}`;
      },
      describedBy: { args: NO_ARGUMENTS },
      isEnabled: () => commands()?.isEnabled(id) ?? false,
      isToggled: () => commands()?.isToggled(id) ?? false,
      execute: () => commands()?.run(id)
    });
    palette?.addItem({ command: name, category: CATEGORY });
  }
  tracker.currentChanged.connect(() => {
    app.commands.notifyCommandChanged();
  });

  palette?.addItem({ command: NEW_FLOW, category: CATEGORY, args: { isPalette: true } });
}

/** The commands of the active canvas: a flow document, or the last focused one in a notebook. */
function shownCommands(
  app: JupyterFrontEnd,
  tracker: WidgetTracker<FlowDocument>
): () => CommandRunner | null {
  let used: HTMLElement | null = null;
  document.addEventListener('focusin', ({ target }) => {
    used = (target as Element).closest<HTMLElement>('.vgd-editor[role=application]') ?? used;
  });
  return () => {
    const shown = app.shell.currentWidget;
    const flow = tracker.currentWidget;
    if (flow && shown === flow) return flow.content.commands;
    const canvas = used && shown?.node.contains(used) ? used : null;
    const commands = canvas && commandsAround(canvas);
    if (!canvas || !commands) return null;
    return {
      ...commands,
      run: id => {
        // The closing palette gives the focus to a cell. That would close what the command
        // opens, and the cell's keys cut and delete cells.
        setTimeout(() => {
          if (!canvas.contains(document.activeElement)) canvas.focus({ preventScroll: true });
          commands.run(id);
        }, PALETTE_CLOSES_MS);
      }
    };
  };
}

/** The commands of a canvas in a notebook. */
export function commandsAround(canvas: Element): CommandRunner | null {
  const box: CanvasBox | null = canvas.parentElement;
  return box?.vgdCommands ?? null;
}
