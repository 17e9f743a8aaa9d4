"""The dataframe node: rows to a pandas DataFrame and back."""

from collections.abc import Callable, Sequence
from typing import Any, ClassVar, Literal

from pydantic import Field, ValidationInfo, field_validator

from vgd_kernel.features.tables.http_errors import warn_of_http_error
from vgd_kernel.features.tables.steps.frames import (
    column_types,
    names,
    rows_of,
    shape_code,
    shape_frame,
    to_frame,
)
from vgd_kernel.features.tables.steps.table import PandasCode, Table
from vgd_kernel.features.tables.steps.warnings import warn_of_leftovers
from vgd_kernel.model import (
    UNDEFINED,
    ByField,
    Context,
    Message,
    Node,
    NodeSpec,
    Phrase,
    Receive,
    text_field,
)
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import NumberText, PathText, Text, field, number, tolerant
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.python.libraries import import_in_background
from vgd_kernel.toolkit.values import paths
from vgd_kernel.toolkit.values.table_values import native_rows, row_losses

_STATUS_INTERVAL = 1000
"""The status is updated for each message up to this count, then at its multiples."""

_TABLE = {"mode": ["table", "collect"]}


class DataFrame(Node):
    """Builds a pandas DataFrame from one or more messages, or converts a DataFrame to rows.

    - **One table per message**: a list of rows (dicts or lists), a dict of columns, one row, or CSV
      text becomes a DataFrame
    - **One table from many messages**: the rows of a number of messages, or of all messages until
      one has `complete`, become one DataFrame; `msg.reset` discards them. Collected rows survive a
      restart.
    - **Rows from a table**: a DataFrame becomes a list of dicts with plain values

    **Columns** selects columns (`day, price`), **types** converts them (`price: float, day: date`),
    **index** names the column that becomes the index.

    **Output**: the message (the last one, when collecting) with the result in its property. A value
    that is not a table raises an error that a *catch* node can handle.
    """

    spec = NodeSpec(
        type="dataframe",
        category="data",
        color="#B8D8BA",
        icon="table",
        summary=(
            Phrase("one message per row", {"mode": ["rows"]}),
            Phrase("collect[ {count}] messages", {"mode": ["collect"]}),
            Phrase("to a table[: {columns}]"),
        ),
        reaches="nothing",
        shares="nothing",
        accepts={"=property": ("array", "object", "string", "table", "buffer")},
        gives={
            "=property": ByField(
                "mode", {"table": ("table",), "collect": ("table",), "rows": ("array",)}
            )
        },
        keeps=True,
        roles=("collector",),
        modules=("pandas",),
        tags=("pandas", "table", "rows", "csv", "collect"),
        form={
            "mode": hint(
                labels={
                    "table": "One table per message",
                    "collect": "One table from many messages",
                    "rows": "Rows from a table",
                }
            ),
            "columns": hint(when=_TABLE),
            "types": hint(when=_TABLE),
            "index": hint(when=_TABLE),
            "count": hint(when={"mode": ["collect"]}),
        },
    )
    always_returns: ClassVar[bool] = True

    mode: Literal["table", "collect", "rows"] = Field(default="table", title="Mode")
    property: PathText = text_field("payload", title="Property")
    columns: Text = text_field(
        "", title="Columns", description="Comma-separated. Leave empty for all columns."
    )
    types: Text = text_field("", title="Types", description="For example, price: float, day: date.")
    index: Text = text_field("", title="Index", description="Column to use as the index.")
    count: NumberText = text_field(
        "", title="Messages", description="Number of messages to collect. Leave empty for no limit."
    )

    @field_validator("types")
    @classmethod
    def _check_types(cls, value: str, info: ValidationInfo) -> str:
        if tolerant(info):  # a table without the types would be another one
            return value
        try:
            column_types(value)
        except ExpressionError as error:
            raise ValueError(str(error)) from None
        return value

    def to_pandas(self, tables: Sequence[Table], result: str) -> PandasCode:
        if self.mode != "table" or self.property not in ("", "payload"):
            raise ExpressionError('only the mode "One table per message" is supported.')
        return shape_code(tables[0], result, names(self.columns), self.types, self.index.strip())

    def start(self, ctx: Context) -> Receive:
        import_in_background("pandas")
        with field(ctx, "property"):
            path = paths.parse_message_path(self.property or "payload")
        put, send = paths.setter(path), ctx.send
        columns, types, index = names(self.columns), column_types(self.types), self.index.strip()

        def shaped(value: Any) -> Any:
            return shape_frame(to_frame(value), columns=columns, types=types, index=index)

        if self.mode == "collect":
            return self._collector(ctx, path, lambda msg, rows: put(msg, shaped(rows)))
        reported: set[str] = set()

        def receive(msg: Message) -> None:
            warn_of_http_error(ctx, msg)
            value = shaped(paths.get(msg, path))
            if self.mode == "rows":
                for text, level in row_losses(value, reported):
                    ctx.log(text, level=level)
                value = native_rows(value)
            put(msg, value)
            send(msg)

        return receive

    def _collector(
        self, ctx: Context, path: paths.Path, put: Callable[[Message, Any], Any]
    ) -> Receive:
        limit, state, send = number(self.count), ctx.state, ctx.send
        advice = "Set msg.complete on the last message."
        warn_of_leftovers(ctx, lambda: len(state.get("rows", ())), "row", advice)
        reported: set[str] = set()

        def receive(msg: Message) -> None:
            if "reset" in msg:
                state["rows"] = []
                ctx.status()
                return
            rows = state.setdefault("rows", [])
            value = paths.get(msg, path)
            if value is not UNDEFINED:
                for text, level in row_losses(value, reported):
                    ctx.log(text, level=level)
                rows.extend(rows_of(value))
                state["messages"] = state.get("messages", 0) + 1
            received = state.get("messages", 0)
            if "complete" not in msg and not 0 < limit <= received:
                if received < _STATUS_INTERVAL or received % _STATUS_INTERVAL == 0:
                    ctx.status("blue", "dot", f"{len(rows)} rows")
                return
            state["rows"], state["messages"] = [], 0
            ctx.status()
            msg.pop("complete", None)
            put(msg, rows)
            send(msg)

        return receive
