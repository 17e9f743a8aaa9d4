/** A JSON text area for values that have no dedicated control. */

import { useState, type JSX } from 'react';
import type { Json } from '../../model/entry.js';
import { parseWithoutRounding } from '../../model/exactJson.js';
import type { InputProps } from './inputs.js';

export function JsonInput({ id, value, describedBy, testId, onChange }: InputProps): JSX.Element {
  const [text, setText] = useState(() => JSON.stringify(value, null, 2));
  return (
    <textarea
      id={id}
      className="vgd-mono"
      rows={Math.min(10, Math.max(2, text.split('\n').length))}
      value={text}
      spellCheck={false}
      aria-describedby={describedBy}
      data-testid={testId}
      onChange={event => {
        setText(event.target.value);
        onChange(parsed(event.target.value));
      }}
    />
  );
}

/** Parses JSON. Invalid text stays a string, which validation rejects. */
function parsed(text: string): Json {
  try {
    return parseWithoutRounding(text) as Json;
  } catch {
    return text;
  }
}
