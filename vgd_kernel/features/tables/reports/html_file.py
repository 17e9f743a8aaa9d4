"""Renders a report as one self-contained HTML file."""

import datetime
import json
import re
from collections.abc import Mapping, Sequence
from html import escape
from pathlib import Path
from typing import Any

from vgd_kernel.features.tables.charts.plotly_script import plotly_script

_POLICY = (
    "default-src 'none'; script-src 'unsafe-inline' 'unsafe-eval'; style-src 'unsafe-inline'; "
    "img-src data: blob:"
)


def page_html(view: Mapping[str, Any], moment: datetime.datetime) -> str:
    """Return the page of a report's view (`layout.view_of`)."""
    title, rows = view["title"], view["rows"]
    figures = [tile["figure"] for row in rows for tile in row["tiles"] if tile["figure"]]
    data = {"figures": figures, "colors": view["colors"], "separators": view["separators"]}
    kinds = {str(trace.get("type")) for figure in figures for trace in figure["data"]}
    has_maps = bool(kinds & {"scattergeo", "choropleth"})
    scripts = [plotly_script(has_maps=has_maps)] if figures else []
    scripts.append(_file("chart.js") + _file("print.js") + _file("page.js"))
    no_script = "<p>The charts require JavaScript. Open this file in a browser.</p>"
    lines = [
        '<!doctype html>\n<html lang="en">\n<head>\n<meta charset="utf-8">',
        f'<meta http-equiv="Content-Security-Policy" content="{_POLICY}">',
        '<meta name="viewport" content="width=device-width, initial-scale=1">',
        f"<title>{escape(title)}</title>\n<style>\n{_file('page.css')}</style>\n</head>\n<body>",
        f'<header>\n<h1>{escape(title)}</h1>\n<p class="quiet"><time datetime="'
        f'{moment.isoformat(timespec="seconds")}">{moment.day} {moment:%B %Y, %H:%M %Z}</time></p>',
        f'<div class="introduction">{view["introduction"]}</div>\n</header>\n<main>',
        view["warnings"],
        *(_row(**row) for row in rows),
        f"<noscript>{no_script}</noscript>" if figures else "",
        '</main>\n<script type="application/json" id="figures">',
        json.dumps(data, separators=(",", ":")).replace("<", "\\u003c") + "</script>",
        *(f"<script>{_inert(script)}</script>" for script in scripts),
        "</body>\n</html>\n",
    ]
    return "\n".join(filter(None, lines))


def _row(name: str, tiles: Sequence[Mapping[str, Any]]) -> str:
    sections = "".join(f'<section class="tile {t["kind"]}">{t["html"]}</section>\n' for t in tiles)
    return f'<div class="{name}">\n{sections}</div>'


def _file(name: str) -> str:
    return (Path(__file__).with_name("browser") / name).read_text("utf-8")


def _inert(script: str) -> str:
    """Escape a script so that it cannot close its element (HTML, "Restrictions for contents")."""
    return re.sub(r"(?i)<(?=/script|!--)", r"\\x3C", script)
