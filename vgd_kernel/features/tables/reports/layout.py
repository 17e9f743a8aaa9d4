"""Arranges a report's tiles in rows, for its file and for its live page. It needs no pandas."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from functools import cache
from html import escape, unescape
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from vgd_kernel.features.tables.charts.figure import COLORS
from vgd_kernel.features.tables.steps.warnings import summarize

if TYPE_CHECKING:
    from markdown_it import MarkdownIt


class Tile(NamedTuple):
    """A box on the report page.

    Attributes:
        kind: Its CSS class.
        is_wide: It takes a full row.
        figure: The chart that the page's script draws in it.
        time: When its data arrived, in epoch seconds, if the page shows its age.
        topic: Shown beside the age.
    """

    kind: Literal["figure", "table", "text", "number", "alarm"]
    html: str
    is_wide: bool = False
    figure: dict[str, Any] | None = None
    time: float = 0.0
    topic: str = ""


class Layout(NamedTuple):
    """The settings of a report that apply to the whole page; ``introduction`` is HTML."""

    title: str
    introduction: str
    columns: int
    decimal: str


def markdown(text: str) -> str:
    """Render Markdown as HTML, with raw HTML escaped and images disabled."""
    parser = _markdown_parser()
    tokens = parser.parse(text)
    for token in (each for block in tokens for each in (block, *(block.children or ()))):
        if token.tag == "code":  # Markdown leaves the references there, as in a template's values
            token.content = re.sub(r"&#\d+;", lambda match: unescape(match[0]), token.content)
    return str(parser.renderer.render(tokens, parser.options, {}))


@cache
def _markdown_parser() -> MarkdownIt:
    from markdown_it import MarkdownIt  # the node registry imports this module without the extra

    return MarkdownIt("commonmark", {"html": False}).enable("table").disable("image")


def view_of(tiles: Sequence[Tile], warnings: Sequence[str], layout: Layout) -> dict[str, Any]:
    """Return a report as JSON: its alarms, a row of its numbers, and a grid of the rest."""
    alarms = [tile for tile in tiles if tile.kind == "alarm"]
    numbers = [tile for tile in tiles if tile.kind == "number"]
    others = [tile for tile in tiles if tile.kind not in ("alarm", "number")]
    rows = [("row", alarms), ("numbers", numbers)]
    rows += [("row", row) for row in _rows(others, layout.columns)]
    return {
        "title": layout.title,
        "introduction": layout.introduction,
        "warnings": _warnings_html(warnings),
        "rows": [{"name": name, "tiles": [t._asdict() for t in row]} for name, row in rows if row],
        "colors": COLORS,
        "separators": ",." if layout.decimal == "," else ".,",
    }


def _rows(tiles: Sequence[Tile], columns: int) -> Iterator[list[Tile]]:
    row: list[Tile] = []
    for tile in tiles:
        if row and (tile.is_wide or row[0].is_wide or len(row) == columns):
            yield row
            row = []
        row.append(tile)
    yield row


def _warnings_html(warnings: Sequence[str]) -> str:
    if not warnings:
        return ""
    items = "".join(f"<li>{escape(warning)}</li>" for warning in summarize(warnings))
    return f'<div class="tile warnings"><h2>Check the data</h2><ul>{items}</ul></div>'
