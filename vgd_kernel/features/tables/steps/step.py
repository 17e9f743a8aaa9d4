"""`TableStep`, the base class of the nodes that transform tables.

A step is a pure function of its fields and its tables, and it is written once: as the pandas
expressions that `TableStep.write` yields. A run, the preview in a form and ``flow.to_python()`` all
take them from there.

A table that comes from large files is deferred, and the step joins its query instead (`planning`).
"""

from __future__ import annotations

import asyncio
import time
from collections import Counter
from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import TYPE_CHECKING, Annotated, Any, NamedTuple

from pydantic import BeforeValidator

from vgd_kernel.features.tables.empty_lists import blank_table, is_blank, is_partial, note_origin
from vgd_kernel.features.tables.formulas.parser import with_variables
from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.preview import Arrival, FieldError, Preview
from vgd_kernel.features.tables.steps.file_rows import input_jumps, keeps_index, numbered_by
from vgd_kernel.features.tables.steps.frames import names, table_payload, to_table
from vgd_kernel.features.tables.steps.gap_notes import Gaps, input_gaps, named, note_output
from vgd_kernel.features.tables.steps.handover import hand_over
from vgd_kernel.features.tables.steps.interpreter import evaluate, remembering
from vgd_kernel.features.tables.steps.line_observer import observer_of
from vgd_kernel.features.tables.steps.planning import planner_of
from vgd_kernel.features.tables.steps.reads import Reads
from vgd_kernel.features.tables.steps.row_relations import GroupedRows
from vgd_kernel.features.tables.steps.table import (
    TABLE_COLOR,
    Matches,
    MissingColumnError,
    PandasCode,
    Table,
    counted,
    dropped_text,
    literal,
)
from vgd_kernel.features.tables.steps.warned_cells import Accepted, accepted_warnings
from vgd_kernel.features.tables.steps.warnings import show_result
from vgd_kernel.model import Context, Message, Node, NodeSpec, Receive
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import Text
from vgd_kernel.toolkit.python.libraries import import_in_background
from vgd_kernel.toolkit.runtime.reuse import reuse_of
from vgd_kernel.toolkit.values.deferred import is_deferred
from vgd_kernel.toolkit.values.row_numbers import Jumps, note_jumps

if TYPE_CHECKING:
    import pandas as pd

    from vgd_kernel.features.tables.steps.row_relations import RowRelation

_DATA_ERRORS = (ValueError, TypeError, LookupError, ArithmeticError, AttributeError, RuntimeError)
"""The errors that pandas and Arrow raise for unsuitable values."""


_LARGE_CELLS = 1_000_000
_LARGE_TABLES = ThreadPoolExecutor(1, thread_name_prefix="vgd-tables")
"""One thread for all large tables. Allocators retain freed memory per thread, so steps that move
between the threads of a pool need 50% more."""


def _listed(value: Any) -> Any:
    return names(value) if isinstance(value, str) else value


ColumnNames = Annotated[list[Text], BeforeValidator(_listed)]
"""The type of a field with columns; code may write ``by="city"`` or ``by="city, day"``."""


def step_spec(type: str, *, icon: str, tags: tuple[str, ...], **more: Any) -> NodeSpec:
    """Return the spec of a step, with what all of them have in common."""
    return NodeSpec(
        type=type,
        category="data",
        color=TABLE_COLOR,
        icon=icon,
        reaches="nothing",
        accepts={"payload": ("table", "array", "object", "string", "buffer")},
        gives={"payload": ("table",)},
        keeps=True,
        modules=("pandas",),
        tags=(*tags, "table", "dataframe", "pandas"),
        **more,
    )


class _Code(NamedTuple):
    """`PandasCode` without the helpers' sources, which are slow to collect.

    Attributes:
        expressions: The value that each line assigns; None if the code needs Python objects.
    """

    lines: list[str]
    frame: pd.DataFrame | None
    hands_on: bool = False
    expressions: list[str] | None = None


class StepResult(NamedTuple):
    """A step's table and warnings, and its row counts in words: ``102 of 365 rows``."""

    frame: pd.DataFrame
    warnings: list[str]
    rows_text: str
    matches: Matches


class StepInputs(NamedTuple):
    """The tables that a step takes; by default, one.

    Attributes:
        takes_many: It takes one from each wire, in the order of the wires.
        is_second: Set if it takes two. Given a sender and its message, it returns whether that
            is the second table.
        reuses_second: One second table serves many first ones.
    """

    takes_many: bool = False
    is_second: Callable[[Any, Mapping[str, Any]], bool] | None = None
    reuses_second: bool = False


def inputs_of(config: object) -> StepInputs:
    """Return the tables that a node takes, whether or not it is a step."""
    return config.step_inputs() if isinstance(config, TableStep) else StepInputs()


class TableStep(Node):
    """A node that transforms the table in ``msg.payload``."""

    @classmethod
    def _with_variables(
        cls, entry: Any, lookup: Callable[[str], Any], optional: Container[str] = ()
    ) -> Any:
        def substituted(path: str, value: Any) -> Any:
            if isinstance(value, dict):
                prefix = f"{path}." if path else ""
                return {key: substituted(prefix + key, item) for key, item in value.items()}
            if isinstance(value, list):
                return [substituted(path, row) for row in value]
            is_formula = cls.spec.form.get(path, {}).get("widget") == "expression"
            if isinstance(value, str) and (is_formula or path == "expression"):
                return with_variables(value, lookup, optional)
            return value

        return substituted("", dict(entry))

    def reads(self) -> Reads:
        """Declare the step's inputs. By default it may read anything, so it is never reused."""
        return Reads(clock=True)

    def step_inputs(self) -> StepInputs:
        """Declare which tables the step takes."""
        return StepInputs()

    def result_keys(self) -> list[str]:
        """Return the columns that identify a row of the result, such as the keys of a group.

        Raises:
            FieldError: A calculated key is invalid.
        """
        return []

    def row_relation(self) -> RowRelation | None:
        """Declare how the result's rows relate to the inputs'. By default, a trace stops here."""
        return None

    def keys_step(self, relation: GroupedRows) -> TableStep:
        """Return a step that computes only the keys by which this one groups its rows."""
        return _Keys(write_keys=relation.write_keys)

    def plain_inputs(self, values: Sequence[Any]) -> list[pd.DataFrame]:
        """Convert input values to the DataFrames that the step's code sees; see `plain_table`."""
        return [plain_table(to_table(value)) for value in values]

    def result_names(
        self, inputs: Sequence[pd.DataFrame], result: pd.DataFrame
    ) -> list[dict[str, str]]:
        """Map each input's column names to their names in the result.

        Only a step that combines or repeats rows is asked for them.
        """
        return [{name: name for name in frame.columns if name in result} for frame in inputs]

    def takes_columns_from_values(self) -> bool:
        """Return whether the cells decide which columns the result has, as in a pivot."""
        return False

    def unfinished(self) -> FieldError | None:
        """Return the error of a run, if a setting is missing. A preview shows what is finished."""
        return None

    def write(self, table: Table) -> Iterator[str]:
        """Yield pandas expressions, each of which computes the next version of the table.

        After each one, ``table`` refers to its result. Empty fields are skipped.

        Raises:
            FieldError: A field does not fit the table.
        """
        raise NotImplementedError(f"{type(self).__name__}.write")

    def to_pandas(self, tables: Sequence[Table], result: str) -> PandasCode:
        """Return the step's code; known tables are also computed and get its warnings.

        Raises:
            ExpressionError: The step does not suit the tables.
        """
        if error := self.unfinished():
            raise error
        code = self.statements(tables, result)
        return PandasCode(code.lines, code.frame, hands_on=code.hands_on)

    def statements(self, tables: Sequence[Table], result: str) -> _Code:
        """Like `to_pandas`, but without the helpers' sources, which only an export needs."""
        warning_count = len(tables[0].warnings)
        try:
            return self._code(tables, result)
        except ExpressionError:
            frames = [table.frame for table in tables if table.frame is not None]
            if len(frames) < len(tables) or not any(map(functions()["held_columns"], frames)):
                raise
        # The code has failed on Arrow columns. Discard its warnings, and retry with objects.
        del tables[0].warnings[warning_count:]
        return self._code_for_objects(tables, result)

    def _code_for_objects(self, tables: Sequence[Table], result: str) -> _Code:
        """Return fallback code that uses Python objects where pandas fails on Arrow types."""
        as_objects, as_declared = functions()["as_objects"], functions()["as_declared"]
        copies = [
            Table(f"{table}_objects", as_objects(table.frame), table.warnings) for table in tables
        ]
        copies[0].matches, copies[0].dropped = tables[0].matches, tables[0].dropped
        code = self._code(copies, result)
        last = copies[0] if code.hands_on else result
        lines = [f"{table}_objects = as_objects({table})" for table in tables]
        lines += [*code.lines, f"{result} = as_declared({last}, {', '.join(map(str, copies))})"]
        return _Code(lines, as_declared(code.frame, *(table.frame for table in copies)))

    def _code(self, tables: Sequence[Table], result: str) -> _Code:
        # Each line changes these copies, while its warnings and counts go to the caller's table.
        first = tables[0]
        table, *others = (Table(input.name, input.frame, first.warnings) for input in tables)
        table.conditions = first.conditions
        table.matches = first.matches
        table.dropped = first.dropped
        if first.frame is not None:
            table.input_columns = [*map(_name, first.frame.columns.tolist())]
        observer = observer_of(self)
        lines, expressions = [], []
        try:
            with remembering() as forget:
                for source, name, code in self._assignments(table, others, result):
                    frames = {known.name: known.frame for known in (*others, table)}
                    is_known = all(frame is not None for frame in frames.values())
                    frame: Any = evaluate(code, frames) if is_known else None
                    if observer and source.frame is not None:
                        observer(code, source.name, source.frame, frame)
                    forget()  # the next line has another table
                    source.name, source.frame = name, frame
                    lines.append(f"{name} = {code}")
                    expressions.append(code)
                    first.line_conditions.append(dict(table.conditions))
                    table.conditions.clear()
        except _DATA_ERRORS as error:
            raise ExpressionError(
                f"This step failed on the table ({error}). Check the column types; you can "
                'convert them with "clean table".'
            ) from error
        hands_on = table.name != result or not lines
        return _Code(lines, table.frame, hands_on, expressions)

    def _assignments(
        self, table: Table, others: Sequence[Table], result: str
    ) -> Iterator[tuple[Table, str, str]]:
        """Yield (input table, result variable, code) for each assignment of the step."""
        if is_blank(table.frame) and not others:
            return  # an empty list of rows has no columns to miss
        # First, each input gets string column names, and its named index becomes columns.
        variables = [(other, f"{other}_flat") for other in others]
        variables.append((table, result))
        for source, name in variables:
            if (code := _plain(source)) != source.name:
                yield source, name, code
        for code in self.write_with(table, others):
            if code != table.name:
                yield table, result, code

    def write_with(self, table: Table, others: Sequence[Table]) -> Iterator[str]:
        """Like `write`, for a step that takes further tables."""
        return self.write(table)

    def apply(self, *values: Any) -> tuple[pd.DataFrame, list[str]]:
        """Return the result and the warnings for DataFrames, or any values that `to_frame` takes.

        Raises:
            ExpressionError: A value is no table, or the step does not suit it.
        """
        result = self.compute(*values)
        return result.frame, result.warnings

    def compute(self, *values: Any) -> StepResult:
        """Like `apply`, but also return the row counts."""
        tables = [Table(f"table{at}", to_table(value)) for at, value in enumerate(values)]
        inputs = [table.frame for table in tables]
        try:
            code = self.statements(tables, tables[0].name)
        except MissingColumnError:
            if not any(map(is_partial, inputs)):
                raise
            # An empty list may be why the column is missing, and must not fail (`empty_lists`).
            blanked = [blank_table() if is_partial(input) else input for input in inputs]
            return self.compute(*blanked)
        assert code.frame is not None, "known tables have a known result"
        frame = code.frame
        if frame is values[0]:  # the next lines change its attrs, which the caller must not see
            frame = frame.copy(deep=False)
        functions()["with_string_types"](frame, [table.frame for table in tables])
        note_origin(frame, inputs)
        assert inputs[0] is not None, "the tables were made of values"
        rows_text = self.rows_text(len(frame), len(inputs[0]), tables[0].matches)
        rows_text += dropped_text(tables[0].dropped)
        return StepResult(frame, tables[0].warnings, rows_text, tables[0].matches)

    def rows_text(self, rows: int, input_rows: int | None, matches: Matches) -> str:
        """Return the status for a result; a streamed step may not know its ``input_rows``."""
        if input_rows is not None and rows < input_rows:
            relation = self.row_relation()
            if relation and relation.removes_rows and not isinstance(relation, GroupedRows):
                return f"{rows:,} of {counted(input_rows, 'row')}"
        return counted(rows, "row")

    def highlight(self, matches: Matches) -> str:
        """Return the part of the status that stands out on the canvas, if any."""
        return ""

    def compute_with_gaps(
        self, values: Sequence[Any], gaps: Sequence[Gaps]
    ) -> tuple[StepResult, Gaps]:
        """Like `compute`, but also track the cells that joins have left empty (`join_gaps`)."""
        if not any(gaps):
            return self.compute(*values), {}
        from vgd_kernel.features.tables.steps.join_gaps import follow  # imports pandas

        followed = follow(self, values, gaps)
        return followed.result, followed.gaps

    def preview(self, arrivals: Sequence[Arrival]) -> Preview:
        """Return the step's result for the first input table."""
        result = self.compute(table_payload(arrivals[0].msg) if arrivals else None)
        notes = [f"{error.seen}, so a run would fail."] if (error := self.unfinished()) else []
        return Preview(
            table=result.frame, notes=notes + result.warnings, rows_text=result.rows_text
        )

    def is_pure(self) -> bool:
        """Let the canvas rerun the step after an edit; see `vgd_kernel.notebook.updates`."""
        return self.unfinished() is None  # a new step would only fail

    def takes_deferred(self, sender: str) -> bool:
        """Accept a table that is not computed yet, unless a subclass handles messages itself."""
        return type(self).start is TableStep.start and type(self).execute is TableStep.execute

    def start(self, ctx: Context) -> Receive:
        """Work on one table at a time."""
        import_in_background("pandas")
        return ctx.parallel(lambda msg: self.execute(ctx, msg, table_payload(msg)), at_once=1)

    async def execute(self, ctx: Context, msg: Message, *values: Any) -> Message | None:
        """Return the message with the result; None if an earlier step of its query has failed."""
        if any(map(is_deferred, values)) and not self.unfinished() and (planner := planner_of(ctx)):
            return await hand_over(ctx, msg, values, planner.step(ctx, self, msg, values))
        return await hand_over(ctx, msg, values, self.in_memory(ctx, msg, *values))

    def file_lines(self, ctx: Context, msg: Message) -> Sequence[Jumps]:
        """Return the lines that the rows of each input table have in their file."""
        return [input_jumps(ctx, msg)]

    async def in_memory(self, ctx: Context, msg: Message, *values: Any) -> Message:
        """Compute the result in a thread, update the status, and return the message."""
        began_s = time.perf_counter()
        is_large = any(getattr(value, "size", 0) > _LARGE_CELLS for value in values)
        loop = asyncio.get_running_loop()
        thread = _LARGE_TABLES if is_large else None
        if is_large:
            ctx.status("blue", "ring", "working")
        jumps, earlier_gaps = self.file_lines(ctx, msg), input_gaps(ctx, msg)

        # It returns a plain tuple, because the result cache can copy those.
        def work() -> tuple[pd.DataFrame, list[str], str, str, Gaps]:
            with numbered_by(*jumps):
                result, gaps = self.compute_with_gaps(values, earlier_gaps)
            highlight = self.highlight(result.matches)
            return result.frame, result.warnings, result.rows_text, highlight, gaps

        compute = partial(
            reuse_of(ctx, self, shares_tables=True),
            work,
            inputs=(*values, jumps, earlier_gaps),
            is_pure=lambda _: not self.reads().depends_on_time(map(to_table, values)),
        )
        try:
            if unfinished := self.unfinished():
                raise unfinished
            frame, warnings, rows_text, highlight, gaps = await loop.run_in_executor(
                thread, compute
            )
        except ExpressionError as error:
            ctx.status("red", "ring", error.seen)
            raise
        note_jumps(ctx.id, msg, jumps[0] if keeps_index(self) else ())
        note_output(ctx, msg, named(ctx, self, gaps))
        add_warnings(msg, warnings)
        show_result(ctx, rows_text, warnings, began_s, highlight=highlight)
        msg["payload"] = frame
        return msg


class _Keys(TableStep):
    """Computes the keys of a step that groups rows."""

    write_keys: Callable[[Table], Iterator[str]]

    def write(self, table: Table) -> Iterator[str]:
        return self.write_keys(table)


def add_warnings(msg: Message, warnings: Any) -> None:
    """Add a list of warnings to those that a message carries; a report shows them."""
    if warnings and isinstance(warnings, list):
        accepted_warnings.extend(each for each in warnings if isinstance(each, Accepted))
        earlier = msg.get("warnings")
        earlier = earlier if isinstance(earlier, list) else []
        msg["warnings"] = [*earlier, *(str(each) for each in warnings if each not in earlier)]


def plain_table(frame: pd.DataFrame) -> pd.DataFrame:
    """Return a table as steps see it: a named index as columns, and column names as strings.

    Raises:
        ExpressionError: Two columns have the same name.
    """
    plain: pd.DataFrame = evaluate(_plain(Table("table", frame)), {"table": frame})
    return plain


def _plain(table: Table) -> str:
    """Return code that turns a named index into columns and column names into strings."""
    frame, code = table.frame, table.name
    if frame is None:
        return code
    headings = [_name(label) for label in frame.columns]
    if len(set(headings)) < len(headings):
        name, count = Counter(headings).most_common(1)[0]
        raise ExpressionError(
            f'The table has {count} columns named "{name}". Rename them in the node that creates '
            "the table."
        )
    if headings != list(frame.columns):
        code += f".set_axis({literal(headings)}, axis=1)"
    if any(name is not None for name in frame.index.names):
        is_repeated = all(name in headings for name in frame.index.names)
        code += f".reset_index({'drop=True' if is_repeated else ''})"
    return code


def _name(label: Any) -> str:
    return " ".join(map(str, label)).strip() if isinstance(label, tuple) else str(label)
