"""The write table node: writes a table to a file atomically."""

from __future__ import annotations

import asyncio
import os
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, Literal, Self

from pydantic import Field, field_validator

from vgd_kernel.features.tables.empty_lists import (
    has_no_sql_result,
    is_blank,
    is_from_sql_change,
    is_named,
)
from vgd_kernel.features.tables.files.appends import Appends, SaveOnce
from vgd_kernel.features.tables.files.file_node import (
    AS_TEXT,
    ENCODINGS,
    FORMATS,
    S3_FORM,
    SEPARATORS,
    TableFileNode,
    locator,
    name_of,
    separator_of,
)
from vgd_kernel.features.tables.files.increments import ApiFiles
from vgd_kernel.features.tables.files.replacements import Replacements, Target, partition_targets
from vgd_kernel.features.tables.formats.options import Format, Options, TableError
from vgd_kernel.features.tables.incremental.deleted_rows import IF_DELETED_LABELS, IfDeleted
from vgd_kernel.features.tables.model import Publishing
from vgd_kernel.features.tables.preview import Arrival, Preview
from vgd_kernel.features.tables.reports.column_formats import FORMATS_FORM, ColumnFormats
from vgd_kernel.features.tables.steps.current_submission import submission_of
from vgd_kernel.features.tables.steps.file_rows import input_jumps, numbered_by
from vgd_kernel.features.tables.steps.frames import table_payload, to_frame, to_table
from vgd_kernel.features.tables.steps.handover import convert_payload, unseal_payload
from vgd_kernel.features.tables.steps.planning import before_write, streaming
from vgd_kernel.features.tables.steps.step import ColumnNames, add_warnings
from vgd_kernel.features.tables.steps.table import OUTPUT_COLOR, PandasCode, Table, counted
from vgd_kernel.features.tables.steps.warnings import show_result
from vgd_kernel.model import Context, Label, Message, NodeSpec, Phrase, Receive, text_field
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import Text, checked, has_environment
from vgd_kernel.model.form import Browse, hint
from vgd_kernel.model.message import READ_FROM
from vgd_kernel.model.services import limits_of
from vgd_kernel.toolkit.runtime.append_log import recorder_of
from vgd_kernel.toolkit.runtime.folders import Input, inputs_named
from vgd_kernel.toolkit.runtime.items import item_of
from vgd_kernel.toolkit.runtime.path_templates import expand_dates, expand_path, is_template
from vgd_kernel.toolkit.runtime.reuse import reuse_of
from vgd_kernel.toolkit.security.guard import guard_of

if TYPE_CHECKING:
    from vgd_kernel.features.tables.files.deletions import FileDeletions
    from vgd_kernel.features.tables.formats.writing import Style

_NO_RESULT = (
    'The incoming table is empty and has no columns, because the "sql" node before returns no '
    'rows. To write the rows that it stores, wire "write table" to the node before it.'
)
_AS_WORKBOOK = {"format": ["", "excel"]}


class WriteTable(TableFileNode):
    """Writes a table as CSV, Excel, Parquet, Feather, JSON, JSON Lines or SQLite.

    The extension of **File** determines the format. In the path, `{date}` is today (`2024-01-31`)
    or a job's due date, `{date-1}` the day before, `{date-1mo}` a month before, `{date:%Y/%m}` a
    format, and `${name}` a parameter.

    The name may be `s3://bucket/key` (needs the `s3` extra). A file is replaced atomically. In a
    workbook or an SQLite file, only the named **Sheet or table** is replaced, so several nodes can
    write to one file. **Append** adds the rows below the existing ones, matching the columns by
    name. With **Partition by**, **File** is a folder of Parquet files. If it has partitions for
    which the table has no rows, the step fails, unless you append, **Keep other partitions** or
    **Remove other partitions**. With **Key columns**, a row replaces
    the stored Parquet row with the same key, in whichever partition, and the other stored rows
    stay. If the rows are the increments of one step with a watermark, **Rows deleted in the
    source** can be removed, or marked in the column `vgd_deleted_at`, as by an upsert of *sql*.

    New sheets follow the order in which their steps were added. **Column formats** become Excel's
    number formats. With a **Template**, the workbook starts as a copy of that file, also for the
    other steps that write it. The step fails if that would delete a sheet of someone else. The rows
    go below the template's row with their column names, or else to A1, and new rows are formatted
    like its first sample row. A column of formulas that is not in the table is filled down, ranges
    over the sample rows grow, and what is below them moves.
    Formulas that depend on the written cells lose their stored results, so that a spreadsheet
    application calculates them.

    In CSV, text that begins with `=`, `+`, `-` or `@` gets a leading apostrophe, so that a
    spreadsheet does not run it as a formula; a lone `+` or `-` does not. The status counts these
    cells, the first write warns of them, and *read table* removes the apostrophes. Turn off
    **Escape formulas** if another program reads the file. For Excel to display a CSV file's
    characters correctly, choose UTF-8 with BOM.
    In a workbook, times are local times without a zone. Parquet and Feather require a single type
    per column.

    In Parquet and Feather, a column that no step has changed keeps its type, but not its metadata
    or a NOT NULL constraint. SQLite ignores case in table names, so beside a table `north`, `North`
    is written as `North (2)`. JSON and SQLite store exact decimals as text. Appending keeps a CSV
    file's separators, and a Parquet file's types if the new values fit them.

    **Input**: a DataFrame or a list of rows in `payload`; `filename` if **File** is empty,
    unless that is the file which the table was read from.

    **Output**: the same message, with `filename`, after the file is written to disk.
    """

    spec = NodeSpec(
        type="write table",
        category="data",
        color=OUTPUT_COLOR,
        icon="export",
        summary=(
            # the label of an unnamed node is the path
            Phrase(
                "append rows[ to {sheet}][, by {partitionBy}]", {"name": [""], "append": [True]}
            ),
            Phrase("write table[ {sheet}][, by {partitionBy}]", {"name": [""]}),
            Phrase("append to {path}[, sheet {sheet}][, by {partitionBy}]", {"append": [True]}),
            Phrase("{path}[, sheet {sheet}][, by {partitionBy}]"),
        ),
        reaches="files, network",
        guarded=True,
        labels=(Label("{path}"),),
        accepts={"payload": ("table", "array", "object")},
        keeps=True,
        modules=("pandas", "pyarrow", "openpyxl"),
        extra="tables",
        form={
            "path": hint(widget="file", writes=True),
            "format": hint(labels=FORMATS),
            "sheet": hint(when={"format": ["", "excel", "sqlite"]}),
            "append": hint(),
            "partitionBy": hint(widget="columns", empty="none"),
            "keepPartitions": hint(),
            "removePartitions": hint(),
            "keys": hint(widget="columns", empty="none", when={"format": ["", "parquet"]}),
            "ifDeleted": hint(labels=IF_DELETED_LABELS, when={"format": ["", "parquet"]}),
            "allowMassDeletion": hint(when={"ifDeleted": ["remove", "mark"]}),
            "separator": hint(widget="guessed", labels=SEPARATORS, when=AS_TEXT, half=True),
            "decimal": hint(
                labels={".": "point: 1234.5", ",": "comma: 1234,5"}, when=AS_TEXT, half=True
            ),
            "encoding": hint(widget="guessed", labels=ENCODINGS, when=AS_TEXT),
            "dateFormat": hint(when={"format": ["", "csv", "json", "jsonl"]}),
            "escapeFormulas": hint(shownWhen=AS_TEXT),
            "warnOfEscapes": hint(shownWhen=AS_TEXT),
            **FORMATS_FORM,
            "formats": hint(when=_AS_WORKBOOK, section="Excel"),
            "formats.column": hint(widget="column", types=["number"], half=True),
            "template": hint(when=_AS_WORKBOOK, section="Excel"),
            **S3_FORM,
        },
        tags=(
            "csv",
            "tsv",
            "excel",
            "xlsx",
            "spreadsheet",
            "parquet",
            "feather",
            "json",
            "sqlite",
            "s3",
            "file",
            "save",
            "export",
            "output",
            "dataframe",
            "writer",
            "download",
        ),
        best_for=("csv writer", "excel writer", "convert to file", "write csv", "write excel"),
        browse={"path": Browse("new"), "template": Browse("file")},
    )
    always_returns: ClassVar[bool] = True
    item_text_fields: ClassVar[Sequence[str]] = ("sheet",)

    path: Text = text_field(
        title="File", description="For example, result.xlsx or sales-{date}.csv."
    )
    format: Format = Field(default="", title="Format")
    sheet: Text = text_field(title="Sheet or table")
    separator: Text = text_field(title="Separator")
    decimal: Literal[".", ","] = Field(default=".", title="Decimal separator")
    encoding: Text = text_field(title="Encoding")
    append: bool = Field(default=False, title="Append", description="Keep the existing rows.")
    partition_by: ColumnNames = Field(
        default=[],
        alias="partitionBy",
        title="Partition by",
        description=(
            "Write a folder with a subfolder for each value, such as year=2024. For daily folders, "
            "use a date without a time."
        ),
    )
    keep_partitions: bool = Field(
        default=False,
        alias="keepPartitions",
        title="Keep other partitions",
        description=(
            "Replace only the partitions that get new rows. List the folder's partition columns in "
            "their existing order."
        ),
    )
    escape_formulas: bool = Field(
        default=True,
        alias="escapeFormulas",
        title="Escape formulas",
        description="In CSV, put an apostrophe before text that a spreadsheet would run.",
    )
    warn_of_escapes: bool = Field(
        default=True, alias="warnOfEscapes", title="Warn of escaped cells"
    )
    key_columns: ColumnNames = Field(
        default=[],
        alias="keys",
        title="Key columns",
        description="Update Parquet files: replace rows with these keys, add the others.",
    )
    formats: ColumnFormats = Field(default=[], title="Column formats")
    date_format: Text = Field(
        default="",
        alias="dateFormat",
        title="Date format",
        description="For example, %d.%m.%Y. Leave empty for 2024-01-31.",
    )
    template: Text = text_field(
        title="Template", description="An .xlsx file to start from, whose formatting stays."
    )
    if_deleted: IfDeleted = Field(
        default="keep",
        alias="ifDeleted",
        title="Rows deleted in the source",
        description="For the increments of a step with a watermark column. It needs key columns.",
    )
    allow_mass_deletion: bool = Field(
        default=False,
        alias="allowMassDeletion",
        title="Allow mass deletion",
        description="Otherwise the step fails if over half the rows are gone.",
    )
    remove_partitions: bool = Field(
        default=False,
        alias="removePartitions",
        title="Remove other partitions",
        description="Delete the partitions that get no new rows, and all for an empty table.",
    )

    @checked
    def _check_removal(self) -> Self:
        if self.remove_partitions and not self.partition_by:
            raise ValueError('removePartitions: "Remove other partitions" needs "Partition by".')
        if self.remove_partitions and (self.keeps_rows or self.keep_partitions):
            raise ValueError(
                'removePartitions: "Append", "Key columns" and "Keep other partitions" keep the '
                'other partitions. Turn them off, or turn off "Remove other partitions".'
            )
        return self

    @checked
    def _check_deletions(self) -> Self:
        if self.if_deleted != "keep" and not self.key_columns:
            raise ValueError('keys: Deleted rows are found by key. Set one, such as keys=["id"].')
        if self.allow_mass_deletion and self.if_deleted == "keep":
            raise ValueError('allowMassDeletion: Set if_deleted to "remove" or "mark" too.')
        return self

    @property
    def reports_load(self) -> bool:
        """Whether a job's log shows its info lines, such as the rows that it has removed."""
        return self.if_deleted != "keep"

    @field_validator("date_format")
    @classmethod
    def _check_date_format(cls, format: str) -> str:
        if format and "%" not in format and not has_environment(format):
            raise ValueError(
                f'The format "{format}" contains no % date codes. For example, use %d.%m.%Y for '
                "31.01.2024."
            )
        return format

    @property
    def keeps_rows(self) -> bool:
        """Whether it adds to the stored rows, instead of replacing them all."""
        return self.append or bool(self.key_columns)

    def file_style(self) -> Style:
        """Return its fields as the writer takes them."""
        from vgd_kernel.features.tables.formats.writing import Style  # heavy

        separator = separator_of(self.separator)
        if self.separator and not separator:
            text = f'Invalid separator "{self.separator}". Use a single character or "tab".'
            raise TableError(text, field="separator")
        encoding, keys = self.encoding.strip(), tuple(dict.fromkeys(self.partition_by))
        if self.keep_partitions and not keys:
            raise TableError('"Keep other partitions" needs "Partition by".', field="partitionBy")
        if self.key_columns and (self.append or self.keep_partitions):
            raise TableError(
                '"Key columns" already keep the other rows. Turn off "Append" and "Keep other '
                'partitions".',
                field="keys",
            )
        return Style(
            self.format,
            separator,
            self.decimal,
            encoding,
            self.sheet,
            self.append,
            keys,
            self.keep_partitions,
            self.escape_formulas,
            removes_partitions=self.remove_partitions,
            keys=tuple(dict.fromkeys(self.key_columns)),
            formats=tuple(row for row in self.formats if row.column),
            date_format=self.date_format,
            template=self.template.strip(),
        )

    def status_text(self, rows: int, escaped: int) -> str:
        """Return the status for the numbers of written rows and escaped cells."""
        text = f"{counted(rows, 'row')} {'appended' if self.append else 'written'}"
        return f"{text}, {counted(escaped, 'cell')} escaped" if escaped else text

    def escape_warning(self, escaped: int) -> str:
        """Return the warning about a number of escaped cells, or an empty string."""
        if not (escaped and self.warn_of_escapes):
            return ""
        return (
            f"{counted(escaped, 'cell')} got a leading apostrophe, so that a spreadsheet does not "
            "run the text as a formula. Pass escape_formulas=False to write it unchanged, or "
            "escape_formulas=True to confirm this."
        )

    def writes_workbook(self) -> bool:
        return bool(self.path) and self.file_style().of(self.path).format == "excel"

    def preview(self, arrivals: Sequence[Arrival]) -> Preview:
        """Return the table that arrives, and how it would be written."""
        table = to_frame(table_payload(arrivals[0].msg) if arrivals else None)
        if not self.path:
            return Preview(table=table)
        style = self.file_style().of(self.path)
        separator = style.separator.replace("\t", "tab")
        guesses = {"format": style.format, "separator": separator, "encoding": style.encoding}
        return Preview(table=table, guesses=guesses, notes=style.extension_warnings(self.path))

    def to_pandas(self, tables: Sequence[Table], result: str) -> PandasCode:
        """Return the call of pandas that writes the file."""
        from vgd_kernel.features.tables.formats.writing import pandas_code  # heavy

        if not self.path or has_environment(self.path):
            raise TableError("its file name comes from the message or the environment.")
        return pandas_code(tables[0].name, tables[0].frame, self.path, self.file_style())

    def input_files(self) -> Iterable[Input]:
        """Return the file that it writes, if its name is fixed, and its template."""
        written = () if "{" in self.path else inputs_named(self.path, access="write")
        templates = inputs_named(self.template)
        return [*written, *(replace(x, is_template=is_template(x.name)) for x in templates)]

    @property
    def is_idempotent(self) -> bool:
        return not self.append

    def written_targets(self) -> Iterable[tuple[str, str]]:
        return [(self.path, self.sheet)] if self.path else []

    def _replaced(self, ctx: Context, locate: Callable[[str], str], msg: Message) -> list[Target]:
        """Return the file, sheet or partitions that a message's table replaces."""
        name = locate(self.file_name(ctx, msg))
        if not name or self.keeps_rows:
            return []
        if self.partition_by and self._style_for(ctx, name).keeps_partitions:
            return partition_targets(name, msg.get("payload"), self.partition_by)
        return [(name, self.sheet)]

    def takes_deferred(self, sender: str) -> bool:
        return True

    def file_name(self, ctx: Context, msg: Message) -> str:
        """Return the name of the file for a message; empty if there is none."""
        if not self.path and msg.get("filename") == msg.get(READ_FROM):
            return ""  # a node that was just dropped must not replace the data
        expand = expand_path if self.path else expand_dates  # a message must not read variables
        return expand(name_of(self.path, msg), ctx.env, ctx.time())

    async def record_write(self, ctx: Context, msg: Message, path: str, rows: int) -> None:
        """Record the rows that were written or deleted, if this is a job's run."""
        if recorder := recorder_of(ctx):
            from vgd_kernel.features.tables.files.datasets import record_write  # only for jobs

            name, style = name_of(self.path, msg), self._style_for(ctx, path)
            await asyncio.to_thread(record_write, recorder, self, name, path, style, rows)

    def _style_for(self, ctx: Context, name: str) -> Style:
        """Return the settings without defaults; those of a workbook depend on the other steps."""
        style, item = self.file_style(), item_of(ctx)
        if item and ctx.id in item.shared_writers and not self.append:
            return replace(style, keeps_partitions=True)
        if not name or style.of(name).format != "excel":
            return style
        from vgd_kernel.features.tables.files.shared_workbooks import workbook_style

        return workbook_style(self, ctx)

    def _for_empty_list(self, frame: Any, name: str, *, is_miswired: bool) -> Any:
        """Return the table to write for an empty list of rows, or None to leave the file as it is.

        Raises:
            TableError: It would remove stored rows, although it only reports a change by SQL.
        """
        format = self.file_style().of(name).format
        if is_miswired and (format == "sqlite" or self.partition_by):
            raise TableError(
                f"Could not write {Path(name).name}: the incoming table is empty and has no "
                'columns. Wire "write table" to the node before the "sql" node.'
            )
        if self.key_columns:
            return None
        if self.keep_partitions or (self.append and (self.partition_by or format == "sqlite")):
            return None  # the first rows will decide the stored types
        if self.append and is_blank(frame) and format in ("csv", "excel"):
            return None  # the first rows will bring the header
        return frame

    def _deletions(self, ctx: Context) -> FileDeletions | None:
        if self.if_deleted == "keep":
            return None
        from vgd_kernel.features.tables.files.deletions import FileDeletions  # heavy

        return FileDeletions(self, ctx)

    def start(self, ctx: Context) -> Receive:
        """Write one table at a time, in a thread."""
        locate = locator(ctx, "write")
        has_setting = bool(limits_of(ctx.service).file_folder)
        publishing = ctx.service(Publishing)  # type: ignore[type-abstract]  # by protocol
        appends, notes, reported = Appends(ctx), set[str](), set[str]()
        api_files = ApiFiles(self, ctx)
        deletions = self._deletions(ctx)
        has_warned_of_escapes = False

        def store(
            msg: Message, name: str, configured: Style, once: SaveOnce
        ) -> tuple[int, int, list[str] | None]:
            """Return the numbers of rows and escaped cells, and the result of ``once``."""
            from vgd_kernel.features.tables.formats.write_losses import change_notes
            from vgd_kernel.features.tables.formats.writing import count_escaped, write
            from vgd_kernel.features.tables.pandas_helpers.arrow_columns import as_stored

            if not name:
                raise TableError("No file name is set. Enter one in the form, or set msg.filename.")
            frame = as_stored(to_table(table_payload(msg)))
            if is_blank(frame) or is_named(frame):
                frame = self._for_empty_list(frame, name, is_miswired=is_from_sql_change(ctx, msg))
                if frame is None:
                    return 0, 0, []
            frame = deletions.as_written(frame) if deletions else frame
            options = Options(storage=self.storage(), guard=guard_of(ctx.service))
            style = configured.of(name)
            frame = _with_documents(frame, msg, style)
            notes.update(change_notes(frame, style.format))
            has_header = not (self.append and os.path.isfile(Path(name).expanduser()))  # noqa: PTH113 - never raises
            escaped = count_escaped(frame, style, has_header=has_header)
            configured = replace(configured, adds_columns=bool(api_files.apis))
            save = partial(write, frame, name, configured, publishing, options)
            if self.partition_by:  # few flows need its six modules
                from vgd_kernel.features.tables.formats.partition_writing import write_partitions

                save = partial(write_partitions, [frame], *save.args[1:])
            if "://" in name or self.keeps_rows or self.partition_by:
                return len(frame), escaped, once(frame, save)
            reuse = partial(
                reuse_of(ctx, self),
                inputs=frame,
                reads=lambda: [Path(style.template)] if style.template else [],
                writes=Path(name).expanduser(),
            )
            return len(frame), escaped, once(frame, lambda: reuse(save))

        def store_download(msg: Message, path: Path, style: Style) -> None:
            """Write a visitor's own copy, since the named file may have the data of others."""
            from vgd_kernel.features.tables.formats.writing import write
            from vgd_kernel.features.tables.pandas_helpers.arrow_columns import as_stored

            frame = as_stored(to_table(table_payload(msg)))
            frame = _with_documents(frame, msg, style.of(str(path)))
            write(frame, str(path), style, publishing, Options())

        async def work(msg: Message) -> Message:
            nonlocal has_warned_of_escapes
            began_s = time.perf_counter()
            ctx.status("blue", "ring", "writing")
            notes.clear()
            try:
                name = self.file_name(ctx, msg)
                await before_write(ctx, locate(name))
                deleted = await deletions.apply(msg, locate(name)) if deletions and name else 0
                once = appends.once(msg, locate(name), self.file_style())
                style = self._style_for(ctx, name)
                with numbered_by(input_jumps(ctx, msg)):
                    rows, escaped, warnings = await asyncio.to_thread(
                        store, msg, locate(name), style, once
                    )
                changed = deleted + (0 if warnings is None else rows)  # an earlier attempt's count
                await self.record_write(ctx, msg, locate(name), changed)
                if (submission := submission_of(ctx)) and not (
                    self.keeps_rows or self.partition_by
                ):
                    source = str(Path(locate(name)))
                    download = submission.download_path(Path(name).name, source)
                    await asyncio.to_thread(store_download, msg, download, style)
            except FlowError as error:
                ctx.status("red", "ring", error.seen[:80])
                raise
            for note in sorted(notes - reported):
                reported.add(note)
                ctx.log(note, level="info")
            if not rows and has_no_sql_result(msg):
                ctx.log(_NO_RESULT, level="warn")
            if not has_warned_of_escapes and (warning := self.escape_warning(escaped)):
                has_warned_of_escapes = True
                ctx.log(warning, level="warn")
            text = self.status_text(rows, escaped)
            text += deletions.status_text(deleted) if deletions else ""
            if warnings is None:
                text += " in an earlier attempt"
            add_warnings(msg, warnings)
            show_result(ctx, text, warnings or (), began_s)
            msg["filename"] = locate(name) if has_setting else name
            return msg

        write_any = Replacements(ctx).guarding(
            streaming(ctx, self, work), partial(self._replaced, ctx, locate)
        )

        async def receive(msg: Message) -> Message | None:
            if not api_files.apis or not (name := self.file_name(ctx, msg)):
                return await write_any(msg)
            if await asyncio.to_thread(api_files.claim, locate(name), msg.get("payload")):
                return await write_any(msg)
            ctx.status("green", "dot", "no rows to write")
            if recorder := recorder_of(ctx):
                recorder.wrote(locate(name), "append", 0, template=self.path)
            msg["filename"] = locate(name) if has_setting else name
            await convert_payload(msg, keeps_arrow=False)
            await unseal_payload(ctx, msg)
            return msg

        return appends.deferring_rejection(ctx.parallel(receive, at_once=1))


def _with_documents(frame: Any, msg: Message, style: Style) -> Any:
    """Return a table whose JSON columns from a database are ready for Parquet."""
    if style.format != "parquet" or "sql" not in msg:
        return frame
    from vgd_kernel.features.tables.formats.json_documents import with_documents

    return with_documents(frame, msg)
