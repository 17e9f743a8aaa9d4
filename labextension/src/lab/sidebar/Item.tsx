/** An expandable sidebar row for a deployment, worker or job. */

import { useState, type JSX, type ReactNode } from 'react';
import { Icon } from '../../canvas/icons.js';

export function Item(props: {
  readonly name: string;
  /** Colors the dot and is read by screen readers. */
  readonly state: string;
  /** A metric at the end of the row. */
  readonly figure: string;
  readonly about: ReactNode;
  /** The reason for the state, or empty. */
  readonly reason: string;
  /** Shown below the row, even when it is collapsed. */
  readonly below?: ReactNode;
  /** Shown below the reason. */
  readonly after?: ReactNode;
  readonly testId: string;
  readonly children: ReactNode;
}): JSX.Element {
  const { name, state, figure, about, reason, below, after, testId, children } = props;
  const [open, setOpen] = useState(false);
  return (
    <li className="vgd-side-item" data-state={state} data-testid={testId}>
      <button
        type="button"
        className="vgd-side-head"
        aria-expanded={open}
        data-testid={`${testId}-open`}
        onClick={() => {
          setOpen(!open);
        }}
      >
        <Icon name={open ? 'down' : 'right'} size={12} />
        <span className="vgd-side-name" title={name}>
          {name}
        </span>
        <span className="vgd-side-figure">{figure}</span>
        <span className="vgd-side-about">
          <i className="vgd-side-dot" />
          <b>{state}</b>
          {about}
        </span>
      </button>
      {below}
      {reason ? (
        <p className="vgd-side-reason" title={reason}>
          {reason}
        </p>
      ) : null}
      {after}
      {open ? <div className="vgd-side-body">{children}</div> : null}
    </li>
  );
}
