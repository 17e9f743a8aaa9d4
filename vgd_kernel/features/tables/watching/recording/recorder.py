"""Turns the values of a cell's expressions into steps."""

import ast
import logging
import warnings
import weakref
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from functools import partial
from types import FrameType
from typing import Any

import pandas as pd

from vgd_kernel.features.tables.watching.recording import cells, taps, values
from vgd_kernel.features.tables.watching.recording.files import OpenedFiles
from vgd_kernel.features.tables.watching.recording.missed import MissedCalls
from vgd_kernel.features.tables.watching.recording.operations import (
    assignment_of,
    conversion_of,
    label_of,
    operation_of,
)
from vgd_kernel.features.tables.watching.recording.rewrite import Rewriter, Site
from vgd_kernel.features.tables.watching.recording.snapshots import (
    Snapshots,
    copy_table,
    has_same_cells,
    rows_token,
)
from vgd_kernel.features.tables.watching.recording.sources import Source, Sources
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

Names = Mapping[str, Any]


@dataclass
class _Statement:
    """The state of the running statement.

    Attributes:
        operands: The recorded values that wait for the expression around them.
        uses: The steps and conversions that no step has taken as its own yet, and where they were.
        tables: The tables that it has used, and may change.
        compared: The steps that are known to be equal to their tables.
        nodes: The first step of each site.
        takes_arrays: Whether its unwatched code may take the arrays of its tables.
        unwatched: Its last loop or call, which is taken for the cause of changes to its tables.
    """

    operands: dict[Site, Any] = field(default_factory=dict)
    uses: list[tuple[Place, Step | Conversion]] = field(default_factory=list)
    tables: dict[Step, weakref.ref[Table]] = field(default_factory=dict)
    compared: set[Step] = field(default_factory=set)
    nodes: dict[Site, Step] = field(default_factory=dict)
    stores_in_table: bool = False
    unwatched: tuple[Site, Operation] | None = None
    takes_arrays: bool = False
    is_loop: bool = False


class Recorder:
    """Fills a `Recording`. Call `begin_cell`, `rewrite`, run the tree, and call `end_cell`."""

    def __init__(self) -> None:
        self.recording = Recording(MAX_BYTES, stop=self.stop)
        self._objects = values.Objects()
        self._snapshots = Snapshots(self.recording, self._drop)
        self._opened = OpenedFiles()
        self._sources = Sources()
        self._missed = MissedCalls()
        self._missed_places: set[Place] = set()
        self._frame_id = 0
        self._rows: weakref.WeakKeyDictionary[Step, object] = weakref.WeakKeyDictionary()
        self._statement = _Statement()
        self._cell: str | None = None
        self._retired: list[Step] = []
        self._growing: Step | None = None  # the assignments that a further one would join

    @contextmanager
    def guard(self) -> Iterator[None]:
        """End the recording, and not the user's code, if the recorder fails."""
        try:
            yield
        except Exception as error:
            logger.debug("The recorder has failed.", exc_info=True)
            self.recording.fault = self.recording.fault or f"{type(error).__name__}: {error}"
            self.recording.stop()

    def stop(self) -> None:
        if self.recording.is_active:
            self.recording.is_active = False
            self._objects.clear()
            self.end_cell()

    def begin_cell(self, cell: str, text: str) -> None:
        self._cell = cell
        self._retired = cells.retire(self.recording, cell)
        self.recording.cells[cell] = []
        self.recording.cell_files[cell] = []
        self.recording.sources[cell] = text
        self._sources.begin_cell(cell)
        self._opened.start()
        self._missed.start()

    def rewrite(self, tree: ast.Module, source: Source) -> None:
        if not self._statement.is_loop:  # a magic in a loop's body belongs to the loop
            self._sources.add(source)
            Rewriter(source, partial(taps.register, self)).rewrite(tree)

    def end_cell(self) -> None:
        taps.release(self)
        self._opened.stop()
        self._missed.stop()
        self._statement = _Statement()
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

    def resume(self, frame: FrameType) -> None:
        """Note that a frame of watched code is running again."""
        self._frame_id = id(frame)
        self._missed.expected = None
        self._add_missed()

    def enter(self, site: Site, names: Names) -> None:
        """Begin a statement."""
        self._take_files()  # those of a `with` line, or of a statement that has failed
        statement = self._statement = _Statement(is_loop=site.kind == "loop")
        statement.stores_in_table = site.root == "" or is_a(names.get(site.root or ""), TABLES)
        if site.kind != "statement":  # its variables are read without a tap
            self._use(site, map(names.get, site.read_names), names)

    def leave(self, site: Site, names: Names, *, has_failed: bool) -> None:
        """End a statement: record what it has changed, and which variables hold its steps."""
        statement = self._statement
        for _, target in () if has_failed else site.args:
            self._assign(site, target)
        if statement.is_loop:
            statement.unwatched = site, Operation("loop")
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
        self._statement = _Statement()
        self._snapshots.separate()
        self._snapshots.limit()

    def see(self, site: Site, value: Any, names: Names) -> None:
        """Record the value of an expression."""
        self._record(site, value, names)
        if site.call is not None and site.is_last and self._calls_pandas(site.call):
            self._missed.expected = self._frame_id

    def _calls_pandas(self, call: Site) -> bool:
        receiver = call.receiver
        return receiver is not None and values.is_of_pandas(self._statement.operands.get(receiver))

    def _record(self, site: Site, value: Any, names: Names) -> None:
        operands = self._statement.operands
        if site.receiver is not None and operands.get(site.receiver) is values.ANSWER:
            operands[site] = values.ANSWER
            if is_a(value, TABLES) or values.is_intermediate(value):
                self._objects.set(value, values.ANSWER)
            return
        operation = operation_of(site, operands)
        if site.kind == "loop":
            self._use(site, map(names.get, site.read_names), names, is_late=True)
        if operation is not None:
            self._result(site, operation, value)
        if is_a(value, ARRAYS) and site.is_changed:
            self._snapshots.expose(value)
            self._snapshots.separate()
        if callable(value):
            self._use(site, [value], names)
        if site.is_receiver and is_a(value, (list, tuple, dict)):
            recorded = values.describe(value)  # only the item that is taken from it is used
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
        if step is self._growing and keeps_rows:
            self._grow(step, statement, operation, table)
        else:
            step = self._add(statement, operation, table)
            self._growing = step if keeps_rows else None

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
        first = step if operation.kind == "assignment" else statement.nodes.setdefault(site, step)
        step.node = first.id
        if operation.kind != "unseen":  # the first table of a node has claimed its inputs
            shared = dict.fromkeys(inputs + first.inputs)
            step.inputs = tuple(each for each in shared if each.node != step.node)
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
