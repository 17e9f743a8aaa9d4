"""Turns a message into a section of a report, for its file and for its live page."""

from __future__ import annotations

import numbers
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.tables.steps.warned_cells import accepted_warnings
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import MARKDOWN
from vgd_kernel.toolkit.runtime.path_templates import expand_text_dates
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.redaction import redact

if TYPE_CHECKING:
    from vgd_kernel.features.tables.nodes.report import Report
    from vgd_kernel.features.tables.reports.column_formats import ColumnFormat
    from vgd_kernel.features.tables.reports.column_roles import ColumnRoles
    from vgd_kernel.features.tables.reports.layout import Layout, Tile
    from vgd_kernel.features.tables.reports.total_rows import ReportTable
    from vgd_kernel.model import Context

MAX_PARTS = 100

_PRINTED_COLUMNS = 300
"""The columns that a file holds in case someone prints it. With a PDF, it holds all."""


@dataclass(frozen=True, slots=True)
class Part:
    """The report section for one message.

    Attributes:
        sender: The id of the sending node, if known.
        tiles: Its boxes on the page.
        number_names: The columns and titles that a format can name; None if they are unknown.
        summed_names: The columns of its total row; None for a table without rows.
        table: All rows of a table, if a workbook needs them.
        number: Its payload, if that is a single number.
    """

    sender: str
    tiles: Sequence[Tile]
    warnings: Sequence[str]
    number_names: Sequence[str] | None = None
    summed_names: Sequence[str] | None = ()
    title: str = ""
    table: ReportTable | None = None
    number: Any = None

    def redacted(self) -> Part:
        """Return the part for a page's visitors, without the secrets that this process knows."""
        tiles = [
            tile._replace(html=redact(tile.html), figure=_redacted(tile.figure))
            for tile in self.tiles
        ]
        return replace(self, tiles=tiles, warnings=list(map(redact, self.warnings)))


def _redacted(value: Any) -> Any:
    """Return a copy of a chart's JSON without secrets."""
    if isinstance(value, str):
        return redact(value)
    if isinstance(value, dict):
        return {_redacted(key): _redacted(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return list(map(_redacted, value))
    return value


def part_of(
    node: Report,
    msg: Mapping[str, Any],
    sender: str,
    name: str,
    roles: ColumnRoles | None = None,
    *,
    is_for_file: bool = False,
) -> Part:
    """Return the part of a message; its title is the name of its sender, else its topic.

    Raises:
        ExpressionError: Its payload cannot be shown.
    """
    from vgd_kernel.features.tables.reports.tiles import number_names, section_of  # heavy

    title = name or str(msg.get("topic") or "")
    units = node.units
    if node.url and isinstance(msg.get("unit"), str):
        units = {title: msg["unit"], **units}
    payload = msg.get("payload")
    if isinstance(payload, str) and isinstance(escaped := msg.get(MARKDOWN), dict):
        payload = escaped.get(payload, payload)
    formats = {row.column: row for row in node.formats if row.column}
    printed_columns = sys.maxsize if node.pdf else _PRINTED_COLUMNS
    tiles, table = section_of(
        payload,
        title,
        rows=node.rows,
        decimal=node.decimal,
        units=units,
        formats=formats,
        roles=roles,
        totals=node.total_columns if node.totals else None,
        printed_columns=printed_columns if is_for_file else 0,
    )
    warnings = msg.get("warnings")
    warnings = list(map(str, warnings)) if isinstance(warnings, list) else []
    warnings = [warning for warning in warnings if warning not in accepted_warnings.copy()]
    content = table.frame if table else payload
    names = number_names(content, title, tiles) if node.formats or node.totals else None
    if tiles[0].figure and (node.formats or node.totals):
        tiles[0], names = _formatted_chart(node, tiles[0], formats)
    summed_names: list[str] | None = []
    if tiles[0].figure and node.totals and node.workbook.strip():
        from vgd_kernel.features.tables.reports.chart_formats import summed_columns

        summed_names = summed_columns(tiles[0].figure, roles, node.total_columns)
    elif table:
        summed_names = (
            [table.frame.columns[at] for at in table.summed] if len(table.frame) else None
        )
    number = payload if isinstance(payload, numbers.Real) else None
    table = table if node.workbook.strip() else None
    return Part(sender, tiles, warnings, names, summed_names, title, table, number)


def _formatted_chart(
    node: Report, tile: Tile, formats: Mapping[str, ColumnFormat]
) -> tuple[Tile, list[str]]:
    """Return a chart's tile, formatted if the report asks for that, and the columns in it."""
    from vgd_kernel.features.tables.reports.chart_formats import chart_columns, with_formats
    from vgd_kernel.features.tables.reports.number_texts import NumberStyle

    assert tile.figure is not None, "only charts are passed"
    columns = chart_columns(tile.figure)
    if node.format_charts and formats:
        tile = tile._replace(figure=with_formats(tile.figure, NumberStyle(node.decimal, formats)))
    return tile, columns


def unused_formats(node: Report, parts: Sequence[Part]) -> list[str]:
    """Return a warning for each format that applies to nothing in a complete report."""
    names: set[str] = set()
    for part in parts:
        if part.number_names is None:
            return []
        if not part.tiles[0].figure or node.format_charts or node.workbook.strip():
            names.update(part.number_names)
    return [
        f'The format of "{row.column}" is not used, because the report has no numeric column or '
        "number with that name. Correct the name, or convert the column to numbers."
        for row in node.formats
        if parts and row.column and row.column not in names
    ]


def unused_totals(node: Report, parts: Sequence[Part]) -> list[str]:
    """Return a warning for each total that a complete report asks for, but does not have."""
    if not node.totals or any(part.summed_names is None for part in parts):
        return []
    names = {name for part in parts for name in part.summed_names or ()}
    if not names and not node.total_columns:
        return [
            "The report has no total row, because no column is known to be a sum or a count. Name "
            "the columns to add up."
        ]
    return [
        f'The report has no total of "{name}", because no table has a numeric column with that '
        "name. Correct the name, or convert the column to numbers."
        for name in node.total_columns
        if name not in names
    ]


def input_roles(ctx: Context) -> Mapping[str, ColumnRoles]:
    """Return the roles of the columns that each node before a report sends, by its ID."""
    from vgd_kernel.features.tables.reports.column_roles import roles_by_node  # only for a run

    return roles_by_node(platform(ctx).upstream())


def layout_of(node: Report, ctx: Context) -> Layout:
    from vgd_kernel.features.tables.reports.layout import Layout, markdown  # optional

    title = expand_text_dates(node.heading, ctx.env, ctx.time())
    return Layout(title, markdown(node.text), node.columns, node.decimal)


def check_room(part_count: int) -> None:
    """Raise a `FlowError` if a report with so many sections cannot take another one."""
    if part_count >= MAX_PARTS:
        raise FlowError(
            f"The report has reached the limit of {MAX_PARTS} sections. Combine them in a table."
        )
