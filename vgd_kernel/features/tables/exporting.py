"""Writes tables and charts as standalone files, for other features. Imports pandas."""

import datetime
from pathlib import Path
from typing import Any

from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.formats.writing import Style, write
from vgd_kernel.features.tables.model import Publishing
from vgd_kernel.features.tables.reports.html_file import page_html
from vgd_kernel.features.tables.reports.layout import Layout, view_of
from vgd_kernel.features.tables.reports.tiles import tiles_of
from vgd_kernel.features.tables.steps.frames import to_frame


def write_table(table: Any, path: Path, publishing: Publishing) -> list[str]:
    """Write a table as *write table* does, and return the warnings. CSV gets a BOM, for Excel."""
    return write(to_frame(table), str(path), Style(encoding="utf-8-sig"), publishing, Options())


def chart_page(figure: Any, title: str, moment: datetime.datetime) -> str:
    """Return an HTML page with one chart, which opens without a network."""
    tiles = tiles_of(figure, "", rows=0, decimal=".")
    return page_html(view_of(tiles, (), Layout(title, "", columns=1, decimal=".")), moment)
