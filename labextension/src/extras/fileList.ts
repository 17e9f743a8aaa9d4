/** The file picker that Browse opens: lists the kernel's folders and files. */

import type { FileListOptions } from '../canvas/extras.js';
import { isObject, textOf } from '../model/entry.js';
import { reasonOf } from '../model/reason.js';

export function fileList(parent: HTMLElement, options: FileListOptions): void {
  const { browse, value, beside, ask, onPick, onClose } = options;
  let shown = { path: value, folder: '', parent: '' };
  let requestCount = 0;

  const up = button('↑', 'files-up', () => {
    enter(shown.parent);
  });
  Object.assign(up, { className: 'vgd-tool', title: 'Parent folder', ariaLabel: 'Parent folder' });
  const place = element('span');
  const search = element('input', { type: 'search', ariaLabel: 'Filter files' });
  search.placeholder = browse.picks === 'new' ? 'Filter or enter a new name' : 'Filter';
  const header = element('header');
  header.append(up, place, search);
  const list = element('ul');
  const note = element('p', { role: 'status', textContent: 'Loading…' });
  const here = button('', 'files-here', () => {
    onPick(ownPath());
  });
  here.className = 'vgd-button';
  here.style.display = 'none';
  parent.replaceChildren(header, list, note, here);

  /** The path to pick if no entry is clicked: the folder itself, or a new file in it. */
  function ownPath(): string {
    if (browse.picks !== 'new') return browse.picks === 'file' ? '' : shown.folder;
    const name = search.value.trim() || (value.split('/').at(-1) ?? '');
    return name && shown.folder !== '.' ? `${shown.folder.replace(/\/$/, '')}/${name}` : name;
  }

  function enter(path: string): void {
    search.value = '';
    search.focus();
    void load(path);
  }

  async function load(path: string): Promise<void> {
    const number = (requestCount += 1);
    const answer = await ask({ path, beside, search: search.value }).catch((error: unknown) => ({
      failure: reasonOf(error)
    }));
    if (number !== requestCount || !isObject(answer)) return;
    const data: Record<string, unknown> = answer;
    note.textContent = textOf(data['failure']);
    if (note.textContent) return;
    shown = { path, folder: textOf(data['folder']), parent: textOf(data['parent']) };
    const entries = (Array.isArray(data['entries']) ? data['entries'] : [])
      .filter(isObject)
      .filter(entry => entry['isFolder'] === true || browse.picks !== 'folder');
    list.replaceChildren(...entries.map(row));
    up.disabled = shown.parent === '';
    place.textContent = place.title = shown.folder === '.' ? 'This folder' : shown.folder;
    const more = Number(data['more']);
    if (more > 0) note.textContent = `${more.toLocaleString('en')} more. Type to filter.`;
    else if (entries.length === 0) note.textContent = 'No matching files.';
    here.textContent = browse.picks === 'new' ? `Use ${ownPath()}` : 'Use this folder';
    here.style.display = ownPath() ? '' : 'none';
    if (parent.isConnected) parent.scrollIntoView({ block: 'nearest' });
  }

  function row(entry: Record<string, unknown>): HTMLElement {
    const name = textOf(entry['name']);
    const isFolder = entry['isFolder'] === true;
    const choice = button(isFolder ? `${name}/` : name, `files-${name}`, () => {
      (isFolder ? enter : onPick)(textOf(entry['path']));
    });
    choice.dataset['folder'] = String(isFolder);
    const item = element('li');
    item.append(choice);
    return item;
  }

  search.addEventListener('input', () => void load(shown.path));
  parent.addEventListener('keydown', event => {
    if (event.key === 'Escape') onClose();
    else if (event.key !== 'Enter' || event.target !== search) return;
    else if (browse.picks === 'new' && ownPath()) here.click();
    else list.querySelector('button')?.click();
    event.preventDefault(); // these keys would close the form
    event.stopPropagation();
  });
  enter(value);
}

function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  properties: Partial<HTMLElementTagNameMap[Tag]> = {}
): HTMLElementTagNameMap[Tag] {
  return Object.assign(document.createElement(tag), properties);
}

function button(text: string, testId: string, onClick: () => void): HTMLButtonElement {
  const control = element('button', { type: 'button', textContent: text });
  control.dataset['testid'] = testId;
  control.addEventListener('click', onClick);
  return control;
}
