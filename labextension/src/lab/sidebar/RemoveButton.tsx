/** A Remove button with an inline confirmation that replaces the neighboring buttons. */

import { useState, type JSX, type ReactNode } from 'react';
import { useIsGuest } from './store.js';

export function RemoveButton(props: {
  readonly name: string;
  readonly question: string;
  readonly busy: boolean;
  readonly onRemove: () => void;
  /** The buttons beside it. */
  readonly children: ReactNode;
}): JSX.Element {
  const { name, question, busy, onRemove, children } = props;
  const [isConfirming, setConfirming] = useState(false);
  if (useIsGuest()) return <div className="vgd-side-actions">{children}</div>;
  if (!isConfirming) {
    return (
      <div className="vgd-side-actions">
        {children}
        <button
          type="button"
          data-testid="remove"
          onClick={() => {
            setConfirming(true);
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
          setConfirming(false);
        }}
      >
        Cancel
      </button>
    </div>
  );
}
