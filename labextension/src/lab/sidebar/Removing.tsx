/** A Remove button with an inline confirmation that replaces the neighboring buttons. */

import { useState, type JSX, type ReactNode } from 'react';
import { useIsGuest } from './store.js';

export function Removing(props: {
  readonly name: string;
  readonly question: string;
  readonly busy: boolean;
  readonly onRemove: () => void;
  /** The buttons beside it. */
  readonly children: ReactNode;
}): JSX.Element {
  const { name, question, busy, onRemove, children } = props;
  const [asked, setAsked] = useState(false);
  if (useIsGuest()) return <div className="vgd-side-actions">{children}</div>;
  if (!asked) {
    return (
      <div className="vgd-side-actions">
        {children}
        <button
          type="button"
          data-testid="remove"
          onClick={() => {
            setAsked(true);
          }}
        >
          Remove…
        </button>
      </div>
    );
  }
  return (
    <div className="vgd-side-actions" role="group" aria-label={`Remove ${name}`}>
      <span>{question}</span>
      <button
        type="button"
        className="vgd-side-danger"
        disabled={busy}
        data-testid="remove-yes"
        onClick={onRemove}
      >
        Remove
      </button>
      <button
        type="button"
        autoFocus
        data-testid="remove-no"
        onClick={() => {
          setAsked(false);
        }}
      >
        Cancel
      </button>
    </div>
  );
}
