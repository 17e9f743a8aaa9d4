"""Comments as notes in the picture of a flow: how large they are, their colour, their lines."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from textwrap import wrap
from typing import Any

COLORS = {
    "yellow": "#f2c94c",
    "green": "#6fcf97",
    "blue": "#6cb2eb",
    "pink": "#f48fb1",
    "purple": "#b39ddb",
    "grey": "#a5a5a5",
}
"""The note colors that the canvas offers."""

LINE = 16
PADDING = 12

_WITH_TEXT = 240.0, 140.0
"""The default width and height of a note, as on the canvas."""

_CHARACTER = 6.3
"""Mean width of a character of the text, in pixels."""

_MARKS = re.compile(r"^#+ +|\*\*|__|`|\[([^\]]*)\]\([^)]*\)", re.MULTILINE)


@dataclass(frozen=True, slots=True)
class Note:
    """A comment node, drawn as a sticky note.

    Attributes:
        width: In pixels.
        height: The stored height, or more if the text needs it, because an image cannot scroll.
        color: The border color. The background is paler.
        lines: The wrapped text, without Markdown syntax.
    """

    width: float
    height: float
    color: str
    lines: tuple[str, ...]


def note_of(entry: Mapping[str, Any], headline: str) -> Note:
    """Return a comment as it is drawn."""
    own = entry.get("vgd")
    note = own.get("note") if isinstance(own, Mapping) else None
    style = note if isinstance(note, Mapping) else {}
    info = entry.get("info")
    text = _MARKS.sub(r"\1", info.strip()) if isinstance(info, str) else ""
    usual = _WITH_TEXT if text else (max(100.0, 2 * PADDING + 8 * len(headline)), 40.0)
    width, height = (
        float(size) if isinstance(size := style.get(name), int | float) else other
        for name, other in zip(("w", "h"), usual, strict=True)
    )
    room = max(8, int((width - 2 * PADDING) / _CHARACTER))
    lines = tuple(line for part in text.splitlines() for line in wrap(part, room) or [""])
    needed = 2.0 * PADDING + LINE * (len(lines) + 1)
    color = COLORS.get(str(style.get("color")), COLORS["yellow"])
    return Note(width, max(height, needed), color, lines)
