/** A collapsible section of a form. */

import { useState, type JSX, type ReactNode } from 'react';

export function Section(props: {
  readonly title: string;
  /** Whether it begins open. */
  readonly open: boolean;
  /** A field inside is invalid, which keeps the section open. */
  readonly wrong?: boolean;
  readonly children: ReactNode;
}): JSX.Element {
  const [chosen, setOpen] = useState(props.open);
  const open = chosen || props.wrong === true;
  return (
    <details
      className="vgd-section"
      open={open}
      data-testid={`section-${props.title}`}
      onToggle={event => {
        setOpen(event.currentTarget.open);
      }}
    >
      <summary>{props.title}</summary>
      {open ? <div className="vgd-section-body">{props.children}</div> : null}
    </details>
  );
}
