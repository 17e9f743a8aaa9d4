"""The table node: an SQLite table that is replicated across workers."""

import asyncio
from collections.abc import Mapping
from typing import Any, Literal, Self

from pydantic import Field

from vgd_kernel.features.edge.table_model import DEFAULT_TABLE, EdgeTables, Schema
from vgd_kernel.model import Context, Label, Message, Node, NodeSpec, Receive, text_field
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.model.fields import Text, checked, has_environment
from vgd_kernel.model.form import hint


class Table(Node):
    """Reads and writes an SQLite table that all flows of this machine share, also offline.

    **Columns** are written as `count: integer, note: text`; the types are `text`, `integer`,
    `number`, `boolean` and `json`. **Key** names the columns that identify a row; with the key
    `id`, a row without one gets a new one. Columns can be added later; keys and types never change.

    - **write**: `payload` is a row or a list of rows; an existing row keeps its other columns
    - **read**: returns the rows that match the object in `payload`, or all rows if there is no
      object
    - **delete**: deletes the rows that match the object or list in `payload`, by key or otherwise
      by value
    - **SQL**: one SELECT, INSERT, UPDATE or DELETE; `:name` or `?` take values from `msg.params`
    - **conflicts**: the conflict log, newest first, each with a description in `text`

    **Output**: the message with the rows in `payload`, after they are written to disk. A value that
    does not match its column's type raises an error that a *catch* node can handle, and nothing
    from that message is written.

    **On several workers**, tables of the same name and key converge within seconds whenever the
    workers reach each other in the mesh, also without a server (until 90 days after their
    certificates have expired). Devices that dial out synchronize through the server. Kubernetes
    pods do not synchronize. Each worker may write while it is disconnected:

    1. The last write to a column wins. Changes to different columns are merged. Writing a column's
       current value does not count as a change.
    2. Writes are ordered by a hybrid logical clock: the machine's time, advanced past every write
       that it has received. A fast clock wins only between writes that were made while
       disconnected.
    3. A delete removes all values written before it. A later write brings the row back, with only
       the values written after the delete.
    4. Each value lost this way appears in the conflict log of every worker (the last 20 of a row):
       `vgd table conflicts`.

    If two disconnected workers each increment the same counter, one increment is lost, so give each
    worker its own row. Limits: 64 columns, 64 KiB per value, 100,000 rows per message and 5 s per
    SQL statement.
    """

    spec = NodeSpec(
        type="table",
        category="storage",
        color="#DEB887",
        icon="database",
        reaches="nothing",
        tags=("sqlite", "sql", "database", "rows", "edge", "offline", "sync"),
        labels=(Label("{action} {table}"),),
        form={
            "action": hint(
                labels={
                    "write": "Write rows",
                    "read": "Read rows",
                    "delete": "Delete rows",
                    "sql": "Run SQL",
                    "conflicts": "Read the conflict log",
                }
            ),
            "sql": hint(when={"action": ["sql"]}),
        },
    )

    table: Text = text_field(DEFAULT_TABLE, title="Table")
    columns: Text = text_field(
        "value: number", title="Columns", description="Example: count: integer, note: text."
    )
    key: Text = text_field("id", title="Key", description="Columns that uniquely identify a row.")
    action: Literal["write", "read", "delete", "sql", "conflicts"] = Field(
        default="write", title="Action"
    )
    sql: Text = text_field(
        "", title="SQL", description="Example: SELECT * FROM readings WHERE value > :limit."
    )

    @checked
    def _check(self) -> Self:
        if self.action == "sql" and not self.sql.strip():
            raise ValueError("an SQL statement")
        if not has_environment(f"{self.table} {self.columns} {self.key}"):
            try:
                Schema.parse(self.table, self.columns, self.key)
            except FlowError as error:
                raise ValueError(str(error)) from None
        return self

    def start(self, ctx: Context) -> Receive:
        """Declare the table, and handle messages in a thread, one at a time."""
        schema = Schema.parse(self.table, self.columns, self.key)
        tables = ctx.service(EdgeTables)  # type: ignore[type-abstract]  # asked for by protocol

        async def declare() -> None:
            try:
                await asyncio.to_thread(lambda: tables.declare(schema))
            except VgdError as error:
                ctx.status("red", "ring", "unavailable")
                ctx.error(str(error))

        async def work(msg: Message) -> Message:
            msg["payload"] = await asyncio.to_thread(self._act, tables, schema, msg)
            return msg

        ctx.spawn(declare())
        return ctx.parallel(work, at_once=1)

    def _act(self, tables: EdgeTables, schema: Schema, msg: Message) -> Any:
        payload = msg.get("payload")
        rows = payload if isinstance(payload, list) else [payload]
        match self.action:
            case "write":
                written = tables.write(schema, rows)
                return written if isinstance(payload, list) else written[0]
            case "read":
                return tables.read(schema, payload if isinstance(payload, Mapping) else {})
            case "delete":
                return tables.delete(schema, rows)
            case "sql":
                return tables.execute(schema, self.sql, msg.get("params", ()))
            case "conflicts":
                return tables.conflicts(schema.name)
