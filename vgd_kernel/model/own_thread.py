"""Objects that only the thread that made them may let go of.

The garbage collector runs in any thread. What it finds there of others is kept until its own thread
makes the next object of the kind.
"""

from __future__ import annotations

import ctypes
from threading import get_native_id
from typing import Generic, TypeVar

Held = TypeVar("Held")

_ORPHANS: dict[int, list[object]] = {}
"""Objects waiting to be freed, by native thread ID. A new thread would reuse ``ident``."""

ctypes.pythonapi.Py_IncRef(ctypes.py_object(_ORPHANS))  # or the main thread would free it at exit


class ThreadOwned(Generic[Held]):
    """Holds an object that only the thread that created it may free.

    The garbage collector can run in any thread. If another thread collects this wrapper, the object
    stays alive until its own thread creates the next wrapper.
    """

    __slots__ = ("_thread", "held")

    def __init__(self, held: Held) -> None:
        self.held = held
        self._thread = get_native_id()
        _ORPHANS.pop(self._thread, None)

    def __del__(self) -> None:
        if get_native_id() != self._thread:
            _ORPHANS.setdefault(self._thread, []).append(self.held)
