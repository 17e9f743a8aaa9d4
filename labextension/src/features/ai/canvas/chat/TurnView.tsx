/** One chat turn: the message, tool calls, questions, response, sources, rating and cost. */

import { memo, useEffect, useState, type JSX } from 'react';
import type { ChatStore } from '../../model/chat/store.js';
import { costText, isOpen, type Source, type ToolCall, type Turn } from '../../model/chat/turn.js';
import { textOf } from '../../../../model/entry.js';
import { Icon } from '../../../../canvas/icons.js';
import { AnswerText, Link } from './AnswerText.js';
import { CopyButton, IconButton } from './buttons.js';
import { DocumentChip } from './DocumentChip.js';
import { QuestionCard } from './QuestionCard.js';

const PENDING: Readonly<Record<string, string>> = {
  working: 'running…',
  waiting: 'waiting'
};

interface Props {
  readonly store: ChatStore;
  readonly turn: Turn;
}

export const TurnView = memo(function TurnView(
  props: Props & { readonly isLast: boolean }
): JSX.Element {
  const { store, turn } = props;
  const again = async (): Promise<void> => {
    const image = turn.hasImage ? textOf(await store.ask('image', { turn: turn.id })) : '';
    void store.say(turn.text, image);
  };
  // pending questions go below the text, since they may refer to it
  const cards = turn.questions.map(question => (
    <QuestionCard
      key={question.id}
      question={question}
      isOpen={isOpen(turn)}
      onAnswer={answer => store.change('reply', turn, { question: question.id, answer })}
    />
  ));
  return (
    <article className="vgd-chat-turn" data-state={turn.state} data-testid="chat-turn">
      <div className="vgd-chat-said">
        {turn.hasImage ? <Attached store={store} turn={turn} /> : null}
        {turn.document ? <DocumentChip name={turn.document} /> : null}
        {turn.gaps ? <small data-testid="chat-gaps">Partly read: {turn.gaps}</small> : null}
        {turn.text ? <p>{turn.text}</p> : null}
      </div>
      <div className="vgd-chat-answer" aria-busy={turn.state === 'working'}>
        {turn.tools.map((call, index) => (
          <Tool key={index} call={call} state={turn.state} />
        ))}
        {turn.state === 'waiting' ? null : cards}
        {turn.answer ? <AnswerText text={turn.answer} /> : null}
        {turn.state === 'waiting' ? cards : null}
        {turn.state === 'working' ? (
          <span className="vgd-chat-dots" role="img" aria-label="Generating response">
            <i /> <i /> <i />
          </span>
        ) : null}
        {turn.state === 'done' && !turn.answer ? (
          <p className="vgd-chat-note">The response was empty.</p>
        ) : null}
        {turn.sources.length > 0 && !isOpen(turn) ? <Sources sources={turn.sources} /> : null}
        {turn.error ? (
          <div className="vgd-chat-error" data-testid="chat-error">
            <Icon name="catch" size={15} />
            <p>{turn.error}</p>
            {props.isLast ? (
              <button
                type="button"
                className="vgd-chat-button"
                data-testid="chat-again"
                onClick={() => void store.attempt(again)}
              >
                Try again
              </button>
            ) : null}
          </div>
        ) : null}
        {isOpen(turn) || (turn.error && !turn.answer) ? null : <Foot store={store} turn={turn} />}
      </div>
    </article>
  );
});

function Attached({ store, turn }: Props): JSX.Element {
  const [image, setImage] = useState('');
  useEffect(() => {
    store.ask('image', { turn: turn.id }).then(
      data => {
        setImage(textOf(data));
      },
      () => {
        setImage('');
      }
    );
  }, [store, turn.id]);
  if (!image.startsWith('data:image/')) return <span className="vgd-chat-note">Image</span>;
  return <img src={image} alt="Attached image" />;
}

function Tool(props: { call: ToolCall; state: Turn['state'] }): JSX.Element {
  const { name, args, result, isFailed } = props.call;
  const pending = PENDING[props.state] ?? 'not finished';
  return (
    <details className="vgd-chat-fold" data-failed={isFailed} data-testid="chat-tool-call">
      <summary>
        <Icon name="tool" size={13} />
        <b>{name}</b>
        <span>{isFailed ? 'failed' : (result ?? pending)}</span>
        <Icon name="down" size={12} />
      </summary>
      <dl>
        <dt>Input</dt>
        <dd>{args}</dd>
        <dt>{isFailed ? 'Error' : 'Result'}</dt>
        <dd>{result ?? pending}</dd>
      </dl>
    </details>
  );
}

function Sources({ sources }: { sources: readonly Source[] }): JSX.Element {
  return (
    <div className="vgd-chat-sources" role="group" aria-label="Sources">
      <span className="vgd-chat-note">Sources</span>
      {sources.map((source, index) => (
        <details key={index} className="vgd-chat-fold" data-testid="chat-source">
          <summary title={source.title}>
            <i>{source.number}</i>
            <span>{source.title}</span>
            <Icon name="down" size={12} />
          </summary>
          <blockquote>
            {source.text}
            {source.url ? (
              <p>
                <Link href={source.url}>{source.url}</Link>
              </p>
            ) : null}
          </blockquote>
        </details>
      ))}
    </div>
  );
}

function Foot({ store, turn }: Props): JSX.Element {
  const { inputTokens, outputTokens, isEstimate } = turn.usage;
  const note = isEstimate ? ' (estimated: the provider reported no count)' : '';
  const thumb = (name: string, label: string, rating: number): JSX.Element => (
    <IconButton
      name={name}
      icon={name}
      label={label}
      pressed={turn.rating === rating}
      onClick={() =>
        void store.change('rate', turn, {
          rating: turn.rating === rating ? 0 : rating
        })
      }
    />
  );
  return (
    <div className="vgd-chat-foot">
      {thumb('like', 'Good response', 1)}
      {thumb('dislike', 'Bad response', -1)}
      <CopyButton text={turn.answer} label="Copy response" />
      <span
        data-testid="chat-cost"
        title={
          inputTokens > 0
            ? `${inputTokens} input tokens, ${outputTokens} output tokens${note}`
            : undefined
        }
      >
        {[
          turn.state === 'stopped' ? 'Stopped' : '',
          turn.isTruncated ? 'Truncated at the token limit' : '',
          costText(turn)
        ]
          .filter(Boolean)
          .join(' · ')}
      </span>
    </div>
  );
}
