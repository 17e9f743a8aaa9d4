/** A sidebar section with a sticky title, and the panel's connection status. */

import type { JSX, ReactNode } from 'react';
import type { PanelState } from './store.js';

export function Section(props: {
  readonly title: string;
  /** The number of items; `empty` is shown for 0. */
  readonly count: number;
  readonly empty: ReactNode;
  readonly tool?: ReactNode;
  readonly children: ReactNode;
}): JSX.Element {
  const { title, count, empty, tool, children } = props;
  return (
    <section aria-label={title}>
      <header>
        <h2>{title}</h2>
        {count > 0 ? <span>{count}</span> : null}
        {tool}
      </header>
      {count > 0 ? <ul>{children}</ul> : empty}
    </section>
  );
}

/** Shows that the panel is loading or that the server is not responding. */
export function ConnectionStatus(
  props: Pick<PanelState, 'known' | 'lost'> & {
    /** Another error to show. */
    readonly problem?: string;
  }
): JSX.Element {
  const { known, lost, problem } = props;
  return (
    <>
      <div role="status">
        {lost ? (
          <p className="vgd-side-reason" data-testid="side-lost">
            {lost} {known ? 'Showing the last known state. ' : ''}Retrying…
          </p>
        ) : null}
        {problem ? <p className="vgd-side-reason">{problem}</p> : null}
      </div>
      {known || lost ? null : <p className="vgd-side-empty">Loading…</p>}
    </>
  );
}
