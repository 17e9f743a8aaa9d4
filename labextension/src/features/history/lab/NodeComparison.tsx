/** Two stored runs side by side: rows, columns and results by node. */

import type { JSX } from 'react';
import type * as Rest from '../../../generated/rest.js';
import type { Requests } from '../../../lab/sidebar/store.js';
import { pathOf, resultText, type Place } from '../model/history.js';
import { useGet } from './useGet.js';

export function NodeComparison(props: {
  readonly api: Requests;
  /** The later run. */
  readonly place: Place;
  /** The id of the earlier run or message. */
  readonly before: string;
  /** Shows nothing if one of them has no history. */
  readonly isOptional?: boolean;
  /** The label of a node on the canvas beside the table. */
  readonly labelOf?: (id: string) => string | undefined;
}): JSX.Element | null {
  const { api, place, before, isOptional } = props;
  const path = [...pathOf(place), 'comparison'];
  const { answer, failure } = useGet<Rest.Responses['getRunHistoryView']>(api, path, { before });
  if (!answer?.nodes) return isOptional ? null : <p>{failure || 'Comparing…'}</p>;
  return (
    <table className="vgd-history-comparison" data-testid="node-comparison">
      <thead>
        <tr>
          {['Node', 'Before', 'After', 'Changes'].map(title => (
            <th key={title} scope="col">
              {title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {answer.nodes.map(row => (
          <tr key={row.node} data-same={row.is_same !== false && row.changes.length === 0}>
            <th scope="row">{props.labelOf?.(row.node) ?? row.name}</th>
            <td>{resultText(row.before)}</td>
            <td>{resultText(row.after)}</td>
            <td>
              {row.changes.join('; ') || unchangedText(row)}
              {row.is_pandas && row.changes.length > 0 ? <p>Values not compared</p> : null}
              {row.summary ? <p>{row.summary}</p> : null}
              {row.note ? <p>{row.note}</p> : null}
              {row.rows?.length ? <ChangedRows rows={row.rows} /> : null}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function unchangedText(row: Rest.NodeComparison): string {
  if (row.is_same) return 'None';
  return row.is_pandas ? 'Same row count and columns; values not compared' : 'Values not compared';
}

function ChangedRows({ rows }: { rows: NonNullable<Rest.NodeComparison['rows']> }): JSX.Element {
  const lines = rows.map(({ sign, cells }) => {
    const texts = Object.entries(cells).map(([name, text]) => `${name}: ${text}`);
    return `${sign} ${texts.join(', ')}`;
  });
  return (
    <details>
      <summary>First rows</summary>
      <pre>{lines.join('\n')}</pre>
    </details>
  );
}
