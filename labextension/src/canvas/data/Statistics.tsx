/** The statistics of one column, over all rows of its table. */

import type { JSX } from 'react';
import { fieldsOf, textOf, type JsonObject } from '../../model/entry.js';
import { grouped, type TableColumn } from '../../model/nodeData.js';
import { ToolButton } from '../ToolButton.js';
import { useAnswer } from '../watch/requests.js';

const LABELS = {
  count: 'Values',
  missing: 'Empty',
  distinct: 'Distinct',
  min: 'Minimum',
  max: 'Maximum',
  mean: 'Mean',
  median: 'Median',
  std: 'Std. deviation'
};

export function Statistics(props: {
  readonly args: JsonObject;
  readonly column: TableColumn;
  readonly onClose: () => void;
}): JSX.Element {
  const { value, reason } = useAnswer('data.column', props.args, 0);
  const statistics = fieldsOf(value);
  const bars = (statistics['histogram'] ?? []) as readonly number[];
  const top = (statistics['top'] ?? []) as readonly (readonly [string, number])[];
  const highest = Math.max(1, ...bars);
  const list = (pairs: readonly (readonly [string, unknown])[]): JSX.Element => (
    <dl>
      {pairs.map(([label, item], index) => (
        <div key={index}>
          <dt title={label}>{label}</dt>
          <dd>{typeof item === 'number' ? grouped(item) : textOf(item)}</dd>
        </div>
      ))}
    </dl>
  );
  return (
    <div
      className="vgd-statistics"
      role="group"
      aria-label="Column statistics"
      data-testid="data-statistics"
      tabIndex={0}
    >
      <header>
        <strong>{props.column.name}</strong>
        {value ? (
          <span className="vgd-quiet">
            rows: {grouped(Number(statistics['count']) + Number(statistics['missing']))}
          </span>
        ) : null}
        <span className="vgd-spring" />
        <ToolButton icon="close" name="close-statistics" label="Close" onClick={props.onClose} />
      </header>
      {value ? null : <p className="vgd-quiet">{reason || 'Loading…'}</p>}
      {bars.length > 0 ? (
        <div className="vgd-histogram" role="img" aria-label="Histogram">
          {bars.map((count, index) => (
            <i
              key={index}
              title={grouped(count)}
              style={{ height: count && `max(1px, ${(100 * count) / highest}%)` }}
            />
          ))}
        </div>
      ) : null}
      {list(
        Object.entries(LABELS)
          .filter(([key]) => key in statistics)
          .map(([key, label]) => [label, statistics[key]])
      )}
      {top.length > 0 ? <strong>Most frequent</strong> : null}
      {list(top)}
    </div>
  );
}
