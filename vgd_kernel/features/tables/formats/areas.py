"""The part of a sheet to read: a cell range, an Excel table or a defined name.

Tables and names are in the XML parts of an xlsx file (ECMA-376, part 1, sections 18.5.1.2 and
18.2.5). Calamine has no defined names, and openpyxl finds tables only by loading every cell.
"""

import contextlib
import posixpath
import re
import zipfile
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any
from xml.etree import ElementTree as ET

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.formats.layout import Merge
from vgd_kernel.features.tables.formats.options import TableError, listed, quoted
from vgd_kernel.features.tables.formats.script_reading import range_slices

_BOOK = "xl/workbook.xml"
_WITH_SHEET = re.compile(r"(?:'((?:[^']|'')+)'|([^'!,()\[\]]+))!([^!]*)")
"""``Data!B3:F20``. A sheet's name with spaces is in apostrophes, and its own are doubled."""


@dataclass(frozen=True, slots=True)
class Area:
    """A rectangle of cells; by default, the whole sheet.

    Attributes:
        reference: Its cells, such as ``B3:F20``.
        rows: Its zero-based rows, without those of a table's totals.
        name: The name of the table, or the defined name.
        names: The column names that a table declares; none for other areas.
        header_rows: The rows of a table's header, which may be turned off.
        has_totals: A table ends with a row of totals.
    """

    reference: str = ""
    rows: range = range(2**31)
    columns: range = range(2**31)
    sheet: str = ""
    name: str = ""
    names: tuple[str, ...] = ()
    header_rows: int = 0
    has_totals: bool = False

    def has(self, row: int, column: int) -> bool:
        return row in self.rows and column in self.columns

    def cells(self, rows: Sequence[list[Any]]) -> list[list[Any]]:
        """Return its cells of a sheet. The rows above stay as blanks, for the numbering."""
        own = rows[self.rows.start : self.rows.stop]
        own = [row[self.columns.start : self.columns.stop] for row in own]
        width = max([len(self.names), *map(len, own[:1])])
        return [[""] * width] * self.rows.start + [row + [""] * (width - len(row)) for row in own]

    def merges(self, merges: Sequence[Merge]) -> list[Merge]:
        """Return the merged ranges that begin within it, at their places in `cells`."""
        margin = self.columns.start
        return [
            ((top, left - margin), (bottom, right - margin))
            for (top, left), (bottom, right) in merges
            if self.has(top, left)
        ]


def parse_range(text: str) -> Area:
    """Return the area of ``B3:F20``, ``B:F``, ``B3:F`` or ``Data!B3:F20``.

    Raises:
        TableError: It is no range.
    """
    match = _WITH_SHEET.fullmatch(text)
    sheet = (match[2] or match[1].replace("''", "'")) if match else ""
    reference = (match[3] if match else text).replace("$", "").upper()
    try:
        rows, columns = (range(2**31)[each] for each in range_slices(reference))
    except ValueError:
        raise TableError(
            f"{quoted(text)} is not a cell range. Enter its top left and bottom right cell, such "
            'as B3:F20, or put a name in "Excel table".',
            field="range",
        ) from None
    return Area(reference, rows, columns, sheet)


def named_areas(path: Path) -> list[Area] | None:
    """Return the tables and the names of ranges in a workbook; None unless it is an xlsx file."""
    try:
        with zipfile.ZipFile(path) as archive:
            book = _root(archive, _BOOK)
            return [*_tables(archive), *_defined_names(book)]
    except zipfile.BadZipFile, LookupError, ValueError, ET.ParseError, TableError:
        return None


def find_area(areas: Sequence[Area] | None, name: str, sheet: str) -> Area:
    """Look up a table or a defined name, ignoring case as Excel does, and on a sheet if given.

    Raises:
        TableError: There is none, or there are several.
    """
    if areas is None:
        text = 'Excel tables can be read only from xlsx and xlsm files. Set "Cell range" instead.'
        raise TableError(text, field="table")
    matches = [each for each in areas if each.name.casefold() == name.casefold()]
    on_sheet = [each for each in matches if sheet in ("", each.sheet)]
    if len(on_sheet) == 1:
        return on_sheet[0]
    if matches:
        sheets = listed([each.sheet for each in matches])
        text = f'{quoted(name)} is on {sheets}. Set "Sheet or table" to the sheet that you mean.'
        raise TableError(text, field="sheet")
    advice = f"Available: {listed(names_of(areas))}." if areas else 'It has none; set "Cell range".'
    raise TableError(f"it has no Excel table named {quoted(name)}. {advice}", field="table")


def names_of(areas: Sequence[Area] | None) -> list[str]:
    return list(dict.fromkeys(each.name for each in areas or ()))


def sheet_parts(archive: zipfile.ZipFile) -> dict[str, str]:
    """Return the part of each worksheet, by its name."""
    parts = _related_parts(archive, _BOOK, "worksheet")
    sheets = _root(archive, _BOOK).iterfind("{*}sheets/{*}sheet") if parts else ()
    ids = {x.attrib["name"]: id for x in sheets for key, id in x.items() if key.endswith("}id")}
    return {name: parts[id] for name, id in ids.items() if id in parts}


def _tables(archive: zipfile.ZipFile) -> Iterator[Area]:
    for sheet, sheet_part in sheet_parts(archive).items():
        for part in _related_parts(archive, sheet_part, "table").values():
            table = _root(archive, part)
            columns = table.iterfind("{*}tableColumns/{*}tableColumn")
            area, total_rows = parse_range(table.attrib["ref"]), int(table.get("totalsRowCount", 0))
            yield replace(
                area,
                rows=area.rows[: len(area.rows) - total_rows],
                sheet=sheet,
                name=table.attrib["displayName"],
                names=tuple(column.get("name", "") for column in columns),
                header_rows=int(table.get("headerRowCount", "1")),
                has_totals=total_rows > 0,
            )


def _defined_names(book: ET.Element) -> Iterator[Area]:
    """Yield the user's names for a single range, and not those for formulas or print areas."""
    for element in book.iterfind("{*}definedNames/{*}definedName"):
        name = element.get("name", "")
        if not name.startswith("_xlnm.") and element.get("hidden") not in ("1", "true"):
            with contextlib.suppress(TableError):
                yield replace(parse_range(element.text or ""), name=name)


def _related_parts(archive: zipfile.ZipFile, part: str, kind: str) -> dict[str, str]:
    """Return the parts of one kind that a part refers to, by the relationship's ID."""
    folder, name = posixpath.split(part)
    if (links := f"{folder}/_rels/{name}.rels") not in archive.namelist():
        return {}
    return {
        link.attrib["Id"]: posixpath.normpath(posixpath.join(folder, target)).lstrip("/")
        for link in _root(archive, links)
        if link.get("Type", "").endswith(f"/{kind}") and (target := link.get("Target"))
    }


def _root(archive: zipfile.ZipFile, part: str) -> ET.Element:
    return ET.fromstring(archive.read(part))  # noqa: S314 - expat limits entities, and fetches none
