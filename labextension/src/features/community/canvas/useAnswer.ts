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
  const asked = JSON.stringify(args);
  const [state, setState] = useState({ ...WAITING, asked });
  useEffect(() => {
    if (asked === 'null') return undefined;
    let isOver = false;
    const take = (value: unknown, failed = ''): void => {
      if (!isOver) setState({ value: isObject(value) ? value : null, failed, asked });
    };
    host
      .ask(`packages.${question}`, JSON.parse(asked) as JsonObject)
      .then(take, (error: unknown) => {
        take(null, reasonOf(error));
      });
    return () => {
      isOver = true;
    };
  }, [host, question, asked, again]);
  return state.asked === asked ? state : WAITING;
}
