/** Renders a DataFrame preview, loading more rows on demand. */

import { useState, type JSX } from 'react';
import {
  summarize,
  itemsOfPage,
  requestFor,
  type ValueView,
  type ValueSource
} from '../../model/value.js';
import { useEditor } from '../context.js';
import { reasonOf } from '../../model/reason.js';

/** The number of rows per request. */
const PAGE = 100;

type Table = Extract<ValueView, { kind: 'table' }>;

export function DataTable(props: {
  readonly table: Table;
  readonly source?: ValueSource | undefined;
}): JSX.Element {
  const { table, source } = props;
  const { host, live } = useEditor();
  const [more, setMore] = useState<readonly (readonly unknown[])[]>([]);
  const [waiting, setWaiting] = useState(false);
  const rows = [...table.rows, ...more];
  const fetchMore = async (): Promise<void> => {
    if (!source) return;
    setWaiting(true);
    try {
      const range = { start: rows.length, count: PAGE };
      const page = itemsOfPage(await host.ask(...requestFor('get', source, range)));
      setMore([...more, ...page.map(([, row]) => row as readonly unknown[])]);
    } catch (error) {
      live.say('error', reasonOf(error));
    } finally {
      setWaiting(false);
    }
  };
  return (
    <div className="vgd-table" tabIndex={0} role="group" aria-label="Table">
      <table>
        <thead>
          <tr>
            {table.columns.map((column, index) => (
              <th key={index} scope="col" title={table.types[index]}>
                {column}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, index) => (
            <tr key={index}>
              {row.map((cell, column) => (
                <td key={column} data-kind={typeof cell}>
                  {source?.node === undefined ? cellText(cell) : exactText(cell)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      <footer>
        <span className="vgd-quiet">
          {table.size} rows × {table.columns.length} columns
        </span>
        {source && rows.length < table.size ? (
          <button
            type="button"
            className="vgd-more"
            disabled={waiting}
            onClick={() => void fetchMore()}
          >
            {waiting ? 'Loading…' : `${Math.min(PAGE, table.size - rows.length)} more rows`}
          </button>
        ) : null}
      </footer>
    </div>
  );
}

function exactText(cell: unknown): string {
  return typeof cell === 'string' ? cell : summarize(cell, 400);
}

function cellText(cell: unknown): string {
  if (cell === null || cell === undefined) return '';
  if (typeof cell === 'number') {
    return Number.isInteger(cell) ? String(cell) : String(Number(cell.toPrecision(6)));
  }
  return typeof cell === 'string' ? cell : JSON.stringify(cell);
}
