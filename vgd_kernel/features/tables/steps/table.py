"""Building blocks for generating pandas code: `Table`, `PandasCode`, literals, column types.

The code depends on the data: ``price > 5`` needs a conversion first if the prices are strings. A
`Table` is therefore a variable together with its value, if that is known.
"""

from __future__ import annotations

import keyword
import math
import re
import sys
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import field
from difflib import get_close_matches
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, Protocol, runtime_checkable

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.features.tables.pandas_helpers import definitions
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.code_tree import columns_in
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.warned_cells import WarnedCells, note_cells
from vgd_kernel.model.errors import BadRows

if TYPE_CHECKING:
    import pandas as pd


Kind = Literal["number", "text", "date", "duration", "boolean", "other", "unknown"]
"""A column's type; ``unknown`` without the table, or for a column without type or values."""

SOURCE_COLOR, TABLE_COLOR, OUTPUT_COLOR = "#F5CE8E", "#B8D8BA", "#A9CBEF"
"""The canvas colors of the nodes that read, transform and output tables."""

_LISTED_NAMES = 12
_INFERRED: dict[str, Kind] = {
    "string": "text", "mixed": "text", "mixed-integer": "text", "empty": "unknown",
    "integer": "number", "floating": "number", "mixed-integer-float": "number", "decimal": "number",
    "boolean": "boolean", "date": "date", "datetime": "date", "datetime64": "date",
    "timedelta": "duration",
}  # fmt: skip


class RowTest(NamedTuple):
    """The condition of a warning, which a polars query checks too.

    Attributes:
        code: The pandas code of a boolean column. The test holds if any row is true.
        is_of_variety: The column may have any type, and the test holds if it has more than one
            distinct value.
        is_of_all: The test holds only if all filled rows are true, and there are some.
        is_counted: It marks rows that the step drops, which the status counts without a warning.
    """

    code: str
    is_of_variety: bool = False
    is_counted: bool = False
    is_of_all: bool = False


@dataclass(slots=True)
class Matches:
    """The outcome of a join, for its status.

    Attributes:
        unmatched_left: The number of rows of the first table that have no match.
        unmatched_right: Likewise for the second table; only a right or outer join counts them.
        common_keys: The keys, if they are the common columns because none were chosen.
    """

    unmatched_left: int = 0
    unmatched_right: int = 0
    common_keys: Sequence[str] = ()


@dataclass(slots=True)
class Table:
    """A variable that holds a table.

    Attributes:
        name: The variable, which is also how the table prints in an f-string.
        frame: Its value, never changed in place; None if unknown.
        warnings: Warnings for the user, one sentence each.
        is_second: It is the second table of a join, which messages about its rows mention.
        conditions: The warnings of `warn_if`, by their condition.
        line_conditions: For each line of a step's code, the conditions on that line's input.
        column_codes: The code to use for some columns, such as one with a guard around it.
        matches: A join records its outcome here, on its first table.
        dropped: The counts of `count_dropped`, by reason.
        strays: What a conversion does with text that is no value. With "warn" it counts as
            empty, and with "ignore" silently, as in a test for equality. "convert" is like "warn"
            for a step whose settings also decide unclear notations.
        row_conditions: The code of those under which ``if`` needs the values.
        input_columns: The columns of the step's input, if it may add temporary ones.
    """

    name: str
    frame: pd.DataFrame | None = None
    warnings: list[str] = field(default_factory=list)
    is_second: bool = False
    conditions: dict[RowTest, str] = field(default_factory=dict)
    line_conditions: list[dict[RowTest, str]] = field(default_factory=list)
    column_codes: Mapping[str, str] = field(default_factory=dict)
    matches: Matches = field(default_factory=Matches)
    dropped: dict[str, int] = field(default_factory=dict)
    strays: Literal["refuse", "warn", "ignore", "convert"] = "refuse"
    row_conditions: Sequence[str] = ()
    input_columns: Sequence[str] | None = None

    def __str__(self) -> str:
        return self.name

    def need(self, columns: Iterable[str], field: str) -> list[str]:
        """Check that columns exist, and return their names without duplicates.

        Raises:
            FieldError: A column is missing; the error points to ``field``.
        """
        names = list(dict.fromkeys(columns))
        for name in names:
            if self.frame is not None and name not in self.frame.columns:
                raise no_column(name, self.frame.columns, field=field)
        return names

    def column(self, name: str) -> str:
        """Return the code of a column."""
        return self.column_codes.get(name, f"{self.name}[{literal(name)}]")

    def kind(self, name: str) -> Kind:
        return "unknown" if self.frame is None else kind_of(self.frame[name])

    def assign(self, codes: Mapping[str, str]) -> str:
        """Return the code of the table with columns added or replaced; ``codes`` by name."""
        changes = {name: code for name, code in codes.items() if code != self.column(name)}
        changes = {name: self._without_nans(code) for name, code in changes.items()}
        return f"{self.name}.assign({keywords(changes)})" if changes else self.name

    def _without_nans(self, code: str) -> str:
        """Wrap code so that a file's NaNs become missing values, as they do in a polars query."""
        if self.frame is None:
            return code
        from vgd_kernel.features.tables.pandas_helpers.arrow_columns import stored_nans

        used = (name for name in columns_in(code) if name in self.frame)
        has_nans = any(stored_nans(self.frame[name]) is not None for name in used)
        return f"nan_as_empty({code})" if has_nans else code

    def warn(self, *sentences: str) -> None:
        """Add warnings, each only once."""
        self.warnings += [sentence for sentence in sentences if sentence not in self.warnings]

    def warn_if(
        self, code: str, sentence: str, *, is_of_variety: bool = False, is_of_all: bool = False
    ) -> None:
        """Add a warning if a `RowTest` holds."""
        self.conditions[RowTest(code, is_of_variety, is_of_all=is_of_all)] = sentence
        if self.frame is None:
            return
        values = evaluate(code, {self.name: self.frame})
        holds = values.nunique() > 1 if is_of_variety else values.any()
        holds = holds and (not is_of_all or values.all())
        if holds:
            self.warn(sentence)
        if holds and not is_of_variety:
            places = values.to_numpy(bool, na_value=False).nonzero()[0]
            note_cells(WarnedCells(sentence, list(columns_in(code)), values.index, places))

    def count_dropped(self, code: str, reason: str) -> None:
        """Count the rows that the next line drops, for the status. ``code`` is their mask."""
        self.conditions[RowTest(code, is_counted=True)] = reason
        if self.frame is not None:
            self.dropped[reason] = int(evaluate(code, {self.name: self.frame}).sum())


def dropped_text(dropped: Mapping[str, int]) -> str:
    """Return the end of a status, such as ``, 2 dropped as unknown``; empty without such rows."""
    return "".join(f", {count:,} dropped {reason}" for reason, count in dropped.items() if count)


@dataclass(frozen=True, slots=True)
class PandasCode:
    """A node's operation as plain Python.

    Attributes:
        lines: Statements that assign the result; they may use ``pd`` and ``np``.
        frame: The result, if it is a known table.
        imports: Further import statements, and the definitions of helper functions.
        hands_on: The lines assign nothing, so the first table passes through unchanged.
        shown: The statement that displays the result at the end of a flow; if empty, it is printed.
    """

    lines: Sequence[str]
    frame: pd.DataFrame | None = None
    imports: Sequence[str] = ()
    hands_on: bool = False
    shown: str = ""

    def __post_init__(self) -> None:
        """Add the helper functions that the lines call."""
        if helpers := definitions("\n".join(self.lines)):
            object.__setattr__(self, "imports", (*self.imports, *helpers))


@runtime_checkable
class WritesPandas(Protocol):
    """A node type that ``flow.to_python()`` can write as plain code."""

    def to_pandas(self, tables: Sequence[Table], result: str) -> PandasCode:
        """Return the code that makes the variable ``result`` of the tables; writes no file.

        Raises:
            FlowError: With these fields or tables there is no such code.
        """


def literal(value: Any) -> str:
    """Return a value as a Python literal. User input enters generated code only through this."""
    match value:
        case str():
            text = repr(str(value))
            return text if '"' in value or "'" in value else f'"{text[1:-1]}"'
        case float() if math.isnan(value):
            return "np.nan"
        case float() if math.isinf(value):
            return "np.inf" if value > 0 else "-np.inf"
        case float():
            return repr(float(value))
        case None | bool() | int():
            return repr(value)
        case list():
            return f"[{', '.join(map(literal, value))}]"
        case tuple():
            comma = "," if len(value) == 1 else ""
            return f"({', '.join(map(literal, value))}{comma})"
        case dict():
            pairs = (f"{literal(key)}: {literal(item)}" for key, item in value.items())
            return f"{{{', '.join(pairs)}}}"
    return literal(value.item() if hasattr(value, "item") else str(value))  # a scalar of NumPy


def one_or_list(names: Sequence[Any]) -> str:
    return literal(names[0] if len(names) == 1 else list(names))


def keywords(codes: Mapping[str, str]) -> str:
    """Return arguments by name: ``total=…``, or ``**{"unit price": …}`` where Python needs it."""
    if all(map(_is_argument_name, codes)):
        return ", ".join(f"{name}={code}" for name, code in codes.items())
    items = ", ".join(f"{literal(name)}: {code}" for name, code in codes.items())
    return "**{" + items + "}"


def _is_argument_name(name: str) -> bool:
    return name.isascii() and name.isidentifier() and not keyword.iskeyword(name)


def counted(count: int, noun: str) -> str:
    """Return ``1 row``, ``1,200 rows``."""
    return f"{count:,} {noun}{'' if count == 1 else 's'}"


def quoted(names: Iterable[Any]) -> str:
    """Return names for a sentence, the first dozen of them."""
    texts = [f'"{name}"' for name in names]
    rest = len(texts) - _LISTED_NAMES
    return ", ".join(texts[:_LISTED_NAMES]) + (f" and {rest:,} more" if rest > 0 else "")


def kind_of(column: pd.Series[Any]) -> Kind:
    import pandas as pd

    if isinstance(column.dtype, pd.CategoricalDtype):
        kind = kind_of(column.dtype.categories.to_series())
        # Arrow's encoded strings have no categories if the column has no values.
        return "text" if kind == "unknown" else kind
    if isinstance(column.dtype, pd.StringDtype):
        return "text"
    # Only Arrow has these two types.
    if column.dtype.name.startswith("decimal"):
        return "number"
    if column.dtype.name.startswith("null"):
        return "unknown"
    if column.dtype.kind in "OUS" and not column.dtype.name.startswith("extension"):
        return _INFERRED.get(pd.api.types.infer_dtype(column, skipna=True), "other")
    kinds: dict[str, Kind] = {
        "b": "boolean",
        "M": "date",
        "m": "duration",
        **dict.fromkeys("iuf", "number"),
    }
    return kinds.get(column.dtype.kind, "other")


class MissingColumnError(FieldError):
    """A field names a column that the table does not have."""

    column = ""


class CheckedRows(BadRows):
    """The rows that fail *check table*, whose error names the rules and quotes no cells."""


class ColumnTypeError(FieldError):
    """The cells of a column cannot be converted to the type that a step needs."""


def no_column(name: str, columns: Iterable[Any], *, field: str) -> FieldError:
    """Return the error for a column that is not there, with the names that are close to it."""
    names = [str(column) for column in columns]
    folded = {column.casefold().strip(): column for column in names}
    sought = name.casefold().strip()
    near = get_close_matches(sought, folded, n=3, cutoff=0.6)
    near = near or [key for key in folded if sought in key][:3]
    expected = f"Available columns: {quoted(names)}" if names else "It has no columns"
    action = "Choose another column, or check whether the source has changed."
    if near:
        action = "Did you mean " + " or ".join(f'"{folded[key]}"' for key in near) + "?"
    if names[:1] == ["column 1"] and all(re.fullmatch(r"column \d+", column) for column in names):
        action = (
            'The file was read without a header. If it has one, set "Header row" (header_row) in '
            '"read table".'
        )
    variable = getattr(sys.modules.get("__main__"), name, None)  # of the notebook or script
    if isinstance(variable, int | float | str | list):
        action += f" {name} is a Python variable: to use its value, write it in the Python code."
    text = f'The table has no column "{name}". {expected}. {action}'
    error = MissingColumnError(text, field=field)
    error.column = name
    return error


_CODE_NAME = re.compile(
    r"(?:^|[\W_])(?:id|no|nr|key|zip|plz|sku|ean|isbn|icd\d*|tel|fax|version|section|chapter)\W*$"
    r"|(?:code|nummer|prefix|telephone|telefon)$|^phone$|\w[\W_]number$"
)


def is_code_name(name: object) -> bool:
    """Return whether a column name suggests identifiers: ``customerId``, ``postcode``."""
    return bool(_CODE_NAME.search(re.sub(r"([a-z])([A-Z])", r"\1 \2", str(name)).lower()))
