/** The Questions panel: open questions for the user, and the threads of langgraph nodes. */

import { useState, type JSX } from 'react';
import { parseQuestions, parseThreads } from '../../model/threads.js';
import { useEditor, useLive } from '../../../../canvas/context.js';
import { useAnswer } from '../../../../canvas/watch/requests.js';
import { QuestionCard } from './QuestionCard.js';
import { ThreadRow } from './ThreadRow.js';

const EVERY_MS = 1000;

/** Page size for questions and for each graph's threads. */
const PAGE = 50;

export function QuestionsPanel(): JSX.Element {
  const { live } = useEditor();
  const { running } = useLive(live, store => store.state(), 'state');
  if (running) return <Lists />;
  return (
    <p className="vgd-panel-hint">Questions and threads are shown while the flow is running.</p>
  );
}

function Lists(): JSX.Element {
  const [limit, setLimit] = useState(PAGE);
  const [unfolded, setUnfolded] = useState('');
  const questionsQuery = useAnswer('person.questions', {}, EVERY_MS);
  const threadsQuery = useAnswer('graph.threads', { limit }, EVERY_MS);
  const questions = parseQuestions(questionsQuery.value);
  const threads = parseThreads(threadsQuery.value);
  const graphs = new Set(threads.map(({ node }) => node));
  const refresh = (): void => {
    questionsQuery.refresh();
    threadsQuery.refresh();
  };
  return (
    <div className="vgd-panel-body vgd-log" data-testid="questions-panel">
      <h3 className="vgd-log-title" aria-live="polite">
        Open questions{questions.length > 0 ? ` (${questions.length})` : ''}
      </h3>
      {questionsQuery.reason || questions.length === 0 ? (
        <p className="vgd-panel-hint">
          {questionsQuery.reason || 'No questions are waiting for an answer.'}
        </p>
      ) : null}
      {questions.slice(0, limit).map(question => (
        <QuestionCard key={question.id} question={question} onAnswered={refresh} />
      ))}
      <h3 className="vgd-log-title">Threads</h3>
      {threads.length === 0 ? (
        <p className="vgd-panel-hint">A thread starts when a message reaches a langgraph node.</p>
      ) : null}
      {threads.map(thread => {
        const key = `${thread.node}/${thread.name}`;
        return (
          <ThreadRow
            key={key}
            thread={thread}
            withGraph={graphs.size > 1}
            open={unfolded === key}
            onToggle={() => {
              setUnfolded(unfolded === key ? '' : key);
            }}
            onChanged={refresh}
          />
        );
      })}
      {threads.length >= limit || questions.length > limit ? (
        <button
          type="button"
          className="vgd-button vgd-questions-more"
          data-testid="questions-more"
          onClick={() => {
            setLimit(limit * 4);
          }}
        >
          Show more
        </button>
      ) : null}
    </div>
  );
}
