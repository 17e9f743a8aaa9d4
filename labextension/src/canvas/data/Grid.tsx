/** A virtualized table that renders and fetches only the visible rows and columns. */

import { useEffect, useRef, useState, type JSX } from 'react';
import { counted, grouped, rowNumber, type Jumps, type TableColumn } from '../../model/nodeData.js';
import { Icon } from '../icons.js';
import { renderSlot, SLOTS, type TableOrigin } from '../slots.js';
import { useStable } from '../stable.js';
import { useAnswer } from '../watch/requests.js';
import { Statistics } from './Statistics.js';
import { useRows, type Span } from './useRows.js';
import { useSize } from './useSize.js';

const ROW = 22;
const HEAD = 38;
const CHARACTER = 7.3;

/** Browsers limit the height of an element. Above this, a pixel of the scroll bar is worth more. */
const MAX_HEIGHT = 8_000_000;

export interface Query {
  readonly search: string;
  /** With the name, so that it does not sort another column of the next table. */
  readonly sort: { column: number; name: string; descending: boolean } | null;
}

interface GridProps {
  readonly node: string;
  /** The `ref` of the message. */
  readonly table: string;
  /** Absent if no node on the canvas sent the table. */
  readonly origin: TableOrigin | undefined;
  readonly query: Query;
  readonly onQuery: (query: Query) => void;
}

interface Shape {
  readonly rows: number;
  readonly columns: readonly TableColumn[];
  readonly jumps?: Jumps;
}

export function Grid(props: GridProps): JSX.Element {
  const { value, reason } = useAnswer('data.table', { node: props.node, ref: props.table }, 0);
  if (!value) return <p className="vgd-panel-hint">{reason || 'Loading…'}</p>;
  return <Body {...props} {...(value as unknown as Shape)} />;
}

function Body(props: GridProps & Shape): JSX.Element {
  const { node, table, origin, query, onQuery, columns } = props;
  const scroller = useRef<HTMLDivElement>(null);
  const { width, height } = useSize(scroller);
  const [position, setPosition] = useState(0);
  const [left, setLeft] = useState(0);
  const [examined, setExamined] = useState<number | null>(null);
  const sort =
    query.sort && columns[query.sort.column]?.name === query.sort.name ? query.sort : null;
  const order = { sort: sort?.column ?? null, descending: sort?.descending ?? false };
  const view = useRef<readonly [Span, Span]>([
    [0, 0],
    [0, 0]
  ]);
  const rows = useRows({ node, ref: table, search: query.search, ...order }, () => view.current);

  const total = rows.total ?? props.rows;
  const fitting = Math.max(1, Math.floor((height - HEAD) / ROW));
  const lastStart = Math.max(0, total - fitting);
  const travel = Math.min(lastStart * ROW, MAX_HEIGHT);
  const first = Math.min(lastStart, Math.round(position));
  const shownRows = Array.from(
    { length: Math.min(fitting + 1, total - first) },
    (_, at) => first + at
  );

  let end = 24 + CHARACTER * Math.max(4, String(rowNumber(props.rows, props.jumps)).length);
  const labelWidth = end;
  const placed = columns.map((column, at) => {
    const length = Math.max(column.name.length + 4, rows.lengths.get(at) ?? 0);
    const size = Math.min(420, Math.max(100, Math.ceil(length * CHARACTER) + 22));
    end += size;
    return { ...column, at, style: { left: end - size, width: size } };
  });
  const shown = placed.filter(
    ({ style }) => style.left + style.width > left - 200 && style.left < left + width + 200
  );
  view.current = [
    [first, shownRows.at(-1) ?? first],
    [shown[0]?.at ?? 0, shown.at(-1)?.at ?? 0]
  ];

  // the wheel and the keys move by rows: the scroll bar of a long table would skip some
  const expectedTop = useRef(0);
  const moveTo = useStable((to: number): boolean => {
    const next = Math.max(0, Math.min(lastStart, to));
    if (scroller.current) {
      scroller.current.scrollTop = lastStart && (next / lastStart) * travel;
      expectedTop.current = scroller.current.scrollTop;
    }
    setPosition(next);
    return next !== position;
  });
  const onWheel = useStable((event: WheelEvent) => {
    if (event.ctrlKey || event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)) return;
    if (moveTo(position + event.deltaY / (event.deltaMode ? 1 : ROW))) event.preventDefault();
  });
  useEffect(() => {
    const element = scroller.current;
    element?.addEventListener('wheel', onWheel, { passive: false });
    return () => element?.removeEventListener('wheel', onWheel);
  }, [onWheel]);
  useEffect(() => {
    moveTo(0);
  }, [moveTo, query.search, order.sort, order.descending]);

  const sortBy = (column: number, name: string): void => {
    const isSame = sort?.column === column;
    const next = isSame && sort.descending ? null : { column, name, descending: isSame };
    onQuery({ ...query, sort: next });
  };
  const matching = query.search ? `${rows.total === null ? '…' : grouped(total)} of ` : '';
  const column = examined === null ? undefined : placed[examined];
  return (
    <>
      <div className="vgd-grid-row">
        <div
          ref={scroller}
          className="vgd-grid"
          role="table"
          aria-label="Table"
          aria-rowcount={total + 1}
          aria-busy={rows.total === null}
          data-testid="data-grid"
          tabIndex={0}
          onScroll={({ currentTarget: { scrollTop, scrollLeft } }) => {
            setLeft(scrollLeft);
            if (scrollTop === expectedTop.current) return;
            expectedTop.current = scrollTop;
            const isAtEnd = scrollTop >= travel - 2;
            setPosition(isAtEnd ? lastStart : (scrollTop / travel) * lastStart);
          }}
          onKeyDown={event => {
            const moves = { ArrowDown: 1, ArrowUp: -1, PageDown: fitting, PageUp: -fitting };
            const step = { ...moves, End: total, Home: -total }[event.key];
            if (step === undefined) return;
            event.preventDefault();
            moveTo(first + step);
          }}
        >
          <div style={{ width: end, minWidth: '100%', height: height + travel }}>
            <div className="vgd-grid-view" style={{ height }}>
              <div role="row" aria-rowindex={1} className="vgd-grid-head">
                <div
                  role="columnheader"
                  className="vgd-grid-label"
                  style={{ width: labelWidth }}
                  title={props.jumps ? 'The line in the file' : 'The pandas index plus 1'}
                >
                  row
                </div>
                {shown.map(each => {
                  const { at, name, type, kind, style, is_index: isIndex } = each;
                  const typeName = each.type_name ?? kind;
                  const direction = order.descending ? 'descending' : 'ascending';
                  return (
                    <div
                      key={at}
                      role="columnheader"
                      aria-sort={order.sort === at ? direction : undefined}
                      data-kind={kind}
                      style={style}
                    >
                      <button
                        type="button"
                        title={`Sort by ${name}`}
                        onClick={() => {
                          sortBy(at, name);
                        }}
                      >
                        <span>{name}</span>
                        {order.sort === at ? (
                          <Icon name={order.descending ? 'down' : 'up'} size={11} />
                        ) : null}
                      </button>
                      <button
                        type="button"
                        title={`Statistics for ${name} (stored as ${type})`}
                        aria-pressed={examined === at}
                        onClick={() => {
                          setExamined(examined === at ? null : at);
                        }}
                      >
                        <span>{isIndex ? `index, ${typeName}` : typeName}</span>
                        <Icon name="chart" size={10} />
                      </button>
                      {origin &&
                        renderSlot(SLOTS.columnTools, {
                          ...{ origin, columns, column: each },
                          args: { node, ref: table, column: at }
                        })}
                    </div>
                  );
                })}
              </div>
              {shownRows.map(row => (
                <div key={row} role="row" aria-rowindex={row + 2}>
                  <div role="rowheader" className="vgd-grid-label" style={{ width: labelWidth }}>
                    {rows.label(row) && rowNumber(Number(rows.label(row)), props.jumps)}
                  </div>
                  {shown.map(({ at, kind, style }) => {
                    const cell = rows.cell(row, at) ?? '';
                    const isText = typeof cell === 'string';
                    return (
                      <div
                        key={at}
                        role="cell"
                        data-kind={kind}
                        data-missing={isText ? undefined : ''}
                        title={isText ? (cell.length > 40 ? cell : undefined) : cell[0]}
                        style={style}
                      >
                        {isText ? cell.replaceAll('\n', '↵') : 'empty'}
                      </div>
                    );
                  })}
                </div>
              ))}
            </div>
          </div>
        </div>
        {column ? (
          <Statistics
            args={{ node, ref: table, column: column.at }}
            column={column}
            onClose={() => {
              setExamined(null);
            }}
          />
        ) : null}
      </div>
      <footer data-testid="data-size" aria-live="polite">
        {rows.reason ||
          `${matching}${counted(props.rows, 'row')} × ${counted(columns.filter(each => !each.is_index).length, 'column')}`}
      </footer>
    </>
  );
}
