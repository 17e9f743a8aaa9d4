"""The read table node: a DataFrame from files as people have them."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import ClassVar, Literal

from pydantic import Field

from vgd_kernel.features.tables.nodes._formats.terms import (
    ColumnType,
    DateOrder,
    Format,
    TableError,
)
from vgd_kernel.features.tables.nodes._read_work import options_of, preview_of, reader
from vgd_kernel.features.tables.nodes._table import TABLE_COLOR, PandasCode, Table
from vgd_kernel.features.tables.nodes._table_files import (
    AS_TEXT,
    ENCODINGS,
    FORMATS,
    S3_FORM,
    SEPARATORS,
    TableFileNode,
    name_of,
)
from vgd_kernel.features.tables.preview import Arrival, Preview
from vgd_kernel.model import Context, Label, NodeSpec, Receive, text_field
from vgd_kernel.model.fields import Item, NumberText, Text, has_environment
from vgd_kernel.model.folders import Input, inputs_named
from vgd_kernel.model.form import hint
from vgd_kernel.model.libraries import load_beside
from vgd_kernel.model.node import FiresOn

_DECIMALS = {"": "Automatic", ".": "point: 1,234.5", ",": "comma: 1.234,5"}
_ORDERS = {"": "Automatic", "dmy": "day first", "mdy": "month first", "ymd": "year first"}
_TYPES = {
    "": "As guessed",
    "text": "Text",
    "number": "Number",
    "date": "Date",
    "boolean": "Yes or no",
}
_ON_MISFIT = {"warn": "Warn and go on", "fail": "Stop with an error"}
_WITH_LAYOUT = {"format": ["", "csv", "excel"]}
_WITH_SHEETS = {"format": ["", "excel", "sqlite", "json"]}


class TypeOfColumn(Item):
    """The type that a column is to have."""

    column: Text = text_field("", title="Column")
    type: ColumnType = Field(default="text", title="Type")


class ReadTable(TableFileNode):
    """Reads a table from CSV, Excel, Parquet, Feather, JSON, JSON Lines or SQLite.

    **File** is a file, a folder, a pattern such as `sales-*.csv`, a web address or
    `s3://bucket/key` (needs `pip install s3fs`). Several files become one table; gz and zip are
    unpacked, up to 4 GiB.

    Empty fields are guessed, and the form shows the guess. Titles above the table and totals and
    notes below it are left out. Codes such as `01067` stay text. A column that could be read in two
    ways (`03/04/2024`, `1,234`, `12E3`) stays text, and a warning asks you to choose. A text among
    numbers is named with its row and column and left empty. Times with a zone become UTC.

    **Input**: none is needed: without a wire into it, it reads when the flow starts and when you
    press its button. With an empty **File** it reads `msg.filename`, or the content in `payload`.

    **Output**: a DataFrame in `payload`, `filename`, and `warnings` if there are any.
    """

    spec = NodeSpec(
        type="read table",
        category="data",
        color=TABLE_COLOR,
        icon="import",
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
            "separator": hint(widget="guessed", labels=SEPARATORS, when=AS_TEXT, half=True),
            "encoding": hint(widget="guessed", labels=ENCODINGS, when=AS_TEXT, half=True),
            "decimal": hint(labels=_DECIMALS, half=True),
            "dateOrder": hint(labels=_ORDERS, half=True),
            "types": hint(),
            "types.column": hint(widget="column", table="result", half=True),
            "types.type": hint(labels=_TYPES, half=True),
            "headerRow": hint(widget="guessed", when=_WITH_LAYOUT, section="Layout", half=True),
            "headerRows": hint(widget="guessed", when=_WITH_LAYOUT, section="Layout", half=True),
            "footerRows": hint(widget="guessed", when=_WITH_LAYOUT, section="Layout"),
            "quoted": hint(when=AS_TEXT, section="Layout"),
            "onMisfit": hint(labels=_ON_MISFIT, section="Running"),
            "atStart": hint(section="Running"),
            "fileColumn": hint(section="Several files"),
            "joinColumns": hint(section="Several files"),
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
        ),
    )
    always_returns: ClassVar[bool] = True

    path: Text = text_field(title="File", description="A file, folder, pattern or address.")
    format: Format = Field(default="", title="Format")
    sheet: Text = text_field(title="Sheet or table")
    separator: Text = text_field(title="Separator")
    encoding: Text = text_field(title="Encoding")
    decimal: Literal["", ".", ","] = Field(default="", title="Decimal mark")
    date_order: DateOrder = Field(default="", alias="dateOrder", title="Order of dates")
    types: list[TypeOfColumn] = Field(default=[], title="Types of columns")
    header_row: NumberText = text_field(
        alias="headerRow", title="Header in row", description="0: the table has none."
    )
    header_rows: NumberText = text_field(alias="headerRows", title="Rows of the header")
    footer_rows: NumberText = text_field(
        alias="footerRows", title="Rows below the table", description="Totals and notes."
    )
    quoted: bool = Field(default=True, title="Cells may be quoted")
    on_misfit: Literal["warn", "fail"] = Field(
        default="warn", alias="onMisfit", title="If a cell or row does not fit"
    )
    at_start: bool = Field(
        default=True,
        alias="atStart",
        title="Read when the flow starts",
        description="Only while nothing is wired into the node.",
    )
    file_column: Text = text_field(
        alias="fileColumn", title="Column for the file's name", description="Empty: none."
    )
    join_columns: bool = Field(
        default=False, alias="joinColumns", title="Files may have different columns"
    )

    def is_source(self) -> bool:
        """Tell whether it may read without being asked."""
        return self.at_start

    def fires_on(self) -> FiresOn:
        """Return whether it has a file to read at the start."""
        return "start" if self.at_start and self.path else "input"

    def preview(self, arrivals: Sequence[Arrival]) -> Preview:
        """Return the table, or its beginning."""
        return preview_of(self, arrivals[0].msg if arrivals else {})

    def to_pandas(self, tables: Sequence[Table], result: str) -> PandasCode:
        """Return the call of pandas that reads the file as it is now."""
        from vgd_kernel.features.tables.nodes._formats.code import pandas_code  # heavy

        if not self.path or has_environment(self.path):
            raise TableError("its file is named by the message or the environment.")
        return pandas_code(name_of(self.path, {}), options_of(self), result)

    def input_files(self) -> Iterable[Input]:
        """Return its file."""
        return inputs_named(name_of(self.path, {}))

    def start(self, ctx: Context) -> Receive:
        """Read one file at a time, beside the flow."""
        load_beside("pandas")
        return reader(self, ctx)
