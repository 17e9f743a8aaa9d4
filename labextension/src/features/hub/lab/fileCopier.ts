/** Copies files between the user's folder and a group's space. */

import { PathExt } from '@jupyterlab/coreutils';
import type { Contents } from '@jupyterlab/services';
import { isObject, textOf } from '../../../model/entry.js';
import type { Api } from '../../../lab/api.js';

/** The server's limit, checked before a file is read into the page. */
const MAX_BYTES = 25_000_000;

const CANVAS = '.canvas.json';

type Files = Pick<Contents.IManager, 'get' | 'save'>;

export class FileCopier {
  constructor(
    private readonly contents: Files,
    private readonly api: Pick<Api, 'inSpace'>
  ) {}

  /**
   * Copies a file to a group, including a notebook's canvas files. Returns its path there: in a
   * folder named after the user, or the path that it was fetched from.
   */
  async copyToGroup(space: string, user: string, path: string): Promise<string> {
    const groupPath = (own: string): string =>
      own.startsWith(`${space}/`) ? own.slice(space.length + 1) : `${user}/${own}`;
    const put = (own: string, content: string): Promise<unknown> =>
      this.api.inSpace(space).request('PUT', ['files', ...groupPath(own).split('/')], { content });
    const content = await this.read(path);
    await put(path, content);
    if (path.endsWith('.ipynb')) {
      const canvases = await this.canvasesOf(path, atob(content));
      await Promise.all(canvases.map(async own => put(own, await this.read(own))));
    }
    return groupPath(path);
  }

  /**
   * Copies a group's file into a local folder named after the group, and returns the local path.
   *
   * @param mayReplace Asks for confirmation if a different version exists.
   */
  async fetch(space: string, path: string, mayReplace: () => Promise<boolean>): Promise<string> {
    const answer = await this.api.inSpace(space).request('GET', ['files', ...path.split('/')]);
    const content = isObject(answer) ? textOf(answer['content']) : '';
    const own = `${space}/${path}`;
    const folders = PathExt.dirname(own).split('/');
    for (const [index] of folders.entries()) {
      // oxlint-disable-next-line no-await-in-loop -- a folder needs the one above it
      await this.contents.save(folders.slice(0, index + 1).join('/'), { type: 'directory' });
    }
    const isThere = (await this.beside(own)).includes(own);
    if (isThere && ((await this.read(own)) === content || !(await mayReplace()))) return own;
    await this.contents.save(own, { type: 'file', format: 'base64', content });
    return own;
  }

  /** The content of a file in base64. */
  private async read(path: string): Promise<string> {
    const { size, type } = await this.contents.get(path, { content: false });
    if (type === 'directory')
      throw new Error(`${path} is a folder. Select the files in it instead.`);
    if ((size ?? 0) > MAX_BYTES) {
      throw new Error(`${path} exceeds the ${MAX_BYTES / 1e6} MB limit for copying.`);
    }
    const file = await this.contents.get(path, { type: 'file', format: 'base64', content: true });
    return textOf(file.content).replaceAll(/\s/g, '');
  }

  private async beside(path: string): Promise<string[]> {
    const folder = await this.contents.get(PathExt.dirname(path), { content: true });
    const files: unknown = folder.content;
    return Array.isArray(files) ? files.filter(isObject).map(file => textOf(file['path'])) : [];
  }

  private async canvasesOf(notebook: string, bytes: string): Promise<string[]> {
    const text = new TextDecoder().decode(Uint8Array.from(bytes, each => each.codePointAt(0) ?? 0));
    return (await this.beside(notebook)).filter(
      path => path.endsWith(CANVAS) && text.includes(PathExt.basename(path, CANVAS))
    );
  }
}
