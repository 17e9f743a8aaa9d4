"""The pipe node: transforms a table with the user's own pandas function."""

import ast
import asyncio
import json
from collections.abc import Callable, Sequence
from functools import cache, partial
from typing import Any, ClassVar, Self

from pydantic import Field, ValidationInfo, field_validator

from vgd_kernel.features.tables.preview import Arrival, FieldError, NeedsRunError, Preview
from vgd_kernel.features.tables.steps.function_step import (
    FunctionSteps,
    apply_function,
    run_function,
)
from vgd_kernel.features.tables.steps.planning import PartFunction, Write, apply_to_parts
from vgd_kernel.features.tables.steps.sources import read_at_start
from vgd_kernel.features.tables.steps.step import step_spec
from vgd_kernel.features.tables.steps.table_groups import group_handler
from vgd_kernel.model import Context, Message, Phrase, Receive, code_field
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import checked, field, tolerant
from vgd_kernel.model.form import hint
from vgd_kernel.model.message import SENDER, clone_value
from vgd_kernel.model.node import FiresOn, hidden_field
from vgd_kernel.nodes.function._python_node import PythonCodeNode
from vgd_kernel.nodes.function._python_work import TableWork, bound_to_loop
from vgd_kernel.toolkit.python.table_functions import TableCall, first_parameter, handle_of
from vgd_kernel.toolkit.runtime.folders import folder_of
from vgd_kernel.toolkit.runtime.items import Item, item_of
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.confinement import sandbox_field

_DEFAULT_CODE = """\
def handle(df):
    # For example: df = df.assign(total=df["units"] * df["price"])
    return df
"""

_MISSING_TABLE = 'A table has not arrived. Wire each node under "Further tables" to this one.'

_FIRST = ""
"""The input of the table from a node that is not listed as a further table."""


class Pipe(PythonCodeNode):
    """Transforms a table with your own Python function, like `DataFrame.pipe` in pandas.

    Define `def handle(df)`, which receives a pandas DataFrame and returns one. It gets its own
    copy, so it may change the table in place. Imports and helpers in the code run once, at startup.
    The **arguments** are passed to it by keyword.

    A function that has no parameter for a table, such as `def handle()`, is a **source**, like
    *read table*. A positional parameter with a default takes a table, unless an argument sets it.

    **Further tables** follow the first one, in order or by keyword. The node waits for all of them.

    In a *for each* loop, it gets the item's values that it declares as parameters, by name.

    The function runs in a thread. It can call `env("NAME")` for a parameter or an environment
    variable, and `display(value)`. Files, imports, packages and the **sandbox** work as in the
    *python* node.

    With **Works on any part**, a table on the Dask cluster stays there: the function is called for
    a sample, and then for each part. Turn it on only if no row's result depends on other rows. A
    rank, a share of a total or `nlargest` would be wrong.

    The **preview** runs the function in a sandbox without files or the network, so that editing has
    no side effects. If the function needs them, later steps get their columns from the last run.

    **Input**: a table in `payload`. **Output**: the message with the new table. An empty list of
    rows has no columns, so it is passed on without calling the function. With further tables, it is
    passed on only if the function fails on it.
    """

    spec = step_spec(
        "pipe",
        icon="python",
        summary=(Phrase("Python function[ with {arguments}]"),),
        shares="nothing",
        roles=("python code", "only computes"),
        tags=("apply", "custom", "transform", "own function", "udf"),
        form={"code": hint(), "tables": hint(widget="senders")},
    )

    code: str = code_field(_DEFAULT_CODE, title="Code", language="python")
    arguments: str = code_field(
        "",
        title="Arguments",
        language="json",
        description='Keyword arguments of the function, such as {"factor": 2}.',
    )
    tables: list[str] = Field(
        default=[],
        title="Further tables",
        description="The nodes whose tables the function gets after the first one.",
    )
    named_tables: dict[str, str] = hidden_field({}, alias="namedTables")
    per_part: bool = Field(
        default=False,
        alias="perPart",
        title="Works on any part",
        description="On the cluster, the workers call the function for each part of the table.",
    )
    sandbox: str = sandbox_field()

    serves_many_items: ClassVar[bool] = True

    @field_validator("code", "arguments")
    @classmethod
    def _check_field(cls, value: str, info: ValidationInfo) -> str:
        if tolerant(info):  # falling back to the default would hide the error
            return value
        check = _check_function if info.field_name == "code" else _parse_arguments
        try:
            check(value)
        except ExpressionError as error:
            raise ValueError(str(error)) from None
        return value

    @checked
    def _check_further_tables(self) -> Self:
        senders = self.further_senders()
        if len(set(senders)) < len(senders) or _FIRST in senders:
            raise ValueError("tables: Each further table must come from a node of its own.")
        if repeated := self.named_tables.keys() & self._argument_names():
            raise ValueError(
                f'arguments: "{min(repeated)}" is also the keyword of a further table. Remove one '
                "of them."
            )
        if self.per_part and (senders or self.is_source()):
            raise ValueError("perPart: Only a function of exactly one table can work on its parts.")
        return self

    def keyword_arguments(self) -> dict[str, Any]:
        return _parse_arguments(self.arguments)

    def _argument_names(self) -> set[str]:
        try:
            return set(self.keyword_arguments())
        except ExpressionError:
            return set()  # the start reports it

    def further_senders(self) -> list[str]:
        """Return the IDs of the nodes that send the further tables, the positional ones first."""
        return [*self.tables, *self.named_tables.values()]

    def combines_inputs(self) -> bool:
        return bool(self.further_senders())

    @property
    def knows_senders(self) -> bool:
        """Whether it tells its tables apart by their senders."""
        return self.combines_inputs()

    @property
    def knows_remote_senders(self) -> bool:
        return self.combines_inputs()

    @property
    def matches_ids(self) -> bool:  # type: ignore[override]  # it depends on a field
        """Whether it recognizes the branches of a message by their ID."""
        return self.combines_inputs()

    def is_source(self) -> bool:
        """Return whether the function would refuse a table, so that no message can be its input."""
        name = None if self.combines_inputs() else first_parameter(self.code)
        return name == "" or name in self._argument_names()

    @property
    def source_advice(self) -> str:
        name = None if self.combines_inputs() else first_parameter(self.code)
        if not name:
            return ""
        return (
            f'The function of a pipe gets a table in "{name}". To use it as a source, set that '
            f"argument, as in pipe(load, {name}=...), or write pipe(lambda: load())."
        )

    def ignores_message(self) -> bool:
        return self.is_source()

    def fires_on(self) -> FiresOn:
        return "start" if self.is_source() else "input"

    def holding_mode(self) -> str:
        return ",".join(sorted(self.further_senders()))

    def _input_of(self, sender: str) -> str:
        return sender if sender in self.further_senders() else _FIRST

    def _inputs(self, senders: Sequence[str]) -> list[str]:
        """Return the inputs in the order of the arguments. There need not be a first table."""
        if _FIRST in map(self._input_of, senders):
            return [_FIRST, *self.further_senders()]
        return self.further_senders()

    def _as_arguments(self, messages: Sequence[Any]) -> tuple[Sequence[Any], dict[str, Any]]:
        """Split the messages of `_inputs` into the positional ones and those with a keyword."""
        count = len(messages) - len(self.named_tables)
        return messages[:count], dict(zip(self.named_tables, messages[count:], strict=True))

    def preview(
        self, arrivals: Sequence[Arrival], call: TableCall | None = None, item: Item | None = None
    ) -> Preview:
        """Return the result for the first inputs; ``call`` runs the function in a sandbox.

        Raises:
            NeedsRunError: The function cannot run without side effects.
        """
        if call is None:
            raise NeedsRunError("Run the flow to see the result.")
        by_input = {self._input_of(each.node): each.msg for each in reversed(arrivals)}
        if not by_input.keys() >= set(self.further_senders()):
            raise FieldError(_MISSING_TABLE, field="tables")
        messages = [by_input[input] for input in self._inputs([*by_input])]
        messages = [] if self.is_source() else messages or [{}]
        call = self._with_values(call, lambda: item)
        return Preview(table=asyncio.run(apply_function(call, *self._as_arguments(messages))))

    def copies_table(self) -> bool:
        return True

    def works_on_parts(self) -> bool:
        return self.per_part

    def start(self, ctx: Context) -> Receive:
        with field(ctx, "code"):
            _check_function(self.code)
        with field(ctx, "arguments"):
            arguments = self.keyword_arguments()
        call = self._with_values(self._table_call(ctx, "thread", arguments), lambda: item_of(ctx))
        if self.is_source():
            return _source_handler(ctx, call)
        if self.combines_inputs():
            return self._group_handler(ctx, call)
        if not self.per_part:
            return FunctionSteps().handler(ctx, call)
        part_function = cache(partial(self._part_function, ctx, arguments))

        async def prepare() -> PartFunction | str:
            return part_function()

        async def on_cluster(msg: Message, in_memory: Write) -> Message | None:
            return await apply_to_parts(ctx, self, msg, prepare, in_memory)

        return FunctionSteps().handler(ctx, call, on_cluster)

    def _part_function(self, ctx: Context, arguments: dict[str, Any]) -> PartFunction | str:
        """Return the function for the cluster's workers, or why it cannot run there."""
        import cloudpickle  # type: ignore[import-untyped]  # it has no types

        if self._worker_policy(ctx, "thread") is not None:
            return "The workers do not have its sandbox or its Python environment."
        if name := bound_to_loop(self.code):
            return f"The workers do not have {name}. Pass the value as an argument."
        work, folder = TableWork(self._work(ctx, "dask")), folder_of(ctx.service)

        def function(table: Any) -> Any:
            return work({"tables": [table], "named_tables": {}, "arguments": arguments})

        packed = folder.portable(cloudpickle.dumps(function), is_remote=True)
        return PartFunction(folder.wrap(function), packed)

    def _with_values(self, call: TableCall, current_item: Callable[[], Item | None]) -> TableCall:
        """Return a call that also passes the values of a loop's item that the function declares."""
        taken = {*self.keyword_arguments(), *self.named_tables}
        handle = handle_of(ast.parse(self.code))
        assert handle is not None, "the code was checked"
        positional = [each.arg for each in handle.args.args]
        required = positional[: max(0, len(positional) - len(handle.args.defaults))]
        declared = {*positional, *(each.arg for each in handle.args.kwonlyargs)} - taken

        async def call_for_item(*tables: Any, **named_tables: Any) -> Any:
            item = current_item()
            values = {x: item.values[x] for x in declared if x in item.values} if item else {}
            if item and not {*values, *self.named_tables}.isdisjoint(positional[: len(tables)]):
                # A value is never a table, so the tables go to the other required parameters.
                free = [name for name in required if name not in (*values, *taken)]
                if len(tables) > len(free):  # the first is the item, which it has as values
                    tables = tables[1:]
                tables, named_tables = (), named_tables | dict(zip(free, tables, strict=False))
            return await call(*tables, **named_tables, **clone_value(values))

        return call_for_item

    def _group_handler(self, ctx: Context, call: TableCall) -> Receive:
        def inputs() -> list[str]:
            return self._inputs([id for id, _ in platform(ctx).senders])

        async def combine(messages: list[Message]) -> Message:
            if len(messages) < len(inputs()):  # it was sent to the node, and not on a wire
                raise FieldError(_MISSING_TABLE, field="tables")
            return await run_function(ctx, call, messages[0], *self._as_arguments(messages))

        return group_handler(ctx, combine, inputs=inputs, verb="piped", input_of=self._input_of)


def _source_handler(ctx: Context, call: TableCall) -> Receive:
    """Return the handler; without a wire into the node, it is also called at the start."""

    async def work(msg: Message) -> Message:
        msg.pop(SENDER, None)
        return await run_function(ctx, call, msg, [], {})

    receive = ctx.parallel(work, at_once=1)
    read_at_start(ctx, receive, "loading the code")
    return receive


def _check_function(code: str) -> None:
    """Raise an `ExpressionError` unless the code defines a function that can run in a thread."""
    if name := bound_to_loop(code, "thread"):
        raise ExpressionError(
            f"The code uses {name}, which is not available because pipe runs in a thread. Remove "
            "it, or use a python node."
        )
    if handle_of(ast.parse(code)) is None:
        raise ExpressionError(
            "The code does not define handle. Write `def handle(df):` and return a DataFrame."
        )


def _parse_arguments(text: str) -> dict[str, Any]:
    try:
        arguments = json.loads(text) if text.strip() else {}
    except ValueError:
        arguments = None
    if not isinstance(arguments, dict):
        raise ExpressionError(
            'The arguments are not a JSON object. Write them as {"factor": 2}, or clear the field.'
        )
    return arguments
