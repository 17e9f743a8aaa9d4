"""The append tables node: concatenates the rows of any number of tables."""

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any, ClassVar

from vgd_kernel.features.tables.preview import Arrival, Preview
from vgd_kernel.features.tables.steps.frames import table_payload
from vgd_kernel.features.tables.steps.joins import appended
from vgd_kernel.features.tables.steps.planning import hold
from vgd_kernel.features.tables.steps.reads import Reads
from vgd_kernel.features.tables.steps.row_relations import AppendedRows, RowRelation
from vgd_kernel.features.tables.steps.step import StepInputs, TableStep, step_spec
from vgd_kernel.features.tables.steps.table import Table
from vgd_kernel.features.tables.steps.table_groups import group_handler
from vgd_kernel.model import Context, Message, Receive
from vgd_kernel.toolkit.python.libraries import import_in_background
from vgd_kernel.toolkit.runtime.platform_context import platform


class AppendTables(TableStep):
    """Appends any number of tables, matching their columns by name.

    Wire all tables to the input. The node waits for one table from each connected node, and appends
    them in the order in which they were connected, or in the `order` that the code sets. If a table
    lacks a column, its rows are empty there, and a warning says so. Names that differ only in case
    are an error.

    In a batch, a node with one wire gathers the tables that follow from one *split*.

    **Input**: a table, or a list of DataFrames, in `payload`. **Output**: the first table's
    message, with the result.
    """

    spec = step_spec(
        "append tables",
        icon="merge",
        roles=("combines inputs", "lists inputs"),
        tags=("append", "union", "union all", "concat", "concatenate", "bind rows"),
    )
    matches_ids: ClassVar[bool] = True
    knows_senders: ClassVar[bool] = True

    def step_inputs(self) -> StepInputs:
        return StepInputs(takes_many=True)

    def reads(self) -> Reads:
        return Reads(())

    def row_relation(self) -> RowRelation:
        return AppendedRows()

    def write_with(self, table: Table, others: Sequence[Table]) -> Iterator[str]:
        yield from appended(table, *others)

    def preview(self, arrivals: Sequence[Arrival]) -> Preview:
        payloads = [table_payload(arrival.msg) for arrival in arrivals]
        frame, warnings = self.apply(*_tables(payloads or [None]))
        return Preview(table=frame, notes=warnings)

    def takes_deferred(self, sender: str) -> bool:
        return True

    def start(self, ctx: Context) -> Receive:
        """Collect a table from each wire."""
        import_in_background("pandas")

        async def append(messages: list[Message]) -> Message | None:
            tables = _tables([table_payload(each) for each in messages])
            return await self.execute(ctx, messages[0], *tables)

        return group_handler(
            ctx,
            append,
            inputs=lambda: [id for id, _ in platform(ctx).senders],
            verb="appended",
            on_wait=partial(hold, ctx, self),
            gathers_sequences=True,
        )


def _tables(payloads: Sequence[Any]) -> list[Any]:
    tables: list[Any] = []
    for payload in payloads:
        is_many = isinstance(payload, list) and payload and hasattr(payload[0], "columns")
        tables += payload if is_many else [payload]
    return tables
