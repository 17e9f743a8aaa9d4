"""Lets the ranges over a template's sample rows span the rows that were written in their place."""

import html
import re
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from openpyxl.utils import column_index_from_string

from vgd_kernel.features.tables.formats.options import listed, quoted
from vgd_kernel.features.tables.formats.xlsx.notes import Extent
from vgd_kernel.features.tables.formats.xlsx.package import BOOK, Package
from vgd_kernel.features.tables.formats.xlsx.references import LAST_ROW, Box, References

# Cells, charts, rules and names. `TemplateSheet` extends the built-in names, such as print areas.
_WITH_RANGE = re.compile(
    r'(?:<c\b[^>]*?\br="(?P<column>[A-Z]+)(?P<row>\d+)"[^>]*>\s*)?'
    r"<(?:(?:\w+:)?f|formula[12]?|calculatedColumnFormula|definedName(?![^>]*_xlnm\.))"
    r"(?P<attributes>\s[^>]*)?(?<!/)>(?P<text>[^<:]*:[^<]*)(?=<)"
)
_LAST_ROW = re.compile(r"(:\$?[A-Za-z]*\$?)\d+")
_SHARED_ROWS = re.compile(r'(?=.*\bt="shared").*\bref="[A-Z]+(\d+):[A-Z]+(?!\1")')


class _Range(NamedTuple):
    """A range in the text of a formula; ``column`` and ``row`` are 0 outside of a cell."""

    formula: int
    token: re.Match[str]
    box: Box
    column: int
    row: int

    def step(self, rows: int) -> tuple[object, ...]:
        """Return what identifies it, after its formula was filled down by some rows."""
        box = self.box
        return self.column, self.row + rows, box.sheet, box.left, box.right, box.bottom + rows


def fit_ranges(
    book: Package,
    title: str,
    change: Extent,
    extents: Mapping[str, Extent],
    originals: Mapping[str, bytes],
) -> list[str]:
    """Fit the ranges over a sheet to its rows; warn of those that still miss some.

    A part starts from the template's formulas if it has them, since a range over the first three
    rows must not be taken for one over all rows after a run that wrote three.

    Args:
        change: The sheet's table, with the rows at which its ranges have ended so far.
        extents: The tables of all filled sheets, with the rows at which the template's end.
        originals: The parts as they are in the template, if the workbook has started from it.
    """
    references, short = References(book), list[str]()
    for part, own in _parts(book).items():
        xml = book.text(part)
        formulas = list(_WITH_RANGE.finditer(xml))
        current = [html.unescape(each["text"]) for each in formulas]
        models = _WITH_RANGE.finditer(originals.get(part, b"").decode())
        texts, tables = [html.unescape(each["text"]) for each in models], extents
        if _without_ends(texts) != _without_ends(current):
            texts, tables = list(current), {title.lower(): change}
        for each in reversed(list(_still_ranges(formulas, texts, own, references, extents))):
            box, token, text = each.box, each.token, texts[each.formula]
            if not (table := tables.get(box.sheet)) or not box.overlaps(_rows(box.sheet, table)):
                continue
            is_whole = box.top in (table.top, table.top + 1) and box.bottom in table.ends
            if is_whole and ":" not in (token["sheets"] or ""):
                start = text[: token.end()].rstrip("0123456789")
                texts[each.formula] = f"{start}{table.last}{text[token.end() :]}"
            elif box.sheet == title.lower() and box.bottom < table.last:
                short.append(token[0])
        if texts != current:
            book.parts[part] = _with_texts(xml, formulas, texts).encode()
    warning = (
        f"Sheet {quoted(title)} now ends in row {change.last}, but formulas, names or charts read "
        f"only {listed(sorted(set(short)))}. To include all rows, let these ranges span exactly "
        "the template's sample rows, or whole columns."
    )
    return [warning] if short else []


def _parts(book: Package) -> dict[str, str]:
    """Return the parts that have formulas, with the sheet that a bare reference means."""
    parts = dict.fromkeys([BOOK, *book.charts()], "")
    for title, part in book.sheets().items():
        parts |= dict.fromkeys([part, *book.linked(part, "table")], title.lower())
    return parts


def _rows(sheet: str, table: Extent) -> Box:
    return Box(sheet, table.left, table.top + 1, table.right, LAST_ROW)


def _without_ends(texts: list[str]) -> list[str]:
    return [_LAST_ROW.sub(r"\1", text) for text in texts]


def _still_ranges(
    formulas: list[re.Match[str]],
    texts: list[str],
    own: str,
    references: References,
    extents: Mapping[str, Extent],
) -> Iterator[_Range]:
    """Yield the ranges over filled sheets, except those that move with a filled-down formula."""
    ranges = [
        _Range(at, token, box, column_index_from_string(each["column"]) if row else 0, row)
        for at, each in enumerate(formulas)
        for row in [int(each["row"] or 0)]
        for token, box in references.ranges(texts[at], own)
        if box.sheet in extents
    ]
    steps = {each.step(0) for each in ranges}
    for each in ranges:
        start, end = (re.search(r"\$\d", corner) for corner in each.token["cells"].split(":"))
        is_one_row = each.box.top == each.box.bottom
        cell = Box(own, each.column, each.row, each.column, each.row)
        if each.row:
            moves = (
                (own in extents and cell.overlaps(_rows(own, extents[own])))
                or (is_one_row and (own, each.row) == (each.box.sheet, each.box.top))
                or not steps.isdisjoint([each.step(-1), each.step(1)])
                or bool(_SHARED_ROWS.match(formulas[each.formula]["attributes"] or ""))
            )
        else:  # a rule is stored once, as seen from its first cell
            moves = is_one_row or bool(start)
        if end or not moves:
            yield each


def _with_texts(xml: str, formulas: list[re.Match[str]], texts: list[str]) -> str:
    pieces, position = list[str](), 0
    for formula, text in zip(formulas, texts, strict=True):
        pieces += xml[position : formula.start("text")], html.escape(text, quote=False)
        position = formula.end("text")
    return "".join([*pieces, xml[position:]])
