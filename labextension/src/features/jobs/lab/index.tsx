/** The JupyterLab plugin for jobs: the sidebar panel and the "Schedule…" command. */

import {
  ILayoutRestorer,
  type JupyterFrontEnd,
  type JupyterFrontEndPlugin
} from '@jupyterlab/application';
import { ICommandPalette } from '@jupyterlab/apputils';
import type { NotebookPanel } from '@jupyterlab/notebook';
import { LabIcon } from '@jupyterlab/ui-components';
import { SCHEDULING } from '../../../canvas/host.js';
import { OPENING } from '../canvas/notebookLinks.js';
import { parsePermissions } from '../../../model/spaces.js';
import { Api } from '../../../lab/api.js';
import { CATEGORY } from '../../../lab/commands.js';
import { addSidePanel, SidePanel } from '../../../lab/sidebar/SidePanel.js';
import { HubContext, IHub, type Hub } from '../../../lab/spaces.js';
import { saveIfChanged } from '../../../lab/saving.js';
import { activePath, selectedInBrowser } from '../../../lab/selectedFile.js';
import { JobsView } from './JobsView.js';
import { mapPlugin } from './map/plugin.js';
import { openFile } from './openFile.js';
import { JobsStore } from './store.js';
import type { LabFeature } from '../../../lab/features.js';

const SCHEDULE = 'vgd:schedule-file';

// The jobs icon: a calendar with a clock.

const SVG = `<svg xmlns="http://www.w3.org/2000/svg" width="16" height="16" viewBox="0 0 24 24">
  <g class="jp-icon3" fill="#616161">
    <path d="M7 2h2v2h6V2h2v2h2a2 2 0 0 1 2 2v4.3a7.5 7.5 0 0 0-2-.9V9H5v10h4.4c.2.7.5 1.4.9 2H5a2 2 0 0 1-2-2V6c0-1.1.9-2 2-2h2z"/>
    <path d="M17 11a6 6 0 1 1 0 12 6 6 0 0 1 0-12zm-.9 2.5v4.1l3.2 1.900.8-1.300-2.400-1.400v-3.300z"/>
  </g>
</svg>`;

const jobsIcon = new LabIcon({ name: 'visualgriddev:jobs', svgstr: SVG });

const jobsPlugin: JupyterFrontEndPlugin<void> = {
  id: '@visualgriddev/labextension:jobs',
  description: 'Shows jobs in the sidebar and schedules notebooks and flows.',
  autoStart: true,
  optional: [ICommandPalette, ILayoutRestorer, IHub],
  activate: (
    app: JupyterFrontEnd,
    palette: ICommandPalette | null,
    restorer: ILayoutRestorer | null,
    hub: Hub | null
  ) => {
    const store = new JobsStore(
      new Api(app.serviceManager.serverSettings),
      (path, isCopy) => void openFile(app, path, isCopy),
      path => saveIfChanged(app, path),
      (path, cell) => tagParameters(app, path, cell)
    );
    const panel = new SidePanel({
      id: 'vgd-jobs',
      icon: jobsIcon,
      caption: 'VisualGridDev: jobs',
      store,
      view: () => (
        <HubContext.Provider value={hub}>
          <JobsView store={store} />
        </HubContext.Provider>
      )
    });
    const options = { command: 'vgd:show-jobs', label: 'Show Jobs', rank: 501 };
    addSidePanel(app, panel, options, palette, restorer);

    let maySchedule = true;
    store.api.request('GET', ['me']).then(
      me => {
        maySchedule = parsePermissions(me).has('jobs:change');
        app.commands.notifyCommandChanged(SCHEDULE);
      },
      () => undefined // the panel shows server errors
    );
    app.commands.addCommand(SCHEDULE, {
      label: 'Schedule…',
      caption: 'Run this notebook or flow on a schedule',
      icon: jobsIcon,
      describedBy: {
        args: {
          type: 'object',
          properties: {
            path: { type: 'string', description: 'The notebook or flow' },
            inBrowser: { type: 'boolean', description: 'Use the file selected in the file browser' }
          }
        }
      },
      isEnabled: args => pathOf(app, args) !== '',
      isVisible: () => {
        const { known, permissions } = store.getSnapshot();
        return known ? permissions.has('jobs:change') : maySchedule;
      },
      execute: async args => {
        const path = pathOf(app, args);
        await saveIfChanged(app, path);
        store.schedule(path);
        app.shell.activateById(panel.id);
      }
    });
    window.addEventListener(SCHEDULING, event => {
      event.preventDefault(); // so the canvas does not open its own dialog
      const { path } = (event as CustomEvent<{ path: string }>).detail;
      void app.commands.execute(SCHEDULE, { path });
    });
    window.addEventListener(OPENING, event => {
      event.preventDefault();
      const { path, isCopy } = (event as CustomEvent<{ path: string; isCopy: boolean }>).detail;
      void openFile(app, path, isCopy);
    });
    palette?.addItem({ command: SCHEDULE, category: CATEGORY });
    app.shell.currentChanged?.connect(() => {
      app.commands.notifyCommandChanged(SCHEDULE);
    });
  }
};

interface SavedCell {
  readonly source: string;
  readonly metadata: { readonly tags?: readonly string[] };
}

const TAG_SAVE_MS = 60_000;
const TAG_POLL_MS = 250;

/** Goes through the editor, so that an open notebook has no conflict with its file. */
async function tagParameters(app: JupyterFrontEnd, path: string, index: number): Promise<void> {
  const opened: unknown = await app.commands.execute('docmanager:open', {
    path,
    factory: 'Notebook'
  });
  const { context, content } = opened as NotebookPanel;
  await context.ready;
  const savedCells = async (): Promise<SavedCell[]> => {
    const saved = await app.serviceManager.contents.get(path, { type: 'notebook', content: true });
    return (saved.content as { cells: SavedCell[] }).cells;
  };
  const { source } = (await savedCells())[index] ?? {}; // the index is that of the saved file
  const cell = [...context.model.cells].find(each => each.sharedModel.getSource() === source);
  if (!cell) throw new Error(`${path} has unsaved changes. Save it, and try again.`);
  const tags = (cell.getMetadata('tags') as string[] | undefined) ?? [];
  cell.setMetadata('tags', [...new Set([...tags, 'parameters'])]);
  content.activeCellIndex = [...context.model.cells].indexOf(cell);
  // With collaboration the server saves, and a save from here would conflict with the kernel's start.
  if (!context.model.collaborative) await saveIfChanged(app, path);
  for (const endsAt = Date.now() + TAG_SAVE_MS; Date.now() < endsAt;) {
    if ((await savedCells()).some(each => each.metadata.tags?.includes('parameters'))) return;
    await new Promise(resolve => setTimeout(resolve, TAG_POLL_MS));
  }
  throw new Error(`The cell is tagged, but ${path} is not saved yet. Save it.`);
}

function pathOf(app: JupyterFrontEnd, args: Readonly<Record<string, unknown>>): string {
  if (typeof args['path'] === 'string') return args['path'];
  return args['inBrowser'] === true ? selectedInBrowser(app) : activePath(app);
}

export default { plugins: [jobsPlugin, mapPlugin] } satisfies LabFeature;
