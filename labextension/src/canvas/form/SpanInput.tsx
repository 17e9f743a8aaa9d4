/** An input for a signed duration: zero for none, positive to wait once, negative to repeat. */

import { useState, type JSX } from 'react';
import { typedText, type Json } from '../../model/entry.js';
import type { InputProps } from './inputs.js';

/** The labels for zero, positive and negative values. */
export type SpanLabels = Readonly<Record<'zero' | 'more' | 'less', string>>;

/** The default duration. */
const FIRST = '250';

export function SpanInput(props: InputProps & { readonly labels: SpanLabels }): JSX.Element {
  const { id, value, title, describedBy, testId, labels, onChange } = props;
  const text = typedText(value);
  const [length, setLength] = useState(() => text.replace(/^-/, ''));
  const mode = Number(text) === 0 ? 'zero' : text.startsWith('-') ? 'less' : 'more';
  const write = (next: string, size: string): void => {
    const signed: Json = next === 'zero' ? '0' : next === 'less' ? `-${size}` : size;
    onChange(signed);
  };
  return (
    <div className="vgd-pair">
      <select
        id={id}
        value={mode}
        aria-describedby={describedBy}
        data-testid={`${testId}-mode`}
        onChange={event => {
          const size = Number(length) > 0 ? length : FIRST;
          setLength(size);
          write(event.target.value, size);
        }}
      >
        {Object.entries(labels).map(([key, label]) => (
          <option key={key} value={key}>
            {label}
          </option>
        ))}
      </select>
      {mode === 'zero' ? null : (
        <input
          type="text"
          inputMode="decimal"
          aria-label={`${title}: duration`}
          data-testid={testId}
          value={length}
          onChange={event => {
            setLength(event.target.value);
            if (Number(event.target.value) > 0) write(mode, event.target.value);
          }}
        />
      )}
    </div>
  );
}
