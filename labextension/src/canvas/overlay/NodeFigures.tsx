/** Rate and latency of a node, in a line below it. */

import type { JSX } from 'react';
import { useEditor, useLive } from '../context.js';
import { durationText, rateText } from './figures.js';

export function NodeFigures({ id }: { id: string }): JSX.Element | null {
  const { live } = useEditor();
  const metrics = useLive(live, store => store.metrics(id), `node:${id}`);
  if (!metrics) return null;
  const { p50Us, p99Us, sendRates } = metrics;
  const rate = metrics.rate || Math.max(0, ...sendRates); // a source gets nothing, it sends
  if (rate === 0 && p99Us === 0) return null;
  return (
    <span
      className="vgd-figures"
      title="Messages per second; time that messages spend in this node: half of them at most p50, 99 % at most p99"
      data-testid={`figures-${id}`}
    >
      {rate > 0 ? <b>{rateText(rate)}</b> : null}
      {p99Us > 0 ? (
        <>
          <span>p50 {durationText(p50Us)}</span>
          <span>p99 {durationText(p99Us)}</span>
        </>
      ) : null}
    </span>
  );
}
