"""HTML cards that display notebook objects: a title, key facts and a table."""

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from html import escape
from typing import Any
from urllib.parse import quote

from vgd_kernel.model import FlowDocument, installed
from vgd_kernel.model.catalog.labels import node_label
from vgd_kernel.toolkit.values.serialize import to_line

COLORS = {
    "running": "#2e7d32",
    "listening": "#2e7d32",
    "finished": "#2e7d32",
    "succeeded": "#2e7d32",
    "fresh": "#2e7d32",
    "ready": "#757575",
    "source": "#757575",
    "unknown": "#757575",
    "stopped": "#757575",
    "cancelled": "#757575",
    "skipped": "#757575",
    "failed": "#c62828",
    "missing": "#c62828",
}
"""The color of each state. Other states use `PENDING`."""

PENDING = "#ef6c00"

ONGOING = ("ready", "running", "listening", "degraded")
"""States that are shown with the time, because a saved output outlasts them."""

CLEAR = "rgba(0,0,0,0)"
"""The background of figures, so that they suit light and dark themes."""

STATE = "state"
"""The header of a column that holds states."""

MAX_CHARACTERS = 160
"""The maximum length of a value in a table."""


def card(
    title: str,
    *,
    state: str = "",
    has_error: bool = False,
    about: str = "",
    lines: Iterable[str] = (),
    files: Iterable[str] = (),
    facts: Mapping[str, Any] | None = None,
    columns: Sequence[str] = (),
    rows: Iterable[Sequence[Any]] = (),
) -> str:
    """Return HTML for a cell's output, styled by JupyterLab's theme.

    Args:
        state: Shown after the title, with a colored dot.
        has_error: Makes the dot red regardless of the state.
        about: A sentence below the title.
        lines: More lines of text below that.
        files: Paths relative to the notebook, shown as links.
        facts: Names and values, one per line. Empty values are omitted.
        columns: The table headers. Empty columns are omitted.
        rows: The table rows. Values in the `STATE` column get a colored dot.
    """
    dot = _dot("failed" if has_error else state)
    parts = [f"<div>{dot}<b>{escape(title)}</b> {escape(state + as_of(state))}</div>"]
    if about:
        parts.append(f"<div>{escape(about)}</div>")
    parts += (f"<div>{escape(line)}</div>" for line in lines)
    parts += (f'<div><a href="{quote(path)}">{escape(path)}</a></div>' for path in files)
    shown = {key: value for key, value in (facts or {}).items() if value not in ("", None, {}, [])}
    if shown:
        cells = (f"<tr><th>{escape(k)}</th><td>{_cell(v)}</td></tr>" for k, v in shown.items())
        parts.append(f"<table>{''.join(cells)}</table>")
    listed = list(rows)
    used = [index for index in range(len(columns)) if any(row[index] != "" for row in listed)]
    heads = [columns[index] for index in used]
    body = "".join(f"<tr>{_row(heads, [row[i] for i in used])}</tr>" for row in listed)
    if body:
        head = "".join(f"<th>{escape(column)}</th>" for column in heads)
        parts.append(f"<table><thead><tr>{head}</tr></thead><tbody>{body}</tbody></table>")
    return f"<div>{''.join(parts)}</div>"


def as_of(state: str) -> str:
    """Return the current time as a suffix for an `ONGOING` state, and nothing for others."""
    now = datetime.now().astimezone()
    return f" (as of {now:%Y-%m-%d %H:%M:%S %Z})" if state in ONGOING else ""


def label_of(document: FlowDocument, id: str) -> str:
    """Return a node's label, or its ID if the flow has no such node."""
    if id not in document:
        return id
    entry = document.entry(id)
    return node_label(entry, installed().get(str(entry["type"])))


def _row(columns: Sequence[str], row: Sequence[Any]) -> str:
    return "".join(
        f"<td>{_dot(value) if column == STATE else ''}{_cell(value)}</td>"
        for column, value in zip(columns, row, strict=True)
    )


def _dot(state: str) -> str:
    color = COLORS.get(state.partition(" in ")[0], PENDING)
    return f'<span style="color:{color}">&#9679;</span> ' if state else ""


def value_text(value: Any) -> str:
    """Return a value as one line of text: JSON, cut when it is long."""
    if not isinstance(value, str):
        value = to_line(value)
    return value if len(value) <= MAX_CHARACTERS else f"{value[: MAX_CHARACTERS - 1]}…"


def _cell(value: Any) -> str:
    return escape(f"{value:,}" if type(value) is int else value_text(value))
