"""The sizes of nodes and the places of their ports, in pixels.

``labextension/src/canvas/size.ts`` computes the same, and ``tests/web/fixtures/geometry.json``
tests both. A width is estimated from the characters, so that it does not depend on a font.
"""

import math
from typing import Literal

Direction = Literal["right", "down"]
"""The way in which the wires of a drawn flow lead."""

MIN_HEIGHT = 40
"""The height of a node with up to two outputs, with or without a second line."""

MAX_WIDTH = 240
JUNCTION_SIZE = 20

SUMMARY_SCALE = 11 / 13
"""The font size of a second line, relative to that of a label."""

_STEP = 20
_MIN_WIDTH = 100
_MIN_SUMMARY_WIDTH = 160
_MAX_SUMMARY_WIDTH = 200
"""A wider node would touch its neighbors at the positions that code gives."""

_BESIDE_LABEL = 58
_BESIDE_SUMMARY = 46
_PORT_STEP = 16
_FIRST_FULL_WIDTH = 0x2E80
"""East Asian scripts and emoji begin at this code point."""


def node_width(label: str | None, *, has_summary: bool = False, summary: str = "") -> int:
    """Return the width of a node. ``None`` is a hidden label."""
    if label is None:
        return MIN_HEIGHT
    least = _summary_width(summary) if has_summary else _MIN_WIDTH
    return min(MAX_WIDTH, max(least, _stepped(_text_width(label) + _BESIDE_LABEL)))


def _summary_width(summary: str) -> int:
    needed = _stepped(_text_width(summary) * SUMMARY_SCALE + _BESIDE_SUMMARY)
    return min(_MAX_SUMMARY_WIDTH, max(_MIN_SUMMARY_WIDTH, needed))


def node_height(outputs: int) -> int:
    return max(MIN_HEIGHT, _stepped(8 + _PORT_STEP * outputs))


def port_share(port: int, count: int) -> float:
    """Return how far along its side of the node a port is, from 0 to 1."""
    return (port + 1) / (count + 1)


def shortened(label: str, width: float) -> str:
    """Return a label, cut with an ellipsis if a node of this width has no room for it."""
    if _text_width(label) + _BESIDE_LABEL <= width:
        return label
    while label and _text_width(f"{label}…") + _BESIDE_LABEL > width:
        label = label[: min(len(label) - 1, MAX_WIDTH)]
    return f"{label}…"


def _stepped(size: float) -> int:
    return math.ceil(size / _STEP) * _STEP


def _text_width(text: str) -> float:
    return sum(map(_character_width, text))


def _character_width(character: str) -> float:
    """Return the width at 13 pixels in the widest of the usual sans-serif fonts."""
    if character in "fijlrtI .,:;'!|()[]/-":
        return 4.5
    if character in "mwMW@%" or ord(character) >= _FIRST_FULL_WIDTH:
        return 13
    return 8 if character == character.lower() else 9.5
