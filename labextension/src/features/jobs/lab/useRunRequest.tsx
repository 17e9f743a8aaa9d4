/** A hook that starts a run, after asking about one that may double rows or overwrite files. */

import { useState, type JSX } from 'react';
import type * as Rest from '../../../generated/rest.js';
import { ApiError } from '../../../lab/api.js';
import { Confirmation } from '../../../lab/sidebar/Confirmation.js';
import { RequestError } from '../../../lab/sidebar/RequestError.js';
import type { JsonObject } from '../../../model/entry.js';
import { reasonOf } from '../../../model/reason.js';
import { useJobsStore } from './store.js';

interface Question {
  readonly text: string;
  readonly label: string;
  /** The request to send if the user agrees. */
  readonly body: JsonObject;
}

export interface RunRequest {
  readonly busy: boolean;
  /** `repeated` is the ID of the run that the new one repeats or resumes. */
  readonly start: (body: JsonObject, repeated?: string) => void;
  /** The open question, or else the error of the last request. */
  readonly feedback: JSX.Element;
}

export function useRunRequest(job: string): RunRequest {
  const store = useJobsStore();
  const [busy, setBusy] = useState(false);
  const [refused, setRefused] = useState('');
  const [question, setQuestion] = useState<Question | null>(null);
  const send = async (body: JsonObject, warning?: Promise<string>): Promise<void> => {
    setBusy(true);
    setRefused('');
    setQuestion(null);
    try {
      const text = await warning;
      if (text) setQuestion({ text, label: 'Run anyway', body });
      else await store.change('POST', ['jobs', job, 'runs'], body);
    } catch (error) {
      const [text, confirmed] = [reasonOf(error), { ...body, append_again: true }];
      if (error instanceof ApiError && error.status === 409) {
        setQuestion({ text, label: 'Append again', body: confirmed });
      } else setRefused(text);
    }
    setBusy(false);
  };
  const start = (body: JsonObject, run = ''): void => {
    const warning = store.api
      .request('GET', ['jobs', job, 'retry-check'], undefined, { run })
      .then(answer => (answer as Rest.Responses['checkRetry']).warnings.join(' '))
      .catch((error: unknown) => (run ? `Could not check for newer runs: ${reasonOf(error)}` : ''));
    void send(body, warning);
  };
  const feedback = question ? (
    <Confirmation
      id="retry"
      title="Confirm the run"
      question={question.text}
      action={question.label}
      busy={busy}
      onConfirm={() => void send(question.body)}
      onCancel={() => {
        setQuestion(null);
      }}
    />
  ) : (
    <RequestError refused={refused} />
  );
  return { busy, start, feedback };
}
