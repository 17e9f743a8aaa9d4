"""Notices the merges, groupings and conversions that the project's code makes out of sight.

`sys.monitoring` reports when one of these functions of pandas returns, in any thread. It adds no
frame to a traceback or a warning, and does not slow down any other function.
"""

import inspect
import sys
from dataclasses import dataclass
from functools import cache
from itertools import islice
from types import CodeType, FrameType
from typing import Any

import pandas as pd

from vgd_kernel.features.tables.watching.recording.operations import CONVERSIONS
from vgd_kernel.features.tables.watching.recording.snapshots import copy_table
from vgd_kernel.features.tables.watching.recording.sources import Sources, is_library
from vgd_kernel.features.tables.watching.recording.values import TABLES, is_a
from vgd_kernel.features.tables.watching.steps import Place

_TOOLS = (3, 4)
"""The IDs of `sys.monitoring` that are not reserved for debuggers, coverage or profilers."""

_GROUPINGS = ("groupby", "resample")
_WITH_FINDINGS = (
    *("merge", "join", "merge_asof", "merge_ordered"),
    *(*_GROUPINGS, "pivot_table", "crosstab", "value_counts"),
    *CONVERSIONS,
)

_listeners: list[MissedCalls] = []


@dataclass(frozen=True, slots=True)
class MissedCall:
    """A call of pandas, with the rows of its result or of the table that it groups."""

    name: str
    row_count: int
    caller: CodeType
    offset: int

    def place(self, sources: Sources) -> Place:
        code = self.caller
        line, end_line, column, end_column = next(
            islice(code.co_positions(), self.offset // 2, None)
        )
        function = "" if code.co_name == "<module>" else code.co_qualname
        source = sources.of(code.co_filename)[0]
        return source.locate((line or 1, column or 0), (end_line, end_column), function)[0]


class MissedCalls:
    """The missed calls of one cell, the first of each place.

    Attributes:
        expected: The ID of the frame whose current call of pandas is being recorded.
    """

    def __init__(self) -> None:
        self.expected: int | None = None
        self._new: list[MissedCall] = []
        self._noted: dict[tuple[int, int], MissedCall] = {}  # which keeps the code's ID in use

    def start(self) -> None:
        _set_events(sys.monitoring.events.PY_RETURN)
        _listeners.append(self)

    def stop(self) -> None:
        self.expected = None
        self._noted.clear()
        if self in _listeners:
            _listeners.remove(self)
            if not _listeners:
                _set_events(sys.monitoring.events.NO_EVENTS)

    def take(self) -> list[MissedCall]:
        """Return the calls since the last time. Other threads may be adding some."""
        return [self._new.pop(0) for _ in range(len(self._new))]

    def note(self, name: str, caller: FrameType, result: Any) -> None:
        key = id(caller.f_code), caller.f_lasti
        if id(caller) == self.expected or key in self._noted:
            return
        table: Any = getattr(result, "obj", None) if name in _GROUPINGS else result
        if not is_a(table, TABLES):
            return
        if name in CONVERSIONS and not copy_table(table, is_deep=False).isna().to_numpy().any():
            return  # it cannot have lost a value
        call = self._noted[key] = MissedCall(name, len(table), caller.f_code, caller.f_lasti)
        self._new.append(call)


def _on_return(code: CodeType, _: int, result: Any) -> None:
    caller = sys._getframe(1).f_back
    while caller is not None and caller.f_globals.get("__name__") == "pandas.util._decorators":
        caller = caller.f_back
    if caller is not None and not is_library(caller.f_code.co_filename):
        for listener in _listeners[-1:]:  # a watched kernel may be watching a script
            listener.note(code.co_name, caller, result)


def _set_events(events: int) -> None:
    for code in _codes():
        sys.monitoring.set_local_events(_tool(), code, events)


@cache
def _tool() -> int:
    tool = next((each for each in _TOOLS if sys.monitoring.get_tool(each) is None), None)
    if tool is None:
        raise RuntimeError("other libraries use the tools 3 and 4 of sys.monitoring")
    sys.monitoring.use_tool_id(tool, "vgd watch")
    sys.monitoring.register_callback(tool, sys.monitoring.events.PY_RETURN, _on_return)
    return tool


@cache
def _codes() -> list[CodeType]:
    # Decorated methods share the code of their wrapper, so they are unwrapped.
    members = (getattr(owner, name, None) for owner in (pd, *TABLES) for name in _WITH_FINDINGS)
    return [inspect.unwrap(each).__code__ for each in members if inspect.isfunction(each)]
