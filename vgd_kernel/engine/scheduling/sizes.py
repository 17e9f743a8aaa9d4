"""Estimates the memory size of a message in a microsecond or two."""

from sys import getsizeof
from typing import Any

MAX_VISITED = 64
"""The maximum number of values inspected per message; the rest is extrapolated."""

_SAMPLE = 8
"""The number of evenly spaced items inspected per container."""


def estimated_bytes(value: Any) -> int:
    """Return the approximate size of a value, including containers, strings, bytes and arrays.

    Long containers are sampled (`_SAMPLE`), and at most `MAX_VISITED` values are visited. A value
    with ``nbytes`` (NumPy, Arrow, pandas) reports its own size. Shared objects count each time.
    """
    return int(_estimate(value, [MAX_VISITED]))


def _estimate(value: Any, left: list[int]) -> float:
    # The budget is in a list, so that all levels of the recursion share it.
    left[0] -= 1
    kind = type(value)
    if kind is dict:
        pairs = _sample(list(value.items()) if len(value) > _SAMPLE else tuple(value.items()))
        inside = sum(getsizeof(key) + _estimate(item, left) for key, item in pairs if left[0] > 0)
        return getsizeof(value) + inside * len(value) / max(1, len(pairs))
    if kind is list or kind is tuple:
        items = _sample(value)
        inside = sum(_estimate(item, left) for item in items if left[0] > 0)
        return getsizeof(value) + inside * len(value) / max(1, len(items))
    if kind.__name__ == "DataFrame" and (blocks := _blocks(value)):
        return sum(_block_bytes(block.values, left[0]) for block in blocks)
    held = getattr(value, "nbytes", None)
    return float(held) if isinstance(held, int) else _own_bytes(value)


def _blocks(frame: Any) -> Any:
    """Return a DataFrame's internal blocks; ``memory_usage`` takes 1 ms and visits all objects."""
    return getattr(getattr(frame, "_mgr", None), "blocks", ())


def _block_bytes(values: Any, left: int) -> float:
    if str(getattr(values.dtype, "char", "")) != "O" or not values.size:
        return float(values.nbytes)
    cells = values.flat[:: -(-values.size // _SAMPLE)]
    inside = sum(_cell_bytes(cell, left // 2) for cell in cells)  # a cell may hold a table
    return float(values.nbytes + inside * values.size / len(cells))


def _cell_bytes(cell: Any, left: int) -> float:
    if type(cell).__name__ == "ndarray" and cell.dtype.kind == "O":  # a list from Arrow
        cell = cell.tolist()
    return max(_own_bytes(cell), _estimate(cell, [left]) if left > 0 else 0)


def _own_bytes(value: Any) -> int:
    try:
        return getsizeof(value)
    except Exception:  # noqa: BLE001 - __sizeof__ of foreign types may raise anything
        return 0


def _sample(items: Any) -> Any:
    if len(items) <= _SAMPLE:
        return items
    step = -(-len(items) // _SAMPLE)  # rounded up, so that at most `_SAMPLE` remain
    return items[::step]
