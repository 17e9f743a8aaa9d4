"""Renders a report as one self-contained HTML file."""

from __future__ import annotations

import datetime
import json
import re
from collections.abc import Iterator, Sequence
from html import escape
from pathlib import Path

from vgd_kernel.features.tables.nodes._figure import COLORS
from vgd_kernel.features.tables.nodes._page.plotly_script import plotly_script
from vgd_kernel.features.tables.nodes._page.tiles import Tile, markdown

_POLICY = (
    "default-src 'none'; script-src 'unsafe-inline' 'unsafe-eval'; style-src 'unsafe-inline'; "
    "img-src data: blob:"
)


def page_html(
    tiles: Sequence[Tile],
    *,
    title: str,
    text: str,
    warnings: Sequence[str],
    moment: datetime.datetime,
    columns: int,
    decimal: str,
) -> str:
    """Return the page: title, introduction, warnings, numbers, then the other tiles in a grid."""
    figures = [tile.figure for tile in tiles if tile.figure is not None]
    data = {"figures": figures, "colors": COLORS, "separators": ",." if decimal == "," else ".,"}
    kinds = {str(trace.get("type")) for figure in figures for trace in figure["data"]}
    has_maps = bool(kinds & {"scattergeo", "choropleth"})
    scripts = [plotly_script(has_maps=has_maps)] if figures else []
    numbers = [tile for tile in tiles if tile.kind == "number"]
    items = "".join(f"<li>{escape(warning)}</li>" for warning in warnings)
    no_script = "<p>The charts require JavaScript. Open this file in a browser.</p>"
    lines = [
        '<!doctype html>\n<html lang="en">\n<head>\n<meta charset="utf-8">',
        f'<meta http-equiv="Content-Security-Policy" content="{_POLICY}">',
        '<meta name="viewport" content="width=device-width, initial-scale=1">',
        f"<title>{escape(title)}</title>\n<style>\n{_file('page.css')}</style>\n</head>\n<body>",
        f'<header>\n<h1>{escape(title)}</h1>\n<p class="quiet"><time datetime="'
        f'{moment.isoformat(timespec="seconds")}">{moment.day} {moment:%B %Y, %H:%M %Z}</time></p>',
        f'<div class="introduction">{markdown(text)}</div>\n</header>\n<main>',
        items and f'<aside class="tile warnings"><h2>Check the data</h2><ul>{items}</ul></aside>',
        _row("numbers", numbers),
        *(_row("row", row) for row in _rows([t for t in tiles if t.kind != "number"], columns)),
        f"<noscript>{no_script}</noscript>" if figures else "",
        '</main>\n<script type="application/json" id="figures">',
        json.dumps(data, separators=(",", ":")).replace("<", "\\u003c") + "</script>",
        *(f"<script>{_inert(script)}</script>" for script in (*scripts, _file("page.js"))),
        "</body>\n</html>\n",
    ]
    return "\n".join(filter(None, lines))


def _rows(tiles: Sequence[Tile], columns: int) -> Iterator[list[Tile]]:
    row: list[Tile] = []
    for tile in tiles:
        if row and (tile.is_wide or row[0].is_wide or len(row) == columns):
            yield row
            row = []
        row.append(tile)
    yield row


def _row(name: str, tiles: Sequence[Tile]) -> str:
    sections = "".join(f'<section class="tile {t.kind}">{t.html}</section>\n' for t in tiles)
    return sections and f'<div class="{name}">\n{sections}</div>'


def _file(name: str) -> str:
    return Path(__file__).with_name(name).read_text("utf-8")


def _inert(script: str) -> str:
    """Escape a script so that it cannot close its element (HTML, "Restrictions for contents")."""
    return re.sub(r"(?i)<(?=/script|!--)", r"\\x3C", script)
