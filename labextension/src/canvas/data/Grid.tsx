/**
 * A virtualized table that renders and fetches only the visible rows and columns.
 *
 * It asks `services/inspection/table_view` for the cells and profiles in view. No library fits: AG
 * Grid has range selection and the clipboard only in its commercial edition, and react-data-grid 7
 * has no ranges and needs React 19, while JupyterLab shares React 18. Glide Data Grid and Lumino's
 * DataGrid paint on a canvas, which rules out components as profiles and the browser's own text,
 * themes and focus. TanStack Table renders nothing.
 */

import {
  useEffect,
  useId,
  useLayoutEffect,
  useRef,
  useState,
  type JSX,
  type KeyboardEvent
} from 'react';
import type { JsonObject } from '../../model/entry.js';
import { CHARACTER, placeColumns, type PlacedColumn } from '../../model/gridColumns.js';
import { isIn, spanOf } from '../../model/gridSelection.js';
import { counted, grouped, rowNumber, type Jumps, type TableColumn } from '../../model/nodeData.js';
import type { MenuSection } from '../commands/menus.js';
import { useEditor } from '../context.js';
import { Icon } from '../icons.js';
import { MenuButton } from '../menu/MenuButton.js';
import { renderSlot, SLOTS, type GridColumn, type TableOrigin } from '../slots.js';
import { Memoized, useStable } from '../stable.js';
import { useAnswer } from '../watch/requests.js';
import { ColumnHeader } from './grid/ColumnHeader.js';
import { sizeOf } from './grid/copyCells.js';
import { GridRow } from './grid/GridRow.js';
import { SelectionSummary } from './grid/SelectionSummary.js';
import { useColumnView } from './grid/useColumnView.js';
import { useCopying } from './grid/useCopying.js';
import { useGridMenus, viewCommand } from './grid/useGridMenus.js';
import { useProfiles } from './grid/useProfiles.js';
import { useScrolling } from './grid/useScrolling.js';
import { useSelection } from './grid/useSelection.js';
import { Statistics } from './Statistics.js';
import { useRows, type RowsView } from './useRows.js';
import { useSize } from './useSize.js';

const TRACE_BUTTON = 20;

/** Columns this near to the view are rendered too. */
const NEARBY = 200;

export interface Query {
  readonly search: string;
  /** With the name, so that it does not sort another column of the next table. */
  readonly sort: { column: number; name: string; descending: boolean } | null;
}

/** Takes the arguments of `data.trace`, which name a row by its place in the grid. */
export type TraceRow = (args: JsonObject) => void;

interface GridProps {
  readonly node: string;
  /** The `ref` of the message. */
  readonly table: string;
  /** Absent if no node on the canvas sent the table. */
  readonly origin?: TableOrigin | undefined;
  /** Takes the place of the steps in a column's menu while there is no origin. */
  readonly stepsHint?: string;
  readonly query: Query;
  readonly onQuery: (query: Query) => void;
  /** Absent if rows cannot be traced. */
  readonly onTrace?: TraceRow | undefined;
  /** The names of columns to mark and scroll to, such as those that a previewed step uses. */
  readonly markedColumns?: readonly string[] | undefined;
}

interface Shape {
  readonly rows: number;
  readonly columns: readonly TableColumn[];
  readonly jumps?: Jumps;
  /** The table lacks rows of the one that the node sent. */
  readonly is_cut?: boolean;
  /** The table is streamed from its files, so profiles read only this many rows. */
  readonly sample_rows?: number;
}

export function SearchBox({ query, onQuery }: Pick<GridProps, 'query' | 'onQuery'>): JSX.Element {
  return (
    <input
      type="search"
      placeholder="Search"
      aria-label="Search table"
      data-testid="data-search"
      value={query.search}
      onChange={event => {
        onQuery({ ...query, search: event.target.value });
      }}
    />
  );
}

export function Grid(props: GridProps): JSX.Element {
  const { node, table } = props;
  const { value, reason } = useAnswer('data.table', { node, ref: table }, 0);
  // the previous table stays until the new one is known
  const known = useRef({ node, table, value });
  if (value && value !== known.current.value) known.current = { node, table, value };
  const { value: answer, ...address } = known.current;
  if (!answer || reason) return <p className="vgd-panel-hint">{reason || 'Loading…'}</p>;
  const shape = answer as unknown as Shape;
  const key = JSON.stringify(shape.columns.map(({ name }) => name));
  return <Body key={key} {...props} {...address} {...shape} />;
}

function Body(props: GridProps & Shape): JSX.Element {
  const { node, table, origin, query, onQuery, onTrace, columns } = props;
  const { host } = useEditor();
  const scroller = useRef<HTMLDivElement>(null);
  const { width, height } = useSize(scroller);
  const sort =
    query.sort && columns[query.sort.column]?.name === query.sort.name ? query.sort : null;
  const order = { sort: sort?.column ?? null, descending: sort?.descending ?? false };
  const inView = useRef<RowsView>([[0, 0], []]);
  const args = { node, ref: table, search: query.search, ...order };
  const rows = useRows(args, columns, () => inView.current);
  const total = rows.total ?? props.rows;

  // The columns, and the part that is in view
  const digits = Math.max(4, String(rowNumber(props.rows, props.jumps)).length);
  const labelWidth = Math.ceil(16 + CHARACTER * digits) + (onTrace ? TRACE_BUTTON : 0);
  const { view, memory, resize, toggleFrozen } = useColumnView();
  const placed = placeColumns(columns, rows.extents, view, { start: labelWidth, width });
  const endOf = (last?: PlacedColumn): number => (last ? last.left + last.width : labelWidth);
  const fixedWidth = endOf(placed.findLast(each => each.isFrozen));
  const scrolling = useScrolling(scroller, { width, height, rows: total, fixedWidth });
  const { first, fitting, left, moveTo } = scrolling;
  const shownRows = Array.from(
    { length: Math.min(fitting + 1, total - first) },
    (_, at) => first + at
  );
  const shown = placed.filter(
    each => each.isFrozen || (endOf(each) > left - NEARBY && each.left < left + width + NEARBY)
  );
  const positions = shown.map(({ at }) => at);
  inView.current = [[first, shownRows.at(-1) ?? first], positions];
  const sample = props.sample_rows ? { sample: true } : {};
  const profiles = useProfiles({ node, ref: table, ...sample }, rows.isLoading ? [] : positions);
  useEffect(() => {
    moveTo(0);
  }, [moveTo, query.search, order.sort, order.descending]);

  // The grid opens at the marked columns, or where the previous step's grid was
  const marked = props.markedColumns ?? [];
  const markedText = JSON.stringify(marked);
  const hasWidths = rows.total !== null || rows.extents.size > 0;
  const scrollSideways = useStable(() => {
    const leftmost = origin && placed.find(({ key }) => key === memory.leftmost);
    if (leftmost) scrolling.moveLeftTo(leftmost.left - fixedWidth);
    for (const name of marked.toReversed()) {
      const column = placed.find(each => each.column.name === name);
      if (column) scrolling.revealColumn(column);
    }
  });
  useLayoutEffect(scrollSideways, [scrollSideways, markedText, hasWidths]);

  // The selection
  const content = JSON.stringify([args, [...view.frozen]]);
  const selecting = useSelection(content, rows.total ?? 0, placed, scrolling);
  const { selection } = selecting;
  const area = selection && {
    args,
    span: spanOf(selection, 'row'),
    columns: placed.filter(({ place }) => isIn(spanOf(selection, 'column'), place))
  };
  const { status: copyStatus, copy } = useCopying(rows, area);
  const activeId = useId();
  const isActiveShown =
    shownRows.some(row => row === selection?.end.row) &&
    shown.some(({ place }) => place === selection?.end.column);
  const selectColumn = useStable(selecting.selectColumn);
  const selected = selecting.columns.flatMap(place => placed[place]?.column ?? []);
  const highlighted = [
    ...marked,
    ...selecting.picked.map(place => placed[place]?.column.name ?? '')
  ];
  const pickColumn = useStable(selecting.pickColumn);

  const [examined, setExamined] = useState<number | null>(null);
  const targetOf = ({ column, at }: PlacedColumn): GridColumn | null =>
    origin && !host.readOnly
      ? { origin, columns, column, args: { node, ref: table, column: at } }
      : null;
  const menus = useGridMenus({ scroller, placed, rows, selecting, targetOf, copy });
  const viewSectionOf = ({ key, at, place }: PlacedColumn): MenuSection => [
    viewCommand('show-statistics', 'Statistics', 'info', () => {
      setExamined(at);
    }),
    viewCommand('select-column', 'Select column', 'box', () => {
      selectColumn(place);
      scroller.current?.focus({ preventScroll: true });
    }),
    viewCommand('freeze-column', view.frozen.has(key) ? 'Unfreeze' : 'Freeze', 'pin', () => {
      toggleFrozen(key);
    })
  ];

  // The rows' buttons are one tab stop, and the keys that move the selection move between them
  const activeRow = Math.max(first, Math.min(selection?.end.row ?? 0, first + fitting - 1));
  const activeButton = useRef<HTMLButtonElement>(null);
  const isFocusDue = useRef(false);
  // a passive effect of an earlier render could run after the key, and focus the previous row
  useLayoutEffect(() => {
    if (isFocusDue.current) activeButton.current?.focus({ preventScroll: true });
    isFocusDue.current = false;
  });
  const onKeyDown = (event: KeyboardEvent): void => {
    const isOnButton = event.target === activeButton.current;
    if (event.target !== event.currentTarget && !isOnButton) return;
    const hasModifier = event.ctrlKey || event.metaKey;
    const isEnter = event.key === 'Enter' && !isOnButton && !hasModifier && !event.shiftKey;
    if (event.key === 'c' && hasModifier) copy(false);
    else if (isEnter) menus.openActiveCell();
    else if (selecting.onKey(event)) isFocusDue.current = isOnButton;
    else return;
    event.preventDefault();
    event.stopPropagation();
  };

  const hint = viewCommand('steps-hint', props.stepsHint ?? '', 'info', () => undefined);
  const hintSections = hint.label && !host.readOnly ? [[{ ...hint, enabled: () => false }]] : [];
  const header = (column: PlacedColumn): JSX.Element => {
    const {
      at,
      key,
      column: { name }
    } = column;
    const isSorted = sort?.column === at;
    const target = SLOTS.columnTools.length > 0 && targetOf(column);
    const viewSection = viewSectionOf(column);
    return (
      <ColumnHeader
        key={at}
        placed={column}
        statistics={profiles.get(at) ?? null}
        direction={isSorted ? (sort.descending ? 'descending' : 'ascending') : undefined}
        isExamined={examined === at}
        isMarked={highlighted.includes(name)}
        handlers={menus.handlersOf(column)}
        onSort={() => {
          const isLast = isSorted && sort.descending;
          onQuery({ ...query, sort: isLast ? null : { column: at, name, descending: isSorted } });
        }}
        onPick={() => {
          pickColumn(column.place);
        }}
        onExamine={() => {
          setExamined(examined === at ? null : at);
        }}
        onResize={size => {
          resize(key, size);
        }}
      >
        {target ? (
          renderSlot(SLOTS.columnTools, { ...target, viewSection, selected })
        ) : (
          <MenuButton
            name="column"
            label={`Menu of ${name}`}
            text=""
            sections={() => [...hintSections, viewSection]}
          />
        )}
      </ColumnHeader>
    );
  };
  const geometry = shown.map(each => [each.at, each.left, each.width, each.isFrozen]).join();
  const selectedText = JSON.stringify([selecting.columns, selecting.picked]);
  const examinedColumn = placed.find(({ at }) => at === examined);
  const matching = query.search ? `${rows.isLoading ? '…' : grouped(total)} of ` : '';
  const caveat = caveatOf(props);
  return (
    <>
      <div className="vgd-grid-row">
        <div
          ref={scroller}
          className="vgd-grid"
          role="grid"
          aria-label="Table"
          aria-readonly
          aria-multiselectable
          aria-rowcount={total + 1}
          aria-colcount={columns.length + 1}
          aria-activedescendant={isActiveShown ? activeId : undefined}
          aria-busy={rows.isLoading}
          data-testid="data-grid"
          data-lm-suppress-shortcuts
          tabIndex={0}
          onScroll={event => {
            const { scrollLeft } = event.currentTarget;
            const leftmost = placed.find(
              each => each.left + each.width / 2 > scrollLeft + fixedWidth
            );
            if (origin && scrollLeft !== left)
              memory.leftmost = (scrollLeft && leftmost?.key) || '';
            scrolling.onScroll(event);
          }}
          onKeyDown={onKeyDown}
          onContextMenu={menus.onContextMenu}
          {...selecting.pointerHandlers}
        >
          <div
            style={{
              width: endOf(placed.at(-1)),
              minWidth: '100%',
              height: height + scrolling.travel
            }}
          >
            <div className="vgd-grid-view" style={{ height }}>
              <div role="row" aria-rowindex={1} className="vgd-grid-head">
                <div
                  role="columnheader"
                  aria-colindex={1}
                  className="vgd-grid-label"
                  style={{ width: labelWidth }}
                  title={props.jumps ? 'The line in the file' : 'The pandas index plus 1'}
                >
                  row
                  {caveat ? <small title={caveat}>sample</small> : null}
                </div>
                <Memoized when={[props, geometry, profiles, examined, view, selectedText]}>
                  {shown.map(header)}
                </Memoized>
              </div>
              {(rows.total === null ? [] : shownRows).map(row => (
                <GridRow
                  key={row}
                  columns={shown}
                  marked={highlighted}
                  {...{ row, rows, selection, activeId, labelWidth }}
                >
                  {onTrace ? (
                    <button
                      ref={row === activeRow ? activeButton : null}
                      type="button"
                      aria-label="Show source rows"
                      title="Show source rows"
                      data-testid="data-trace-row"
                      tabIndex={row === activeRow ? 0 : -1}
                      onClick={() => {
                        onTrace({ ...args, row });
                      }}
                    >
                      <Icon name="path" size={13} />
                    </button>
                  ) : null}
                  {rows.label(row) && rowNumber(Number(rows.label(row)), props.jumps)}
                </GridRow>
              ))}
            </div>
          </div>
        </div>
        {examinedColumn ? (
          <Statistics
            args={{ node, ref: table, column: examinedColumn.at }}
            column={examinedColumn.column}
            isCut={props.is_cut === true}
            handlers={menus.handlersOf(examinedColumn)}
            onClose={() => {
              setExamined(null);
            }}
          />
        ) : null}
        {menus.menu}
      </div>
      <footer>
        <span data-testid="data-size" aria-live="polite">
          {rows.reason ||
            `${matching}${counted(props.rows, 'row')} × ${counted(columns.filter(each => !each.is_index).length, 'column')}`}
        </span>
        {caveat ? (
          <span className="vgd-grid-caveat" title={caveat} data-testid="data-caveat">
            {caveat}
          </span>
        ) : null}
        <span className="vgd-grid-selection" data-testid="data-selection" aria-live="polite">
          {copyStatus ? `${copyStatus} · ` : ''}
          {area && (copyStatus || sizeOf(area) > 1) ? (
            <SelectionSummary {...{ area, rows }} />
          ) : null}
        </span>
        {onTrace && total > 0 && !selection ? (
          <span>
            Click <Icon name="path" size={11} /> to show a row’s source rows
          </span>
        ) : null}
      </footer>
    </>
  );
}

function caveatOf({ is_cut: isCut, sample_rows: sampleRows }: Shape): string {
  if (sampleRows) return `Profiles cover only the first ${counted(sampleRows, 'row')}`;
  return isCut ? 'Profiles and sums cover only these rows, not the whole table' : '';
}
