/** A question that the flow asks during a chat response: a choice, free text or an approval. */

import { useState, type JSX } from 'react';
import type { Question } from '../../model/chat/turn.js';
import { Icon } from '../../../../canvas/icons.js';

export function QuestionCard(props: {
  readonly question: Question;
  /** Its turn has not ended. */
  readonly isOpen: boolean;
  readonly onAnswer: (answer: string) => Promise<void>;
}): JSX.Element {
  const { text, details, choices, answer } = props.question;
  const [draft, setDraft] = useState('');
  const [isSending, setSending] = useState(false);
  const isAsked = props.isOpen && answer === null;
  const send = (reply: string): void => {
    setSending(true);
    void props.onAnswer(reply).finally(() => {
      setSending(false);
    });
  };
  return (
    <div className="vgd-chat-question" data-asked={isAsked} data-testid="chat-question">
      <p>
        <Icon name="person" size={15} />
        <span>{text}</span>
      </p>
      {details ? <pre tabIndex={0}>{details}</pre> : null}
      {isAsked ? (
        <form
          onSubmit={event => {
            event.preventDefault();
            if (draft.trim()) send(draft.trim());
          }}
        >
          {choices.map((choice, index) => (
            <button
              key={choice}
              type="button"
              className="vgd-chat-button"
              data-main={index === 0}
              disabled={isSending}
              onClick={() => {
                send(choice);
              }}
            >
              {choice}
            </button>
          ))}
          {choices.length === 0 ? (
            <>
              <input
                aria-label="Your answer"
                placeholder="Your answer"
                value={draft}
                onChange={event => {
                  setDraft(event.target.value);
                }}
              />
              <button className="vgd-chat-button" data-main disabled={isSending || !draft.trim()}>
                Answer
              </button>
            </>
          ) : null}
        </form>
      ) : (
        <span className="vgd-chat-note">
          {answer === null ? 'Not answered' : `Answered: ${answer}`}
        </span>
      )}
    </div>
  );
}
