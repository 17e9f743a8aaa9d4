"""The dates and text node: parses, formats and transforms date and string columns."""

import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from typing import Literal, get_args

from pydantic import Field

from vgd_kernel.features.tables.formulas.functions import check_pattern
from vgd_kernel.features.tables.formulas.values import Scope, Value
from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.columns import (
    DOUBTFUL_YEARS,
    TWO_DIGIT_YEARS,
    has_lists,
    is_time_format,
    parsed_dates,
    texts,
    without_zone,
    zone_literal,
)
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.reads import Reads
from vgd_kernel.features.tables.steps.row_relations import RepeatedRows, RowRelation, SameRows
from vgd_kernel.features.tables.steps.step import ColumnNames, TableStep, step_spec
from vgd_kernel.features.tables.steps.table import Table, literal
from vgd_kernel.model import Label, Phrase, text_field
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint

Action = Literal[
    "read", "part", "period", "write", "zone", "lower", "upper", "title", "trim", "length",
    "replace", "split", "extract", "pad", "months", "rows", "columns", "parts",
]  # fmt: skip
Part = Literal[
    "year",
    "quarter",
    "month",
    "month name",
    "week",
    "day",
    "weekday",
    "hour",
    "minute",
    "ISO year",
    "ISO year and week",
]

_PARTS = {
    "month name": "month_name()",
    "week": "isocalendar().week",
    "weekday": "day_name()",
    "ISO year": "isocalendar().year",
    "ISO year and week": 'strftime("%G-W%V")',
}
_PERIODS = {"hour": "h", "day": "D", "week": "W", "month": "M", "quarter": "Q", "year": "Y"}
_METHODS = {"trim": "strip", "length": "len"}

Order = Literal["auto", "day", "month", "seconds", "milliseconds", "excel", "format"]

_UNITS = {
    "seconds": 'unit="s"',
    "milliseconds": 'unit="ms"',
    "excel": 'unit="D", origin="1899-12-30"',
}


_SAMPLE_SIZE = 2000
_TIME = re.compile(r"(,? +|T)\d\d?:\d\d(:\d\d(\.\d+)?)?( ?[AaPp][Mm])?$")
_NUMERIC = re.compile(r"\d\d?([./-])\d\d?\1(\d{4}|\d\d)")
_UNAMBIGUOUS = (
    "%Y/%m/%d", "%Y.%m.%d", "%d %b %Y", "%d %B %Y", "%d. %B %Y", "%d-%b-%Y", "%d-%b-%y",
    "%b %d, %Y", "%B %d, %Y", "%b %d %Y", "%B %Y", "%b %Y",
)  # fmt: skip


class DatesAndTexts(TableStep):
    r"""Transforms a date or text column, in place or into a new column.

    - **Dates**: parse dates from text, extract a part such as the year or weekday, round down to
      the start of a week or month (for grouping), add months, format as text, or convert the zone
    - **Text**: change the case, trim, count characters, replace text, split and keep one part,
      split into one row per trimmed part (`\n` splits lines) or list element, extract with a
      regex, or pad with zeros
    - **Split text into columns**: add a column for each trimmed part. The last one gets the rest of
      the text, and a part that is missing gives an empty cell
    - **Objects**: split into a column per field, such as `item.price`

    If a date such as `01/02/2024` is ambiguous, the node asks you to choose the order. Weeks start
    on Monday. Times without a zone are in the **Original time zone**, or else in UTC. Parts and
    periods are local to the column's zone; a period has that zone only if you choose to keep it.
    Use the *ISO year* with the week number.

    **Input**: a table in `payload`. **Output**: the message with the updated table. Text that
    cannot be parsed as a date fails the step, except when it reads dates: then it becomes a missing
    value, and a warning gives the row.
    """

    spec = step_spec(
        "dates and texts",
        label="dates and text",
        icon="pencil",
        summary=(
            Phrase("[{to} = ]{column} as dates", {"action": ["read"]}),
            Phrase("[{to} = ]{part} of {column}", {"action": ["part"]}),
            Phrase("[{to} = ]{column} by {period}", {"action": ["period"]}),
            Phrase("[{to} = ]{column} + {months} months", {"action": ["months"]}),
            Phrase("[{to} = ]{column} as {format}", {"action": ["write"]}),
            Phrase("[{to} = ]{column} in {zone}", {"action": ["zone"]}),
            Phrase("[{to} = ]{action}case {column}", {"action": ["lower", "upper"]}),
            Phrase("[{to} = ]Title Case {column}", {"action": ["title"]}),
            Phrase("[{to} = ]length of {column}", {"action": ["length"]}),
            Phrase(
                "[{to} = ]replace {find}[ with {replacement}] in {column}", {"action": ["replace"]}
            ),
            Phrase("[{to} = ]part {piece} of {column}", {"action": ["split"]}),
            Phrase("[{to} = ]extract {pattern} from {column}", {"action": ["extract"]}),
            Phrase("[{to} = ]pad {column} to {width}", {"action": ["pad"]}),
            Phrase("split {column} into {action}", {"action": ["rows", "columns"]}),
            Phrase("split {column}[ into {into}]", {"action": ["parts"]}),
            Phrase("[{to} = ]{action} {column}"),
        ),
        summary_replaces_label=True,
        needs=("column", "find", "pattern", "into"),
        tags=(
            *("date", "time", "datetime", "month", "year", "week", "parse", "format", "timezone"),
            *("text", "string", "uppercase", "lowercase", "split", "extract", "regex", "replace"),
            *("string manipulation", "cell splitter", "add months", "edate", "iso year"),
            *("split into rows", "explode", "unnest", "ungroup", "text to columns"),
        ),
        best_for=("split column", "split columns", "text to column", "text to columns"),
        labels=(
            Label("{part} of {column}", {"action": ["part"]}),
            Label("{column} by {period}", {"action": ["period"]}),
            Label("split {column} into {action}", {"action": ["rows", "columns"]}),
            Label("split {column} into columns", {"action": ["parts"]}),
            Label("Title Case {column}", {"action": ["title"]}),
            Label("{action}case {column}", {"action": ["lower", "upper"]}),
            Label("{action} {column}"),
        ),
        form={
            "column": hint(widget="column"),
            "action": hint(
                labels={
                    "read": "Parse as dates",
                    "part": "Extract a date part",
                    "period": "Round down to the start of a period",
                    "months": "Add months",
                    "write": "Format dates as text",
                    "zone": "Change the time zone",
                    "lower": "lowercase",
                    "upper": "UPPERCASE",
                    "title": "Title Case",
                    "trim": "Trim spaces",
                    "length": "Count characters",
                    "replace": "Replace text",
                    "split": "Split and keep one part",
                    "parts": "Split text into columns",
                    "rows": "Split into rows",
                    "columns": "Split objects into columns",
                    "extract": "Extract with a regular expression",
                    "pad": "Pad with zeros",
                }
            ),
            "order": hint(
                labels={
                    "auto": "Detect automatically",
                    "day": "Day first: 31/01/2024",
                    "month": "Month first: 01/31/2024",
                    "seconds": "Seconds since 1970",
                    "milliseconds": "Milliseconds since 1970",
                    "excel": "Excel serial dates",
                    "format": "Custom format",
                },
                when={"action": ["read"]},
            ),
            "part": hint(when={"action": ["part"]}),
            "period": hint(when={"action": ["period"]}),
            "periodZone": hint(
                labels={"warn": "Drop it with a warning", "keep": "Keep it", "drop": "Drop it"},
                when={"action": ["period"]},
            ),
            "months": hint(when={"action": ["months"]}),
            "format": hint(when={"action": ["read", "write"]}),
            "zone": hint(when={"action": ["zone"]}),
            "fromZone": hint(when={"action": ["zone"]}),
            "find": hint(when={"action": ["replace"]}, half=True),
            "replacement": hint(when={"action": ["replace"]}, half=True),
            "separator": hint(when={"action": ["split", "rows", "parts"]}, half=True),
            "piece": hint(when={"action": ["split"]}, half=True),
            "pattern": hint(when={"action": ["extract"]}),
            "fieldNames": hint(when={"action": ["columns"]}),
            "width": hint(when={"action": ["pad"]}),
            "to": hint(when={"action": [each for each in get_args(Action) if each != "parts"]}),
            "into": hint(widget="texts", when={"action": ["parts"]}),
        },
    )

    column: Text = text_field("", title="Column")
    action: Action = Field(default="period", title="Action")
    order: Order = Field(default="auto", title="Date format")
    part: Part = Field(default="year", title="Part")
    period: Literal["hour", "day", "week", "month", "quarter", "year"] = Field(
        default="month", title="Period"
    )
    period_zone: Literal["warn", "keep", "drop"] = Field(
        default="warn", alias="periodZone", title="Time zone of the period"
    )
    format: Text = text_field("%Y-%m-%d", title="Format", description="%d.%m.%Y is 31.01.2024.")
    zone: Text = text_field("UTC", title="Time zone", description="For example, Europe/Paris.")
    from_zone: Text = Field(
        default="",
        alias="fromZone",
        title="Original time zone",
        description="The zone of times that have none.",
    )
    find: Text = text_field("", title="Find")
    replacement: Text = text_field("", title="Replace with")
    separator: Text = text_field(
        "", title="Separator", description="Leave empty to split on spaces."
    )
    piece: int = Field(
        default=1, title="Part number", description="1 is the first part; -1 is the last."
    )
    pattern: Text = text_field("", title="Pattern", description=r"\d+ finds the first number.")
    width: int = Field(default=5, ge=1, le=100, title="Characters")
    months: int = Field(
        default=1, ge=-12_000, le=12_000, title="Months", description="A negative number subtracts."
    )
    to: Text = text_field("", title="New column", description="Leave empty to replace the column.")
    field_names: ColumnNames = Field(
        default=[],
        alias="fieldNames",
        title="Fields",
        description='For example, ["kind"]. An empty list means all that occur in the rows.',
    )

    into: ColumnNames = Field(
        default=[], title="New columns", description="The last one gets the rest of the text."
    )

    @property
    def part_names(self) -> list[str]:
        """The columns into which it splits the text; empty for the other actions."""
        names = (name.strip() for name in self.into if self.action == "parts")
        return [name for name in names if name]

    @property
    def unescaped_separator(self) -> str:
        """The separator, with a line break or a tab for the way in which one is typed."""
        return {r"\n": "\n", r"\t": "\t"}.get(self.separator, self.separator)

    def reads(self) -> Reads:
        return Reads({self.column})

    def missing_setting(self) -> tuple[str, str] | None:
        if not self.column:
            return "column", "Choose the column to convert."
        if self.action == "parts" and not self.part_names:
            return "into", "Name the columns for the parts."
        return None

    def row_relation(self) -> RowRelation:
        return RepeatedRows() if self.action == "rows" else SameRows()

    def takes_columns_from_values(self) -> bool:
        return self.action == "columns" and not self.field_names

    def write(self, table: Table) -> Iterator[str]:
        if not self.column:
            return
        table.need([self.column], "column")
        target = self.to.strip() or self.column
        if self.action == "rows":
            is_list = has_lists(table, self.column)
            source = table.column(self.column) if is_list else texts(table, self.column)
            separator = literal(self.unescaped_separator)
            yield f"split_rows({table}, {literal(target)}, {source}, {separator})"
            return
        if self.action == "parts":
            yield from self._split_into_columns(table)
            return
        if self.action == "columns":
            arguments = ", ".join(map(literal, (self.column, target, self.field_names)))
            yield f"split_fields({table}, {arguments})"
            return
        if self.action == "read":
            code = read_dates(table, self.column, self.order, self.format)
        elif self.action in ("part", "period", "write", "zone", "months"):
            code = self._of_dates(Scope(table, "column"))
        else:
            code = texts(table, self.column) + self._of_texts()
        if self.action in ("part", "length"):
            code = f"keep_integers({code})"
        yield table.assign({target: code})

    def _split_into_columns(self, table: Table) -> Iterator[str]:
        names = self.part_names
        if repeated := [name for name in names if names.count(name) > 1]:
            raise FieldError(
                f'Two columns would be named "{repeated[0]}". Give each part its own name.',
                field="into",
            )
        if has_lists(table, self.column):
            raise FieldError(
                f'Column "{self.column}" holds lists, not text. Take their items with list.get in '
                '"add column".',
                field="column",
            )
        if names:
            arguments = f"{literal(self.unescaped_separator)}, {literal(names)}"
            yield f"split_columns({table}, {texts(table, self.column)}, {arguments})"

    def _of_dates(self, scope: Scope) -> str:
        column = scope.column(self.column, None)
        is_of_time = self.action == "part" and self.part in ("hour", "minute")
        is_of_time |= self.action == "write" and is_time_format(self.format)
        dates = scope.on_clock(column) if is_of_time else scope.to("date", column)
        if self.action == "part":
            return f"{dates.code}.dt.{_PARTS.get(self.part, self.part)}"
        if self.action == "months":
            return f"add_months({dates.code}, pd.Series({self.months}, index={scope.table}.index))"
        if self.action == "write":
            if "%" not in self.format:
                seen = f'The format "{self.format}" contains no % date codes.'
                raise FieldError(
                    f"{seen} For example, use %d.%m.%Y for 31.01.2024.", field="format"
                )
            return f"{dates.code}.dt.strftime({literal(self.format)})"
        if self.action == "period":
            return self._period(scope.table, dates)
        zone = zone_literal(self.zone, "zone")
        return f"{self._zoned(scope.table, dates)}.dt.tz_convert({zone})"

    def _period(self, table: Table, dates: Value) -> str:
        period = _PERIODS[self.period]
        if self.period_zone == "keep":
            return f"period_start({dates.code}, {literal(period.replace('h', '1h'))})"
        subject = f'The {self.period}s of column "{self.column}"'
        effect = ", so an hour that the clocks repeat becomes one" if period == "h" else ""
        warns = dates.has_zone and self.period_zone == "warn"
        local = without_zone(table, dates.code, subject, effect, warns=warns)
        return f"{local}.dt.to_period({literal(period)}).dt.start_time"

    def _zoned(self, table: Table, dates: Value) -> str:
        """Return the code of zone-aware times; naive ones get the *Original time zone*."""
        if dates.has_zone:
            return dates.code
        if not self.from_zone.strip():
            table.warn(
                f'Column "{self.column}" has no time zone, so its times are taken as UTC. Set '
                '"Original time zone" to the zone that they are in.'
            )
        if (zone := zone_literal(self.from_zone.strip() or "UTC", "fromZone")) == '"UTC"':
            return f"{dates.code}.dt.tz_localize({zone})"
        table.warn_if(
            f'~{dates.code}.isna() & {dates.code}.dt.tz_localize({zone}, ambiguous="NaT", '
            'nonexistent="NaT").isna()',
            f'Column "{self.column}" has times that the clocks in {zone} repeat or skip. They are '
            "taken as standard time.",
        )
        return f"in_zone({dates.code}, {zone})"

    def _of_texts(self) -> str:
        match self.action:
            case "replace":
                arguments = f"{literal(self.find)}, {literal(self.replacement)}, regex=False"
                return f".str.replace({arguments})" if self.find else ""
            case "split":
                arguments = f"{literal(self.separator)}, regex=False" if self.separator else ""
                piece = self.piece - (self.piece > 0)
                parts = f'.astype("string").str.split({arguments})'  # else all NaN are floats
                return f'{parts}.str.get({piece}).astype("string").str.strip()'
            case "extract":
                has_group = check_pattern(self.pattern, "pattern").groups
                pattern = literal(self.pattern if has_group else f"({self.pattern})")
                return f".str.extract({pattern})[0]" if self.pattern else ""
            case "pad":
                return f".str.zfill({self.width})"
        return f".str.{_METHODS.get(self.action, self.action)}()"


# Reading a column of texts as dates: one format for the whole column, never one for each cell.
#
# pandas' own guess reads 01/02 as January and 13/02 as February in the same column.


def read_dates(table: Table, name: str, order: Order, format: str) -> str:
    """Return the code that parses a column as dates.

    Args:
        order: The day and month order, the unit of numeric dates, or ``format``.
        format: A ``strptime`` format.

    Raises:
        FieldError: Most cells are not dates, or the day and month order is ambiguous.
    """
    if table.kind(name) == "date":
        return f"pd.to_datetime({table.column(name)})"
    if unit := _UNITS.get(order):
        source = f'pd.to_numeric({table.column(name)}, errors="coerce")'
        code = f"epoch_times({source}, {unit})"
    else:
        format = format if order == "format" else _guess(table, name, order)
        source = f"{texts(table, name)}.str.strip()"
        if order != "format":
            source = f"expect_format({source}, {literal(format)}, {_unread(table, source, format)})"
        code = f"parse_times({source}, {literal(format)})"
        if "%y" in format:
            warning = TWO_DIGIT_YEARS.format(f'"{name}"')
            table.warn_if(f"{code}.dt.year.isin({list(DOUBTFUL_YEARS)})", warning)
    advice = "Choose the date format, or choose another column."
    return parsed_dates(replace(table, strays="convert"), name, code, advice, "order")


def _unread(table: Table, source: str, format: str) -> int:
    """Return how many cells a guessed format cannot read; an exported script allows no more."""
    return int(evaluate(f"count_unread({source}, {literal(format)})", {table.name: table.frame}))


def _guess(table: Table, name: str, order: Order) -> str:
    """Return the format that reads most of a column."""
    if table.frame is None:
        raise FieldError(
            "The input table is not available, so its date format is unknown. Connect a readable "
            "source, or set the format.",
            field="order",
        )
    values = table.frame[name].dropna().drop_duplicates().astype("string").str.strip()
    if len(values) > _SAMPLE_SIZE:  # one time of each day: a log's first rows may all be 01/01
        values = values[~values.str.replace(_TIME.pattern, "", regex=True).duplicated()]
        values = values.head(_SAMPLE_SIZE)
    time = next(iter(Counter(map(_time_format, values)).most_common(1)), ("", 0))[0]
    shapes = Counter((m[1], len(m[2])) for value in values if (m := _NUMERIC.match(value)))
    sign, digits = next(iter(shapes.most_common(1)), (("/", 4), 0))[0]
    year = "%Y" if digits == 4 else "%y"
    day_first, month_first = (
        sign.join((*two, year)) + time for two in (("%d", "%m"), ("%m", "%d"))
    )
    numeric = {"day": [day_first], "month": [month_first]}.get(order, [day_first, month_first])
    formats = [*numeric, "ISO8601", *(format + time for format in _UNAMBIGUOUS)]
    read = {f: functions()["read_times"](values, f, utc=True) for f in formats}
    best = max(formats, key=lambda format: read[format].count())
    if order == "auto" and best == day_first and sign != ".":  # with points, the day is first
        differs = (read[day_first] != read[month_first]) & read[day_first].notna()
        if read[day_first].count() == read[month_first].count() and differs.any():
            raise FieldError(
                f'The date "{values[differs].iloc[0]}" in column "{name}" is ambiguous. Choose '
                'the day and month order in "Date format".',
                field="order",
            )
    return best


def _time_format(text: str) -> str:
    if (time := _TIME.search(text)) is None:
        return ""
    gap, seconds, fraction, half = time.groups()
    clock = "%I:%M" if half else "%H:%M"
    if seconds:
        clock += ":%S"
    if fraction:
        clock += ".%f"
    return gap + clock + (half[:-2] + "%p" if half else "")
