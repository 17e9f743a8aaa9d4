/**
 * Preserves unapplied edits when a form is left without Done or Cancel, such as by opening another
 * node or closing the page. Reopening the form restores them, and a notice links to it. Secrets
 * stay in memory only, so the page prompts before it closes.
 */

import { useEffect, useRef } from 'react';
import { isObject, sameJson, type Entry, type Json } from '../../model/entry.js';
import type { FlowStore } from '../../model/flow.js';
import { nodeLabel } from '../../model/labels.js';
import type { NoticeAction } from '../../model/live.js';
import { useEditor, type Editor } from '../context.js';
import type { Draft } from './form.js';

export interface Edits {
  readonly changes: Draft;
  readonly secrets: ReadonlyMap<string, string>;
}

type Parts = Pick<Editor, 'store' | 'host'>;

const NO_SECRETS: ReadonlyMap<string, string> = new Map();

const unapplied = new WeakMap<FlowStore, Map<string, Edits & { readonly offer: NoticeAction }>>();

/** The unapplied edits of an entry's form. */
export function unappliedEdits({ store, host }: Parts, entry: Entry): Edits {
  const edits = unapplied.get(store)?.get(entry.id);
  return edits ?? { changes: storedDraft(host, entry) ?? {}, secrets: NO_SECRETS };
}

/** Preserves edits on unmount or page close. Returns a function that discards them. */
export function useDraft(entry: Entry, edits: Edits): () => void {
  const { store, live, actions, palette, host } = useEditor();
  const now = useRef({ entry, edits, ended: false });
  now.current = { ...now.current, entry, edits };
  useEffect(() => {
    const changes = changedFields(entry, edits.changes);
    const isStored = store.getSnapshot().byId.has(entry.id)
      ? storeDraft(host.title, entry, changes)
      : false; // a new config node has no form to come back to
    const isLost = edits.secrets.size > 0 || (!isStored && Object.keys(changes).length > 0);
    askBeforeClosing(store, entry.id, isLost);
  }, [store, host, entry, edits.changes, edits.secrets]);
  useEffect(() => {
    const drafts =
      unapplied.get(store) ?? new Map<string, Edits & { readonly offer: NoticeAction }>();
    unapplied.set(store, drafts);
    const { id } = now.current.entry;
    if (drafts.has(id) && live.notice()?.offer === drafts.get(id)?.offer) live.dismiss();
    drafts.delete(id);
    return () => {
      const last = now.current;
      const current = store.getSnapshot().byId.get(id);
      if (last.ended || !current || !isChanged(current, last.edits)) {
        storeDraft(host.title, last.entry, {});
        askBeforeClosing(store, id, false);
        return;
      }
      const offer = offerOf(actions, id);
      drafts.set(id, { ...last.edits, offer });
      const label = nodeLabel(current, palette.get(current.type));
      live.say('info', `Your changes to “${label}” have not been applied yet.`, offer);
    };
  }, [store, live, actions, palette, host]);
  return () => {
    now.current.ended = true;
  };
}

const INPUT_KEPT = 'The form keeps your input.';

/** Keeps the changes of an applied form as its draft if the code refuses them, and says so. */
export async function keepIfRefused(
  editor: Editor,
  entry: Entry,
  changes: Draft
): Promise<boolean> {
  const { host, live, actions } = editor;
  const before = live.notice();
  if ((await host.code?.pending()) !== false) {
    if (live.notice()?.message.endsWith(INPUT_KEPT)) live.dismiss(); // it is about an earlier edit
    return false;
  }
  storeDraft(host.title, entry, changes);
  const reason = live.notice() === before ? null : live.notice();
  const text = `${reason?.message ?? 'The change was not made.'} ${INPUT_KEPT}`;
  live.say(reason?.level ?? 'info', text, reason?.offer ?? offerOf(actions, entry.id));
  return true;
}

/** Offers to reopen a form that had a draft when the page was closed. */
export function useStoredDrafts(): void {
  const { store, live, actions, palette, waiting, host } = useEditor();
  const notified = useRef(false);
  useEffect(() => {
    if (waiting || notified.current) return;
    notified.current = true;
    const { byId } = store.getSnapshot();
    const entries = storedIds(host.title).flatMap(id => byId.get(id) ?? []);
    const entry = entries.findLast(each => storedDraft(host, each));
    if (!entry) return;
    const label = nodeLabel(entry, palette.get(entry.type));
    const text = `Your changes to “${label}” were kept as a draft and have not been applied yet.`;
    live.say('info', text, offerOf(actions, entry.id));
  }, [store, live, actions, palette, waiting, host]);
  useEffect(
    () => () => {
      // this editor's forms unmount after it
      queueMicrotask(() => {
        for (const id of unsavedForms.get(store) ?? []) askBeforeClosing(store, id, false);
      });
    },
    [store]
  );
}

function offerOf(actions: Editor['actions'], id: string): NoticeAction {
  return {
    label: 'Continue',
    run: () => {
      actions.open(id);
    }
  };
}

/** Forms whose edits would be lost with the page. */
const unsavedForms = new Map<FlowStore, Set<string>>();

function askBeforeClosing(store: FlowStore, id: string, isLost: boolean): void {
  const ids = unsavedForms.get(store) ?? new Set();
  if (isLost) unsavedForms.set(store, ids.add(id));
  else if (ids.delete(id) && ids.size === 0) unsavedForms.delete(store);
  if (unsavedForms.size > 0) window.addEventListener('beforeunload', ask);
  else window.removeEventListener('beforeunload', ask);
}

function ask(event: BeforeUnloadEvent): void {
  event.preventDefault(); // the browser shows its own prompt
}

function changedFields(entry: Entry, changes: Draft): Draft {
  return Object.fromEntries(
    Object.entries(changes).filter(([key, value]) => !sameJson(entry[key], value))
  );
}

function isChanged(entry: Entry, { changes, secrets }: Edits): boolean {
  return secrets.size > 0 || Object.keys(changedFields(entry, changes)).length > 0;
}

// Drafts in `localStorage`, which outlive the page. Secrets are never stored.

const KEY = 'vgd.drafts';

/** Older drafts are dropped. */
const MAX_DRAFTS = 20;

/** A field's old and new value. An absent value means that the field is not set. */
interface Field {
  readonly was?: Json;
  readonly is?: Json;
}
type Fields = Readonly<Record<string, Field>>;

function read(): [string, Fields][] {
  try {
    const data: unknown = JSON.parse(localStorage.getItem(KEY) ?? '[]');
    return Array.isArray(data) ? (data as [string, Fields][]) : [];
  } catch {
    return []; // no storage, or not ours
  }
}

function write(drafts: readonly (readonly [string, Fields])[]): boolean {
  try {
    if (drafts.length > 0) localStorage.setItem(KEY, JSON.stringify(drafts.slice(-MAX_DRAFTS)));
    else localStorage.removeItem(KEY);
    return true;
  } catch {
    return false; // a private window, or it is full
  }
}

const keyOf = (flow: string, id: string): string => JSON.stringify([flow, id]);

/** Stores a form's changed fields, or removes its draft if there are none. False on failure. */
function storeDraft(flow: string, entry: Entry, changes: Draft): boolean {
  const key = keyOf(flow, entry.id);
  const drafts = read();
  const others = drafts.filter(([other]) => other !== key);
  const fields = Object.entries(changes).map(([name, is]) => {
    const was = entry[name];
    return [name, { ...(was === undefined ? {} : { was }), ...(is === undefined ? {} : { is }) }];
  });
  if (fields.length === 0) return others.length === drafts.length || write(others);
  return write([...others, [key, Object.fromEntries(fields) as Fields]]);
}

/** The IDs of a flow's entries that have a draft. */
function storedIds(flow: string): string[] {
  return read().flatMap(([key]) => {
    const [of, id] = JSON.parse(key) as [string, string];
    return of === flow ? [id] : [];
  });
}

/** An entry's stored draft. Null if there is none, the entry has changed since or is read-only. */
function storedDraft({ title, readOnly }: Editor['host'], entry: Entry): Draft | null {
  const fields = read().find(([key]) => key === keyOf(title, entry.id))?.[1];
  if (!isObject(fields) || readOnly !== undefined) return null;
  const all = Object.entries(fields);
  if (!all.every(([name, { was }]) => sameJson(entry[name], was))) return null;
  return Object.fromEntries(all.map(([name, { is }]) => [name, is]));
}
