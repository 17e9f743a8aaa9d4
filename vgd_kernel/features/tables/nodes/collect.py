"""The collect node: ends a loop, and appends the results of its items."""

from __future__ import annotations

import asyncio
import time
from typing import TYPE_CHECKING

from pydantic import Field

from vgd_kernel.features.tables.steps.handover import convert_payload
from vgd_kernel.features.tables.steps.step import add_warnings, step_spec
from vgd_kernel.features.tables.steps.table import counted
from vgd_kernel.features.tables.steps.type_fields import TYPE_LABELS, TypeOfColumn
from vgd_kernel.features.tables.steps.warnings import show_result, summarize
from vgd_kernel.model import Context, Message, Node, Phrase, Receive
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.form import hint
from vgd_kernel.model.message import clone

if TYPE_CHECKING:
    from vgd_kernel.features.tables.loops.driver import Round

_MAX_WARNINGS = 20
"""The number of the items' warnings that its message carries to a report. The log has all."""


class Collect(Node):
    """Ends a *for each* loop, and appends the results of its items in their order.

    Each item's values become leading columns, unless its result has them. A notebook's results are
    one row, with its executed copy in the column `notebook`, and a single value is in the column
    `result`. An item that sends nothing has no rows.

    If an item fails, the others finish and then this step fails, unless **Failed items to allow**
    covers it. It also fails if a column's type differs between items, unless you set its type.

    **Input**: the result of each item in `payload`.

    **Output**: the message that *for each* received, with the table in `payload`.
    """

    spec = step_spec(
        "collect",
        icon="join",
        summary=(Phrase("results of all items"),),
        roles=("ends loop", "combines inputs"),
        tags=("loop", "gather", "fan in", "reduce", "end loop"),
        form={
            "maxFailed": hint(),
            "types": hint(),
            "types.column": hint(half=True),
            "types.type": hint(widget="guessed", labels=TYPE_LABELS, half=True),
        },
    )

    max_failed: int = Field(
        default=0,
        ge=0,
        alias="maxFailed",
        title="Failed items to allow",
        description="They have no rows, and cause a warning.",
    )
    types: list[TypeOfColumn] = Field(default=[], title="Column types")

    def start(self, ctx: Context) -> Receive:
        """Share the function that its loop calls at the end; the items' messages go to lanes."""

        async def finish(round: Round, cause: Message) -> None:
            msg = clone(cause)
            try:
                await self._append(ctx, round, msg)
            except FlowError as error:
                ctx.status("red", "ring", error.seen[:80])
                ctx.error(error, msg)
            else:
                ctx.send(msg)
                ctx.done(msg)

        def refuse(msg: Message) -> None:
            from vgd_kernel.features.tables.loops.refusals import NO_LOOP

            raise FlowError(". ".join(NO_LOOP))

        ctx.share(finish)
        return refuse

    async def _append(self, ctx: Context, round: Round, msg: Message) -> None:
        from vgd_kernel.features.tables.loops.results import collected  # imports pandas

        began_s, failure = time.perf_counter(), round.failure()
        if failure is not None and round.failed_count > self.max_failed:
            advice = f"To continue without them, use collect(max_failed={round.failed_count})."
            raise FlowError(f"{failure}\n{advice}") from failure.__cause__
        types = {each.column: each.type for each in self.types if each.column and each.type}
        table, warnings = await asyncio.to_thread(
            collected, round.items, round.tables[ctx.id], types
        )
        text = counted(len(table), "row")
        if failure is not None:
            text += f", without {counted(round.failed_count, 'failed item')}"
            warnings.insert(0, str(failure).replace("\n", " "))
        add_warnings(msg, [*warnings, *summarize(round.warnings)[:_MAX_WARNINGS]])
        show_result(ctx, text, warnings, began_s)
        msg["payload"] = table
        await convert_payload(msg, keeps_arrow=False)
