"""The message: a plain ``dict`` that its receiver owns.

``msg["payload"]``, ``msg["topic"]`` and ``msg["_msgid"]`` are conventions, not fields. A
sender hands the same object to the first wire and a clone to every further one (Node-RED's
rule), so a receiver may change what it gets.
"""

from __future__ import annotations

import copy
import sys
from typing import Any

Message = dict[str, Any]
"""A message on a wire. Keys that start with ``_`` belong to the platform."""


class _Undefined:
    """JavaScript's ``undefined``: a property that is not there, as opposed to null (None)."""

    __slots__ = ()

    def __bool__(self) -> bool:
        """Undefined is false."""
        return False

    def __repr__(self) -> str:
        """Return ``UNDEFINED``."""
        return "UNDEFINED"

    def __copy__(self) -> _Undefined:
        """Undefined is one object."""
        return self

    def __deepcopy__(self, memo: dict[int, Any]) -> _Undefined:
        """Undefined is one object."""
        return self


UNDEFINED = _Undefined()
"""The one undefined value; never stored in a message, only returned by look-ups."""

SHARED_KEYS = frozenset({"req", "res"})
"""Keys of a message whose values are open requests: shared by reference, never cloned."""

GIVEN_KEY = "__vgd_given__"
"""Key under which an inject node finds properties to send in place of its own."""

SENDER = "_sender"
"""Key under which a node with ``knows_senders`` finds the id of the node that sent a message."""

READ_FROM = "_readFrom"
"""Key under which *read table* repeats ``filename``, so that *write table* spares that file. It is
no business of people's, and a debug node leaves it out."""

IMMUTABLE = frozenset({str, int, float, bool, bytes, complex, type(None), _Undefined})
"""Types whose values may be shared."""


def as_given(msg: Message) -> Message:
    """Return a message as it was handed in, also to an inject node; it may be the same."""
    given = msg.get(GIVEN_KEY)
    return msg if given is None else {**given, "_msgid": msg.get("_msgid")}


def clone(msg: Message) -> Message:
    """Return a deep copy of a message.

    Containers are copied deeply and preserve shared references: a list that appears twice is still
    one list in the copy. Immutable values, open requests and uncopyable objects (sockets, locks)
    are shared. Based on Node-RED's ``util.cloneMessage``.
    """
    copied = dict(msg)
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
        mapping = memo[id(value)] = dict(value)
        for key, item in value.items():
            if type(item) not in IMMUTABLE:
                mapping[key] = clone_value(item, memo)
        return mapping
    if kind is list:
        sequence = memo[id(value)] = list(value)
        if not IMMUTABLE.issuperset(map(type, value)):  # a third of the time for long ones
            for index, item in enumerate(value):
                if type(item) not in IMMUTABLE:
                    sequence[index] = clone_value(item, memo)
        return sequence
    return _clone_other(value, memo)


def _clone_other(value: Any, memo: dict[int, Any]) -> Any:
    """Copy what is neither immutable nor a plain dict or list; share it when it refuses."""
    try:
        copied = value.copy(deep=False) if _is_lazy_table(value) else copy.deepcopy(value, memo)
    except Exception:  # noqa: BLE001 - any type may refuse in any way; Node-RED shares it then
        copied = value
    memo[id(value)] = copied
    return copied


def _is_lazy_table(value: Any) -> bool:
    """Tell whether a value is a DataFrame that copies its data on writing, as from pandas 3 on."""
    pandas = sys.modules.get("pandas")
    is_frame = type(value) is getattr(pandas, "DataFrame", None)
    return is_frame and not getattr(pandas, "__version__", "2.").startswith("2.")
