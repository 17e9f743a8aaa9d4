/** A text input with options that are fetched from the node's service. */

import { useRef, useState, type JSX } from 'react';
import { typedText, type Json } from '../../model/entry.js';
import { reasonOf } from '../../model/reason.js';
import { Icon } from '../icons.js';
import type { InputProps } from './inputs.js';
import { useChoices } from './useChoices.js';

interface OfferedProps extends InputProps {
  readonly field: string;
  /** The current draft, so that an unsaved address is used. */
  readonly draft: Readonly<Record<string, Json | undefined>>;
}

/** Contacts the service only when the button is clicked, never when the form opens. */
export function OfferedInput(props: OfferedProps): JSX.Element {
  const { id, value, field, draft, title, describedBy, testId, onChange } = props;
  const askChoices = useChoices();
  const [choices, setChoices] = useState<readonly string[]>([]);
  const [note, setNote] = useState('');
  const latest = useRef(0); // ignores a late failure of an earlier request
  const ask = async (): Promise<void> => {
    const number = ++latest.current;
    setChoices([]);
    setNote('Loading…');
    try {
      const offered = await askChoices(field, draft);
      if (number !== latest.current) return;
      setChoices(offered);
      setNote(offered.length > 0 ? '' : 'No options available yet. Type a name.');
    } catch (error) {
      if (number === latest.current) setNote(reasonOf(error));
    }
  };
  const text = typedText(value);
  return (
    <>
      <div className="vgd-config">
        <input
          id={id}
          type="text"
          value={text}
          spellCheck={false}
          aria-describedby={describedBy}
          data-testid={testId}
          onChange={event => {
            onChange(event.target.value);
          }}
        />
        <button
          type="button"
          className="vgd-button vgd-square"
          title="Show options"
          aria-label={`Show options for ${title}`}
          data-testid={`${testId}-ask`}
          onClick={() => void ask()}
        >
          <Icon name="search" size={13} />
        </button>
      </div>
      {choices.length > 0 ? (
        <select
          className="vgd-offered"
          size={Math.min(Math.max(choices.length, 2), 6)}
          value={text}
          aria-label={`Options for ${title}`}
          data-testid={`${testId}-choices`}
          onChange={event => {
            onChange(event.target.value);
          }}
        >
          {choices.includes(text) ? null : <option value={text} hidden />}
          {choices.map(choice => (
            <option key={choice}>{choice}</option>
          ))}
        </select>
      ) : null}
      <p className="vgd-description" role="status" hidden={!note} data-testid={`${testId}-note`}>
        {note}
      </p>
    </>
  );
}
