"""Automatic layout of nodes without a position: columns follow wires, rows document order."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import cache
from itertools import product
from typing import Any

from vgd_kernel.model.document.wiring import wires_of

STEP_X, STEP_Y = 210, 70
"""The column and row spacing in pixels, which fits a wide label and keeps wires readable."""

FIRST_X, FIRST_Y = 165, 60
"""The center of the first node."""


PICTURE_X, PICTURE_Y = 262, 200
"""How far a displayed image extends right and down from the center of its node."""

_Spot = tuple[float, float, str]  # x, y and the type
_Cell = tuple[float, float]
_Search = tuple[float, str, bool]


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
    in_reach = (e for e in entries if is_placed(e) and abs(x - e["x"]) <= PICTURE_X)
    return Spots(in_reach).first_free(x, y, type, displays)


class Spots:
    """The positions that nodes have taken. A search takes no longer as the flow grows.

    It looks only at the nodes nearby, and continues where the last one from its point has ended.
    """

    def __init__(self, entries: Iterable[Mapping[str, Any]] = ()) -> None:
        self._cells: dict[_Cell, dict[str, _Spot]] = defaultdict(dict)
        self._cell_of: dict[str, _Cell] = {}
        self._last_free_y: dict[_Search, float] = {}
        self._blocked_searches: dict[str, set[_Search]] = defaultdict(set)
        for entry in entries:
            self.put(entry)

    def put(self, entry: Mapping[str, Any]) -> None:
        """Add a node, or move it to the position that it has now."""
        self.remove(entry["id"])
        if is_placed(entry):
            cell = self._cell_of[entry["id"]] = _cell_at(entry["x"], entry["y"])
            self._cells[cell][entry["id"]] = entry["x"], entry["y"], entry["type"]

    def remove(self, id: str) -> None:
        """Free the position of a node, if it has one."""
        if id in self._cell_of:
            del self._cells[self._cell_of.pop(id)][id]
        for search in self._blocked_searches.pop(id, ()):
            self._last_free_y.pop(search, None)

    def first_free(
        self, x: float, y: float, type: str, displays: Callable[[str], bool]
    ) -> tuple[float, float]:
        """Return the first free position at a point or in a row below it; see `free_spot`."""
        displays = cache(displays)  # a registry looks at the disk
        draws = displays(type)
        search = x, repr(y), draws  # 60 and 60.0 differ in a flow file

        first_y = y

        def is_taken(other: _Spot) -> bool:
            across, down = x - other[0], y - other[1]
            # in a lower row, a neighbor would look as if it were wired to the node
            is_neighbor = y != first_y and abs(across) <= STEP_X
            if (is_neighbor or abs(across) < STEP_X / 2) and abs(down) < STEP_Y / 2:
                return True
            if other[2] == "notebook" and abs(across) < STEP_X / 2 and 0 < down <= STEP_Y:
                return True  # its links are there
            if 0 < down < PICTURE_Y and -STEP_X / 2 < across < PICTURE_X:
                return displays(other[2])
            return draws and -PICTURE_Y < down < 0 and -PICTURE_X < across < STEP_X / 2

        y = self._last_free_y.get(search, y)
        while obstacle := next((id for id, spot in self._around(x, y) if is_taken(spot)), None):
            self._blocked_searches[obstacle].add(search)
            y += STEP_Y
            self._last_free_y[search] = y
        return x, y

    def _around(self, x: float, y: float) -> Iterator[tuple[str, _Spot]]:
        column, row = _cell_at(x, y)
        for cell in product((column, column - 1, column + 1), (row, row - 1, row + 1)):
            if cell in self._cells:
                yield from self._cells[cell].items()


def _cell_at(x: float, y: float) -> _Cell:
    """Return the cell of a grid so coarse that a node reaches only into the adjacent cells."""
    return x // PICTURE_X, y // PICTURE_Y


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
