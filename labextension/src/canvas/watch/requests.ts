/** Request helpers for panels: a polling hook, and requests that show errors as notices. */

import { useCallback, useEffect, useRef, useState } from 'react';
import { parseDebugger, parseRecording } from '../../model/debugger.js';
import type { Json, JsonObject } from '../../model/entry.js';
import type { LiveStore } from '../../model/live.js';
import type { Host } from '../host.js';
import { useEditor } from '../context.js';
import { reasonOf } from '../../model/reason.js';

/** Sends a request. On failure, shows the error and returns null. */
export async function askOrNotify(
  host: Host,
  live: LiveStore,
  question: string,
  args: JsonObject = {}
): Promise<Json> {
  try {
    return await host.ask(question, args);
  } catch (error) {
    live.say('error', reasonOf(error));
    return null;
  }
}

/** Sends a debugger request, such as `debug.set`, and stores the new state. */
export async function askDebugger(
  host: Host,
  live: LiveStore,
  question: string,
  args: JsonObject = {}
): Promise<void> {
  const state = await askOrNotify(host, live, question, args);
  if (state !== null) live.setDebugger(parseDebugger(state));
}

/** Sends a recording request, such as `record.start`, and stores the new state. */
export async function askRecording(
  host: Host,
  live: LiveStore,
  question: string,
  args: JsonObject = {}
): Promise<void> {
  const state = await askOrNotify(host, live, question, args);
  if (state !== null) live.setRecording(parseRecording(state));
}

export interface Answer {
  readonly value: Json;
  /** The error message, or an empty string. */
  readonly reason: string;
  readonly refresh: () => void;
  readonly take: (value: Json) => void;
}

/**
 * Sends a request on mount, every `everyMs` (0 disables polling) and on demand. `args` are compared
 * by their JSON text.
 */
export function useAnswer(question: string, args: JsonObject, everyMs: number): Answer {
  const { host } = useEditor();
  const [answer, setAnswer] = useState<{ readonly value: Json; readonly reason: string }>({
    value: null,
    reason: ''
  });
  const text = JSON.stringify(args);
  const latest = useRef(0);
  const refresh = useCallback(() => {
    if (!question) return;
    const number = (latest.current += 1);
    host.ask(question, JSON.parse(text) as JsonObject).then(
      value => {
        if (number === latest.current) setAnswer({ value, reason: '' });
      },
      (error: unknown) => {
        if (number === latest.current) setAnswer(old => ({ ...old, reason: reasonOf(error) }));
      }
    );
  }, [host, question, text]);
  useEffect(() => {
    setAnswer({ value: null, reason: '' });
    refresh();
    if (everyMs === 0) return;
    const timer = setInterval(refresh, everyMs);
    return () => {
      clearInterval(timer);
    };
  }, [refresh, everyMs]);
  const take = useCallback((value: Json) => {
    latest.current += 1;
    setAnswer({ value, reason: '' });
  }, []);
  return { ...answer, refresh, take };
}
