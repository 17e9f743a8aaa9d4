"""Draws a flow as SVG, for files, GitHub, nbconvert and ``vgd draw``."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from html import escape
from textwrap import wrap
from typing import Any

from vgd_kernel.model.catalog.labels import node_label
from vgd_kernel.model.catalog.summaries import node_lines
from vgd_kernel.model.document import geometry
from vgd_kernel.model.document.geometry import Direction
from vgd_kernel.model.document.layout import place
from vgd_kernel.model.document.wiring import in_input_order, is_structural, wires_of
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.node import Node
from vgd_kernel.model.registry import Registry
from vgd_kernel.toolkit.convert.picture_layout import tidy_places, turned
from vgd_kernel.toolkit.security.secret_stripping import without_secrets

OVERRIDES_HEADING = "Canvas changes override the code. To copy them, use print(flow.edits.code())."

_MARGIN = 24
_ICON = 46

_MAX_READABLE_WIDTH = 1100
"""A page such as GitHub's is about 900 pixels wide, and shrinks a wider picture to fit."""

_UNKNOWN = "#f5f5f5"
_CHANGED = "#b45309"
_FONT = "'Helvetica Neue', Helvetica, Arial, sans-serif"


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

_NOTE_CHARACTER = 6.3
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
    room = max(8, int((width - 2 * PADDING) / _NOTE_CHARACTER))
    lines = tuple(line for part in text.splitlines() for line in wrap(part, room) or [""])
    needed = 2.0 * PADDING + LINE * (len(lines) + 1)
    color = COLORS.get(str(style.get("color")), COLORS["yellow"])
    return Note(width, max(height, needed), color, lines)


@dataclass(frozen=True, slots=True)
class _Box:
    """The center, size, ports and style of a drawn node."""

    id: str
    x: float
    y: float
    width: float
    height: float
    outputs: int
    inputs: int
    label: str
    color: str
    known: bool
    disabled: bool
    note: Note | None
    is_changed: bool = False
    summary: str = ""
    second_sender: str = ""
    """The node whose wire ends at the second of two inputs."""
    is_downward: bool = False
    rows: int | None = None

    def input(self, index: int) -> tuple[float, float]:
        return self._on_side(-1, geometry.port_share(index, self.inputs or 1))

    def input_from(self, sender: str) -> tuple[float, float]:
        return self.input(1 if sender == self.second_sender else 0)

    def port(self, index: int) -> tuple[float, float]:
        return self._on_side(1, geometry.port_share(index, self.outputs))

    def _on_side(self, side: int, share: float) -> tuple[float, float]:
        if self.is_downward:
            return self.x + (share - 0.5) * self.width, self.y + side * self.height / 2
        return self.x + side * self.width / 2, self.y + (share - 0.5) * self.height

    def transposed(self) -> _Box:
        return replace(self, x=self.y, y=self.x, width=self.height, height=self.width)


def draw(
    document: FlowDocument,
    registry: Registry,
    *,
    tab: str = "",
    overrides: Sequence[tuple[str, str]] = (),
    is_automatic: bool = False,
    direction: Direction = "right",
    rows: Mapping[str, int] | None = None,
) -> str:
    """Return an SVG of one tab, or by default of all tabs, one below the other.

    Args:
        registry: Provides colors and ports. Unknown types are drawn dashed.
        overrides: Node IDs to mark, each with a line for the list of canvas changes below the flow.
        is_automatic: Lay out the nodes, as the canvas does until the user moves one. They run
            downward if a row of them would be too wide to read.
        direction: Otherwise, the direction in which their positions are shown.
        rows: The row counts to show below nodes, by ID.

    Returns:
        A complete ``<svg>`` element with a white background, at least 160 by 60 pixels.
    """
    tabs = [tab] if tab else _tabs(document)
    parts: list[str] = []
    top, right = 0.0, 160.0
    changed = {id for id, _ in overrides}
    for current in tabs:
        boxes = _boxes(document, registry, current)
        boxes = [replace(box, is_changed=True) if box.id in changed else box for box in boxes]
        if rows:
            boxes = [replace(box, rows=rows.get(box.id)) for box in boxes]
        if not boxes:
            continue
        if is_automatic:
            boxes = _laid_out(document, boxes)
        elif direction == "down":
            boxes = [_turned(box) for box in boxes]
        titles = [str(e.get("label", "")) for e in document if e["id"] == current]
        title = titles[0] if titles and len(tabs) > 1 else ""
        body, width, height = _draw_tab(document, boxes, title)
        parts.append(f'<g transform="translate(0 {_number(top)})">{body}</g>')
        top += height
        right = max(right, width)
    if not parts:
        parts.append('<text x="16" y="34" font-size="13" fill="#666">empty flow</text>')
    if overrides:
        top, right = max(top, 60.0), max(right, 540.0)
        room = int((right - 2 * _MARGIN) / _NOTE_CHARACTER)
        lines = [
            line for _, text in overrides for line in wrap(text, room, subsequent_indent="\xa0" * 4)
        ]
        for index, line in enumerate([OVERRIDES_HEADING, *lines]):
            look = 'fill="#222"' if index else f'fill="{_CHANGED}" font-weight="600"'
            at = f'x="{_MARGIN}" y="{_number(top + 12)}"'
            parts.append(f'<text {at} font-size="12" {look}>{_text(line)}</text>')
            top += LINE + 2
        top += PADDING
    size = f'width="{_number(right)}" height="{_number(max(top, 60.0))}"'
    view = f'viewBox="0 0 {_number(right)} {_number(max(top, 60.0))}"'
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" {size} {view} font-family="{_FONT}">'
        f'<rect width="100%" height="100%" fill="#fff"/>{"".join(parts)}</svg>'
    )


def _tabs(document: FlowDocument) -> list[str]:
    declared = [e["id"] for e in document if e["type"] in ("tab", "subflow")]
    used = [str(e.get("z") or "") for e in document if "wires" in e]
    return list(dict.fromkeys([*declared, *used]))


def _boxes(document: FlowDocument, registry: Registry, tab: str) -> list[_Box]:
    drawn = [e for e in document if str(e.get("z") or "") == tab and _is_drawn(e, registry)]
    places = place(drawn)
    boxes = []
    for entry in drawn:
        box = _box(entry, places[entry["id"]], registry)
        cls = registry.get(entry["type"])
        if cls is not None and cls.spec.has_summary:
            label, summary = node_lines(without_secrets(entry, registry), cls, box.label)
            width = geometry.node_width(label, has_summary=True, summary=summary)
            box = replace(box, label=label, summary=summary, width=width)
        if cls is not None and (second := _second_sender(entry, cls, drawn)) is not None:
            box = replace(box, inputs=2, second_sender=second)
        boxes.append(box)
    return boxes


def _laid_out(document: FlowDocument, boxes: list[_Box]) -> list[_Box]:
    entries = document.by_id()
    senders: dict[str, list[str]] = {box.id: [] for box in boxes}
    for box in boxes:
        for target in senders.keys() & {id for _, id in wires_of(entries[box.id])}:
            senders[target].append(box.id)
    for box in boxes:
        inputs = in_input_order(senders[box.id], entries, entries[box.id].get("order"))
        senders[box.id] = sorted(inputs, key=box.input_from)
    sizes = {box.id: (box.width, box.height) for box in boxes}
    places = tidy_places(sizes, senders)
    if not places:
        return boxes
    is_downward = max(x + sizes[id][0] / 2 for id, (x, _) in places.items()) > _MAX_READABLE_WIDTH
    if is_downward:
        places = tidy_places(sizes, senders, "down")
    return [
        replace(box, x=places[box.id][0], y=places[box.id][1], is_downward=is_downward)
        for box in boxes
    ]


def _turned(box: _Box) -> _Box:
    x, y = turned(box.x, box.y)
    return replace(box, x=x, y=y, is_downward=True)


def _second_sender(
    entry: Mapping[str, Any], cls: type[Node], drawn: Sequence[Mapping[str, Any]]
) -> str | None:
    """Return the node at a join's second input, or an empty string if that input is free.

    Returns None for a node with one input, such as a join that tells its tables apart by a topic.
    """
    for name, hint in cls.spec.form.items():
        if hint.get("widget") != "sender":
            continue
        second = str(entry.get(name) or "")
        targets = [id for other in drawn if other["id"] == second for _, id in wires_of(other)]
        return second if not second or entry["id"] in targets else None
    return None


def _is_drawn(entry: Mapping[str, Any], registry: Registry) -> bool:
    if is_structural(entry["type"]) and not entry["type"].startswith("subflow:"):
        return False
    cls = registry.get(entry["type"])
    return not cls.spec.config if cls else "wires" in entry


def _box(entry: Mapping[str, Any], centre: tuple[float, float], registry: Registry) -> _Box:
    cls = registry.get(entry["type"])
    wires = entry.get("wires")
    wired = len(wires) if isinstance(wires, list) else 0
    outputs = cls.spec.count_outputs(entry) if cls else wired
    label = node_label(entry, cls)
    small = entry["type"] == "junction"
    width = geometry.node_width(label)
    height = geometry.node_height(outputs)
    if small:
        width = height = geometry.JUNCTION_SIZE
    note = note_of(entry, label) if entry["type"] == "comment" else None
    return _Box(
        id=entry["id"],
        x=centre[0],
        y=centre[1],
        width=note.width if note else width,
        height=note.height if note else height,
        outputs=outputs,
        inputs=cls.spec.inputs if cls else 1,
        label="" if small else label,
        color=cls.spec.color if cls else _UNKNOWN,
        known=cls is not None,
        disabled=bool(entry.get("d")),
        note=note,
    )


def _draw_tab(document: FlowDocument, boxes: list[_Box], title: str) -> tuple[str, float, float]:
    left = min(box.x - box.width / 2 for box in boxes) - _MARGIN
    top = min(box.y - box.height / 2 for box in boxes) - _MARGIN - (22 if title else 0)
    width = max(box.x + box.width / 2 for box in boxes) + _MARGIN - left
    height = max(box.y + box.height / 2 for box in boxes) + _MARGIN - top
    at = {box.id: box for box in boxes}
    wires = [
        _wire(at[source.id].port(port), target.input_from(source.id), boxes)
        for source in boxes
        for port, target_id in wires_of(document.entry(source.id))
        if (target := at.get(target_id)) is not None
    ]
    heading = f'<text x="16" y="24" font-size="14" fill="#333">{_text(title)}</text>'
    notes = [_note(box, box.note) for box in boxes if box.note]
    nodes = [_node(box) for box in boxes if not box.note]
    shapes = "".join([*notes, *wires, *nodes])
    moved = f'<g transform="translate({_number(-left)} {_number(-top)})">{shapes}</g>'
    return (heading if title else "") + moved, width, height


def _wire(start: tuple[float, float], end: tuple[float, float], boxes: Sequence[_Box]) -> str:
    is_downward = boxes[0].is_downward
    if is_downward:  # it is routed from left to right, with the axes swapped
        start, end = (start[1], start[0]), (end[1], end[0])
        boxes = [box.transposed() for box in boxes]

    def point(x: float, y: float) -> str:
        return f"{_number(y)} {_number(x)}" if is_downward else f"{_number(x)} {_number(y)}"

    x1, y1 = start
    x2, y2 = end
    reach = max(20.0 if is_downward else 40.0, abs(x2 - x1) / 2)
    curve = f"M{point(x1, y1)}C{point(x1 + reach, y1)} {point(x2 - reach, y2)} {point(x2, y2)}"
    if (lane := _lane(start, (x2, y2), boxes)) is not None:
        corners = [(x1 + 10, y1), (x1 + 10, lane), (x2 - 10, lane), (x2 - 10, y2), (x2, y2)]
        curve = "M" + "L".join(point(x, y) for x, y in [start, *corners])
    return f'<path d="{curve}" fill="none" stroke="#999" stroke-width="2.5"/>'


def _lane(
    start: tuple[float, float], end: tuple[float, float], boxes: Sequence[_Box]
) -> float | None:
    """Return the height at which a wire passes above the nodes in its way; None if none is."""
    (x1, y1), (x2, y2) = start, end
    between = [box for box in boxes if min(x1, x2) < box.x < max(x1, x2) and not box.note]
    lane = None
    for box in sorted(between, key=lambda box: -box.y):
        y = y1 + (y2 - y1) * (box.x - x1) / (x2 - x1) if lane is None else lane
        if abs(y - box.y) < box.height / 2 + 4:
            lane = box.y - box.height / 2 - 12
    return lane


def _note(box: _Box, note: Note) -> str:
    left, top = box.x - box.width / 2, box.y - box.height / 2
    lines = "".join(
        f'<text x="{_number(left + PADDING)}" y="{_number(top + PADDING + 12 + LINE * index)}" '
        f"{look}>{_text(line)}</text>"
        for index, (line, look) in enumerate(
            [
                (box.label, 'font-size="13" font-weight="600" fill="#222"'),
                *((line, 'font-size="12" fill="#444"') for line in note.lines),
            ]
        )
    )
    return (
        f"<g><title>{_text(f'{box.label} ({box.id})')}</title>"
        f'<rect x="{_number(left)}" y="{_number(top)}" width="{_number(box.width)}" '
        f'height="{_number(box.height)}" rx="4" fill="{note.color}" fill-opacity="0.24" '
        f'stroke="{note.color}"/>{lines}</g>'
    )


def _node(box: _Box) -> str:
    left, top = box.x - box.width / 2, box.y - box.height / 2
    dash = "" if box.known else ' stroke-dasharray="5 4"'
    stroke = f'stroke="{_CHANGED}" stroke-width="3"' if box.is_changed else 'stroke="#8a8a8a"'
    look = f'fill="{escape(box.color)}" {stroke}{dash}'
    # a picture has no icon, which leaves its label more room
    label = geometry.shortened(box.label, box.width + _ICON) if box.label else ""
    baseline = box.y - 3 if box.summary else box.y + 4.5
    parts = [
        f'<rect x="{_number(left)}" y="{_number(top)}" width="{_number(box.width)}" '
        f'height="{_number(box.height)}" rx="6" {look}/>',
        f'<text x="{_number(box.x)}" y="{_number(baseline)}" font-size="13" fill="#222" '
        f'text-anchor="middle">{_text(label)}</text>',
    ]
    if box.summary:
        summary = geometry.shortened(box.summary, (box.width + _ICON) / geometry.SUMMARY_SCALE)
        parts.append(
            f'<text x="{_number(box.x)}" y="{_number(box.y + 12)}" font-size="11" fill="#222" '
            f'text-anchor="middle">{_text(summary)}</text>'
        )
    if box.rows is not None:
        start = box.x + 10 if box.is_downward else left + 4  # beside the wire
        parts.append(
            f'<text x="{_number(start)}" y="{_number(top + box.height + 13)}" font-size="11" '
            f'fill="#555">{box.rows:,} {"row" if box.rows == 1 else "rows"}</text>'
        )
    if box.inputs == 2:
        shifts = (-5, -5 if box.is_downward else 13)
        parts += [
            f'<text x="{_number(x - 7)}" y="{_number(y + shift)}" font-size="11" fill="#444" '
            f'text-anchor="end">{text}</text>'
            for text, (x, y), shift in zip(
                ("1st", "2nd"), map(box.input, (0, 1)), shifts, strict=True
            )
        ]
    ports = [box.port(index) for index in range(box.outputs)]
    ports += [box.input(index) for index in range(box.inputs)]
    parts += [
        f'<rect x="{_number(x - 4)}" y="{_number(y - 4)}" width="8" height="8" rx="2.5" '
        'fill="#e8e8e8" stroke="#8a8a8a"/>'
        for x, y in ports
    ]
    opacity = ' opacity="0.45"' if box.disabled else ""
    name = _text(f"{box.label} ({box.id})\n{box.summary}".rstrip())
    # Without line breaks, the picture is one line of a notebook's file, and so of its diffs.
    name = name.replace("\n", "&#10;")
    return f"<g{opacity}><title>{name}</title>{''.join(parts)}</g>"


def _text(text: str) -> str:
    """Return text for XML, without the characters that XML 1.0 (2.2) does not allow."""
    return escape(
        re.sub("[^\\t\\n\\r\\x20-\\ud7ff\\ue000-\\ufffd\\U00010000-\\U0010ffff]", "", text)
    )


def _number(value: float) -> str:
    return f"{value:.1f}".rstrip("0").rstrip(".")
