/** A question that is waiting for a human answer, with the controls to answer it. */

import { useState, type JSX } from 'react';
import type { Json } from '../../../../model/entry.js';
import { reasonOf } from '../../../../model/reason.js';
import type { OpenQuestion } from '../../model/threads.js';
import { useEditor } from '../../../../canvas/context.js';
import { ValueTree } from '../../../../canvas/values/ValueTree.js';
import { NodeLink, When } from '../../../../canvas/watch/parts.js';

export function QuestionCard(props: {
  readonly question: OpenQuestion;
  readonly onAnswered: () => void;
}): JSX.Element {
  const { id, text, choices, details, node, thread, askedS } = props.question;
  const { host } = useEditor();
  const [isSent, setSent] = useState(false);
  const [refusal, setRefusal] = useState('');
  const answer = (read: () => Json): void => {
    setSent(true);
    Promise.resolve()
      .then(() => host.ask('person.answer', { id, answer: read() }))
      .then(props.onAnswered, (error: unknown) => {
        setRefusal(reasonOf(error));
        setSent(false);
      });
  };
  return (
    <article className="vgd-line-item vgd-question" data-level="warn" data-testid="question">
      <header>
        <NodeLink id={node} />
        <span className="vgd-line-detail">{thread}</span>
        <When seconds={askedS} />
      </header>
      <p className="vgd-question-text">{text}</p>
      {typeof details === 'string' ? <Quote text={details} /> : null}
      {details !== null && typeof details !== 'string' ? <Details value={details} /> : null}
      {choices.length > 0 ? (
        <div className="vgd-question-actions">
          {choices.map(choice => (
            <button
              key={choice}
              type="button"
              className="vgd-button"
              disabled={isSent}
              data-testid={`answer-${choice}`}
              onClick={() => {
                answer(() => choice);
              }}
            >
              {choice}
            </button>
          ))}
        </div>
      ) : (
        <FreeAnswer label={text} isSent={isSent} onAnswer={answer} />
      )}
      {refusal ? (
        <p className="vgd-thread-error" role="alert">
          {refusal}
        </p>
      ) : null}
    </article>
  );
}

/** Quoted text. A bare URL, such as a sign-in link, is clickable. */
function Quote({ text }: { text: string }): JSX.Element {
  return (
    <blockquote tabIndex={0}>
      {/^https?:\/\/\S+$/.test(text) ? (
        <a href={text} target="_blank" rel="noreferrer">
          {text}
        </a>
      ) : (
        text
      )}
    </blockquote>
  );
}

/** Shows the value fully expanded, so that the user sees everything that they approve. */
function Details({ value }: { value: Json }): JSX.Element {
  if (typeof value !== 'object') return <ValueTree value={value} />;
  return (
    <blockquote className="vgd-plain" tabIndex={0}>
      {JSON.stringify(value, null, 2)}
    </blockquote>
  );
}

function FreeAnswer(props: {
  readonly label: string;
  readonly isSent: boolean;
  readonly onAnswer: (read: () => Json) => void;
}): JSX.Element {
  const [text, setText] = useState('');
  const [isJson, setJson] = useState(false);
  const send = (): void => {
    if (!props.isSent) props.onAnswer(() => (isJson ? (JSON.parse(text) as Json) : text));
  };
  return (
    <>
      <textarea
        rows={2}
        value={text}
        aria-label={props.label}
        placeholder="Your answer (Shift+Enter for a new line)"
        data-testid="answer-text"
        onChange={event => {
          setText(event.target.value);
        }}
        onKeyDown={event => {
          if (event.key !== 'Enter' || event.nativeEvent.isComposing) return;
          event.stopPropagation();
          if (event.shiftKey) return;
          event.preventDefault();
          if (text) send();
        }}
      />
      <div className="vgd-question-actions">
        <button
          type="button"
          className="vgd-button vgd-button-accent"
          disabled={props.isSent}
          data-testid="answer-send"
          onClick={send}
        >
          Answer
        </button>
        <label className="vgd-tick">
          <input
            type="checkbox"
            checked={isJson}
            data-testid="answer-json"
            onChange={event => {
              setJson(event.target.checked);
            }}
          />
          as JSON
        </label>
      </div>
    </>
  );
}
