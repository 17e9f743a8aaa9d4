"""Lays out the picture of a flow that the canvas lays out automatically.

The columns are those of ``labextension/src/model/layout.ts``. A picture shows no charts, so each
chain of nodes simply gets a row, or a column in a downward flow.
"""

from collections.abc import Mapping, Sequence
from graphlib import CycleError, TopologicalSorter

from vgd_kernel.model.document.geometry import Direction

_COLUMN_GAP = 50
_ROW_GAP = 30

_STRETCH = 3
"""The ratio of the distances between steps in a row and between rows; see `turned`."""

Neighbors = Mapping[str, Sequence[str]]


def tidy_places(
    sizes: Mapping[str, tuple[float, float]], senders: Neighbors, direction: Direction = "right"
) -> dict[str, tuple[float, float]]:
    """Return the center of each node; nothing if the wires form a loop.

    Args:
        sizes: The width and height of each node.
        senders: The senders of each node, in the order of its inputs.
    """
    try:
        order = list(TopologicalSorter(senders).static_order())
    except CycleError:
        return {}
    receivers: dict[str, list[str]] = {id: [] for id in senders}
    for id, inputs in senders.items():
        for sender in inputs:
            receivers[sender].append(id)
    widths = {id: width for id, (width, _) in sizes.items()}
    heights = {id: height for id, (_, height) in sizes.items()}
    layers, chains = _columns(order, senders, receivers), _rows(order, senders, receivers)
    if direction == "down":
        columns, rows = _spans(chains, widths, _ROW_GAP), _spans(layers, heights, _ROW_GAP)
        return {id: (sum(columns[id]) / 2, rows[id][0] + heights[id] / 2) for id in sizes}
    columns, rows = _spans(layers, widths, _COLUMN_GAP), _spans(chains, heights, _ROW_GAP)
    return {id: (columns[id][0] + widths[id] / 2, sum(rows[id]) / 2) for id in sizes}


def turned(x: float, y: float) -> tuple[float, float]:
    """Return where a downward flow shows a stored position, as ``model/turning.ts`` does."""
    return round(y * _STRETCH), x / _STRETCH


def _columns(order: Sequence[str], senders: Neighbors, receivers: Neighbors) -> dict[str, int]:
    columns: dict[str, int] = {}
    after_fork: set[str] = set()
    for id in order:
        columns[id] = max((columns[each] + 1 for each in senders[id]), default=0)
        if any(len(receivers[each]) > 1 or each in after_fork for each in senders[id]):
            after_fork.add(id)
    # A short branch, such as the second table of a join, ends right before the node that it feeds.
    for id in reversed(order):
        if receivers[id] and id not in after_fork:
            columns[id] = min(columns[each] for each in receivers[id]) - 1
    return columns


def _rows(order: Sequence[str], senders: Neighbors, receivers: Neighbors) -> dict[str, int]:
    chain_starts = {id: id for id in order}
    for id in order:
        followers = [each for each in receivers[id] if senders[each][0] == id]
        if followers:  # one with further inputs stays in the row, so that those are drawn below
            chain_starts[max(followers, key=lambda each: len(senders[each]))] = chain_starts[id]
    chain_rows: dict[str, int] = {}
    rows: dict[str, int] = {}
    stack = [id for id in senders if not receivers[id]][::-1]
    while stack:
        id = stack.pop()
        if id not in rows:
            rows[id] = chain_rows.setdefault(chain_starts[id], len(chain_rows))
            stack += reversed(senders[id])
    return rows


def _spans(
    indexes: Mapping[str, int], sizes: Mapping[str, float], gap: float
) -> dict[str, tuple[float, float]]:
    """Return where the column or row of each node starts and ends."""
    largest: dict[int, float] = {}
    for id, index in indexes.items():
        largest[index] = max(largest.get(index, 0), sizes[id])
    spans = {}
    start = 0.0
    for index, size in sorted(largest.items()):
        spans[index] = (start, start + size)
        start += size + gap
    return {id: spans[index] for id, index in indexes.items()}
