/** The form that saves a conversation as a test case, with a live or a recorded model. */

import { useState, type JSX } from 'react';

export function CaseForm(props: {
  readonly name: string;
  readonly onSave: (name: string, isLive: boolean) => void;
  readonly onCancel: () => void;
}): JSX.Element {
  const [name, setName] = useState(props.name);
  const [isLive, setLive] = useState(false);
  return (
    <form
      className="vgd-chat-case"
      aria-label="Save as test case"
      onSubmit={event => {
        event.preventDefault();
        props.onSave(name.trim(), isLive);
      }}
    >
      <label>
        Test case name
        <input
          autoFocus
          value={name}
          data-testid="chat-case-name"
          onChange={event => {
            setName(event.target.value);
          }}
        />
      </label>
      <label>
        <input
          type="checkbox"
          checked={isLive}
          onChange={event => {
            setLive(event.target.checked);
          }}
        />{' '}
        Call the live model
      </label>
      <p className="vgd-chat-note">
        {isLive
          ? 'The model’s responses must match exactly.'
          : 'Recorded responses replace the model, so only the rest of the flow is tested.'}
      </p>
      <div>
        <button type="button" className="vgd-chat-button" onClick={props.onCancel}>
          Cancel
        </button>
        <button
          className="vgd-chat-button"
          data-main
          disabled={!name.trim()}
          data-testid="chat-case-save"
        >
          Save
        </button>
      </div>
    </form>
  );
}
