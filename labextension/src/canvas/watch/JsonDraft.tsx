/** An inline JSON editor. Ctrl+Enter saves and Escape cancels. */

import { useMemo, useState, type JSX } from 'react';
import type { Json } from '../../model/entry.js';
import { parseWithoutRounding } from '../../model/exactJson.js';
import { reasonOf } from '../../model/reason.js';
import { CodeText, lineIn } from '../form/CodeText.js';

/** Popups that the code editor itself closes on Escape. */
const OPEN_IN_EDITOR = '.cm-tooltip-autocomplete, .cm-search';

export interface JsonDraftProps {
  readonly text: string;
  readonly label: string;
  /** Help text, shown while the value is valid. */
  readonly hint?: string;
  /** Returns an error message, or an empty string for a valid value. */
  readonly check?: (value: Json) => string;
  readonly onSave: (value: Json) => void;
  readonly onCancel: () => void;
  /** The text is tested as `NAME-text`, the button as `SAVE`. */
  readonly name: string;
  readonly save: string;
}

export function JsonDraft(props: JsonDraftProps): JSX.Element {
  const { label, hint, check, onSave, onCancel, name, save } = props;
  const [text, setText] = useState(props.text);
  const { value, reason } = useMemo(() => read(text, check), [text, check]);
  const problems = useMemo(
    () => (reason ? [{ line: lineIn(reason), text: reason, severity: 'error' as const }] : []),
    [reason]
  );
  return (
    <div
      className="vgd-draft"
      onKeyDownCapture={event => {
        if (event.key !== 'Escape' || event.currentTarget.querySelector(OPEN_IN_EDITOR)) return;
        event.stopPropagation();
        onCancel();
      }}
      onKeyDown={event => {
        if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
        if (!reason) onSave(value);
        event.preventDefault();
        event.stopPropagation();
      }}
    >
      <CodeText
        focused
        language="json"
        label={label}
        testId={`${name}-text`}
        text={text}
        problems={problems}
        onChange={setText}
      />
      <p className="vgd-quiet" role="status">
        {reason || hint}
      </p>
      <footer>
        <button type="button" className="vgd-button" onClick={onCancel}>
          Cancel
        </button>
        <button
          type="button"
          className="vgd-button vgd-button-accent"
          title="Ctrl+Enter"
          disabled={reason !== ''}
          data-testid={save}
          onClick={() => {
            onSave(value);
          }}
        >
          Save
        </button>
      </footer>
    </div>
  );
}

function read(text: string, check?: (value: Json) => string): { value: Json; reason: string } {
  try {
    const value = parseWithoutRounding(text) as Json;
    return { value, reason: check?.(value) ?? '' };
  } catch (error) {
    return { value: null, reason: `${reasonOf(error)}. Strings must be in double quotes.` };
  }
}
