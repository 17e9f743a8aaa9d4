"""Turns the values of a cell's expressions into steps."""

import ast
import logging
import threading
import warnings
import weakref
from collections import ChainMap, defaultdict
from collections.abc import Hashable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial
from itertools import islice
from types import FunctionType
from typing import Any

import pandas as pd

from vgd_kernel.features.tables.watching.recording import cells, taps, values
from vgd_kernel.features.tables.watching.recording.files import OpenedFiles
from vgd_kernel.features.tables.watching.recording.frames import (
    Allowance,
    Context,
    Frame,
    Statement,
)
from vgd_kernel.features.tables.watching.recording.missed import MissedCalls
from vgd_kernel.features.tables.watching.recording.operations import (
    assignment_of,
    conversion_of,
    label_of,
    operation_of,
    part_of,
)
from vgd_kernel.features.tables.watching.recording.rewrite import Rewriter, Site
from vgd_kernel.features.tables.watching.recording.snapshots import (
    Snapshots,
    copy_table,
    has_same_cells,
    rows_token,
)
from vgd_kernel.features.tables.watching.recording.sources import Source, Sources
from vgd_kernel.features.tables.watching.recording.twins import Twin, Twins, function_of, method_of
from vgd_kernel.features.tables.watching.recording.values import ARRAYS, TABLES, Pending, is_a
from vgd_kernel.features.tables.watching.steps import (
    Call,
    Column,
    Conversion,
    FileUse,
    Operation,
    Place,
    Recording,
    Snapshot,
    Step,
    Table,
)
from vgd_kernel.services.inspection import MAX_BYTES

logger = logging.getLogger(__name__)

_MAX_PASSED_ITEMS = 100
_ITERATED = (Pending, values.OfPandas)

Names = ChainMap[str, Any]
"""The local and the global variables of a frame."""


@dataclass(frozen=True, slots=True)
class _Call:
    """The latest call that a function has been lent its twin for.

    Attributes:
        watched: The set of the calling statement that the site joins when the twin starts.
        piped: The table that ``pipe`` passes to it.
    """

    site: Site
    watched: set[Site]
    context: Context
    piped: Any


class Recorder:
    """Fills a `Recording`. Call `begin_cell`, `rewrite`, run the tree, and call `end_cell`."""

    def __init__(self) -> None:
        self.recording = Recording(MAX_BYTES, stop=self.stop)
        self._objects = values.Objects()
        self._snapshots = Snapshots(self.recording, self._drop)
        self._opened = OpenedFiles()
        self._sources = Sources(self.recording.folder)
        self._missed = MissedCalls()
        self._missed_places: set[Place] = set()
        self._twins = Twins(self._sources, partial(taps.register, self))
        self._loan: tuple[FunctionType, Twin] | None = None
        self._calls: dict[Site, _Call] = {}  # by the site of the function's body
        self._allowances: dict[Site, Allowance] = defaultdict(Allowance)
        self._nodes: dict[Hashable, str] = {}  # those of the steps in loops
        self._thread = 0
        self._is_busy = False
        self._frames: dict[int, Frame] = {}
        self._frame = Frame(0)
        self._rows: weakref.WeakKeyDictionary[Step, object] = weakref.WeakKeyDictionary()
        self._statement = Statement()
        self._cell: str | None = None
        self._retired: list[Step] = []
        # The assignments that a further one would join, if it is in the same call and loops.
        self._growing: tuple[Step, Context] | None = None

    @contextmanager
    def guard(self) -> Iterator[None]:
        """End the recording, and not the user's code, if the recorder fails."""
        was_busy, self._is_busy = self._is_busy, True
        try:
            yield
        except Exception as error:
            logger.debug("The recorder has failed.", exc_info=True)
            self.recording.fault = self.recording.fault or f"{type(error).__name__}: {error}"
            self.recording.stop()
        finally:
            self._is_busy = was_busy

    def is_ready(self) -> bool:
        """Tell whether to record a tap. A finalizer may run one while another is being recorded."""
        return threading.get_ident() == self._thread and not self._is_busy

    def stop(self) -> None:
        if self.recording.is_active:
            self.recording.is_active = False
            self._objects.clear()
            self.end_cell()

    def begin_cell(self, cell: str, text: str) -> None:
        self._cell, self._thread = cell, threading.get_ident()
        self._retired = cells.retire(self.recording, cell)
        self.recording.cells[cell] = []
        self.recording.cell_files[cell] = []
        self.recording.sources[cell] = text
        self._sources.begin_cell(cell)
        self._opened.start()
        self._missed.start()

    def rewrite(self, tree: ast.Module, source: Source) -> None:
        # A magic in a loop or a function may run many times, and is not watched.
        sites = (each.site for frame in self._frames.values() for each in frame.statements)
        if not any(site and (site.kind == "loop" or site.place.function) for site in sites):
            self._sources.add(source)
            Rewriter(source, partial(taps.register, self)).rewrite(tree)

    def end_cell(self) -> None:
        taps.release(self)
        self._opened.stop()
        self._missed.stop()
        self._take_back()
        self._twins.clear()
        self._calls.clear()
        self._allowances.clear()
        self._nodes.clear()
        self._frames.clear()
        self._frame, self._statement = Frame(0), Statement()
        self._growing = None
        with self.guard():
            if self._cell is not None:
                self._take_files()
                self._add_missed()
                self._missed_places.clear()
                cells.link_previous(self.recording.cells[self._cell], self._retired)
            self._cell, self._retired = None, []
            with _without_warnings():
                for listener in list(self.recording.on_change):
                    listener()

    def resume(self, frame_id: int, site: Site) -> bool:
        """Note that a frame is running again, and return whether it is recorded."""
        self._take_back()
        self._missed.expected = None
        self._add_missed()
        frame = self._frames.get(frame_id)
        if frame is None and site.place.function and site.kind != "body":
            return False  # a generator that another thread has started
        self._frame = frame or Frame(frame_id)
        self._statement = self._frame.statements[-1] if self._frame.statements else Statement()
        return True

    def enter(self, site: Site, names: Names) -> None:
        """Begin a statement or the body of a function."""
        self._take_files()  # those of a `with` line, or of a statement that has failed
        if site.kind == "body":
            self._begin_call(site, names)
        self._frames[self._frame.id] = self._frame
        statement = self._statement = Statement(site)
        self._frame.statements.append(statement)
        statement.stores_in_table = site.root == "" or is_a(names.get(site.root or ""), TABLES)
        if site.kind in ("assignment", "loop"):  # its variables are read without a tap
            self._use(site, map(names.get, site.read_names), names)

    def leave(self, site: Site, names: Names, *, has_failed: bool) -> None:
        """End a statement or the body of a function."""
        statements = self._frame.statements
        if self._statement.site is not site:
            return  # it began in another thread
        if site.kind != "body":
            self._finish(site, names, has_failed=has_failed)
        statements.pop()
        self._statement = Statement()  # its operands may keep an array alive
        if not statements:
            self._frames.pop(self._frame.id, None)

    def turn(self, loop: Site, names: Names) -> bool:
        """Begin a turn of a loop or a comprehension, and return whether to watch it."""
        statement = self._statement
        statement.compared.clear()
        statement.nodes.clear()
        self._snapshots.separate()  # it may iterate over an array of the table that it changes
        if not self._take_turn(loop):
            uses = list(statement.uses)  # the tables of its own turns are not its inputs
            self._use(loop, map(names.get, loop.read_names), names)
            statement.uses = uses
            return False
        statement.turns[loop] = statement.turns.get(loop, 0) + 1
        if loop.receiver is not None:
            items = [names.get(name) for name in loop.item_names]
            self._add_items(loop.receiver, statement.turns[loop], items)
        return True

    def _add_items(self, header: Site, turn: int, items: list[Any]) -> None:
        """Record the new tables that a loop has put into its variables."""
        operation = part_of(self._statement.operands.get(header), turn)
        for value in values.contents(items):
            if is_a(value, TABLES) and self._objects.get(value) is None:
                if operation is not None:
                    self._add(header, operation, value)
                elif is_a(value, pd.Series):  # a row or a column
                    self._objects.set(value, Column(None))

    def _take_turn(self, site: Site) -> bool:
        assert self._cell is not None
        return self._allowances[site].take_turn(len(self.recording.cells[self._cell]))

    def _is_watched(self, loop: Site) -> bool:
        return loop.has_turns and not self._allowances[loop].is_spent

    def _finish(self, site: Site, names: Names, *, has_failed: bool) -> None:
        """Record what a statement has changed, and which variables hold its steps."""
        statement = self._statement
        statement.turns.clear()
        for _, target in () if has_failed else site.args:
            self._assign(site, target)
        if site.kind == "loop":
            statement.unwatched = site, Operation("loop")
            if not self._is_watched(site):
                self._adopt(*statement.unwatched, map(names.get, site.result_names))
        # Without a call, a table was changed through a view or by an operator such as +=.
        cause, operation = statement.unwatched or (site, Operation("assignment"))
        for step, reference in list(statement.tables.items()):
            table = reference()
            if (
                table is not None
                and self._objects.get(table) is step
                and self._differs(table, step)
            ):
                self._add(cause, replace(operation, receiver=step, is_in_place=True), table)
        self._name_steps(site, names)
        self._take_files()
        self._snapshots.separate()
        self._snapshots.limit()

    def see(self, site: Site, value: Any, names: Names) -> None:
        """Record the value of an expression."""
        self._record(site, value, names)
        if site.call is not None:
            self._prepare(site.call, site, value)

    def _prepare(self, call: Site, operand: Site, value: Any) -> None:
        """Note an operand of a call. After the last one, lend the function its twin.

        Any earlier, an argument such as ``pool.map(f, items)`` would get hold of the twin.
        """
        callees, calls_pandas = self._statement.callees, self._calls_pandas(call)
        if calls_pandas:
            if call.name == "pipe" and call.args[:1] == [("", operand)]:
                callees[call] = function_of(value)
        elif operand is call.receiver:
            callee = method_of(value, call.name, call.place.function) if call.name else value
            callees[call] = function_of(callee)
        is_unpacked = ("*", operand) in call.args or ("**", operand) in call.args
        if is_unpacked and type(value) not in (list, tuple, dict):
            callees.pop(call, None)  # unpacking it runs code
        if operand.is_last:
            self._missed.expected = self._frame.id if calls_pandas else None
            if function := callees.pop(call, None):
                self._lend(function, call)

    def _lend(self, function: FunctionType, call: Site) -> None:
        twin = self._twins.of(function.__code__)
        if twin is None or not self._take_turn(twin.site):
            return
        number = self._allowances[twin.site].turn_count
        context = self._frame.context().in_call(call, twin.site, number)
        receiver = self._receiver_of(call)
        self._calls[twin.site] = _Call(call, self._statement.watched, context, receiver)
        self._loan = function, twin
        function.__code__ = twin.code

    def _take_back(self) -> None:
        """End a loan at the next tap: the twin's first, or the caller's if it has not started."""
        if self._loan is not None:
            function, twin = self._loan
            if function.__code__ is twin.code:
                function.__code__ = twin.original
            self._loan = None

    def _begin_call(self, body: Site, names: Names) -> None:
        call = self._calls[body]
        call.watched.add(call.site)
        self._frame = Frame(self._frame.id, call.context)
        self._snapshots.separate()  # an argument may be an array of another one
        if not isinstance(call.piped, Step | Column):
            return
        for step in values.steps_in(call.piped):  # `pipe` passes a shallow copy of its table
            for value in values.contents(list(names.maps[0].values())):
                is_copy = is_a(value, TABLES) and rows_token(value) is self._rows.get(step)
                if is_copy and self._objects.get(value) is None:
                    self._objects.set(value, call.piped)
                    self._growing = None  # its step has two tables now

    def _receiver_of(self, call: Site) -> Any:
        return None if call.receiver is None else self._statement.operands.get(call.receiver)

    def _calls_pandas(self, call: Site) -> bool:
        return values.is_of_pandas(self._receiver_of(call))

    def _record(self, site: Site, value: Any, names: Names) -> None:
        operands = self._statement.operands
        if site.receiver is not None and operands.get(site.receiver) is values.ANSWER:
            operands[site] = values.ANSWER
            if is_a(value, TABLES) or values.is_intermediate(value):
                self._objects.set(value, values.ANSWER)
            return
        operation = operation_of(site, operands)
        if site.kind == "loop":
            self._statement.turns.pop(site, None)
            if self._is_watched(site):
                self._statement.watched.add(site)
            else:
                self._use(site, map(names.get, site.read_names), names, is_late=True)
        if operation is not None:
            self._result(site, operation, value)
            if type(value) is enumerate and is_a(next(iter(operation.args), None), _ITERATED):
                operands[site] = operation.args[0]  # a loop gets the same groups or chunks
                return
        if is_a(value, ARRAYS) and site.is_changed:
            self._snapshots.expose(value)
            self._snapshots.separate()
        if callable(value):
            self._use(site, [value], names)
        if site.is_receiver and is_a(value, (list, tuple, dict)):
            recorded = values.describe(value)  # only the item that is taken from it is used
        elif site.call and not self._calls_pandas(site.call) and is_a(value, (list, set, dict)):
            # No rule needs a copy, and a loop may pass the growing list of its tables.
            known = map(self._objects.get, islice(values.contents(value), _MAX_PASSED_ITEMS))
            self._statement.uses += ((site.place, step) for step in values.steps_in(list(known)))
            recorded = values.describe(value)
        else:
            recorded = values.capture(value, partial(self._known, site))
        operands[site] = recorded

    def _result(self, site: Site, operation: Operation, value: Any) -> None:
        receiver = operation.receiver
        if operation.kind in ("call", "loop"):
            self._statement.unwatched = site, Operation(operation.kind, operation.name)
            self._statement.compared.clear()
        elif isinstance(receiver, Step) and not operation.pending:
            self._effect(site, operation, receiver, value)
        elif value is None and operation.name.startswith("to_"):
            self._take_files(replace(operation, kind="write"))
        known = self._objects.get(value)
        if site in self._statement.watched:
            self._statement.watched.remove(site)
            if any(isinstance(self._objects.get(each), Step) for each in values.contents(value)):
                self._claim(site.place, operation)  # the steps inside have used its tables
            if isinstance(known, Column | Pending):
                return
        if not is_a(value, TABLES):
            if receiver is not None and values.is_intermediate(value):
                self._objects.set(value, Pending(receiver, (*operation.pending, _call(operation))))
            elif operation.kind in ("function", "call", "loop"):
                self._adopt(site, operation, [value])
        elif not isinstance(known, Step):
            self._table(site, operation, value)
        elif operation.kind == "call" and self._differs(value, known):
            self._add(site, operation, value)

    def _effect(self, site: Site, operation: Operation, receiver: Step, value: Any) -> None:
        """Record a method that has changed or written its table."""
        reference = self._statement.tables.get(receiver)
        table = None if reference is None else reference()
        if operation.kind != "method":
            return
        if operation.name.startswith("to_") and (value is None or operation.name == "to_sql"):
            written = receiver.table if table is None else table
            self._add(site, replace(operation, kind="write"), written, like=receiver)
        elif table is not None:
            may_change = value is None or operation.name == "pop"
            is_in_place = operation.kwargs.get("inplace") is True
            if is_in_place or (may_change and self._differs(table, receiver)):
                self._add(site, replace(operation, is_in_place=True), table)

    def _table(self, site: Site, operation: Operation, table: Table) -> None:
        """Record a new table as a step, or as a column if it is not a result in itself."""
        operands = (operation.receiver, *operation.args, *operation.kwargs.values())
        token = rows_token(table)
        origin = next((s for s in values.steps_in(operands) if self._rows.get(s) is token), None)
        if (conversion := conversion_of(site, operation, table)) is not None:
            self._statement.uses.append((site.place, conversion))
        is_series = is_a(table, pd.Series)
        if origin is not None:
            continues_result = any(each is origin for each in operands) and origin.is_series
            is_step = not self._is_formula(site) and (not is_series or continues_result)
        elif self._is_formula(site):
            is_step = not is_series or operation.kind == "method"
        else:
            is_step = not is_series or operation.kind != "attribute"
        if is_step:
            self._add(site, operation, table)
            return
        first = next((each for each in operands if isinstance(each, Column)), Column(None))
        calls = values.without_data((*first.calls, *operation.pending, _call(operation)))
        uses = (use for place, use in self._statement.uses if _is_within(place, site.place))
        conversions = tuple(dict.fromkeys(use for use in uses if isinstance(use, Conversion)))
        self._objects.set(table, Column(origin, None, calls, conversions))

    def _is_formula(self, site: Site) -> bool:
        return site.role == "formula" or (site.role == "stored" and self._statement.stores_in_table)

    def _known(self, site: Site, value: Any) -> values.Known | None:
        """Return the recorded form of a table or a pending object, and note that it is used."""
        statement = self._statement
        if is_a(value, ARRAYS):
            self._snapshots.expose(value)
        known = self._objects.get(value)
        if isinstance(known, Step):
            known = self._current(site, value, known)
        elif isinstance(known, Column):
            if known.step is not None and self._rows.get(known.step) is not rows_token(value):
                known = Column(None)  # its rows were changed in place
            statement.uses.extend((site.place, each) for each in known.conversions)
        elif known is None and is_a(value, pd.Series) and self._is_formula(site):
            known = Column(None)
        elif known is None and is_a(value, TABLES):
            known = self._current(site, value, self._add(site, Operation("unseen"), value))
        if isinstance(known, Column) and not site.is_changed:
            known = replace(known, values=copy_table(value, is_deep=False))
        statement.uses.extend((site.place, step) for step in values.steps_in(known))
        return known

    def _current(self, site: Site, table: Table, step: Step) -> Step:
        """Return a table's step, which is a new one if unwatched code has changed the table."""
        if step not in self._statement.compared and self._differs(table, step):
            step = self._add(site, Operation("unseen", receiver=step, is_in_place=True), table)
        elif step.table is None and step not in self._statement.compared:
            self._snapshots.take(step, table)
        if self._statement.takes_arrays:
            self._snapshots.separate(table)
        self._statement.compared.add(step)
        self._statement.tables[step] = weakref.ref(table)
        return step

    def _differs(self, table: Table, step: Step) -> bool:
        if step.table is None:
            return rows_token(table) is not self._rows[step] or _columns(table) != step.columns
        if rows_token(table) is not self._rows[step] and not table.index.equals(step.table.index):
            return True
        return not has_same_cells(table, step.table)

    def _use(self, site: Site, used: Iterable[Any], names: Names, *, is_late: bool = False) -> None:
        """Note the tables that unwatched code can reach, before it runs or, if late, after it."""
        visited: set[int] = set()
        reached = [value for each in used for value in values.reachable(each, names, visited)]
        if not is_late and values.may_take_arrays(site.attributes, reached, names):
            self._statement.takes_arrays = True
            earlier = (reference() for reference in self._statement.tables.values())
            self._snapshots.separate(*(each for each in earlier if each is not None))
        for value in reached:
            known = self._objects.get(value)
            if isinstance(known, Step) and not is_late:
                known = self._current(site, value, known)
            self._statement.uses.extend((site.place, step) for step in values.steps_in(known))

    def _adopt(self, site: Site, operation: Operation, results: Iterable[Any]) -> None:
        """Record the new tables among the results of one loop or call, which are one node."""
        for result in results:
            for value in values.contents(result):
                if is_a(value, ARRAYS):
                    self._snapshots.expose(value)
                elif is_a(value, pd.DataFrame) and self._objects.get(value) is None:
                    self._add(site, operation, value)

    def _assign(self, statement: Site, target: Site) -> None:
        receiver, call = assignment_of(target, self._statement.operands)
        reference = self._statement.tables.get(receiver) if receiver is not None else None
        table = None if reference is None else reference()
        if table is None or not isinstance(step := self._objects.get(table), Step):
            return
        operation = Operation("assignment", receiver=step, is_in_place=True, assignments=(call,))
        keeps_rows = rows_token(table) is self._rows[step]
        is_earlier = statement.place.line < step.place.line  # in the next turn of a loop
        context = replace(self._frame.context(), turn=())
        if (step, context) == self._growing and keeps_rows and not is_earlier:
            self._grow(step, statement, operation, table)
        else:
            step = self._add(statement, operation, table)
            self._growing = (step, context) if keeps_rows else None

    def _grow(self, step: Step, site: Site, operation: Operation, table: Table) -> None:
        """Add an assignment to the step of those just before it."""
        inputs, conversions = self._claim(site.place, operation)
        first = step.inputs[0]  # it has the same rows, and a step cannot be its own input
        conversions = tuple(replace(c, step=first) if c.step is step else c for c in conversions)
        step.operation = replace(
            step.operation,
            assignments=step.operation.assignments + values.without_data(operation.assignments),
            conversions=step.operation.conversions + conversions,
        )
        step.inputs = tuple(dict.fromkeys(s for s in step.inputs + inputs if s is not step))
        if not _is_within(site.place, step.place):
            end = site.place
            step.place = replace(step.place, end_line=end.end_line, end_column=end.end_column)
            step.code += f"\n{site.code}"
        step.columns = _columns(table)
        self._snapshots.take(step, table)

    def _add(
        self,
        site: Site,
        operation: Operation,
        table: Table | None,
        *,
        like: Step | None = None,
    ) -> Step:
        """Record a step. One that is ``like`` another leaves the table with that one."""
        assert self._cell is not None
        statement, steps = self._statement, self.recording.cells[self._cell]
        conversions: tuple[Conversion, ...] = ()
        if operation.kind == "unseen":
            inputs = tuple(values.steps_in(operation.receiver))
        else:
            inputs, conversions = self._claim(site.place, operation)
        is_repeatable = operation.kind in ("function", "method", "subscript", "operator")
        keep = values.with_own_memory if is_repeatable and inputs else values.without_data
        operation = replace(keep(operation), conversions=conversions)
        place, code = label_of(site, inputs)
        id = f"{self._cell}:{len(steps) + 1}"
        step = Step(id, place, code, operation, inputs, 0, (), Snapshot(None))
        siblings = [] if operation.kind == "assignment" else statement.nodes.setdefault(site, [])
        siblings.append(step)
        context = self._frame.context()
        step.node, step.turn = siblings[0].id, context.turn
        if step.turn:
            step.node = self._nodes.setdefault((context.calls, site), f"{id}*")
        if operation.kind != "unseen":  # the first table of a node has claimed its inputs
            own = tuple(each for each in inputs if each not in siblings)
            step.inputs = tuple(dict.fromkeys(own + siblings[0].inputs))
        for owner in context.owners:
            self._allowances[owner].count_table()
        step.files = self._take_files(operation)
        if table is not None:
            step.row_count, step.columns = len(table), _columns(table)
            step.is_series = is_a(table, pd.Series)
            self._rows[step] = rows_token(table)
            self._snapshots.take(step, table, values.data_in(operation))
        elif like is not None:
            step.row_count, step.columns = like.row_count, like.columns
        if like is None:
            self._objects.set(table, step)
            statement.compared.add(step)
        steps.append(step)
        self._growing = None
        return step

    def _add_missed(self) -> None:
        for call in self._missed.take():
            assert self._cell is not None
            steps, place = self.recording.cells[self._cell], call.place(self._sources)
            if place not in self._missed_places:
                self._missed_places.add(place)
                id, code = f"{self._cell}:{len(steps) + 1}", f"{call.name}(…)"
                operation = Operation("missed", call.name)
                steps.append(
                    Step(id, place, code, operation, (), call.row_count, (), Snapshot(None), id)
                )

    def _claim(
        self, place: Place, operation: Operation
    ) -> tuple[tuple[Step, ...], tuple[Conversion, ...]]:
        """Return an operation's inputs and conversions, which no later step will have."""
        statement = self._statement
        inner = [use for at, use in statement.uses if _is_within(at, place)]
        statement.uses = [(at, use) for at, use in statement.uses if not _is_within(at, place)]
        operands = (operation.receiver, *operation.args, *operation.kwargs.values())
        direct = [step for operand in operands for step in values.steps_in(operand)]
        uses = dict.fromkeys([*direct, *inner])
        return (
            tuple(use for use in uses if isinstance(use, Step)),
            tuple(use for use in uses if isinstance(use, Conversion)),
        )

    def _name_steps(self, site: Site, names: Names) -> None:
        if site.place.function:
            for name in site.names:
                if isinstance(step := self._objects.get(names.get(name)), Step):
                    self.recording.local_variables[name, self._frame.start.calls] = step
                    step.variable = step.variable or name
            return
        variables = dict(self.recording.variables)
        for name in (*site.names, *list(variables)):
            step = self._objects.get(names.get(name))
            if isinstance(step, Step):
                variables[name] = step
                step.variable = step.variable or name
            else:
                variables.pop(name, None)
        self.recording.variables = variables

    def _take_files(self, operation: Operation | None = None) -> tuple[FileUse, ...]:
        assert self._cell is not None
        files = self._opened.take(operation)
        self.recording.cell_files[self._cell].extend(files)
        return files

    def _drop(self, step: Step) -> None:
        self._growing = None  # a listener may remember what it has found
        with _without_warnings():
            for listener in list(self.recording.on_drop) if step.table is not None else ():
                listener(step)
        step.operation = values.without_data(step.operation)


@contextmanager
def _without_warnings() -> Iterator[None]:
    """Unlike `warnings.catch_warnings`, do not make Python repeat those that it has shown."""
    filters = warnings.filters
    warnings.filters = [("ignore", None, Warning, None, 0)]
    try:
        yield
    finally:
        warnings.filters = filters


def _call(operation: Operation) -> Call:
    return Call(operation.kind, operation.name, operation.args, operation.kwargs)


def _columns(table: Table) -> tuple[str, ...]:
    if isinstance(table, pd.Series):
        return () if table.name is None else (str(table.name),)
    return tuple(map(str, table.columns))


def _is_within(inner: Place, outer: Place) -> bool:
    starts_inside = (inner.line, inner.column) >= (outer.line, outer.column)
    return starts_inside and (inner.end_line, inner.end_column) <= (
        outer.end_line,
        outer.end_column,
    )
