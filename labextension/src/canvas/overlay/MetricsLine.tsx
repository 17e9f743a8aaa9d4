/** Shows a node's message rate and latency below it. */

import type { JSX } from 'react';
import { durationText } from '../../model/time.js';
import type { NodeLive } from '../../model/frames.js';
import { useServices, useLive } from '../context.js';
import { useFooterWidth } from '../stage/footerWidth.js';
import { rateText } from './format.js';

/** The number of timed messages needed for a meaningful percentile. */
const MIN_SAMPLES = { p50: 20, p99: 100 };

/** The narrowest line that is still of use. */
const MIN_WIDTH = 45;

/** One message has no rate. */
const isSingleMessage = ({ received, sent }: NodeLive): boolean =>
  Math.max(received, ...sent) === 1;

export function MetricsLine({ id, line }: { id: string; line: number }): JSX.Element | null {
  const { live } = useServices();
  const metrics = useLive(live, store => store.metrics(id), `node:${id}`);
  const isSingle = useLive(live, store => isSingleMessage(store.node(id)), `node:${id}`);
  if (!metrics || isSingle) return null;
  const { p50Us, p99Us, timed, sendRates } = metrics;
  const rate = metrics.rate || Math.max(0, ...sendRates); // a source only sends
  const latencies = [
    ...(timed >= MIN_SAMPLES.p50 ? [`p50 ${durationText(p50Us / 1e6)}`] : []),
    ...(timed >= MIN_SAMPLES.p99 ? [`p99 ${durationText(p99Us / 1e6)}`] : [])
  ];
  if (rate === 0 && latencies.length === 0) return null;
  return <Line id={id} line={line} rate={rate > 0 ? rateText(rate) : ''} latencies={latencies} />;
}

/** Omits metrics that do not fit before the next node. The tooltip has all of them. */
function Line(props: {
  readonly id: string;
  readonly line: number;
  readonly rate: string;
  readonly latencies: readonly string[];
}): JSX.Element | null {
  const { id, rate, latencies } = props;
  const maxWidth = useFooterWidth(id, props.line);
  if (maxWidth < (rate ? MIN_WIDTH : 2 * MIN_WIDTH)) return null;
  const title = [
    rate && `Messages: ${rate}`,
    latencies.length > 0 && `Latency: ${latencies.join(', ')}`
  ];
  return (
    <span
      className="vgd-figures"
      title={title.filter(Boolean).join('\n')}
      style={{ maxWidth }}
      data-testid={`figures-${id}`}
    >
      {rate ? <b>{rate}</b> : null}
      {latencies.map(text => (
        <span key={text}>{text}</span>
      ))}
    </span>
  );
}
