/** A Remove button with an inline confirmation that replaces the neighboring buttons. */

import { useState, type JSX, type ReactNode } from 'react';
import { Confirmation } from './Confirmation.js';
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
    <Confirmation
      id="remove"
      title={`Remove ${name}`}
      question={question}
      action="Remove"
      isDangerous
      busy={busy}
      onConfirm={onRemove}
      onCancel={() => {
        setConfirming(false);
      }}
    />
  );
}
