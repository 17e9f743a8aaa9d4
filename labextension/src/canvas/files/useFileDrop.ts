/** Files that are dropped on the stage become the nodes that open them. */

import { useReactFlow } from '@xyflow/react';
import { useEffect, type RefObject } from 'react';
import { isObject, newId, textOf } from '../../model/entry.js';
import type { Point } from '../../model/geometry.js';
import { openerOf, withPath } from '../../model/opening.js';
import { reasonOf } from '../../model/reason.js';
import type { Scope } from '../commands/command.js';
import { useEditor } from '../context.js';

/** JupyterLab's file browser drags the paths of its items under this type. */
const CONTENTS_MIME = 'application/x-jupyter-icontents';

/** Well below Jupyter's limit of 10 MiB for a message, also in base64. */
const CHUNK_BYTES = 2 ** 21;

/** A larger file that no node type opens is not read as a flow. */
const MAX_IMPORT_BYTES = 50_000_000;

/** The distance between the nodes of several files. */
const STEP_Y = 80;

/** What is used of Lumino's drag events; the canvas also runs without Lumino. */
interface LuminoDrag extends MouseEvent {
  readonly mimeData: { getData(type: string): unknown };
  readonly proposedAction: string;
  dropAction: string;
}

interface Dropped {
  readonly name: string;
  /** Resolves to the path by which the flow finds the file. */
  readonly path: () => Promise<string>;
}

/** Takes drops from JupyterLab's file browser, which are not those of the DOM. */
export function useFileBrowserDrop(stage: RefObject<HTMLElement | null>): void {
  const { scope } = useEditor();
  const flow = useReactFlow();
  useEffect(() => {
    const ended = new AbortController();
    const listen = (event: Event): void => {
      const drag = event as LuminoDrag;
      const data = drag.mimeData.getData(CONTENTS_MIME);
      const paths = Array.isArray(data) ? data.map(textOf) : [];
      // JupyterLab opens other files in a tab, as it does anywhere else
      if (!paths.some(path => openerOf(scope().palette, path))) return;
      event.preventDefault();
      event.stopPropagation();
      drag.dropAction = drag.proposedAction;
      if (event.type !== 'lm-drop') return;
      const files = paths.map(path => ({
        name: path.slice(path.lastIndexOf('/') + 1),
        path: async () => textOf(await scope().host.ask('files.locate', { root: root(), path }))
      }));
      void addNodes(scope, files, flow.screenToFlowPosition({ x: drag.clientX, y: drag.clientY }));
    };
    for (const type of ['lm-dragenter', 'lm-dragover', 'lm-drop']) {
      stage.current?.addEventListener(type, listen, { signal: ended.signal });
    }
    return () => {
      ended.abort();
    };
  }, [stage, scope, flow]);
}

/** Uploads files from the desktop and adds their nodes; any other text is offered for import. */
export async function dropFiles(
  scope: () => Scope,
  files: readonly File[],
  at: Point
): Promise<void> {
  const { palette, ui } = scope();
  const [first] = files;
  if (first && first.size < MAX_IMPORT_BYTES && !files.some(file => openerOf(palette, file.name))) {
    const text = await first.text().catch(() => '\0'); // a folder cannot be read
    if (!text.includes('\0')) {
      ui.set({ dialog: { kind: 'import', text } });
      return;
    }
  }
  const dropped = files.map(file => ({ name: file.name, path: () => upload(scope(), file) }));
  await addNodes(scope, dropped, at);
}

async function addNodes(scope: () => Scope, files: readonly Dropped[], at: Point): Promise<void> {
  const { live, palette, host, locked, actions } = scope();
  if (locked) {
    actions.change(() => undefined); // says why
    return;
  }
  if (!host.capabilities.run) {
    live.say('warn', 'Files can be dropped only on a canvas that has a kernel.');
    return;
  }
  const failures: string[] = [];
  let { y } = at;
  for (const file of files) {
    const opener = openerOf(palette, file.name);
    try {
      if (!opener) throw new Error('No node type opens this kind of file.');
      // oxlint-disable-next-line no-await-in-loop -- one upload at a time
      const fields = withPath(opener.field, '', await file.path());
      actions.add(opener.type.type, { x: at.x, y }, { fields });
      y += STEP_Y;
    } catch (error) {
      failures.push(`${file.name} was not added. ${reasonOf(error)}`);
    }
  }
  if (failures.length > 0) live.say('error', failures.join('\n'));
}

async function upload({ host, live }: Scope, file: File): Promise<string> {
  const { name, size } = file;
  const id = newId();
  const send = async (offset: number): Promise<string> => {
    live.say('info', `Uploading ${name}… ${Math.floor((100 * offset) / (size || 1))}%`);
    const data = await base64Of(file.slice(offset, offset + CHUNK_BYTES));
    const path = await host.ask('files.upload', { id, name, size, offset, data });
    return offset + CHUNK_BYTES < size ? await send(offset + CHUNK_BYTES) : textOf(path);
  };
  const path = await send(0);
  if (path.endsWith(name)) live.dismiss();
  else live.say('info', `A different ${name} already exists, so this one is named ${path}.`);
  return path;
}

function base64Of(chunk: Blob): Promise<string> {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.addEventListener('load', () => {
      resolve(textOf(reader.result).split('base64,')[1] ?? '');
    });
    reader.addEventListener('error', () => {
      reject(new Error('The browser cannot read it.'));
    });
    reader.readAsDataURL(chunk);
  });
}

/** The root folder of the Jupyter server, from the page's configuration. */
function root(): string {
  const config: unknown = JSON.parse(
    document.getElementById('jupyter-config-data')?.textContent ?? '{}'
  );
  return isObject(config) ? textOf(config['serverRoot']) : '';
}
