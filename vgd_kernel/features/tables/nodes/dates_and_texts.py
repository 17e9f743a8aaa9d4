"""The dates and texts node: parts, periods and formats of dates; case and parts of texts."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Literal
from zoneinfo import ZoneInfo

from pydantic import Field

from vgd_kernel.features.tables.nodes._columns import texts
from vgd_kernel.features.tables.nodes._date_formats import Order, read_dates
from vgd_kernel.features.tables.nodes._expression_functions import check_pattern
from vgd_kernel.features.tables.nodes._expression_values import Scope
from vgd_kernel.features.tables.nodes._step import TableStep, step_spec
from vgd_kernel.features.tables.nodes._step_forms import DATES_AND_TEXTS
from vgd_kernel.features.tables.nodes._table import Table, literal
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.model import Label, text_field
from vgd_kernel.model.fields import Text

Action = Literal[
    "read", "part", "period", "write", "zone", "lower", "upper", "title", "trim", "length",
    "replace", "split", "extract", "pad",
]  # fmt: skip
Part = Literal["year", "quarter", "month", "month name", "week", "day", "weekday", "hour", "minute"]

_PARTS = {"month name": "month_name()", "week": "isocalendar().week", "weekday": "day_name()"}
_PERIODS = {"hour": "h", "day": "D", "week": "W", "month": "M", "quarter": "Q", "year": "Y"}
_METHODS = {"trim": "strip", "length": "len"}


class DatesAndTexts(TableStep):
    """Changes one column of dates or texts, in its place or as a new column.

    - **Dates**: read them from texts, take a part such as the year or the weekday, move them to the
      start of their week or month (to group by it), write them as texts, change the time zone
    - **Texts**: change their case, trim them, count their characters, replace a part, take one of
      the pieces between separators, extract what a regular expression finds, pad with zeros

    Where `01/02/2024` could be January or February, the node asks you to choose. Weeks begin on
    Monday. Times without a zone count as UTC when the zone is changed.

    **Input**: a table in `payload`. **Output**: the message with the changed table. A text that
    cannot be read as a date becomes empty, and a warning names its row.
    """

    spec = step_spec(
        "dates and texts",
        icon="clock",
        tags=(
            *("date", "time", "datetime", "month", "year", "week", "parse", "format", "timezone"),
            *("text", "string", "uppercase", "lowercase", "split", "extract", "regex", "replace"),
        ),
        labels=(
            Label("{part} of {column}", {"action": ["part"]}),
            Label("{column} by {period}", {"action": ["period"]}),
            Label("{action} {column}"),
        ),
        form=DATES_AND_TEXTS,
    )

    column: Text = text_field("", title="Column")
    action: Action = Field(default="period", title="Action")
    order: Order = Field(default="auto", title="Written as")
    part: Part = Field(default="year", title="Part")
    period: Literal["hour", "day", "week", "month", "quarter", "year"] = Field(
        default="month", title="Period"
    )
    format: Text = text_field("%Y-%m-%d", title="Format", description="%d.%m.%Y is 31.01.2024.")
    zone: Text = text_field("UTC", title="Time zone", description="Such as Europe/Paris.")
    find: Text = text_field("", title="Find")
    replacement: Text = text_field("", title="Replace with")
    separator: Text = text_field("", title="Separator", description="Empty: spaces.")
    piece: int = Field(default=1, title="Piece", description="1 is the first, -1 the last.")
    pattern: Text = text_field("", title="Pattern", description=r"\d+ finds the first number.")
    width: int = Field(default=5, ge=1, le=100, title="Characters")
    to: Text = text_field("", title="New column", description="Empty: the column is replaced.")

    def write(self, table: Table) -> Iterator[str]:
        """Yield the table with the changed or new column."""
        if not self.column:
            return
        table.need([self.column], "column")
        if self.action == "read":
            code = read_dates(table, self.column, self.order, self.format)
        elif self.action in ("part", "period", "write", "zone"):
            code = self._of_dates(Scope(table, "column"))
        else:
            code = texts(table, self.column) + self._of_texts()
        yield table.assign({self.to.strip() or self.column: code})

    def _of_dates(self, scope: Scope) -> str:
        dates = scope.to("date", scope.column(self.column, None))
        if self.action == "part":
            return f"{dates.code}.dt.{_PARTS.get(self.part, self.part)}"
        if self.action == "write":
            if "%" not in self.format:
                seen = f'the format "{self.format}" has no part of a date; expected signs with %.'
                raise FieldError(f"{seen} Write %d.%m.%Y for 31.01.2024.", field="format")
            return f"{dates.code}.dt.strftime({literal(self.format)})"
        if self.action == "period":
            local = dates.code + (".dt.tz_localize(None)" if dates.has_zone else "")
            return f"{local}.dt.to_period({literal(_PERIODS[self.period])}).dt.start_time"
        try:
            ZoneInfo(self.zone.strip())
        except (KeyError, ValueError, OSError):
            seen = f'there is no time zone "{self.zone}"; expected a name such as Europe/Paris.'
            raise FieldError(f"{seen} Correct it.", field="zone") from None
        zoned = dates.code + ("" if dates.has_zone else '.dt.tz_localize("UTC")')
        return f"{zoned}.dt.tz_convert({literal(self.zone.strip())})"

    def _of_texts(self) -> str:
        match self.action:
            case "replace":
                arguments = f"{literal(self.find)}, {literal(self.replacement)}, regex=False"
                return f".str.replace({arguments})" if self.find else ""
            case "split":
                arguments = f"{literal(self.separator)}, regex=False" if self.separator else ""
                piece = self.piece - (self.piece > 0)
                return f'.str.split({arguments}).str.get({piece}).astype("string").str.strip()'
            case "extract":
                has_group = check_pattern(self.pattern, "pattern").groups
                pattern = literal(self.pattern if has_group else f"({self.pattern})")
                return f".str.extract({pattern})[0]" if self.pattern else ""
            case "pad":
                return f".str.zfill({self.width})"
        return f".str.{_METHODS.get(self.action, self.action)}()"
