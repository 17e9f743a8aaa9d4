"""The message, a plain ``dict`` that its receiver owns, and functions that clone it.

``msg["payload"]``, ``msg["topic"]`` and ``msg["_msgid"]`` are conventions, not fields. As in
Node-RED, the first wire gets the sender's object and every other wire gets a clone, so a receiver
may modify its message.

This module also defines `UNDEFINED` and the reserved message keys, and merges workflow step
results.
"""

import copy
import sys
from collections.abc import Callable, Iterable
from functools import partial
from itertools import chain
from typing import Any

Message = dict[str, Any]
"""A message on a wire. Keys that start with ``_`` belong to the platform."""


class _Undefined:
    """JavaScript's ``undefined``: a property that is not there, as opposed to null (None)."""

    __slots__ = ()

    def __bool__(self) -> bool:
        return False

    def __repr__(self) -> str:
        return "UNDEFINED"

    # Code tests for it by identity, so a copy must be the same object.
    def __copy__(self) -> _Undefined:
        return self

    def __deepcopy__(self, memo: dict[int, Any]) -> _Undefined:
        return self


UNDEFINED = _Undefined()
"""The one undefined value; never stored in a message, only returned by look-ups."""

SHARED_KEYS = frozenset({"req", "res"})
"""Keys of a message whose values are open requests: shared by reference, never cloned."""

GIVEN_KEY = "__vgd_given__"
"""Key under which an inject node finds properties to send in place of its own."""

SENDER = "_sender"
"""Key under which a node with ``knows_senders`` finds the id of the node that sent a message."""

COPY_ID = "_copyId"
"""The key that tells a message's copies apart; see `vgd_kernel.model.document.forks`."""

RUN_IDS = "_stepRuns"
"""The key that identifies the run of each earlier workflow step, by node ID."""

MARKDOWN = "_markdown"
"""The key in which *template* maps its text to Markdown in which the inserted values are escaped.
It is set only before a node that ``reads_markdown``, and applies while the payload is that text."""

READ_FROM = "_readFrom"
"""The key in which *read table* repeats ``filename``, so that *write table* does not overwrite that
file. It is internal, so the debug node omits it."""

POSTPONED = "_postponed"
"""The key with which a node marks an input that is not complete, because an outbox has a copy."""

SERIES = "_series"
"""The key with which an outbox gives *sql* a series' ID and the message's position in it. After a
failure, *sql* postpones the rest of that series, so that nothing overtakes the failed message."""

IMMUTABLE = frozenset({str, int, float, bool, bytes, complex, type(None), _Undefined})
"""Types whose values may be shared."""


def step_results(msgs: Iterable[Message]) -> Message:
    """Merge the ``steps`` results and run IDs of several messages, for their combined message."""
    combined: Message = {}
    for msg in msgs:
        if RUN_IDS not in msg:
            continue
        for key in ("steps", RUN_IDS):
            if isinstance(msg.get(key), dict):
                combined[key] = combined.get(key, {}) | msg[key]
    return combined


def copy_id(msg: Message) -> str:
    """Return the ID of this copy of a message. A new ``_msgid`` makes it a new message."""
    msgid = str(msg.get("_msgid"))
    if COPY_ID in msg and str(msg[COPY_ID]).startswith(f"{msgid}/"):
        return str(msg[COPY_ID])
    return msgid


def identity_of(msg: Message) -> Message:
    """Return the properties that a new message inherits from the one that it replaces."""
    if COPY_ID in msg:
        return {"_msgid": msg.get("_msgid"), COPY_ID: msg[COPY_ID]}
    return {"_msgid": msg.get("_msgid")}


def as_given(msg: Message) -> Message:
    """Return a message as it was passed in, unwrapping the properties for an inject node."""
    properties = msg.get(GIVEN_KEY)
    return msg if properties is None else {**properties, "_msgid": msg.get("_msgid")}


def clone(msg: Message) -> Message:
    """Return a deep copy of a message.

    Containers are copied deeply and preserve shared references: a list that appears twice is still
    one list in the copy. Immutable values, open requests and uncopyable objects (sockets, locks)
    are shared. Based on Node-RED's ``util.cloneMessage``.
    """
    copied = dict(msg)
    # The memo is created late, so that a flat message costs only one dict.
    memo: dict[int, Any] | None = None
    for key, value in msg.items():
        if type(value) not in IMMUTABLE and key not in SHARED_KEYS:
            if memo is None:
                memo = {}
            copied[key] = clone_value(value, memo)
    return copied


def clone_value(value: Any, memo: dict[int, Any] | None = None) -> Any:
    """Return a deep copy of one value, under the rules of :func:`clone`.

    Args:
        value: Anything.
        memo: The copies made so far, by identity. Defaults to a new dict.
    """
    kind = type(value)
    if kind in IMMUTABLE:
        return value
    if memo is None:
        memo = {}
    known = memo.get(id(value))
    if known is not None:
        return known
    if kind is dict:
        # The copy is recorded before it is filled, so that a circular reference finds it.
        mapping = memo[id(value)] = dict(value)
        for key, item in value.items():
            if type(item) not in IMMUTABLE:
                mapping[key] = clone_value(item, memo)
        return mapping
    if kind is list:
        sequence = memo[id(value)] = list(value)
        # For a long, flat list, this test takes a third of the time of the loop that it skips.
        if not IMMUTABLE.issuperset(map(type, value)):
            for index, item in enumerate(value):
                if type(item) not in IMMUTABLE:
                    sequence[index] = clone_value(item, memo)
        return sequence
    return _clone_other(value, memo)


def _clone_other(value: Any, memo: dict[int, Any]) -> Any:
    """Copy a value that is not immutable or a plain dict or list. Share it if that fails."""
    try:
        # A DataFrame exists only if pandas is loaded, so the slow import is never needed.
        if type(value) is getattr(sys.modules.get("pandas"), "DataFrame", None):
            copied = copy_table(value, lambda cell: clone_value(cell, memo))
        else:
            copied = copy.deepcopy(value, memo)
    except Exception:  # noqa: BLE001 - any type may refuse in any way; Node-RED shares it then
        copied = value
    memo[id(value)] = copied
    return copied


def copy_table(table: Any, copy_cell: Callable[[Any], Any]) -> Any:
    """Copy a DataFrame or Series, and its mutable cells, which even a deep copy shares."""
    numpy = sys.modules["numpy"]

    def copied(cell: Any) -> Any:
        is_list = type(cell) is numpy.ndarray and cell.dtype.kind == "O" and cell.ndim == 1
        if is_list:
            return numpy.fromiter(map(copied, cell), object, len(cell))
        return copy_cell(cell)

    def is_mutable(cells: Any) -> bool:
        # Python's mutable containers are unhashable, and a column has few distinct types.
        return any(kind.__hash__ is None for kind in set(map(type, cells)))

    result = table.copy(deep=not _is_lazy_table(table))
    if table.ndim == 1:
        if table.dtype == object and is_mutable(table):
            return type(table)(copied(table.to_numpy()), table.index, object, table.name)
    elif any(block.dtype == object for block in table._mgr.blocks):  # faster than its dtypes
        for position, dtype in enumerate(table.dtypes):
            if dtype.name != "object":
                continue
            cells = table.iloc[:, position].to_numpy()
            if is_mutable(cells):
                result.isetitem(position, copied(cells))
    return result


def _is_lazy_table(value: Any) -> bool:
    """Return whether a value is a DataFrame, whose columns pandas copies on write."""
    return type(value) is getattr(sys.modules.get("pandas"), "DataFrame", None)


Copier = Callable[[], Any]
"""Returns a new copy of the value that it was built for."""

_DICTS = frozenset({dict})
_copy_of_dict = dict.copy


class _IrregularError(Exception):
    """The value is not a tree of plain lists and dicts."""


def clones(msg: Message, count: int) -> list[Message]:
    """Return several clones of a message, faster than calling `clone` for each.

    Traversing a message costs more than copying it, so it is traversed once to build a `Copier` for
    each container. Measured on two cores with Python 3.11 and a payload of 83 small records, each
    of ten clones takes 5 us, against 23 us with `clone`.
    """
    nested = [
        (key, value)
        for key, value in msg.items()
        if type(value) not in IMMUTABLE and key not in SHARED_KEYS
    ]
    if not nested:
        return [msg.copy() for _ in range(count)]
    seen: set[int] = set()
    try:
        copiers = [(key, _copier(value, seen)) for key, value in nested]
    except _IrregularError, RecursionError:
        # Only `clone` preserves shared references and copies other classes.
        return [clone(msg) for _ in range(count)]
    result = []
    for _ in range(count):
        copied = msg.copy()
        for key, copier in copiers:
            copied[key] = copier()
        result.append(copied)
    return result


def copier(value: Any) -> Copier:
    """Return a function that copies a constant value, as `clone_value` does."""
    if type(value) in IMMUTABLE:
        return lambda: value
    try:
        return _copier(value, set())
    except _IrregularError, RecursionError:
        return partial(clone_value, value)


def _copier(value: Any, seen: set[int]) -> Copier:
    """Return the copier of a container. ``seen`` holds the IDs of the containers visited so far.

    Raises:
        _IrregularError: The container occurs twice, or is neither a list nor a dict.
    """
    kind = type(value)
    if (kind is not dict and kind is not list) or id(value) in seen:
        raise _IrregularError
    seen.add(id(value))
    kinds = set(map(type, value.values() if kind is dict else value))
    if kinds <= IMMUTABLE:
        copier: Copier = value.copy
        return copier
    return _dict_copier(value, seen) if kind is dict else _list_copier(value, kinds, seen)


def _dict_copier(value: dict[Any, Any], seen: set[int]) -> Copier:
    copiers = [
        (key, _copier(item, seen)) for key, item in value.items() if type(item) not in IMMUTABLE
    ]

    def copier() -> dict[Any, Any]:
        copied = value.copy()
        for key, copy_item in copiers:
            copied[key] = copy_item()
        return copied

    return copier


def _list_copier(value: list[Any], kinds: set[type], seen: set[int]) -> Copier:
    # A list of flat records is checked and copied without a loop in Python.
    if kinds == _DICTS and IMMUTABLE.issuperset(
        map(type, chain.from_iterable(map(dict.values, value)))
    ):
        seen_count = len(seen)
        seen.update(map(id, value))
        # A record that occurs twice must also be one object in each copy.
        if len(seen) != seen_count + len(value):
            raise _IrregularError
        return lambda: list(map(_copy_of_dict, value))
    copiers = [
        (index, _copier(item, seen))
        for index, item in enumerate(value)
        if type(item) not in IMMUTABLE
    ]

    def copier() -> list[Any]:
        copied = value.copy()
        for index, copy_item in copiers:
            copied[index] = copy_item()
        return copied

    return copier
