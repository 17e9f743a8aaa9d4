"""The read table node: reads CSV, Excel and other files into a DataFrame."""

import asyncio
import threading
import time
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import astuple, replace
from functools import partial
from pathlib import Path
from typing import Annotated, Any, ClassVar, Literal, Self

from pydantic import BeforeValidator, Field

from vgd_kernel.features.tables.files.file_node import (
    AS_TEXT,
    ENCODINGS,
    FORMATS,
    S3_FORM,
    SEPARATORS,
    TableFileNode,
    locator,
    name_of,
    name_to_read,
    separator_of,
)
from vgd_kernel.features.tables.formats.options import (
    TABLE_SUFFIXES,
    DateOrder,
    Format,
    Options,
    Reading,
    Rule,
    TableError,
)
from vgd_kernel.features.tables.model import Caching
from vgd_kernel.features.tables.preview import PREVIEW_ROWS, Arrival, Decision, Preview
from vgd_kernel.features.tables.steps.current_submission import submission_of
from vgd_kernel.features.tables.steps.file_rows import FileRead, file_stamps, note_file_read
from vgd_kernel.features.tables.steps.gap_notes import MERGED, note_output
from vgd_kernel.features.tables.steps.handover import convert_payload, unseal_payload
from vgd_kernel.features.tables.steps.planning import scan_or_read
from vgd_kernel.features.tables.steps.sources import read_at_start
from vgd_kernel.features.tables.steps.step import add_warnings
from vgd_kernel.features.tables.steps.table import SOURCE_COLOR, PandasCode, Table, counted
from vgd_kernel.features.tables.steps.type_fields import TYPE_LABELS, TypeOfColumn
from vgd_kernel.features.tables.steps.warnings import show_result
from vgd_kernel.model import Context, Label, Message, Node, NodeSpec, Phrase, Receive, text_field
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.model.fields import NumberText, Text, checked, has_environment
from vgd_kernel.model.form import Browse, hint
from vgd_kernel.model.message import READ_FROM
from vgd_kernel.model.node import FiresOn
from vgd_kernel.toolkit.python.libraries import import_in_background
from vgd_kernel.toolkit.runtime.append_log import recorder_of
from vgd_kernel.toolkit.runtime.folders import Input, inputs_named
from vgd_kernel.toolkit.runtime.path_templates import VARIABLE, is_template
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.runtime.read_files import note_read
from vgd_kernel.toolkit.runtime.reuse import Reuse, reuse_of
from vgd_kernel.toolkit.security.guard import Guard, guard_of
from vgd_kernel.toolkit.values.row_numbers import jumps_in, note_jumps

_DECIMALS = {"": "Automatic", ".": "point: 1,234.5", ",": "comma: 1.234,5"}
_ORDERS = {"": "Automatic", "dmy": "day first", "mdy": "month first", "ymd": "year first"}
_ON_MISFIT = {"warn": "Warn and continue", "fail": "Stop with an error"}
_WITH_LAYOUT = {"format": ["", "csv", "excel"]}
_PART = "[, sheet {sheet}][, table {table}][, {range}]"
_IN_WORKBOOK = {"format": ["", "excel"]}
_WITH_SHEETS = {"format": ["", "excel", "sqlite", "json"]}


_PROGRESS_S = 0.5
_REUSED_FIELDS = (
    "frame", "notes", "warnings", "files", "lines", "parts", "sheet_choice", "assumed_encoding",
    "repeats",
)  # fmt: skip
_SEPARATOR_KEYS = {"\t": "tab", " ": "space"}


def _as_list(markers: Any) -> Any:
    """Accept a single marker, as pandas does."""
    return [markers] if isinstance(markers, str | int | float) else markers


def _one_sheet(sheet: Any) -> Any:
    """Refuse a list of sheets, which pandas and polars take."""
    if isinstance(sheet, list | tuple):
        raise ValueError(
            'one name, or "*" for all sheets, whose rows you can filter by the column "sheet"'
        )
    return sheet


class ReadTable(TableFileNode):
    """Reads a table from CSV, Excel, Parquet, Feather, JSON, JSON Lines or SQLite.

    **File** is a file, a folder, a pattern such as `sales-*.csv`, a URL or `s3://bucket/key` (needs
    the `s3` extra). Several files are concatenated; gz and zip are unpacked, up to 4 GiB.
    Subfolders such as `year=2024` become columns. With `*` as the sheet, all sheets of a workbook
    are concatenated, and the column `sheet` has their names. In the path, `{date}` is today or a
    job's due date, `{date-1}` the day before, `{date-1mo}` a month before, `{date:%Y/%m}` a format,
    and `${name}` a parameter. A token and **Headers** go only to the server of an HTTP URL, also
    after a redirect.

    **Excel table** reads a named table or a defined name of an xlsx file, without a row of totals.
    **Cell range** reads only `B3:F20`, or `B3:F` down to the last row. Row numbers are the sheet's.

    Empty settings are detected, and shown in the form. Titles above the table and totals and notes
    below it are skipped. Codes such as `01067` stay text. A column that could be read in two ways
    (`03/04/2024`, `1,234`, `12E3`) stays text. So does a column with text or formula errors among
    its numbers or dates. A later step fails if it calculates with such a cell. If a column's type
    is set, a cell that does not fit fails the read, unless **On invalid cell or row** accepts it.
    Times with a UTC offset keep their local time. The **column types** `decimal(12,2)` and `day`
    give exact decimals and dates without a time.

    If a file uses `NA` or `NULL` for missing numbers, they are empty cells in its text columns too.
    A column keeps that text if it is quoted, if it is among codes such as `US`, or if a later step
    of the same run compares the column with it.

    **Special cases**:

    - A last row labeled `Total` or `Average` is skipped if one of its numbers fits its column
      within 0.1%, and one without a label if all are sums. A second summary row is then skipped
      too, as is a single text below a total or an empty row. A last `Total` that does not add up
      fails the read. Set **Footer rows** to decide.
    - A subtotal that adds up is skipped, if its label names its group or it has empty cells. With 0
      **Footer rows**, it stays.
    - A file that is not Unicode is read as Windows-1252, unless you set **Encoding**, such as
      `cp1250`, `cp1251` or `cp932`.
    - A cell that is merged across rows fills each of them. A sum of such numbers fails, unless you
      list their column under **Merged numbers to count once**, or set its type.
    - A CSV file with only a header has no types, unless you set them.
    - A row that is wider than the header is an invalid row.
    - If JSON has several lists of objects, name one in **Sheet or table**.
    - Times with the offsets of several zones are converted to UTC, with a warning.
    - `25:00:00` is a duration, but `7:30` stays text unless you set the type.
    - A float holds about 16 digits. For more, set a decimal type.
    - A Delta Lake folder is refused, because its files include deleted rows.

    **Input**: optional. If the input is not connected, the node reads the file when the flow starts
    and when you click its button. With an empty **File** it reads `msg.filename`, or the content in
    `payload`. Otherwise its wires are dependencies: in a flow that does not listen or repeat, and
    after notebooks, it reads the file once all its inputs have finished, and not if one has failed.

    **Output**: a DataFrame in `payload`, `filename`, and `warnings` if there are any.
    """

    spec = NodeSpec(
        type="read table",
        category="data",
        roles=("input",),
        color=SOURCE_COLOR,
        icon="import",
        summary=(
            Phrase(f"read table{_PART}", {"name": [""]}),  # the label is the path
            Phrase("{path}" + _PART),
        ),
        reaches="files, network",
        guarded=True,
        button="press",
        labels=(Label("{path}"),),
        gives={"payload": ("table",)},
        keeps=True,
        modules=("pandas", "pyarrow"),
        extra="tables",
        form={
            "path": hint(widget="file"),
            "format": hint(labels=FORMATS, half=True),
            "sheet": hint(widget="guessed", empty="the first", when=_WITH_SHEETS, half=True),
            "table": hint(widget="guessed", empty="none", when=_IN_WORKBOOK, half=True),
            "range": hint(when=_IN_WORKBOOK, half=True),
            "separator": hint(widget="guessed", labels=SEPARATORS, when=AS_TEXT, half=True),
            "encoding": hint(widget="guessed", labels=ENCODINGS, when=AS_TEXT, half=True),
            "decimal": hint(labels=_DECIMALS, half=True),
            "dateOrder": hint(labels=_ORDERS, half=True),
            "types": hint(),
            "types.column": hint(widget="column", table="result", half=True),
            "types.type": hint(widget="guessed", labels=TYPE_LABELS, half=True),
            "naValues": hint(),
            "keepTypes": hint(),
            "headerRow": hint(widget="guessed", when=_WITH_LAYOUT, section="Layout", half=True),
            "headerRows": hint(widget="guessed", when=_WITH_LAYOUT, section="Layout", half=True),
            "footerRows": hint(widget="guessed", when=_WITH_LAYOUT, section="Layout"),
            "mergedOnce": hint(
                widget="columns", table="result", when=_IN_WORKBOOK, section="Layout"
            ),
            "quoted": hint(when=AS_TEXT, section="Layout"),
            "onMisfit": hint(labels=_ON_MISFIT, section="Running"),
            "atStart": hint(section="Running"),
            "runIn": hint(labels={"": "This machine", "dask": "Dask cluster"}, section="Running"),
            "fileColumn": hint(section="Several files"),
            "joinColumns": hint(section="Several files"),
            "headers": hint(widget="pairs", section="HTTP"),
            "tokenHeader": hint(section="HTTP"),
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
            "url",
            "folder",
            "file",
            "open",
            "load",
            "import",
            "input",
            "dataframe",
            "reader",
            "source",
        ),
        best_for=(
            "csv",
            "excel",
            "xlsx",
            "spreadsheet",
            "parquet",
            "csv reader",
            "excel reader",
            "file reader",
            "extract from file",
            "read csv",
            "read excel",
        ),
        browse={"path": Browse("any", opens=TABLE_SUFFIXES)},
    )
    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {
        **TableFileNode.credential_fields,
        "token": "password",
    }
    always_returns: ClassVar[bool] = True
    item_text_fields: ClassVar[Sequence[str]] = ("path", "sheet")
    is_repeatable: ClassVar[bool] = True
    waits_after_steps: ClassVar[bool] = True

    path: Text = text_field(title="File", description="A file, folder, glob pattern or URL.")
    format: Format = Field(default="", title="Format")
    sheet: Annotated[Text, BeforeValidator(_one_sheet)] = text_field(
        title="Sheet or table",
        description="Enter * for all sheets. A hidden sheet is read only by its name.",
    )
    table: Text = text_field(title="Excel table", description="A named table or a defined name.")
    range: Text = text_field(title="Cell range", description="Such as B3:F20.")
    separator: Text = text_field(title="Separator")
    encoding: Text = text_field(title="Encoding")
    decimal: Literal["", ".", ","] = Field(default="", title="Decimal separator")
    date_order: DateOrder = Field(default="", alias="dateOrder", title="Date order")
    types: list[TypeOfColumn] = Field(default=[], title="Column types")
    keep_types: bool = Field(
        default=False,
        alias="keepTypes",
        title="Keep the source's types",
        description=(
            "Text is not converted or trimmed. In a CSV file, all cells are text, and an "
            "apostrophe that escapes a formula is removed."
        ),
    )
    header_row: NumberText = text_field(
        alias="headerRow", title="Header row", description="Use 0 if the table has no header."
    )
    header_rows: NumberText = text_field(alias="headerRows", title="Number of header rows")
    footer_rows: NumberText = text_field(
        alias="footerRows",
        title="Footer rows",
        description="Rows to skip at the end, such as totals and notes.",
    )
    quoted: bool = Field(default=True, title="Cells may be quoted")
    on_misfit: Literal["warn", "fail"] = Field(
        default="fail", alias="onMisfit", title="On invalid cell or row"
    )
    at_start: bool = Field(
        default=True,
        alias="atStart",
        title="Read when the flow starts",
        description="Applies only when the node has no input wire.",
    )
    file_column: Text = text_field(
        alias="fileColumn", title="File name column", description="Leave empty to omit it."
    )
    join_columns: bool = Field(
        default=False, alias="joinColumns", title="Files may have different columns"
    )
    na_values: Annotated[list[Text], BeforeValidator(_as_list)] = Field(
        default=[],
        alias="naValues",
        title="Missing value markers",
        description="These values, such as NA or -999, become empty cells in every column.",
    )
    merged_once: Annotated[list[Text], BeforeValidator(_as_list)] = Field(
        default=[],
        alias="mergedOnce",
        title="Merged numbers to count once",
        description="In these columns, a number that is merged across rows fills only the first.",
    )
    headers: dict[str, Text] = Field(default={}, title="Headers", description="For an HTTP URL.")
    token_header: Text = text_field(
        alias="tokenHeader",
        title="Token header",
        description="Such as X-API-Key. Leave empty to send a bearer token.",
    )
    run_in: Literal["", "dask"] = Field(
        default="",
        alias="runIn",
        title="Run in",
        description="The cluster streams CSV or Parquet files through the steps that follow.",
    )

    @checked
    def _check_area(self) -> Self:
        if self.run_in and (self.table.strip() or self.range.strip()):
            raise ValueError("runIn: The cluster streams only CSV and Parquet files.")
        if self.table.strip() and self.range.strip():
            raise ValueError("range: An Excel table has its own range. Remove one of the two.")
        if self.table.strip() and self.sheet == "*":
            raise ValueError('sheet: An Excel table is on one sheet. Remove "*".')
        return self

    def request_headers(self) -> dict[str, str]:
        """Return the headers for an HTTP URL, with the token.

        Raises:
            TableError: The token is missing.
        """
        headers = {name.lower(): value for name, value in self.headers.items()}
        token = self._credentials["token"].strip()
        if self.token_header and not token:
            text = f'The header "{self.token_header}" needs a token under Credentials.'
            raise TableError(text, field="tokenHeader")
        if self.token_header:
            headers[self.token_header.lower()] = token
        elif token:
            headers["authorization"] = f"Bearer {token}"
        return headers

    def read_options(self) -> Options:
        """Return its settings for the reader; see `options_of`."""
        return options_of(self)

    def is_source(self) -> bool:
        """Return whether it may read without an input message."""
        return self.at_start

    def listens_or_repeats(self) -> bool:
        return False

    def ignores_message(self) -> bool:
        """Return whether the form names the file."""
        return bool(self.path)

    def is_pure(self) -> bool:
        """Return whether it reads a local file, and so sends no request."""
        fixed_part = VARIABLE.sub("", self.path)  # only a whole variable can be a URL
        return bool(fixed_part) and "://" not in fixed_part and not has_environment(fixed_part)

    def fires_on(self) -> FiresOn:
        """Return whether it has a file to read at the start."""
        return "start" if self.at_start and self.path else "input"

    def preview(self, arrivals: Sequence[Arrival], later_steps: Sequence[Node] = ()) -> Preview:
        """Return the table, or its beginning."""
        return preview_of(self, arrivals[0].msg if arrivals else {}, later_steps)

    def to_pandas(
        self, tables: Sequence[Table], result: str, later_steps: Sequence[Node] = ()
    ) -> PandasCode:
        """Return the call of pandas that reads the file as it is now."""
        from vgd_kernel.features.tables.formats.code_export import pandas_code  # heavy

        if not self.path or has_environment(self.path):
            raise TableError("its file name comes from the message or the environment.")
        options = _with_comparisons(options_of(self), later_steps)
        return pandas_code(name_of(self.path, {}), options, result)

    def input_files(self) -> Iterable[Input]:
        files = inputs_named(name_of(self.path, {}))
        return [replace(file, is_template=is_template(file.name)) for file in files]

    def start(self, ctx: Context) -> Receive:
        """Read one file at a time, in a thread."""
        import_in_background("pandas")
        return reader(self, ctx)


def options_of(node: ReadTable) -> Options:
    """Convert the node's fields to reader options.

    Raises:
        TableError: A field is invalid.
    """
    if node.separator and not separator_of(node.separator):
        text = f'Invalid separator "{node.separator}". Use a single character or "tab".'
        raise TableError(text, field="separator")
    return Options(
        format=node.format,
        encoding=node.encoding.strip(),
        separator=separator_of(node.separator),
        is_quoted=node.quoted,
        decimal=node.decimal,
        date_order=node.date_order,
        header_row=_count(node.header_row, "headerRow"),
        header_rows=_count(node.header_rows, "headerRows"),
        footer_rows=_count(node.footer_rows, "footerRows"),
        sheet=node.sheet,
        table=node.table.strip(),
        cell_range=node.range.strip(),
        types={each.column: each.type for each in node.types if each.column},
        na_values=tuple(marker.strip() for marker in node.na_values if marker.strip()),
        keeps_types=node.keep_types,
        is_strict=node.on_misfit == "fail",
        merged_once=tuple(node.merged_once),
        joins_columns=node.join_columns,
        file_column=node.file_column.strip(),
        storage=node.storage(),
        headers=node.request_headers(),
    )


def _with_variables(options: Options, ctx: Context) -> Options:
    """Expand the placeholders in the headers, as *read api* does."""
    from vgd_kernel.features.tables.api_client.templates import Templates  # rarely needed

    templates = Templates(ctx.env, ctx.time())
    headers = {name: templates.expand(value) for name, value in options.headers.items()}
    return replace(options, headers=headers)


def _with_cache(options: Options, ctx: Context) -> Options:
    try:
        return replace(options, cache=ctx.service(Caching).columns)
    except PlatformError, KeyError:  # the run has no such service
        return options


def _check_headers(node: ReadTable, name: str, options: Options) -> None:
    """Refuse headers that have no effect. Messages may name both files and URLs."""
    if options.headers and node.path and not name.lower().startswith(("http://", "https://")):
        text = "A token and headers apply only to an http:// or https:// URL. Remove them."
        raise TableError(text, field="headers")


def _with_comparisons(options: Options, later_steps: Sequence[Node]) -> Options:
    from vgd_kernel.features.tables.files.marker_comparisons import marker_comparisons  # heavy

    return replace(options, comparisons=marker_comparisons(later_steps))


def _count(text: str, field: str) -> int | None:
    if text.strip() and not (text.strip().isdecimal() and len(text) < 8):
        raise TableError(
            f'"{text}" is not a valid number of rows. Enter 0 or more, or leave the field empty.',
            field=field,
        )
    return int(text) if text.strip() else None


def _read(name: str, msg: Mapping[str, Any], options: Options) -> Reading:
    """Return the table of the file, or of the content that the message brings."""
    from vgd_kernel.features.tables.formats.reader import read_table  # heavy

    if name:
        return read_table(name, options)
    content = msg.get("payload")
    if isinstance(content, str) and "\n" in content:
        return read_table(content.encode(errors="replace"), replace(options, encoding=""))
    if isinstance(content, bytes | bytearray):
        return read_table(bytes(content), options)
    raise TableError(
        "No file is selected. Choose a file, send its path in msg.filename, or send its content "
        "in msg.payload."
    )


def _read_or_reuse(
    reuse: Reuse, name: str, msg: Mapping[str, Any], options: Options, later_steps: Sequence[Node]
) -> Reading:
    """Like `_read`, but reuse the result for unchanged local files. URLs are always read."""
    options = _with_comparisons(options, later_steps)
    if "://" in name:
        return _read(name, msg, options)

    def read() -> tuple[Any, ...]:
        reading = _read(name, msg, options)
        return tuple(getattr(reading, field) for field in _REUSED_FIELDS)

    values = reuse(
        read,
        inputs=[name or [msg.get("payload")], *map(astuple, options.comparisons)],
        reads=partial(_local_files, name, options),
    )
    reading = Reading()
    for field, value in zip(_REUSED_FIELDS, values, strict=True):
        setattr(reading, field, value)
    return reading


def _file_read(node: ReadTable, name: str, guard: Guard, later_steps: Sequence[Node]) -> FileRead:
    """Return the record of a read that is about to begin. It must not keep the run alive."""
    if guard.is_active or not name or "://" in name:
        return FileRead((), tuple, frozenset(), again=None)

    def again() -> Reading:
        return _read(name, {}, _with_comparisons(options_of(node), later_steps))

    list_files = partial(_local_files, name, Options())
    return FileRead((), list_files, file_stamps(list_files), again)


def _local_files(name: str, options: Options) -> list[Path]:
    from vgd_kernel.features.tables.formats.sources import local_files  # heavy

    return local_files(name, options.guard) if name and "://" not in name else []


def _has_content(node: ReadTable, msg: Mapping[str, Any]) -> bool:
    """Return whether the payload is the file's content, as after an upload or *file in*."""
    return not node.path and isinstance(msg.get("payload"), bytes | bytearray)


def preview_of(
    node: ReadTable, msg: Mapping[str, Any], later_steps: Sequence[Node] = ()
) -> Preview:
    """Return the beginning of the table, with what was guessed."""
    name = "" if _has_content(node, msg) else name_of(node.path, msg)
    options = _with_comparisons(options_of(node), later_steps)
    _check_headers(node, name, options)
    reading = _read(name, msg, replace(options, most_rows=PREVIEW_ROWS))
    guesses = dict(reading.guesses)
    if separator := guesses.get("separator"):
        guesses["separator"] = _SEPARATOR_KEYS.get(separator, separator)
    sheets = list(reading.sheets)
    if guesses.get("format") == "excel":
        sheets.append("*")
    return Preview(
        table=reading.frame,
        guesses=guesses,
        offers={"sheet": sheets, "table": reading.tables},
        notes=[*reading.warnings, *reading.notes],
        is_cut=reading.is_cut,
        lines=reading.lines,
        decision=_order_decision(name, options, reading) if node.path else None,
    )


def _order_decision(name: str, options: Options, reading: Reading) -> Decision | None:
    """Return the date order that the file proves, if setting it leaves the table as it is."""
    order: Any = reading.guesses.get("dateOrder")
    if options.date_order or not order:
        return None
    if not any(_proves_order(reading.frame.get(x), rule) for x, rule in reading.rules.items()):
        return None
    if len(reading.files) > 1 or reading.guesses.get("sheet") == "*":  # each may have its own order
        with_order = replace(options, date_order=order, most_rows=PREVIEW_ROWS, is_strict=False)
        if reading.is_cut or not _read(name, {}, with_order).frame.equals(reading.frame):
            return None
    text = f"Done saves the date order that was detected: {_ORDERS[order]}."
    return Decision({"dateOrder": order}, text)


def _proves_order(column: Any, rule: Rule) -> bool:
    """Return whether a column shows its date order by itself, which 01/01/2026 does not."""
    if column is None or column.dtype.kind != "M" or not rule.order:
        return False
    if rule.caveat or rule.is_settled:
        return False
    dates = column.dropna().dt
    return bool((dates.day != dates.month).any())


def reader(node: ReadTable, ctx: Context) -> Receive:
    """Return the handler; without a wire into the node, it is also called at the start."""
    locate, stopped, activity = locator(ctx), threading.Event(), ["reading"]
    reuse = reuse_of(ctx, node, shares_tables=True)
    ctx.on_close(stopped.set)

    def progress(text: str) -> None:
        if stopped.is_set():
            raise TableError("The flow was stopped.")
        activity[0] = text

    def show_progress() -> None:
        ctx.status("blue", "ring", activity[0])
        if (
            activity[0] != "reading"
        ):  # the file was found; a large one must not hold up a deployment
            ctx.report_ready()

    async def work(msg: Message) -> Message:
        ticks, began_s = ctx.every(_PROGRESS_S, show_progress), time.perf_counter()
        try:
            filename = name_of(node.path, msg)
            if is_template(node.path):
                filename = name_to_read(filename, ctx.env, ctx.time(), locate)
            name = "" if _has_content(node, msg) else locate(filename)
            options = replace(options_of(node), progress=progress, guard=guard_of(ctx.service))
            options = _with_cache(options, ctx)
            _check_headers(node, name, options)
            if node.headers:
                options = _with_variables(options, ctx)
            submission = submission_of(ctx)
            if submission and submission.file_names and not name:  # the bytes may be an upload
                options = replace(options, max_bytes=submission.max_unpacked_bytes)
            read_at_s = time.time()
            await note_read(ctx, name, partial(_local_files, name, options))
            later_steps = platform(ctx).downstream()
            file_read = await asyncio.to_thread(_file_read, node, name, options.guard, later_steps)
            read = partial(_read_or_reuse, reuse, name, msg, options, later_steps)
            if options.table or options.cell_range:  # a scan would ignore them, and not refuse them
                reading = await asyncio.to_thread(read)
            else:
                reading = await scan_or_read(ctx, name, options, read, on_cluster=bool(node.run_in))
        except FlowError as error:
            ctx.status("red", "ring", error.seen[:80])
            raise
        finally:
            ticks.cancel()
        ctx.report_ready()
        if name and (recorder := recorder_of(ctx)):
            from vgd_kernel.features.tables.files.datasets import record_read  # only for jobs

            await asyncio.to_thread(
                record_read, recorder, node.path, name, options, reading, read_at_s
            )
        _report_reading(ctx, reading, began_s)
        note_jumps(ctx.id, msg, jumps_in(reading.lines))
        repeats = reading.repeats.items()
        note_output(ctx, msg, {(MERGED, name): {name: (1, rows)} for name, rows in repeats})
        note_file_read(ctx.id, msg, file_read._replace(parts=reading.parts))
        msg["payload"] = reading.frame
        await convert_payload(msg, keeps_arrow=platform(ctx).may_defer)
        await unseal_payload(ctx, msg)
        if name:
            msg["filename"] = reading.files[0] if "://" in name else filename
            msg[READ_FROM] = msg["filename"]
        msg.pop("warnings", None)
        add_warnings(msg, reading.warnings)
        return msg

    receive = ctx.parallel(work, at_once=1)
    if node.fires_on() == "start":
        read_at_start(ctx, receive, "reading the file")
    return receive


def _report_reading(ctx: Context, reading: Reading, began_s: float) -> None:
    for note in reading.notes:
        ctx.log(note)
    rows, columns = reading.frame.shape  # all that a deferred table shares with a DataFrame
    # The canvas cuts the end of a long status, so the code page comes early.
    code_page = f" as {reading.assumed_encoding}" if reading.assumed_encoding else ""
    text = f"{counted(rows, 'row')}{code_page}, {counted(columns, 'column')}"
    text += f", {reading.sheet_choice}" if reading.sheet_choice else ""
    text += "; set Encoding if the word is wrong" if code_page else ""
    show_result(ctx, text, reading.warnings, began_s)
