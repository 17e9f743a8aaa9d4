"""The files that a browser loads for any page: one HTML document, and Plotly."""

import base64
import gzip
import hashlib
from dataclasses import dataclass
from functools import cache
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path

from vgd_kernel.features.tables.charts.plotly_script import plotly_script

_BROWSER = Path(__file__).parents[1] / "browser"
_STYLES = (_BROWSER / "page.css", _BROWSER / "shell.css")
_SCRIPTS = (
    _BROWSER / "chart.js",
    _BROWSER / "report.js",
    _BROWSER / "form.js",
    _BROWSER / "frame.js",
)


@dataclass(frozen=True, slots=True)
class StaticFile:
    """A gzip-compressed file, and the headers of its response."""

    compressed: bytes
    headers: dict[str, str]


def page_html(connection: Path, *more: Path) -> tuple[str, str]:
    """Return a page and its inline script.

    Args:
        connection: The script that talks to a server.
        more: Further styles and scripts.
    """
    files = (*_STYLES, *_SCRIPTS, connection, *more)
    style = "".join(path.read_text("utf-8") for path in files if path.suffix == ".css")
    script = "".join(path.read_text("utf-8") for path in files if path.suffix == ".js")
    return (_BROWSER / "shell.html").read_text("utf-8").format(style=style, script=script), script


@cache
def document(*more: Path) -> StaticFile:
    """Return the HTML document, with its styles and scripts inline."""
    html, script = page_html(_BROWSER / "shell.js", *more)
    digest = base64.b64encode(hashlib.sha256(script.encode()).digest()).decode()
    policy = (
        # Plotly's WebGL charts compile code
        f"default-src 'none'; script-src 'self' 'unsafe-eval' 'sha256-{digest}'; "
        "style-src 'unsafe-inline'; img-src data: blob:; connect-src 'self'; form-action 'none'; "
        "frame-ancestors 'self'"
    )
    headers = {
        "content-type": "text/html; charset=utf-8",
        "cache-control": "no-cache",
        "content-security-policy": policy,
    }
    return StaticFile(gzip.compress(html.encode()), headers)


@cache
def plotly_name() -> str:
    """Return Plotly's file name. It has the version, so that browsers can cache it for good."""
    try:
        return f"plotly-{version('plotly')}.js"
    except PackageNotFoundError:  # a page of questions needs no charts
        return ""


@cache
def plotly() -> StaticFile:
    """Return Plotly. The first call takes a third of a second."""
    headers = {
        "content-type": "text/javascript; charset=utf-8",
        "cache-control": "max-age=31536000, immutable",
    }
    return StaticFile(gzip.compress(plotly_script().encode(), compresslevel=6), headers)
