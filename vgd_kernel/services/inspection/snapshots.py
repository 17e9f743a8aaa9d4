"""Makes memory-limited copies of messages that later nodes cannot change.

Unlike a clone, a snapshot does not copy large objects of unknown types, such as trained models.
The data panel and run history both copy and truncate messages with this module.
"""

import datetime
import gc
import sys
import time
from collections.abc import Callable
from dataclasses import field
from decimal import Decimal
from itertools import islice
from types import FunctionType, ModuleType
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine.scheduling.sizes import estimated_bytes
from vgd_kernel.model.message import IMMUTABLE, SHARED_KEYS, Message, clone_value, copy_table
from vgd_kernel.toolkit.values.deep_copies import private_copy
from vgd_kernel.toolkit.values.deferred import is_deferred

TableCopier = Callable[[Any, Callable[[Any], Any]], Any]
"""Copies a table, given a function that copies the object in a cell."""

SAMPLE_ITEMS = 1_000
"""Rows or items that remain of a value that is too large."""

SAMPLE_BYTES = 4 * 2**20

_MAX_OBJECT_BYTES = 16 * 2**20
_MAX_OBJECT_PARTS = 5_000

_ATOMS = IMMUTABLE | {datetime.datetime, datetime.date, datetime.time, datetime.timedelta, Decimal}
_SMALL_MESSAGE_BYTES = 400
_SMALL_VALUE_BYTES = SAMPLE_BYTES // SAMPLE_ITEMS


class Snapshot:
    """A copy of a message.

    Attributes:
        msg: The copy.
        omitted: A sentence about what it lacks; empty if it is whole.
        is_shared: It holds an object that was not copied.
        object_cells: The number of table cells that had to be inspected one by one.
    """

    __slots__ = (
        "_copies", "_table_copier", "is_shared", "msg", "object_cells", "omitted", "size_bytes",
    )  # fmt: skip

    def __init__(
        self,
        msg: Message,
        max_bytes: float,
        sample_bytes: int = SAMPLE_BYTES,
        *,
        table_copier: TableCopier = copy_table,
    ) -> None:
        """Copy a message; of one above ``max_bytes``, only the first ``sample_bytes`` at most.

        By default, tables rely on pandas' copy-on-write, which a write through NumPy evades.
        """
        self.omitted, self.is_shared, self.object_cells = "", False, 0
        self.size_bytes = _flat_bytes(msg)
        if 0 < self.size_bytes <= max_bytes:
            self.msg = dict(msg)
            return
        self._copies: dict[int, Any] = {}
        self._table_copier = table_copier
        try:
            self.size_bytes = estimated_bytes(msg)
            if self.size_bytes > max_bytes:
                msg = self._shortened(msg, min(max_bytes, sample_bytes))
            self.msg = {k: v if k in SHARED_KEYS else self._copy(v) for k, v in msg.items()}
        except Exception as error:  # noqa: BLE001 - observing must not make a node fail
            self.msg, self.size_bytes = {}, _SMALL_MESSAGE_BYTES
            self.omitted = f"The message could not be copied ({type(error).__name__})."
        del self._copies

    def _shortened(self, msg: Message, max_bytes: float) -> Message:
        whole_mb, items = self.size_bytes / 2**20, SAMPLE_ITEMS
        large_keys = [key for key in msg if estimated_bytes(msg[key]) > _SMALL_VALUE_BYTES]
        while True:
            short = msg | {key: _head(msg[key], items) for key in large_keys}
            self.size_bytes = estimated_bytes(short)
            if self.size_bytes <= max_bytes or not items:
                break
            items //= 2
        payload: Any = msg.get("payload")
        part, verb = "the beginning", "was"
        if (isinstance(payload, list) or hasattr(payload, "iloc")) and len(payload) > items:
            unit = "items" if isinstance(payload, list) else "rows"
            part, verb = f"the first {items:,} of {len(payload):,} {unit}", "were"
        self.omitted = (
            f"To limit memory, only {part} of this message (about {whole_mb:,.1f} MB) "
            f"{verb} retained."
        )
        return short

    def _copy(self, value: Any) -> Any:
        kind = type(value)
        if kind in _ATOMS:
            return value
        if (known := self._copies.get(id(value))) is not None:
            return known
        copied: Any
        if kind is dict or kind is list:
            copied = self._copies[id(value)] = value.copy()
            if not _ATOMS.issuperset(map(type, value.values() if kind is dict else value)):
                for key, item in value.items() if kind is dict else enumerate(value):
                    copied[key] = self._copy(item)
        elif kind is tuple:
            is_flat = _ATOMS.issuperset(map(type, value))
            copied = value if is_flat else tuple(map(self._copy, value))
        elif is_deferred(value):
            copied = value
        elif hasattr(value, "iloc"):
            copied = self._copies[id(value)] = self._table_copier(value, self._copy)
            blocks = (each for each in value._mgr.blocks if each.dtype == object)
            self.object_cells += sum(each.values.size for each in blocks)
        elif _is_data(value) or _is_small(value):
            copied = self._copies[id(value)] = clone_value(value)
            self.is_shared |= copied is value and _has_state(value)
        else:
            copied, self.is_shared = value, True
        return copied


@dataclass(slots=True, eq=False)
class RecordedMessage:
    """A snapshot, its position in a sequence (from 1; 0 if unknown), and when it was taken."""

    copy: Snapshot
    number: int
    time_s: float = field(default_factory=time.time, kw_only=True)

    def truncate(self, max_bytes: int) -> int:
        """Replace the snapshot with its beginning; return the number of bytes that this frees."""
        whole = self.copy
        self.copy = Snapshot(whole.msg, max_bytes)
        self.copy.is_shared |= whole.is_shared
        return whole.size_bytes - self.copy.size_bytes


def private_message(msg: Message) -> Message:
    """Return a copy of a retained message that user code may change in any way."""
    return Snapshot(msg, sys.maxsize, table_copier=private_copy).msg


def _flat_bytes(msg: Message) -> int:
    """Return the size of a message that holds only immutable values, and 0 for any other."""
    size = _SMALL_MESSAGE_BYTES
    for value in msg.values():
        kind = type(value)
        if kind is str or kind is bytes:
            size += len(value)
        elif kind not in _ATOMS:
            return 0
    return size


def _head(value: Any, items: int, depth: int = 0) -> Any:
    """Return the beginning of a value, which keeps none of the rest in memory."""
    if isinstance(value, (str, bytes, bytearray)):
        return value[: max(200, 100 * items)]
    if hasattr(value, "iloc"):
        # Arrow would join all chunks of a column first, and taking all rows would copy none.
        return value.iloc[: items + 1].take(range(min(items, len(value))))
    if isinstance(value, (dict, list, tuple)) and depth < 8:
        if isinstance(value, dict):
            return {k: _head(v, items, depth + 1) for k, v in islice(value.items(), items)}
        return [_head(item, items, depth + 1) for item in value[:items]]
    if type(value).__module__ == "numpy" and value.ndim:
        return value[:items].copy()
    size = estimated_bytes(value)
    return f"<{type(value).__name__}>" if size > _SMALL_VALUE_BYTES else value


def _is_data(value: Any) -> bool:
    """Return whether a value is an array, a container or a figure: worth copying at any size."""
    if isinstance(value, (bytearray, set, dict, list)):
        return True
    is_data = hasattr(value, "nbytes") or hasattr(value, "to_plotly_json")
    return is_data and not _has_destructor(value)


def _has_state(value: Any) -> bool:
    """Return whether an object that was not copied has attributes that can change."""
    is_constant = isinstance(value, (type, FunctionType, ModuleType)) or hasattr(value, "_value_")
    return not is_constant and bool(getattr(value, "__dict__", None))


def _is_small(value: Any) -> bool:
    """Return whether an object is small and has no destructor, which a copy would run too."""
    seen: set[int] = set()
    ahead, size = [value], 0
    while ahead:
        part = ahead.pop()
        if id(part) in seen or isinstance(part, (type, ModuleType, FunctionType)):
            continue
        seen.add(id(part))
        is_array = type(part).__name__ in ("ndarray", "Tensor")
        size += part.nbytes if is_array else sys.getsizeof(part, 0)
        if size > _MAX_OBJECT_BYTES or len(seen) > _MAX_OBJECT_PARTS or _has_destructor(part):
            return False
        ahead += gc.get_referents(part)
    return True


def _has_destructor(value: Any) -> bool:
    return hasattr(type(value), "__del__")
