/** The links from a notebook node to its notebook and executed copy: in its footer and its menu. */

import type { JSX } from 'react';
import type { EditorCommand, Scope } from '../../../canvas/commands/command.js';
import { useServices, useLive, useSnapshot } from '../../../canvas/context.js';
import { textOf, type Entry, type JsonObject } from '../../../model/entry.js';
import type { NodeStatus } from '../../../model/frames.js';
import { builtinType, type Palette } from '../../../model/palette.js';
import { reasonOf } from '../../../model/reason.js';

/** A document event that asks to open the file in `detail.path`. A listener that does cancels it. */
export const OPENING = 'vgd-opening';

type Linked = 'notebook' | 'copy';

function isNotebook(palette: Palette, entry: Entry | undefined): entry is Entry {
  return entry !== undefined && builtinType(palette, entry.type) === 'notebook';
}

function open(scope: Scope, entry: Entry, linked: Linked): Promise<void> {
  return linked === 'copy'
    ? openAnswer(scope, 'notebook.copy', { node: entry.id }, true)
    : openAnswer(scope, 'notebook.path', { notebook: textOf(entry['notebook']) }, false);
}

/** Opens the file whose path is the answer to a question. */
async function openAnswer(
  { host, live }: Scope,
  question: string,
  args: JsonObject,
  isCopy: boolean
): Promise<void> {
  try {
    const path = textOf(await host.ask(question, args));
    const detail = { path, isCopy };
    const event = new CustomEvent(OPENING, { detail, bubbles: true, cancelable: true });
    // an absolute path is outside the server's folder
    const isAbsolute = /^(\/|[a-z]:)/iu.test(path);
    if (isAbsolute || document.dispatchEvent(event)) live.say('info', `The file is ${path}.`);
  } catch (error) {
    live.say('error', reasonOf(error));
  }
}

/** A yellow dot is a run that ended with a warning; a yellow ring waits for an input. */
function isEndStatus(status: NodeStatus | null | undefined): boolean {
  if (status?.fill === 'yellow') return status.shape === 'dot';
  return status?.fill === 'green' || status?.fill === 'red';
}

export function NotebookLinks({ id }: { readonly id: string }): JSX.Element | null {
  const { live, host, store, palette } = useServices();
  const hasEnded = useLive(live, state => isEndStatus(state.node(id).status), `node:${id}`);
  const isNotebookNode = isNotebook(palette, store.getSnapshot().byId.get(id));
  if (!isNotebookNode || host.capabilities.parts !== true) return null;
  return <Links id={id} hasEnded={hasEnded} />;
}

function Links({ id, hasEnded }: { id: string; hasEnded: boolean }): JSX.Element | null {
  const { store, scope } = useServices();
  const entry = useSnapshot(store).byId.get(id);
  if (!entry) return null;
  const link = (linked: Linked, text: string): JSX.Element => (
    <button
      type="button"
      className="vgd-link"
      data-testid={`open-${linked}-${id}`}
      onClick={event => {
        event.stopPropagation();
        void open(scope(), entry, linked);
      }}
    >
      {text}
    </button>
  );
  return (
    <div className="vgd-notebook-links">
      {entry['notebook'] ? link('notebook', 'Open') : null}
      {hasEnded ? link('copy', 'Executed copy') : null}
    </div>
  );
}

export function ItemCopyLink(props: { readonly node: string; readonly path: string }): JSX.Element {
  const { scope } = useServices();
  return (
    <button
      type="button"
      className="vgd-button"
      title={props.path}
      data-testid={`item-copy-${props.node}`}
      onClick={() => void openAnswer(scope(), 'notebook.path', { notebook: props.path }, true)}
    >
      Executed copy
    </button>
  );
}

function selected({ graph, snapshot, palette, host }: Scope): Entry | undefined {
  const [id = ''] = graph.selected;
  const entry = snapshot.byId.get(id);
  const isOffered = graph.selected.size === 1 && host.capabilities.parts === true;
  return isOffered && isNotebook(palette, entry) ? entry : undefined;
}

function openCommand(linked: Linked, label: string): EditorCommand {
  return {
    id: `open-${linked}`,
    label,
    group: 'Run',
    icon: 'notebook',
    menus: ['node'],
    offered: scope => selected(scope) !== undefined,
    run: scope => {
      const entry = selected(scope);
      if (entry) void open(scope, entry, linked);
    }
  };
}

export const OPEN_COMMANDS = [
  openCommand('notebook', 'Open notebook'),
  openCommand('copy', 'Open executed copy')
];
