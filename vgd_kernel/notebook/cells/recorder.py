"""Records the calls by which a notebook's cells build a flow, and the changes that each one makes.

Only the outermost call counts: ``a >> b`` is one call, although it uses `Flow.connect`. A change
that no cell's code causes, such as one from the canvas, is not recorded.
"""

from __future__ import annotations

import datetime
import sys
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import field
from functools import wraps
from pathlib import Path, PurePath
from types import CodeType, FrameType, ModuleType
from typing import TYPE_CHECKING, Any, cast

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model import Node
from vgd_kernel.model.flow import Change, Entry
from vgd_kernel.notebook.drawn import notebook
from vgd_kernel.toolkit.builder.symbols import NodeId, Symbol

if TYPE_CHECKING:
    from vgd_kernel.notebook.base_flow import BaseFlow


UNKNOWN = object()
"""Stands for the value of a variable that only the user's code can compute with."""

_CONSTANTS = (str, bytes, int, float, type(None), PurePath, datetime.timedelta, Symbol, ModuleType)
_MAX_ITEMS = 1000
"""A longer collection is data, whose value is not copied for a variable."""


@dataclass(frozen=True, slots=True)
class Data:
    """Replaces data that was added to a flow, so that the record does not keep it in memory."""

    variable: str
    columns = ()  # node methods recognize a table by it


@dataclass(slots=True, eq=False)
class Call:
    """A call that builds a flow, as it ran or as the canvas wrote it.

    Attributes:
        method: Its name. ``>>`` and ``[]`` are operators, and ``apply`` is any other change.
        type: The node type, for a node method.
        node: The live ID of the entry that it returned.
        receiver: The flow, node or gathered nodes that it was called on.
        args: A copy of its positional arguments.
        kwargs: A copy of its keyword arguments.
        changes: What it did to the flow.
        instruction: The code of the cell's statement and the offset of the running instruction.
        site: The same for the user's code that made the call, which may be in a function.
        is_direct: The statement made the call itself, not a function that it called.
        is_opaque: The call must be replayed from its arguments, not from the cell's text.
        is_literal: The call must be replayed from its changes.
        known: The values of variables, and of expressions that cannot be evaluated again.
        file: The flow file whose entries it loaded.
    """

    method: str
    type: str = ""
    node: str = ""
    receiver: Any = None
    args: Sequence[Any] = ()
    kwargs: Mapping[str, Any] = field(default_factory=dict)
    changes: list[Change] = field(default_factory=list)
    instruction: tuple[CodeType, int] | None = None
    site: tuple[CodeType, int] | None = None
    is_direct: bool = False
    is_opaque: bool = False
    is_literal: bool = False
    known: Mapping[str, Any] = field(default_factory=dict)
    file: Path | None = None


@dataclass(slots=True, eq=False)
class Execution:
    """What one execution of a cell did to a flow. Committed canvas edits count as executed.

    Attributes:
        cell: The execution.
        changes: Its changes to the flow, with live IDs.
        calls: Its building calls when it ran.
    """

    cell: notebook.Cell
    source: str
    changes: list[Change] = field(default_factory=list)
    calls: list[Call] = field(default_factory=list)

    @property
    def cell_id(self) -> str:
        """The cell's ID, or the execution's if the front end sends none."""
        return self.cell.id or self.cell.execution


class _Thread(threading.local):
    def __init__(self) -> None:
        self.is_paused = False
        self.call: Call | None = None
        self.stand_ins: dict[int, Any] = {}


class Recorder:
    """The record of one flow.

    Attributes:
        executions: The executions that used the flow, oldest first.
    """

    def __init__(self, flow: BaseFlow) -> None:
        self.flow = flow
        self.executions: list[Execution] = []
        self.namespace: dict[str, Any] = {}
        self._thread = _Thread()
        self._names: tuple[CodeType | None, dict[str, Any]] = None, {}

    def __reduce__(self) -> tuple[Any, ...]:
        """Leave the record out of a copy of the flow, which no cell built."""
        return type(None), ()

    @contextmanager
    def unrecorded(self) -> Iterator[None]:
        """Pause recording in a block whose changes a cell causes but its code does not describe."""
        before, self._thread.is_paused = self._thread.is_paused, True
        try:
            yield
        finally:
            self._thread.is_paused = before

    @property
    def _is_paused(self) -> bool:
        tracker = self.flow._edit_mode.tracker
        return self._thread.is_paused or (tracker is not None and tracker.is_drawing)

    def record(self, call: Call, function: Callable[[], Any]) -> Any:
        """Carry out a building call, and return its result."""
        thread = self._thread
        execution = None if thread.call or self._is_paused else self._locate(call)
        if execution is None:
            return function()
        thread.call, call.is_literal = call, True  # unless it succeeds
        try:
            result = function()
            call.node = result if isinstance(result, str) else getattr(result, "id", "")
            call.is_literal = call.method == "apply"
            return result
        finally:
            if call.method == "replace":
                other: Any = next(iter(call.args), None)
                call.file = other.source_file() if getattr(other, "_loaded", None) else None
                call.args, call.kwargs = [list(self.flow)], {}
            else:
                call.args, call.kwargs = self._copy(call.args), self._copy(call.kwargs)
            thread.call, thread.stand_ins = None, {}
            if call.changes or not call.is_literal:
                execution.calls.append(call)
                execution.changes += call.changes
                if execution not in self.executions:
                    self.executions.append(execution)

    def changed(self, change: Change) -> None:
        """Record a change that was just applied."""
        if self._thread.call is None:
            self.record(Call("apply"), lambda: self._note(change))
        else:
            self._note(change)

    def _note(self, change: Change) -> None:
        if self._thread.call is not None and not self._is_paused:
            if change.kind != "remove":  # the flow's copy, because the caller may reuse its own
                entry = self.flow.entry(change.id)
                after = {key: entry[key] for key in change.after}
                change = Change(change.kind, change.id, change.before, after, change.index)
            self._thread.call.changes.append(change)

    def created(self) -> None:
        """Record the creation of the flow, with the entries that it starts with."""
        changes = [Change("add", entry["id"], {}, entry) for entry in self.flow]
        self.record(Call("apply" if changes else "Flow", changes=changes), lambda: None)

    def loaded(self, file: Path | None) -> None:
        """Record that the last call took the flow's entries from a file."""
        if self.executions and self.executions[-1].calls[-1].method == "replace":
            self.executions[-1].calls[-1].file = file

    def converted(self, value: object, result: Entry | Data) -> None:
        """Record the node entry or data placeholder that an argument was converted to."""
        if self._thread.call is not None:
            self._thread.stand_ins[id(value)] = (
                result if isinstance(result, Data) else function_for(result)
            )

    def is_spelled_out(self, key: str) -> bool:
        """Return whether the running call is ``flow["key"]`` with this literal, in a cell."""
        call = self._thread.call
        is_lookup = call is not None and call.method == "[]" and call.is_direct
        return bool(
            is_lookup and call and call.instruction and key in call.instruction[0].co_consts
        )

    def _locate(self, call: Call) -> Execution | None:
        """Note the statement that makes a call, and return its execution; None outside of cells."""
        if (cell := notebook.running_cell()) is None:
            return None
        frame, caller = _frames(cell.source)
        if frame is None or caller is None:
            return None
        call.site, call.is_direct = (caller.f_code, caller.f_lasti), caller is frame
        call.instruction, self.namespace = (frame.f_code, frame.f_lasti), frame.f_globals
        if self._names[0] is not frame.f_code:
            names = [name for name in frame.f_code.co_names if name in frame.f_globals]
            self._names = frame.f_code, {name: self._plain(frame.f_globals[name]) for name in names}
        call.known = self._names[1]
        own = (each for each in reversed(self.executions) if each.cell.execution == cell.execution)
        return next(own, None) or Execution(cell, cell.source)

    def _copy(self, value: Any) -> Any:
        if id(value) in self._thread.stand_ins:
            return self._thread.stand_ins[id(value)]
        if type(value) in (list, tuple):
            return type(value)(map(self._copy, value))
        if type(value) is dict:
            return {key: self._copy(item) for key, item in value.items()}
        return value

    def _plain(self, value: Any, depth: int = 8) -> Any:
        """Return a copy of a variable's value if computing with it runs none of the user's code."""
        if type(value) in (list, tuple, dict) and depth and len(value) <= _MAX_ITEMS:
            is_dict = type(value) is dict
            items = [self._plain(each, depth - 1) for each in (value.items() if is_dict else value)]
            return UNKNOWN if any(each is UNKNOWN for each in items) else type(value)(items)
        is_type = isinstance(value, type) and issubclass(value, Node | datetime.timedelta)
        return value if is_type or value is self.flow or isinstance(value, _CONSTANTS) else UNKNOWN


def function_for(fields: Entry) -> Callable[[], None]:
    """Return a function that a replay adds as a node with these fields; see `fields_of`."""

    def function() -> None: ...

    vars(function)["node_fields"] = fields
    return function


def fields_of(function: object) -> Entry | None:
    """Return the node fields of a result of `function_for`, and None for any other value."""
    return vars(function).get("node_fields") if type(function) is type(fields_of) else None


def _frames(source: str) -> tuple[FrameType | None, FrameType | None]:
    """Return the frame of the cell's running statement, and the innermost one that is not ours."""
    namespace = getattr(notebook.notebook_shell(), "user_global_ns", None)
    # A cell magic runs its body in a frame of its own.
    takes_innermost = namespace is None or source.lstrip().startswith("%%")
    frame: FrameType | None = sys._getframe(1)
    statement = caller = None
    while frame is not None:
        if caller is None and not str(frame.f_globals.get("__name__")).startswith("vgd_kernel."):
            caller = frame
        # IPython 7.34, which Colab has, names a statement by its line
        is_statement = frame.f_code.co_name.startswith(("<module>", "<cell line:"))
        if is_statement and (namespace is None or frame.f_globals is namespace):
            statement = frame
            if takes_innermost:
                break
        frame = frame.f_back
    return statement, caller


def recorded[MethodT: Callable[..., Any]](method: MethodT) -> MethodT:
    """Record the calls of a method of a flow or a node."""
    name = {"__rshift__": ">>", "__getitem__": "[]"}.get(method.__name__, method.__name__)

    @wraps(method)
    def wrapper(self: Any, /, *args: Any, **kwargs: Any) -> Any:
        program = (self.flow if isinstance(self, NodeId) else self)._program  # type: ignore[attr-defined]  # a NodeRef
        if program is None:
            return method(self, *args, **kwargs)
        call = Call(name, receiver=self, args=args, kwargs=kwargs)
        return program.record(call, lambda: method(self, *args, **kwargs))

    return cast("MethodT", wrapper)
