"""The join tables node: two tables side by side by their keys, or one below the other."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, ClassVar

from pydantic import Field

from vgd_kernel.features.tables.nodes._frames import to_frame
from vgd_kernel.features.tables.nodes._joining import How, appended, joined, key_columns
from vgd_kernel.features.tables.nodes._pairing import Pairing
from vgd_kernel.features.tables.nodes._step import TableStep, add_warnings, step_spec
from vgd_kernel.features.tables.nodes._step_forms import JOIN_TABLES
from vgd_kernel.features.tables.nodes._table import Table
from vgd_kernel.features.tables.preview import Arrival, FieldError, Preview
from vgd_kernel.model import Context, Label, Message, Receive, text_field
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import Item, Text
from vgd_kernel.model.libraries import load_beside
from vgd_kernel.model.message import SENDER
from vgd_kernel.model.platform_context import platform

if TYPE_CHECKING:
    import pandas as pd

_UNCHOSEN = (
    "the second table is not chosen; expected one of two nodes wired to this one. Choose it."
)


class JoinKey(Item):
    """Two columns that have to be equal."""

    column: Text = Field(default="", title="In the first table")
    other: Text = Field(default="", title="In the second table")


class JoinTables(TableStep):
    """Adds the columns of a second table to the rows that match, or puts its rows below.

    Wire both tables to the input, and choose which node sends the **second table**. Rows match
    when their **keys** are equal; without keys, all columns of the same name count. An empty key
    matches nothing. A column whose name is taken gets `_2`.

    When a key stands several times in the second table, rows are multiplied, and a warning gives
    the numbers. Beyond 20 million rows the join is refused.

    **Input**: tables in `payload`. Each waits for its partner; with **Keep it**, the latest second
    table serves all first ones. **Output**: the message of the first table, with the result.
    """

    spec = step_spec(
        "join tables",
        icon="merge",
        tags=("merge", "lookup", "vlookup", "combine", "match", "append", "union", "concatenate"),
        labels=(Label("append tables", {"how": ["append"]}), Label("join on {keys.0.column}")),
        form=JOIN_TABLES,
    )
    knows_senders: ClassVar[bool] = True

    right: Text = text_field("", title="Second table", description="Its sender, or its msg.topic.")
    how: How = Field(default="left", title="Result")
    keys: list[JoinKey] = Field(default=[JoinKey()], title="Keys")
    many: bool = Field(default=False, title="A row may have several matches")
    lookup: bool = Field(default=False, title="Keep it for later first tables")

    def write_with(self, table: Table, others: Sequence[Table]) -> Iterator[str]:
        """Yield the joined table."""
        (second,) = others
        if self.how == "append":
            yield appended(table, second)
        else:
            keys = key_columns(table, second, [(key.column, key.other) for key in self.keys])
            yield from joined(table, second, keys, self.how, expects_many=self.many)

    def is_second(self, sender: Any, msg: Mapping[str, Any]) -> bool:
        """Tell whether a message from a node is the second table."""
        return bool(self.right) and self.right in (sender, msg.get("topic"))

    def input_tables(self, arrivals: Sequence[Arrival]) -> dict[str, pd.DataFrame]:
        """Return the tables whose columns the form offers."""
        tables = {
            "right" if self.is_second(arrival.node, arrival.msg) else "": to_frame(payload)
            for arrival in reversed(arrivals)
            if (payload := arrival.msg.get("payload")) is not None
        }
        return dict(sorted(tables.items()))  # the first table first

    def preview(self, arrivals: Sequence[Arrival]) -> Preview:
        """Return the join of the two tables that arrive."""
        tables = self.input_tables(arrivals)
        if len(tables) < 2:
            raise FieldError(_UNCHOSEN, field="right")
        frame, warnings = self.apply(tables[""], tables["right"])
        return Preview(table=frame, notes=warnings)

    def start(self, ctx: Context) -> Receive:
        """Pair the tables as they come."""
        load_beside("pandas")
        pairing, has_second = Pairing(is_lookup=self.lookup), False
        heard: set[str | None] = set()

        async def work(msg: Message) -> None:
            nonlocal has_second
            sender = msg.pop(SENDER, None)
            if not self.right:
                raise FieldError(_UNCHOSEN, field="right")
            is_second = self.is_second(sender, msg)
            pairs = pairing.add(msg, is_second=is_second, time_s=ctx.time())
            has_second |= is_second
            if not has_second:
                heard.add(sender)
                self._check_wires(ctx, heard)
            if not pairs:
                ctx.status(
                    "blue", "ring", f"waits for the {'first' if is_second else 'second'} table"
                )
            for first, second in pairs:
                tables = first.get("payload"), second.get("payload")
                add_warnings(first, second.get("warnings"))
                if pairing.doubt:
                    ctx.log(pairing.doubt, level="warn")
                    add_warnings(first, [pairing.doubt])
                try:
                    ctx.send(await self.carry_out(ctx, first, *tables))
                except ExpressionError as error:
                    ctx.error(error, first)

        return ctx.parallel(work, at_once=1)

    def _check_wires(self, ctx: Context, heard: set[str | None]) -> None:
        """Raise when each wire has brought a first table, as after a node was put into one."""
        wires = {id for id, _ in platform(ctx).senders}
        if len(wires) > 1 and wires <= heard:
            ctx.status("red", "ring", "choose the second table")
            raise FieldError(
                f'each wire has brought a table, but none is "{self.right}"; expected the second '
                "table by one of them. Choose it again.",
                field="right",
            )
