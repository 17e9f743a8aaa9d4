/** A row of a grid, with its number and the cells that are in view. */

import type { CSSProperties, JSX, ReactNode } from 'react';
import { CELL_EDGES, wholeLength, type PlacedColumn } from '../../../model/gridColumns.js';
import { isIn, spanOf, type Selection } from '../../../model/gridSelection.js';
import { cellText, type Rows } from '../useRows.js';

interface GridRowProps {
  readonly row: number;
  readonly rows: Rows;
  readonly columns: readonly PlacedColumn[];
  readonly marked: readonly string[];
  readonly selection: Selection | null;
  /** The element ID of the cell that the arrow keys move. */
  readonly activeId: string;
  readonly labelWidth: number;
  /** The content of the first cell. */
  readonly children: ReactNode;
}

/** The attributes that a column's header and its cells share. */
export function cellAttributes(
  { column, place, left, width, isFrozen }: PlacedColumn,
  isMarked: boolean
): Record<string, unknown> & { style: CSSProperties } {
  return {
    'aria-colindex': place + 2,
    'data-kind': column.kind,
    'data-frozen': isFrozen ? '' : undefined,
    'data-marked': isMarked ? '' : undefined,
    style: { left, width }
  };
}

export function GridRow(props: GridRowProps): JSX.Element {
  const { row, rows, selection } = props;
  const selected = selection && isIn(spanOf(selection, 'row'), row) && spanOf(selection, 'column');
  return (
    <div role="row" aria-rowindex={row + 2} data-change={rows.change(row)}>
      <div
        role="rowheader"
        aria-colindex={1}
        className="vgd-grid-label"
        style={{ width: props.labelWidth }}
      >
        {props.children}
      </div>
      {props.columns.map(placed => {
        const cell = rows.cell(row, placed.at) ?? '';
        const before = rows.before(row, placed.at);
        const text = cellText(cell, placed.column);
        const attributes = cellAttributes(placed, props.marked.includes(placed.column.name));
        const isActive = selection?.end.row === row && selection.end.column === placed.place;
        const isAligned = placed.column.kind === 'number' && before === null;
        return (
          <div
            key={placed.at}
            role="gridcell"
            id={isActive ? props.activeId : undefined}
            aria-selected={selected ? isIn(selected, placed.place) : false}
            {...attributes}
            data-missing={typeof cell === 'string' ? undefined : ''}
            data-zero={isAligned && lacksCent(text, placed) ? '' : undefined}
            data-changed={before === null ? undefined : ''}
            title={typeof cell === 'string' ? (cell.length > 12 ? cell : undefined) : cell[0]}
            style={{ ...attributes.style, ...(isAligned && alignment(text, placed)) }}
          >
            {before === null ? null : (
              <>
                <del>{cellText(before, placed.column)}</del>
                {' → '}
              </>
            )}
            {text}
          </div>
        );
      })}
    </div>
  );
}

/** Among amounts with two decimals, 6,000.0 is drawn as 6,000.00. */
function lacksCent(text: string, { column, fraction }: PlacedColumn): boolean {
  return column.has_separators === true && fraction === '.00'.length && /\.\d$/.test(text);
}

/** Indents a number so that its decimal point is below the others. Its text stays as it is. */
function alignment(text: string, { width, fraction }: PlacedColumn): CSSProperties {
  const whole = wholeLength(text);
  if (whole === null) return {};
  const textIndent = `max(0px, ${width - CELL_EDGES}px - ${whole + fraction}ch)`;
  return { textAlign: 'left', textIndent };
}
