"""Automatic layout of nodes without a position: columns follow wires, rows document order."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from vgd_kernel.model.document.wiring import wires_of

STEP_X, STEP_Y = 210, 70
"""The column and row spacing in pixels, which fits a wide label and keeps wires readable."""

FIRST_X, FIRST_Y = 165, 60
"""The center of the first node."""


PICTURE_X, PICTURE_Y = 262, 200
"""How far a displayed image extends right and down from the center of its node."""


def is_placed(entry: Mapping[str, Any]) -> bool:
    return all(
        isinstance(entry.get(key), (int, float)) and not isinstance(entry.get(key), bool)
        for key in ("x", "y")
    )


def place(
    entries: Iterable[Mapping[str, Any]], *, step_y: float = STEP_Y
) -> dict[str, tuple[float, float]]:
    """Return the center of every node of one tab, by ID. ``step_y`` is the row spacing.

    Nodes with a position keep it. The others go below them, each one column to the right of its
    nearest sender.
    """
    nodes = {str(entry["id"]): entry for entry in entries}
    places = {id: (float(e["x"]), float(e["y"])) for id, e in nodes.items() if is_placed(e)}
    free = {id: entry for id, entry in nodes.items() if id not in places}
    top = max((y for _, y in places.values()), default=FIRST_Y - STEP_Y) + STEP_Y
    rows: dict[int, int] = {}
    for id, column in _columns(free).items():
        row = rows.get(column, 0)
        rows[column] = row + 1
        places[id] = (FIRST_X + column * STEP_X, top + row * step_y)
    return places


def free_spot(
    x: float,
    y: float,
    type: str,
    entries: Iterable[Mapping[str, Any]],
    displays: Callable[[str], bool],
) -> tuple[float, float]:
    """Return the first free position at a point or in a row below it.

    Args:
        x: The node's horizontal center.
        y: The node's vertical center.
        displays: Returns whether a type shows an image below its nodes, which needs free space.
    """
    placed = [(e["x"], e["y"], e["type"]) for e in entries if is_placed(e)]
    draws = displays(type)

    def is_taken(other: tuple[float, float, str]) -> bool:
        across, down = x - other[0], y - other[1]
        if abs(across) < STEP_X / 2 and abs(down) < STEP_Y / 2:
            return True
        if other[2] == "notebook" and abs(across) < STEP_X / 2 and 0 < down <= STEP_Y:
            return True  # its links are there
        if 0 < down < PICTURE_Y and -STEP_X / 2 < across < PICTURE_X:
            return displays(other[2])
        return draws and -PICTURE_Y < down < 0 and -PICTURE_X < across < STEP_X / 2

    while any(map(is_taken, placed)):
        y += STEP_Y
    return x, y


def _columns(nodes: Mapping[str, Mapping[str, Any]]) -> dict[str, int]:
    """Return for each node how many wires it is away from the nearest node without an input."""
    targets = {id: [t for _, t in wires_of(entry) if t in nodes] for id, entry in nodes.items()}
    wired = {target for ids in targets.values() for target in ids}
    columns: dict[str, int] = {}
    for start in [id for id in nodes if id not in wired] + list(nodes):  # the rest is in loops
        reached = [start] if start not in columns else []
        columns.setdefault(start, 0)
        for id in reached:
            for target in targets[id]:
                if target not in columns:
                    columns[target] = columns[id] + 1
                    reached.append(target)
    return columns
