"""The for each node: runs the steps after it for each value, row, group or file."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import Field, field_validator

from vgd_kernel.features.tables.files.file_node import TableFileNode, locator, name_to_read
from vgd_kernel.features.tables.formats.options import Options
from vgd_kernel.features.tables.model import Loops
from vgd_kernel.features.tables.preview import Arrival, Preview
from vgd_kernel.features.tables.steps.frames import table_payload, to_frame
from vgd_kernel.features.tables.steps.step import ColumnNames, plain_table
from vgd_kernel.features.tables.steps.table import TABLE_COLOR, counted
from vgd_kernel.model import Context, Message, NodeSpec, Phrase, Receive, code_field, text_field
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import Browse, hint
from vgd_kernel.toolkit.runtime.append_log import recorder_of
from vgd_kernel.toolkit.runtime.folders import Input, inputs_named
from vgd_kernel.toolkit.runtime.items import MAX_ITEMS
from vgd_kernel.toolkit.runtime.path_templates import is_template
from vgd_kernel.toolkit.runtime.read_files import note_read
from vgd_kernel.toolkit.security.guard import NO_GUARD, Guard, guard_of

if TYPE_CHECKING:
    from vgd_kernel.features.tables.loops.items import Items

_OVER = {"table": "Rows or groups of the table", "values": "Values", "files": "Files"}
_PLACES = {"thread": "Thread", "process": "Separate process", "dask": "Dask cluster"}
_OF_FILES = {"over": ["files"]}


class ForEach(TableFileNode):
    """Runs the steps after it once for each value, row, group or file.

    The loop ends at *collect*, which appends the results, or else includes all that follows. Its
    steps read an item's values as `${name}`, and as `env("name")` in a formula. A notebook and the
    function of a *pipe* get the values that they declare as parameters. A table from outside the
    loop is computed once, for all items.

    **Values** are lists by name, such as `{"alpha": [0.1, 1], "region": ["N", "S"]}`, which give an
    item for each combination, or a list with an object for each item. The values of a **group** are
    its keys, and those of a **row** its cells. **Files** are a pattern, or the tables in a folder,
    also on S3. Their values are `file` and `stem`, and *read table* needs no settings.

    If an item fails, the others still run. The loop is refused before its first item if two items
    would replace the same file. It can have up to 100,000 items.

    **Input**: the table in `payload`, for rows and groups. Otherwise it is optional.

    **Output**: for each item, its rows or else its values in `payload`, and a file's `filename`.
    """

    spec = NodeSpec(
        type="for each",
        category="data",
        color=TABLE_COLOR,
        icon="refresh",
        roles=("starts loop",),
        reaches="files, network",
        reaches_if="reads_files",
        guarded=True,
        summary=(
            Phrase("file of {path}", _OF_FILES),
            Phrase("combination of values", {"over": ["values"]}),
            Phrase("group of {by}"),
            Phrase("row"),
        ),
        modules=("pandas", "pyarrow"),
        extra="tables",
        form={
            "over": hint(labels=_OVER),
            "by": hint(widget="columns", empty="each row", when={"over": ["table"]}),
            "values": hint(when={"over": ["values"]}),
            "path": hint(widget="file", when=_OF_FILES),
            "atOnce": hint(half=True),
            "runIn": hint(labels=_PLACES, half=True),
            "endpoint": hint(section="S3", half=True, when=_OF_FILES),
            "region": hint(section="S3", half=True, when=_OF_FILES),
            "ownKeys": hint(section="S3", when=_OF_FILES),
        },
        tags=("loop", "map", "iterate", "sweep", "grid search", "fan out", "parallel", "foreach"),
        best_for=("loop", "foreach"),
        browse={"path": Browse("any")},
    )
    reports_load: ClassVar[bool] = True  # a job's log says how many items were reused
    is_repeatable: ClassVar[bool] = True  # the steps of its loop have their own effects

    over: Literal["table", "values", "files"] = Field(default="table", title="Items")
    by: ColumnNames = Field(default=[], title="Group by")
    values: str = code_field(
        "",
        title="Values",
        language="json",
        description='A list for each name, such as {"alpha": [0.1, 1]}, or a list of objects.',
    )
    path: Text = text_field(title="Files", description="A folder, or a pattern such as in/*.csv.")
    at_once: int = Field(default=1, ge=1, le=256, alias="atOnce", title="Items at once")
    run_in: Literal["thread", "process", "dask"] = Field(
        default="thread", alias="runIn", title="Run in"
    )

    reuse: bool = Field(
        default=False,
        title="Reuse the results of unchanged items",
        description="An item runs only if its values, files or steps differ from the last run.",
    )

    @field_validator("values")
    @classmethod
    def _check_values(cls, text: str) -> str:
        values = json.loads(text) if text.strip() else {}
        parts = values.values() if isinstance(values, dict) else values
        kind = list if isinstance(values, dict) else dict
        if not isinstance(values, dict | list) or not all(isinstance(x, kind) for x in parts):
            raise ValueError(
                'Give a list for each name, such as {"alpha": [0.1, 1]}, or a list with an object '
                "for each item."
            )
        return text

    @property
    def reads_files(self) -> bool:
        return self.over == "files"

    def writes(self) -> bool:
        return False

    def can_be_first_step(self) -> bool:
        return self.over != "table"

    def ignores_message(self) -> bool:
        return self.over != "table"

    def input_files(self) -> Iterable[Input]:
        files = inputs_named(self.path) if self.reads_files else ()
        return [replace(file, is_template=is_template(file.name)) for file in files]

    async def items(self, ctx: Context, msg: Message) -> Items:
        """List the items for a message.

        Raises:
            FlowError: There are too many, or no file matches.
        """
        from vgd_kernel.features.tables.formats.sources import local_files

        if not (self.reads_files and self.path.strip()):
            return await asyncio.to_thread(self.list_items, msg)
        locate, guard = locator(ctx), guard_of(ctx.service)
        name = name_to_read(self.path.strip(), ctx.env, ctx.time(), locate)
        if "://" not in name:
            await note_read(ctx, name, partial(local_files, locate(name), guard, MAX_ITEMS))
        if recorder := recorder_of(ctx):  # a new file makes a job's results stale
            await asyncio.to_thread(recorder.read, locate(name), ctx.time(), template=self.path)
        return await asyncio.to_thread(self.list_items, msg, name, locate(name), guard)

    def list_items(
        self, msg: Message, name: str = "", location: str = "", guard: Guard = NO_GUARD
    ) -> Items:
        """List the items without a run; see `loops.items.of_files` for the other arguments."""
        from vgd_kernel.features.tables.loops import items  # imports pandas

        if self.over == "table":
            if "payload" not in msg:
                raise FlowError("No table has arrived. Wire one to it, or give it values or files.")
            return items.of_table(plain_table(to_frame(table_payload(msg))), self.by)
        if not (self.path if self.reads_files else self.values).strip():
            raise FlowError(f"The loop has no {self.over}. Enter them in its form.")
        if self.over == "values":
            return items.of_values(json.loads(self.values))
        return items.of_files(name, location, Options(storage=self.storage(), guard=guard))

    def preview(self, arrivals: Sequence[Arrival], items: Items | None = None) -> Preview:
        """Return a row with the values of each item. The next step gets the first one's input."""
        import pandas as pd

        if items is None:
            items = self.list_items(dict(arrivals[0].msg) if arrivals else {}, self.path, self.path)
        table = pd.DataFrame(list(items.values), columns=list(items.names))
        first = items.message(0)["payload"] if items.values else None
        return Preview(table=table, ports=[first], rows_text=counted(len(table), "item"))

    def start(self, ctx: Context) -> Receive:
        return ctx.service(Loops).handler(ctx, self)  # type: ignore[type-abstract]  # by protocol
