/** The header of the Operations panel: the flow filter and the time range. */

import type { JSX } from 'react';
import { Icon } from '../../../canvas/icons.js';
import { localText, secondsOf } from '../model/charts.js';
import { useOperations, useOperationsStore } from './store.js';

const SPANS = [
  [900, '15 min'],
  [3600, '1 h'],
  [21_600, '6 h'],
  [86_400, '1 d'],
  [604_800, '7 d'],
  [2_592_000, '30 d']
] as const;

export function TimeBar(): JSX.Element {
  const store = useOperationsStore();
  const { view, recording, lost } = useOperations();
  const { flow, span, end } = view;
  const move = (direction: number) => (): void => {
    store.select({ end: (end ?? Date.now() / 1000) + (direction * span) / 2 });
  };
  return (
    <div className="vgd-ops-bar">
      <h1>Operations</h1>
      {flow ? (
        <button
          type="button"
          className="vgd-ops-chip"
          aria-label={`Clear the filter for ${flow} and show all flows`}
          data-testid="all-flows"
          onClick={() => {
            store.select({ flow: '' });
          }}
        >
          {flow} <Icon name="close" size={12} />
        </button>
      ) : null}
      <div className="vgd-ops-switch" role="group" aria-label="Time range">
        {SPANS.map(([seconds, title]) => (
          <button
            key={seconds}
            type="button"
            aria-pressed={seconds === span}
            onClick={() => {
              store.select({ span: seconds });
            }}
          >
            {title}
          </button>
        ))}
      </div>
      <div className="vgd-ops-switch" role="group" aria-label="End of time range">
        <button type="button" aria-label="Earlier" title="Earlier" onClick={move(-1)}>
          <Icon name="left" size={14} />
        </button>
        <input
          type="datetime-local"
          aria-label="End time"
          value={(end ?? recording.end) ? localText(end ?? recording.end).slice(0, 16) : ''}
          onChange={({ target }) => {
            if (target.value) store.select({ end: secondsOf(target.value) });
          }}
        />
        <button
          type="button"
          aria-label="Later"
          title="Later"
          disabled={end === null}
          onClick={move(1)}
        >
          <Icon name="right" size={14} />
        </button>
      </div>
      <button
        type="button"
        className="vgd-ops-live"
        data-state={end === null && !lost ? 'running' : 'stopped'}
        aria-pressed={end === null}
        title={end === null ? 'Pause live updates' : undefined}
        data-testid="live"
        onClick={() => {
          store.select({ end: end === null ? Date.now() / 1000 - 1 : null });
        }}
      >
        <i className="vgd-side-dot" /> {end === null ? 'Live' : 'Go live'}
      </button>
    </div>
  );
}
