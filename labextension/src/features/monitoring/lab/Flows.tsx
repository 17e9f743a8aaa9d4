/** The Flows section of the Operations panel: a health grid and a paginated table. */

import { useState, type JSX } from 'react';
import { Icon } from '../../../canvas/icons.js';
import { bytesText, countText, latencyText } from '../../../model/quantities.js';
import {
  healthLabel,
  SERIES,
  sinceFirst,
  type FlowRow,
  type Metric,
  type Recording
} from '../model/metrics.js';
import { rangeQuery, useOperations, useOperationsStore } from './store.js';
import { useRecording } from './useRecording.js';

const PAGE = 8;

const COLUMNS: readonly (readonly [Metric, string, (value: number | null) => string])[] = [
  ['inputs', 'In/s', countText],
  ['errors', 'Errors/s', countText],
  ['p99_s', 'p99', latencyText],
  ['queued', 'Queue', countText],
  ['memory_bytes', 'Memory', bytesText]
];

export function Flows(): JSX.Element {
  const { overview } = useOperations();
  const { flows } = overview;
  const [search, setSearch] = useState('');
  const [order, setOrder] = useState<Metric | null>(null);
  const [turned, setTurned] = useState(0);
  const words = search.trim().toLowerCase();
  const matches = flows.filter(
    it => it.name.toLowerCase().includes(words) || healthLabel(it) === words || it.health === words
  );
  if (order) matches.sort((a, b) => (b[order] ?? -1) - (a[order] ?? -1));
  const first = PAGE * Math.max(Math.min(turned, Math.ceil(matches.length / PAGE) - 1), 0);
  const rows = matches.slice(first, first + PAGE);
  const head = (level: Metric | null, title: string): JSX.Element => (
    <th key={title} scope="col" aria-sort={order === level ? 'descending' : undefined}>
      <button
        type="button"
        title={level ? 'Sort highest first' : 'Sort worst first'}
        onClick={() => {
          setOrder(level);
          setTurned(0);
        }}
      >
        {title}
      </button>
    </th>
  );
  const pager = (step: number, label: string, icon: string, isAtEnd: boolean): JSX.Element => (
    <button
      type="button"
      aria-label={label}
      disabled={isAtEnd}
      onClick={() => {
        setTurned(first / PAGE + step);
      }}
    >
      <Icon name={icon} size={14} />
    </button>
  );
  return (
    <section aria-label="Flows">
      <header>
        <h2>Flows</h2>
        <span>
          {matches.length > PAGE ? `${first + 1}–${first + rows.length} of ` : ''}
          {matches.length}
        </span>
        {flows.length > PAGE || search ? (
          <div className="vgd-ops-aside vgd-ops-switch">
            <input
              type="search"
              aria-label="Search flows"
              placeholder="Search flows"
              value={search}
              onChange={({ target }) => {
                setSearch(target.value);
              }}
            />
            {pager(-1, 'Previous flows', 'left', first === 0)}
            {pager(1, 'Next flows', 'right', first + PAGE >= matches.length)}
          </div>
        ) : null}
      </header>
      {flows.length > PAGE ? <Squares flows={flows} /> : null}
      {rows.length === 0 ? (
        <p className="vgd-side-empty">
          {search ? 'No matching flows.' : 'No data for this time range.'}
        </p>
      ) : (
        <table className="vgd-ops-table">
          <thead>
            <tr>
              {head(null, 'Flow')}
              <th scope="col" className="vgd-ops-trend">
                Messages, errors
              </th>
              {COLUMNS.map(([level, title]) => head(level, title))}
            </tr>
          </thead>
          <Rows rows={rows} />
        </table>
      )}
    </section>
  );
}

/** For mouse users; the table serves keyboards and screen readers. */
function Squares({ flows }: { readonly flows: readonly FlowRow[] }): JSX.Element {
  const store = useOperationsStore();
  const { view } = useOperations();
  return (
    <div className="vgd-ops-squares" aria-hidden="true" data-testid="squares">
      {flows.map(({ name, health, label = health, reason }) => (
        <i
          key={name}
          data-health={health}
          data-chosen={name === view.flow}
          title={`${name}: ${label}. ${reason}`}
          onClick={() => {
            store.select({ flow: name });
          }}
        />
      ))}
    </div>
  );
}

function Rows({ rows }: { readonly rows: readonly FlowRow[] }): JSX.Element {
  const store = useOperationsStore();
  const { view } = useOperations();
  const flow = rows.map(it => it.name).sort();
  const name = [SERIES.inputs, SERIES.errors];
  const trends = useRecording({ ...rangeQuery(view), name, flow, points: '48' });
  return (
    <tbody>
      {rows.map(row => (
        <tr key={row.name} data-health={row.health} data-testid={`flow-${row.name}`}>
          <th scope="row">
            <button
              type="button"
              aria-pressed={row.name === view.flow}
              onClick={() => {
                store.select({ flow: row.name === view.flow ? '' : row.name });
              }}
            >
              <i className="vgd-side-dot" />
              <b>{row.name}</b>
              <span>
                {healthLabel(row)}, revision {row.revision}
              </span>
              {row.reason ? <span className="vgd-ops-why">{row.reason}</span> : null}
            </button>
          </th>
          <td className="vgd-ops-trend">
            <Trend recording={sinceFirst(trends)} flow={row.name} />
          </td>
          {COLUMNS.map(([level, , text]) => (
            <td key={level}>{text(row[level] ?? null)}</td>
          ))}
        </tr>
      ))}
    </tbody>
  );
}

function Trend(props: { readonly recording: Recording; readonly flow: string }): JSX.Element {
  const { start, end, series } = props.recording;
  const own = series.filter(it => it.labels['flow'] === props.flow && it.values.some(Boolean));
  const max = Math.max(...own.flatMap(it => it.values));
  const x = (time: number): number => (Math.max(time - start, 0) / (end - start)) * 100;
  return (
    <svg viewBox="0 0 100 20" width={100} height={20} aria-hidden="true">
      <path d="M0 19H100" />
      {own.map(({ name, times, values }) => (
        <polyline
          key={name}
          data-health={name === SERIES.errors ? 'failing' : undefined}
          points={times
            .map((time, at) => `${x(time)},${19 - (17 * (values[at] ?? 0)) / max}`)
            .join(' ')}
        />
      ))}
    </svg>
  );
}
