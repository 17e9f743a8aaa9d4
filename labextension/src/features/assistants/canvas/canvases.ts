/** The registry of this page's canvases and their lazily created Assistant sessions. */

import { useSyncExternalStore } from 'react';
import { Emitter } from '../../../model/emitter.js';
import type { Scope } from '../../../canvas/commands/command.js';
import { useEditor } from '../../../canvas/context.js';
import type { Extras } from '../../../canvas/extras.js';
import type { Host } from '../../../canvas/host.js';
import type { Session } from './session.js';

export interface AssistantExtras {
  readonly AssistantSession: typeof Session;
}

type Canvas = () => Scope;

const sessions = new WeakMap<Canvas, Session>();
const emitter = new Emitter();

export const CANVASES = new Map<string, Canvas>();

/** The Assistant works in the flow's kernel, as test cases do. */
export function hasAssistant(host: Host): boolean {
  return host.capabilities.test === true && !host.readOnly;
}

/** Calls the listener when a canvas opens or closes, or a session changes. */
export function subscribe(listener: () => void): () => void {
  return emitter.subscribe(listener);
}

function notify(): void {
  emitter.emit();
}

export function register(canvas: Canvas): () => void {
  const id = Math.random().toString(36).slice(2, 10);
  CANVASES.set(id, canvas);
  notify();
  return () => {
    sessions.get(canvas)?.cancel();
    CANVASES.delete(id);
    notify();
  };
}

export async function sessionOf(canvas: Canvas): Promise<Session> {
  const { AssistantSession } = (await canvas().host.extras()) as Extras & AssistantExtras;
  const session = sessions.get(canvas) ?? new AssistantSession(canvas, notify);
  sessions.set(canvas, session);
  notify();
  return session;
}

export function useSession(): Session | undefined {
  const { scope } = useEditor();
  useSyncExternalStore(subscribe, () => sessions.get(scope)?.state);
  return sessions.get(scope);
}
