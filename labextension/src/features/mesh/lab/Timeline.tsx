/** The mesh's last 24 hours: a time slider and the list of changes. */

import type { JSX } from 'react';
import type { MeshHistory } from '../model/mesh.js';
import { Section } from '../../../lab/sidebar/Section.js';
import { clockText } from './format.js';

/** Changes that are listed; the marks on the slider show all. */
const MAX_CHANGES = 200;

interface HistoryProps {
  readonly history: MeshHistory;
  readonly at: number | null;
  readonly turnTo: (time: number | null) => void;
}

export function Timeline(props: HistoryProps & { readonly now: number }): JSX.Element {
  const { history, now, at, turnTo } = props;
  const since = history.since ?? now;
  const span = Math.max(1, Math.ceil(now - since));
  const times = [...new Set(history.events.map(({ time }) => time))];
  const warned = new Set(history.events.filter(e => e.level === 'warning').map(e => e.time));
  const earlier = times.find(time => time < (at ?? times[0] ?? now));
  const later = times.findLast(time => at !== null && time > at);
  const step = (label: string, sign: string, time: number | null | undefined): JSX.Element => (
    <button
      type="button"
      aria-label={label}
      title={label}
      disabled={time === undefined}
      onClick={() => {
        turnTo(time ?? null);
      }}
    >
      {sign}
    </button>
  );
  return (
    <div className="vgd-side vgd-mesh-timeline">
      {step('Previous change', '‹', earlier)}
      {step('Next change', '›', at === null ? undefined : (later ?? null))}
      <time>{history.since === null ? '' : clockText(since)}</time>
      <div className="vgd-mesh-track">
        {times.map(time => (
          <i
            key={time}
            data-warning={warned.has(time)}
            style={{ left: `${Math.min(100, (100 * (time - since)) / span)}%` }}
          />
        ))}
        <input
          type="range"
          aria-label="Time"
          aria-valuetext={at === null ? 'now' : clockText(at)}
          min={0}
          max={span}
          value={at === null ? span : Math.round(at - since)}
          onChange={({ target: { valueAsNumber } }) => {
            turnTo(valueAsNumber >= span ? null : since + valueAsNumber);
          }}
        />
      </div>
      <time>{at === null ? 'now' : clockText(at)}</time>
      <button
        type="button"
        aria-pressed={at === null}
        data-state={at === null ? 'running' : 'stopped'}
        onClick={() => {
          turnTo(null);
        }}
      >
        <i className="vgd-side-dot" /> Live
      </button>
    </div>
  );
}

export function Changes({ history: { events }, at, turnTo }: HistoryProps): JSX.Element {
  return (
    <Section
      title="Changes in the last 24 hours"
      count={events.length}
      empty={<p className="vgd-side-empty">None yet.</p>}
    >
      {events.slice(0, MAX_CHANGES).map(({ time, level, text }) => (
        <li key={`${time} ${text}`}>
          <button
            type="button"
            className="vgd-mesh-row vgd-mesh-change"
            title="Show the mesh at this time"
            aria-pressed={at === time}
            data-level={level}
            onClick={() => {
              turnTo(time);
            }}
          >
            <time>{clockText(time)}</time> <span>{text}</span>
          </button>
        </li>
      ))}
    </Section>
  );
}
