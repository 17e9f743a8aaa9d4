/** Adds the nodes that open dropped files; files from the desktop are uploaded first. */

import type { DropScope } from '../canvas/extras.js';
import { isObject, newId, textOf } from '../model/entry.js';
import type { Point } from '../model/geometry.js';
import { openerOf, withPath } from '../model/fileOpeners.js';
import type { JoinTarget } from '../model/joinInputs.js';
import { reasonOf } from '../model/reason.js';

/** Well below Jupyter's limit of 10 MiB for a message, also in base64. */
const CHUNK_BYTES = 2 ** 21;

/** The distance between the nodes of several files. */
const STEP_Y = 80;

export async function addFiles(
  scope: () => DropScope,
  files: readonly (File | string)[],
  at: Point,
  target?: JoinTarget
): Promise<void> {
  const { live, palette, host, locked, actions } = scope();
  if (locked) {
    actions.change(() => undefined); // shows why the flow is locked
    return;
  }
  if (!(host.capabilities.files ?? host.capabilities.run)) {
    live.say('warn', 'Dropping files requires a running kernel.');
    return;
  }
  const failures: string[] = [];
  let { y } = at;
  for (const file of files) {
    const name = typeof file === 'string' ? file : file.name;
    const opener = openerOf(palette, name);
    try {
      if (!opener) throw new Error('This file type is not supported by any node.');
      const located =
        typeof file === 'string'
          ? host.ask('files.locate', { root: root(), path: file })
          : upload(scope(), file);
      const fields = withPath(opener.field, '', textOf(await located));
      actions.add(opener.type.type, { x: at.x, y }, { ...target, fields });
      y += STEP_Y;
    } catch (error) {
      failures.push(`${name} was not added. ${reasonOf(error)}`);
    }
  }
  if (failures.length > 0) live.say('error', failures.join('\n'));
}

async function upload({ host, live }: DropScope, file: File): Promise<string> {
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
  else
    live.say(
      'info',
      `A different file named ${name} already exists, so this one was saved as ${path}.`
    );
  return path;
}

function base64Of(chunk: Blob): Promise<string> {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.addEventListener('load', () => {
      resolve(textOf(reader.result).split('base64,')[1] ?? '');
    });
    reader.addEventListener('error', () => {
      reject(new Error('The browser could not read the file.'));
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
