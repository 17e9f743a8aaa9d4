"""Arranges the sections of a report as the sheets of a workbook, and writes it."""

from __future__ import annotations

import contextlib
import io
import re
import tempfile
import textwrap
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from html import unescape
from typing import TYPE_CHECKING, Any

import pandas as pd
from xlsxwriter import Workbook
from xlsxwriter.exceptions import FileCreateError

from vgd_kernel.features.tables.formats.script_writing import EXCEL_CHARACTERS, for_excel
from vgd_kernel.features.tables.formats.write_losses import losses
from vgd_kernel.features.tables.formats.xlsx.own_sheets import mark_sheets
from vgd_kernel.features.tables.reports.column_roles import ColumnRoles
from vgd_kernel.features.tables.reports.excel_formats import number_format
from vgd_kernel.features.tables.reports.number_texts import NumberStyle
from vgd_kernel.features.tables.reports.total_rows import ReportTable, with_total
from vgd_kernel.features.tables.reports.workbook.chart_data import (
    ChartData,
    UnsupportedChartError,
    chart_data,
)
from vgd_kernel.features.tables.reports.workbook.native_charts import (
    SIZE,
    PlacedChart,
    native_charts,
)
from vgd_kernel.features.tables.reports.workbook.splitting import split_sheets
from vgd_kernel.features.tables.reports.workbook.table_sheet import (
    MAX_WIDTH,
    ColumnStyle,
    SheetWriter,
    check_size,
    column_styles,
    excel_cells,
)
from vgd_kernel.features.tables.steps.warnings import summarize
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.security.redaction import redact

if TYPE_CHECKING:
    from vgd_kernel.features.tables.nodes.report import Report
    from vgd_kernel.features.tables.reports.parts import Part

_SHORT_ROWS = 15
"""A table with more rows has its charts beside it, since they would be out of sight below."""

_ROW_PIXELS = 20
_MAX_ROW_PIXELS = 545
_PORTRAIT_CHARACTERS = 110
_NAME_LENGTH = 31
_HEADER_LENGTH = 250
"""Excel allows 255 code units of UTF-16, with the codes."""

_A4 = 9


@dataclass(slots=True)
class _Sheet:
    title: str
    table: ReportTable
    styles: Sequence[ColumnStyle]
    charts: list[PlacedChart] = field(default_factory=list)


def workbook_of(
    node: Report, view: dict[str, Any], parts: Sequence[Part], *, redacts: bool, step: str = ""
) -> tuple[bytes, list[str]]:
    """Return the file of a report's workbook, and warnings about what it lacks. It blocks.

    Args:
        view: The report's page (`layout.view_of`), for its title, introduction and warnings.
        redacts: Whether to hide the secrets that this process knows.
        step: Identifies the report in later runs, also if its title changes.

    Raises:
        FlowError: The tables do not fit Excel's limits, or cannot be split as the node asks.
    """
    data = io.BytesIO()
    try:
        with tempfile.TemporaryDirectory(prefix="vgd-xlsx-", ignore_cleanup_errors=True) as folder:
            book = Workbook(data, {"constant_memory": True, "tmpdir": folder, "use_zip64": True})
            report = _ReportBook(book, node, view, SheetWriter(book, redact if redacts else None))
            report.write(parts)
            mark_sheets(book, [step, node.heading])
            book.close()
    except (OSError, FileCreateError) as error:
        raise FlowError(f"Could not write the workbook's temporary files: {error}.") from None
    return data.getvalue(), summarize(report.warnings)


class _ReportBook:
    """One report on its way into a workbook."""

    def __init__(self, book: Any, node: Report, view: dict[str, Any], writer: SheetWriter) -> None:
        self._book, self._node, self._view, self._writer = book, node, view, writer
        self._title = writer.text(view["title"])
        self._formats = {row.column: row for row in node.formats if row.column}
        self._names = {"history"}  # Excel reserves it
        self.warnings: list[str] = []

    def write(self, parts: Sequence[Part]) -> None:
        sheets = self._sheets(parts)
        for sheet in sheets:
            check_size(sheet.table, sheet.title)
        self._book.set_properties({"title": self._title})
        numbers = [part for part in parts if part.number is not None]
        texts = [part.tiles[0].html for part in parts if part.tiles[0].kind == "text"]
        lines = _lines("\n".join([self._view["introduction"], self._view["warnings"], *texts]))
        if numbers:
            self._write_overview("Overview", numbers, lines)
        for sheet in sheets:
            self._write_sheet(sheet)
        if not numbers and (lines or not sheets):
            self._write_overview("Notes", [], lines)

    def _sheets(self, parts: Sequence[Part]) -> list[_Sheet]:
        """Return the sheets in the order of the sections. A chart may join that of its table."""
        tables = {at: (part.title, part.table) for at, part in enumerate(parts) if part.table}
        by_part: dict[int, list[_Sheet]] = {}
        for at, pieces in split_sheets(tables, self._node.sheets_by).items():
            _, table = tables[at]
            styles = column_styles(table)
            by_part[at] = [_Sheet(title or self._title, each, styles) for title, each in pieces]
            self.warnings += losses(table.frame, "excel")
        table_sheets = [sheet for sheets in by_part.values() for sheet in sheets]
        for at, part in enumerate(parts):
            if part.tiles[0].figure is not None:
                by_part[at] = self._place_chart(part, table_sheets)
        return [sheet for at in sorted(by_part) for sheet in by_part[at]]

    def _place_chart(self, part: Part, table_sheets: Sequence[_Sheet]) -> list[_Sheet]:
        """Add a chart to the sheet that has its data, or else return a sheet with that data."""
        tile = part.tiles[0]
        title, *remarks = _lines(tile.html) or [""]  # a remark tells of downsampling
        try:
            data = chart_data(tile.figure or {})
        except UnsupportedChartError as reason:
            chart = f'The chart "{title}"' if title else "A chart without a title"
            self.warnings.append(f"{chart} is not in the workbook, because {reason}.")
            return []
        heading = self._writer.text("\n".join([title, *remarks]))
        own = self._data_table(data)
        columns = [data.x_title, *(series.column for series in data.series)]
        styles = column_styles(own)
        codes = [
            style.code if name in self._formats else ""
            for name, style in zip(columns, styles, strict=True)
        ]
        for sheet in table_sheets:
            if positions := _positions(own.frame, sheet.table.frame):
                sheet.charts.append(PlacedChart(heading, data, positions, codes))
                return []
        placed = PlacedChart(heading, data, range(len(columns)), codes)
        summed = [
            name
            for name, of in zip(own.frame, columns, strict=True)
            if of in (part.summed_names or ())
        ]
        if summed and remarks:
            self.warnings.append(f'The chart "{title}" has no total, as it shows only some rows.')
        elif summed:
            table = with_total(own.frame, own.style, [str(name) for name in summed])
            own = own if table.own_total else table  # the chart shows that row
        return [_Sheet(title or "Chart", own, styles, [placed])]

    def _data_table(self, data: ChartData) -> ReportTable:
        """Return a chart's data as a table, in which each series has its column's format."""
        names = [", ".join(filter(None, (each.panel, each.name))) for each in data.series]
        columns = [data.x, *(series.values for series in data.series)]
        frame = pd.concat([pd.Series(cells, dtype=object) for cells in columns], axis=1)
        frame = frame.set_axis([data.x_title or "x", *names], axis=1)
        formats = self._formats | {
            name: self._formats[series.column]
            for name, series in zip(names, data.series, strict=True)
            if series.column in self._formats
        }
        roles = ColumnRoles(dict.fromkeys(names, "amount"))
        return ReportTable(frame, NumberStyle(self._node.decimal, formats, roles))

    def _write_sheet(self, content: _Sheet) -> None:
        rows, columns = content.table.frame.shape
        is_short = rows <= _SHORT_ROWS
        with self._new_sheet(content.title) as sheet:
            self._writer.write_table(sheet, content.table, content.styles)
            row, column = (rows + 3, 0) if is_short else (1, columns + 1)
            for placed in content.charts:
                for chart in native_charts(self._book, sheet.name, placed):
                    # a filter that hides rows must neither move nor shrink it
                    sheet.insert_chart(row, column, chart, {"object_position": 3})
                    row += SIZE["height"] // _ROW_PIXELS + 1
            is_wide = sum(style.width for style in content.styles) > _PORTRAIT_CHARACTERS
            if is_wide or (content.charts and not is_short):
                sheet.set_landscape()

    def _write_overview(self, name: str, numbers: Sequence[Part], lines: Sequence[str]) -> None:
        """Write the report's title, its single numbers, and its texts and warnings."""
        writer = self._writer
        style = NumberStyle(self._node.decimal, self._formats)
        with self._new_sheet(name) as sheet:
            sheet.set_column(0, 0, MAX_WIDTH)  # no scaling fits one column that exceeds a page
            sheet.set_column(1, 1, 24)
            sheet.hide_gridlines(2)
            sheet.write_string(0, 0, self._title, writer.format(bold=True, font_size=16))
            for row, part in enumerate(numbers, 2):
                column = pd.Series([part.number], name=part.title)
                code = number_format(column, style, is_single=True)
                cells = [part.title, *for_excel(column), self._node.units.get(part.title)]
                for at, cell in enumerate(cells):
                    format = writer.format(bold=True, num_format=code) if at == 1 else None
                    writer.write_cell(sheet, row, at, cell, format)
            for row, line in enumerate(lines, len(numbers) + 2 + bool(numbers)):
                text = writer.text(line)[:EXCEL_CHARACTERS]
                # LibreOffice does not fit the row to its text
                height = _ROW_PIXELS * len(textwrap.wrap(text, MAX_WIDTH))
                sheet.set_row_pixels(row, min(height, _MAX_ROW_PIXELS))
                sheet.write_string(row, 0, text, writer.format(text_wrap=True, valign="top"))

    @contextlib.contextmanager
    def _new_sheet(self, title: str) -> Iterator[Any]:
        """Yield a sheet that prints on numbered pages below the report's title, one page wide."""
        title = self._writer.text(title)
        sheet = self._book.add_worksheet(self._free_name(title))
        sheet.set_paper(_A4)
        sheet.fit_to_pages(1, 0)
        sheet.set_header(_page_header(self._title))
        sheet.set_footer("&L&A&R&P / &N")
        try:
            yield sheet
        finally:
            # Each sheet keeps a file open, which the library reopens when it needs it.
            sheet._opt_close()

    def _free_name(self, title: str) -> str:
        """Return a valid name that no other sheet has, ignoring case."""
        valid = re.sub(r"[\\/*?:\[\]\x00-\x1f]", "_", title)
        name, number = _shortened(valid, ""), 1
        while name.casefold() in self._names:
            number += 1
            name = _shortened(valid, f" ({number})")
        self._names.add(name.casefold())
        return name


def _page_header(title: str) -> str:
    """Return a centered header in which no & of the title starts a code."""
    # XlsxWriter takes "&&G" and "&&[Page]" for codes too, unless an invisible space parts them
    text = re.sub(r"&(?=[G\[])", "&\u200b", " ".join(title.split())).replace("&", "&&")
    text = text.encode("utf-16-le")[: 2 * _HEADER_LENGTH].decode("utf-16-le", "ignore")
    return "&C" + re.sub(r"(&&)|&", r"\1", text)  # the cut may have parted a pair


def _shortened(name: str, ending: str) -> str:
    """Cut a sheet's name to Excel's limit, which counts the code units of UTF-16."""
    units = name.encode("utf-16-le")[: 2 * (_NAME_LENGTH - len(ending))]
    return (units.decode("utf-16-le", "ignore").strip("' ") or "_") + ending


def _positions(data: pd.DataFrame, table: pd.DataFrame) -> list[int]:
    """Return where a table has the columns of a chart's data, or nothing if it lacks one."""
    names = list(table.columns)
    if len(data) != len(table) or not set(data.columns) <= set(names):
        return []
    positions = [names.index(name) for name in data.columns]
    for own, at in enumerate(positions):
        if for_excel(data.iloc[:, own]) != excel_cells(table.iloc[:, at]):
            return []
    return positions


def _lines(html: str) -> list[str]:
    """Return the paragraphs of the page's own HTML as plain text."""
    html = re.sub(r"</t[dh]>\s*(?=<t[dh])", " | ", html).replace("<li>", "• ")
    text = re.sub(r"<[^>]*>", "", re.sub(r"</(?:h\d|p|li)>", "\n", html))
    return [unescape(line) for line in text.splitlines() if line.strip()]
