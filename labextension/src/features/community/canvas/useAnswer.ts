/** A hook that sends a palette manager request, and repeats it when its arguments change. */

import { useEffect, useState } from 'react';
import { isObject, type JsonObject } from '../../../model/entry.js';
import { reasonOf } from '../../../model/reason.js';
import { useEditor } from '../../../canvas/context.js';

export interface Answer {
  /** Null while loading and after a failure. */
  readonly value: Readonly<Record<string, unknown>> | null;
  readonly failed: string;
}

const WAITING: Answer = { value: null, failed: '' };

/**
 * @param args Null sends no request.
 * @param again Reloads when it changes; the old response stays until then.
 */
export function useAnswer(question: string, args: JsonObject | null, again?: unknown): Answer {
  const { host } = useEditor();
  const argsJson = JSON.stringify(args);
  const [state, setState] = useState({ ...WAITING, asked: argsJson });
  useEffect(() => {
    if (argsJson === 'null') return undefined;
    let isCanceled = false;
    const take = (value: unknown, failed = ''): void => {
      if (!isCanceled) setState({ value: isObject(value) ? value : null, failed, asked: argsJson });
    };
    host
      .ask(`packages.${question}`, JSON.parse(argsJson) as JsonObject)
      .then(take, (error: unknown) => {
        take(null, reasonOf(error));
      });
    return () => {
      isCanceled = true;
    };
  }, [host, question, argsJson, again]);
  return state.asked === argsJson ? state : WAITING;
}
