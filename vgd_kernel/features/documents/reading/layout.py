"""Converts the positioned lines of a PDF page or scan to text, detecting tables and columns."""

import re
from collections.abc import Iterator, Sequence
from copy import copy
from dataclasses import dataclass
from statistics import median

from vgd_kernel.features.documents.reading.notation import write_table

_MARGIN_LINES = 2
"""Running headers and footers that may interrupt a table at a page break."""

_PAGE_NUMBER = re.compile(r"(?i)(page|seite) \d+\D{0,5}\d*")
_LIST_MARKER = re.compile(r"\W|\(?\w{1,2}[.)]|.*:")


@dataclass(slots=True)
class Span:
    """Text on one line without a wide gap."""

    text: str
    left: float
    right: float


Line = list[Span]


class Layout:
    """Converts one document's pages to text, in order, since a table may span pages."""

    def __init__(self) -> None:
        self._header: Line = []

    def text(self, lines: Sequence[Line]) -> str:
        header, self._header = self._header, []
        parts, done = [], 0
        for columns, block in _blocks(lines):
            rows = [_cells(line, columns) for line in block]
            if (
                done <= _MARGIN_LINES
                and len(header) == len(columns) > 1
                and _column_indexes(header, columns)
                and any(re.search(r"\d", cell) for cell in rows[0])
                and (names := [span.text for span in header]) != rows[0]
            ):
                rows.insert(0, names)
            done += len(block)
            if len(rows) > 1 and _is_prose(rows):
                parts += [cell for column in zip(*rows, strict=True) for cell in column if cell]
            elif len(rows) > 2 and not _LIST_MARKER.fullmatch(rows[0][0]):
                parts.append(f"\n{write_table(rows)}\n")
                if len(lines) - done <= _MARGIN_LINES:
                    pairs = zip(rows[0], columns, strict=True)
                    self._header = [Span(name, each.left, each.right) for name, each in pairs]
            else:
                parts += [" ".join(filter(None, row)) for row in rows]
        return "\n".join(parts).strip()


def _blocks(lines: Sequence[Line]) -> Iterator[tuple[Line, list[Line]]]:
    """Yield each run of lines whose spans are aligned, with the extent of its columns."""
    columns: Line = []
    block: list[Line] = []
    for at, line in enumerate(lines):
        is_in_margin = min(at, len(lines) - 1 - at) < _MARGIN_LINES
        if is_in_margin and any(_PAGE_NUMBER.fullmatch(span.text) for span in line):
            yield from [(columns, block), (line, [line])] if block else [(line, [line])]
            columns, block = [], []
            continue
        places = _column_indexes(line, columns) if len(columns) > 1 else []
        if not places and len(columns) > 1 and len(line) > 1:  # a column without a name
            new = [span for span in line if all(_overlap(span, each) <= 0 for each in columns)]
            wider = sorted([*columns, *map(copy, new)], key=lambda span: span.left)
            if len(new) == 1 and (places := _column_indexes(line, wider)):
                columns = wider
        if places and len(line) == 1 and not _continues(lines[at + 1 : at + 4], columns):
            places = []  # otherwise it is a wrapped cell
        if places:
            for span, place in zip(line, places, strict=True):
                column = columns[place]
                column.left, column.right = (
                    min(column.left, span.left),
                    max(column.right, span.right),
                )
        elif not (len(block) > 1 and len(line) > 1 and _continues(lines[at + 1 : at + 2], columns)):
            if block:  # neither a row nor one with merged cells
                yield columns, block
            columns, block = list(map(copy, line)), []
        block.append(line)
    if block:
        yield columns, block


def _continues(lines: Sequence[Line], columns: Line) -> bool:
    return any(len(line) > 1 and _column_indexes(line, columns) for line in lines)


def _overlap(span: Span, column: Span) -> float:
    return min(span.right, column.right) - max(span.left, column.left)


def _nearest(span: Span, columns: Line) -> int:
    return max(range(len(columns)), key=lambda at: _overlap(span, columns[at]))


def _column_indexes(line: Line, columns: Line) -> list[int]:
    """Return the column of each span, or nothing if the line does not fit the columns."""
    if any(sum(_overlap(span, column) > 0 for column in columns) > 1 for span in line):
        return []
    places = [_nearest(span, columns) for span in line]
    return places if places == sorted(set(places)) else []


def _cells(line: Line, columns: Line) -> list[str]:
    if len(line) == len(columns):
        return [span.text for span in line]
    cells = [""] * len(columns)
    for span in line:
        cells[_nearest(span, columns)] += f" {span.text}"
    return [cell.strip() for cell in cells]


def _is_prose(rows: list[list[str]]) -> bool:
    """Distinguish text columns from a table: their lines are long and form sentences."""
    return all(
        (cells := [cell for cell in column if cell])
        and median(len(cell.split()) for cell in cells) >= 4
        and any(cell[0].islower() or cell.endswith(".") for cell in cells)
        for column in zip(*rows, strict=True)
    ) and any(len(cell.split()) >= 4 for cell in rows[0])
