/** An inline question with its two answers. Cancel has the focus. */

import type { JSX } from 'react';

export function Confirmation(props: {
  /** The start of the buttons' test IDs. */
  readonly id: string;
  readonly title: string;
  readonly question: string;
  readonly action: string;
  readonly isDangerous?: boolean;
  readonly busy: boolean;
  readonly onConfirm: () => void;
  readonly onCancel: () => void;
}): JSX.Element {
  return (
    <div className="vgd-side-actions" role="group" aria-label={props.title}>
      <span role="alert">{props.question}</span>
      <button
        type="button"
        className={props.isDangerous ? 'vgd-side-danger' : undefined}
        disabled={props.busy}
        data-testid={`${props.id}-yes`}
        onClick={props.onConfirm}
      >
        {props.action}
      </button>
      <button type="button" autoFocus data-testid={`${props.id}-no`} onClick={props.onCancel}>
        Cancel
      </button>
    </div>
  );
}
