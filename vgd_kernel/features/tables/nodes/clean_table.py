"""The clean table node: fills or drops missing values, and trims, replaces or converts cells."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any, Literal, NamedTuple

from pydantic import Field

from vgd_kernel.features.tables.formulas.compiler import operate
from vgd_kernel.features.tables.formulas.functions import call
from vgd_kernel.features.tables.formulas.values import Scope, Value, constant
from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.refusal import RefusalError, Remedy, refused_rows
from vgd_kernel.features.tables.steps.columns import (
    converted,
    declared_order,
    is_arrow_decimal,
    is_category,
    is_decimal,
    is_free_text,
    numbers,
    order_warnings,
    read_number,
    stray_word_columns,
    texts,
    warn_of_rounding,
)
from vgd_kernel.features.tables.steps.reads import Reads
from vgd_kernel.features.tables.steps.row_relations import ChosenRows, RowRelation
from vgd_kernel.features.tables.steps.step import ColumnNames, TableStep, step_spec
from vgd_kernel.features.tables.steps.table import Table, literal
from vgd_kernel.features.tables.steps.unreadable import DECIMALS, PROBLEMS
from vgd_kernel.features.tables.steps.warned_cells import cells
from vgd_kernel.model import Phrase, Rows
from vgd_kernel.model.fields import Item, Text
from vgd_kernel.model.form import hint

_CLEANINGS = {
    "fill": "Fill empty cells with a value",
    "down": "Fill down (previous value)",
    "up": "Fill up (next value)",
    "mean": "Fill with the average",
    "median": "Fill with the median",
    "interpolate": "Interpolate",
    "incomplete": "Remove rows with an empty cell",
    "blank rows": "Remove empty rows",
    "blank columns": "Remove empty columns",
    "trim": "Trim spaces",
    "replace": "Replace values",
    "number": "Convert to numbers",
    "text": "Convert to text",
    "duration": "Convert to durations (7:30, 90min)",
}

Action = Literal[
    "fill", "down", "up", "mean", "median", "interpolate", "incomplete", "blank rows",
    "blank columns", "trim", "replace", "number", "text", "duration",
]  # fmt: skip

_FILLS = {
    "down": "ffill",
    "up": "bfill",
    "mean": "mean",
    "median": "median",
    "interpolate": "interpolate",
}
"""The pandas methods of the actions that fill cells from other rows."""

_CALCULATED_FILLS = ("mean", "median", "interpolate")

_DROPS = {"blank rows": 'how="all"', "blank columns": 'axis="columns", how="all"'}


class Replacement(Item):
    """A further value that a rule replaces."""

    value: Text = Field(default="", title="Value")
    to: Text = Field(default="", title="With")


class Cleaning(Item):
    """One thing to do to some columns."""

    action: Action = Field(default="fill", title="Action")
    columns: ColumnNames = Field(default=[], title="Columns")
    value: Text = Field(default="", title="Value")
    to: Text = Field(default="", title="With", description="Leave empty to clear the cell.")
    more: list[Replacement] = Field(default=[], title="More values")
    decimal: Literal["auto", ".", ","] = Field(default=".", title="Number format")
    by: ColumnNames = Field(default=[], title="Group by")
    keep_words: bool = Field(
        default=False,
        alias="keepWords",
        title="Keep words",
        description="Do not treat markers such as n/a among numbers as empty.",
    )
    mixed_units: bool = Field(
        default=False,
        alias="mixedUnits",
        title="Allow mixed units",
        description="Convert a column with several currencies, which its numbers no longer show.",
    )

    def write(self, table: Table, field: str) -> str:
        """Return the code of the cleaned table; its variable when there is nothing to do.

        Raises:
            FieldError: A chosen column is not there or does not suit the rule.
        """
        if self.lacks_value():
            return table.name
        if self.action == "replace":
            self._refuse_repeats(field)
        chosen = table.need(self.columns, f"{field}.columns")
        if self.action in _FILLS:
            table.need(self.by, f"{field}.by")
        if self.action == "incomplete" or self.action in _DROPS:
            return self._dropped(table, chosen)
        if not chosen and table.frame is None:
            raise FieldError(
                "The input table is not available, so its columns are unknown. Connect a readable "
                "source, or choose the columns.",
                field=f"{field}.columns",
            )
        codes = {}
        for name in chosen or _columns(table):
            try:
                if chosen or self._applies(table, name):
                    codes[name] = self._column(table, name, field)
            except FieldError:
                if chosen:  # without a selection, unsuitable columns are skipped
                    raise
        return table.assign(codes)

    def lacks_value(self) -> bool:
        """Return whether the rule still needs the value to fill in or to replace."""
        if self.action == "replace":
            return not self.pairs()
        return self.action == "fill" and not self.value

    def pairs(self) -> dict[str, str]:
        """Return the new text for each value that is replaced; an empty one clears the cell."""
        return {row.value: row.to for _, row in self._replacements("")}

    def _replacements(self, field: str) -> list[tuple[str, Replacement]]:
        """Return the replacements that have a value, each with its path in the form."""
        rows = [(field, Replacement(value=self.value, to=self.to))]
        rows += [(f"{field}.more.{at}", row) for at, row in enumerate(self.more)]
        return [(path, row) for path, row in rows if row.value]

    def _refuse_repeats(self, field: str) -> None:
        new_values = self.pairs()
        for path, row in self._replacements(field):
            if row.to != new_values[row.value]:
                raise FieldError(
                    f'"{row.value}" has two replacements. Remove one of them.',
                    field=f"{path}.value",
                )

    def needs_numbers(self) -> bool:
        """Return whether the rule treats a marker such as n/a among numbers as missing."""
        if self.keep_words:
            return False
        if self.action == "fill":
            return read_number(self.value) is not None
        return self.action in (*_FILLS, "incomplete")

    def with_numbers(self, table: Table, field: str) -> str:
        """Return the code of the table in which numbers with markers such as n/a are converted.

        Raises:
            RefusalError: The rule calculates with a column that has other words.
        """
        names = [x for x in stray_word_columns(table.frame) if x in (self.columns or [x])]
        if table.frame is not None and self.action not in _CALCULATED_FILLS:
            unreadable = functions()["unreadable_cells"]  # such a word is a value, and stays
            names = [x for x in names if not unreadable(table.frame[x], "number")[1].any()]
        return table.assign({name: numbers(table, name, field) for name in names})

    def _applies(self, table: Table, name: str) -> bool:
        """Return whether a rule without selected columns applies to this column."""
        kind = table.kind(name)
        if self.action in _CALCULATED_FILLS:
            return kind == "number"
        if self.action == "fill":  # 0 is not meant for empty names, nor "none" for empty prices
            is_number = read_number(self.value) is not None
            if kind == "text" and self.needs_numbers() and table.frame is not None:
                return bool(stray_word_columns(table.frame[[name]]))
            return kind == "unknown" or (kind != "other" and (kind == "number") == is_number)
        return kind == "text" or self.action not in ("trim", "number", "duration")

    def _dropped(self, table: Table, chosen: list[str]) -> str:
        is_wide = self.action == "blank columns"
        if is_wide and table.frame is not None and table.frame.empty:
            return table.name  # or an empty day would lose all its columns
        names = _columns(table) if is_wide or not chosen else chosen
        code = table.assign({name: _with_gaps(table, name) for name in names})
        subset = [f"subset={literal(chosen)}"] if chosen and not is_wide else []
        how = [_DROPS[self.action]] if self.action in _DROPS else []
        return f"{code}.dropna({', '.join(subset + how)})"

    def _column(self, table: Table, name: str, field: str) -> str:
        if self.action in _FILLS:
            code = self._filled(table, name, field)
            if self.action not in ("down", "up") and _has_complete_integers(table, name):
                # An exported script may get a table that has empty cells.
                return f"filled_if_needed({table.column(name)}, {code})"
            return code
        match self.action:
            case "trim":
                is_text = table.kind(name) in ("text", "unknown")
                return f"{texts(table, name)}.str.strip()" if is_text else table.column(name)
            case "text":
                return texts(table, name) + ('.astype("string")' if table.frame is None else "")
            case "duration":
                scope = Scope(replace(table, strays="convert"), f"{field}.columns")
                return scope.to("duration", scope.column(name, None)).code
            case "number":
                return self._number(replace(table, strays="convert"), name, field)
            case "replace":
                return self._replaced(table, name, field)
        value = _cell(table, name, self.value, f"{field}.value")
        scope = Scope(table, f"{field}.columns")
        column = scope.column(name, None)
        if _suits_formulas(scope, name, column, value):
            return scope.stored(call(scope, "coalesce", [column, value], None))
        return f"{_cast_to_hold(table, name, value, _with_gaps(table, name))}.fillna({value.code})"

    def _replaced(self, table: Table, name: str, field: str) -> str:
        """Return the code of a column with all its replacements, which do not affect each other."""
        scope = Scope(table, f"{field}.columns")
        column = scope.column(name, None)
        # Without a selection, a label is meant for the text columns only.
        gets_labels = bool(self.columns) and _has_labels(table, name, self.pairs().values())
        pairs = []
        for path, row in self._replacements(field):
            old = _cell(table, name, row.value, f"{path}.value")
            if not row.to:
                new = None
            elif gets_labels:
                new = constant(row.to)
            else:
                new = _cell(table, name, row.to, f"{path}.to")
            pairs.append(_Pair(row.value, old, new))
        if gets_labels:
            return scope.stored(_chosen(scope, column, Value(texts(table, name), "text"), pairs))
        if all(_suits_formulas(scope, name, column, pair.old) for pair in pairs):
            return scope.stored(_chosen(scope, column, column, pairs))
        return _masked(table, name, pairs)

    def _filled(self, table: Table, name: str, field: str) -> str:
        method, rest = _FILLS[self.action], ""
        if is_copy := self.action in ("down", "up"):
            code = _with_gaps(table, name)
            if _may_have_blanks(table, name):  # they stay where nothing fills them
                rest = f".fillna({_plain(table, name)})"
        else:
            code = numbers(table, name, f"{field}.columns")
            code = _with_fractions(table, name, code)
        if keys := list(dict.fromkeys(self.by)):
            return f"fill_groups({code}, {table}[{literal(keys)}], {literal(method)}){rest}"
        if self.action == "interpolate":
            return f'float_math({code}.interpolate(limit_area="inside"), "*", 1)'
        fill = f"column_{method}({code})"
        if table.frame is not None and (own := table.frame[name].dtype.name).lower() == "float32":
            fill = f"pd.Series({fill}, index={table}.index, dtype={literal(own)})"
        return f"{code}.{method}(){rest}" if is_copy else f"{code}.fillna({fill})"

    def _number(self, table: Table, name: str, field: str) -> str:
        if table.kind(name) != "text" and table.frame is not None:
            return numbers(table, name, f"{field}.decimal")
        code = texts(table, name) if self.mixed_units else _in_one_unit(table, name, field)
        decimal: str = self.decimal
        if decimal == "auto":
            decimal = _evident_decimal(table, name, f"{field}.decimal")
            code = f"expect_decimal({code}, {literal(decimal)})"
        code = f"number_text({code}, {literal(decimal)})"
        warn_of_rounding(table, code, name)
        advice = "Choose the number format, or choose another column."
        return converted(
            table, name, f"parse_numbers({code})", "number", advice, f"{field}.decimal"
        )


_RULE = (
    Phrase("fill[ {columns}] with {value}", {"action": ["fill"]}),
    Phrase("fill[ {columns}] {action}", {"action": ["down", "up"]}),
    Phrase("fill[ {columns}] with the {action}", {"action": ["mean", "median"]}),
    Phrase("remove rows without {columns}", {"action": ["incomplete"]}),
    Phrase("remove incomplete rows", {"action": ["incomplete"]}),
    Phrase("remove {action}", {"action": ["blank rows", "blank columns"]}),
    Phrase(
        "replace {value}[ with {to}][, {more}][ in {columns}]",
        {"action": ["replace"]},
        {"more": Rows(Replacement, (Phrase("{value}[ with {to}]"),))},
    ),
    Phrase("convert[ {columns}] to {action}", {"action": ["number", "text", "duration"]}),
    Phrase("{action}[ {columns}]", {"action": ["trim", "interpolate"]}),
)


class CleanTable(TableStep):
    """Fills or drops missing values, trims and replaces values, and converts text to numbers.

    The **rules** are applied from top to bottom. A rule with no columns selected applies to all
    compatible columns: filling with `0` applies to numeric columns, and filling with `unknown` to
    text columns. Filling and removing incomplete rows treat a marker such as `n/a` among numbers as
    empty, unless you turn on **Keep words**. Other words stay, and fail a fill that calculates.

    - **Fill** empty cells with a constant, the previous or next value, the average or the median,
      or interpolate them by row position; with **Group by**, only rows of the same group are used
    - **Remove** rows with any empty cell, completely empty rows, or completely empty columns
    - **Trim** whitespace, or **replace** entire cell values, for example to clear `-999` or `n/a`.
      One rule can replace several values; if it gives labels to numbers, the column becomes text
    - **Convert** to numbers, including formats such as `1.234,50 €`, to durations or to text

    In Python, `rule.fill_down("price", by="shop")` fills within each shop, and
    `rule.drop_incomplete_rows()` is pandas' `dropna`. Type `rule.` and press Tab for the others.

    **Input**: a table in `payload`. **Output**: the message with the cleaned table. Text that
    cannot be parsed as a number becomes a missing value, and a warning gives the row. Several
    currencies in one column are an error, unless you turn on **Allow mixed units**.
    """

    spec = step_spec(
        "clean table",
        icon="heal",
        summary=(Phrase("{rules}", rows={"rules": Rows(Cleaning, _RULE, "; ")}),),
        needs=("rules", "rules.action", "rules.value"),
        tags=(
            *("missing", "empty", "null", "nan", "blank", "fillna", "dropna", "impute", "replace"),
            *("trim", "convert", "type", "cast", "interpolate", "recode", "labels"),
            "missing value",
            "string to number",
        ),
        form={
            "rules": hint(),
            "rules.action": hint(labels=_CLEANINGS),
            "rules.columns": hint(
                widget="columns",
                empty="all applicable",
                when={"action": [action for action in _CLEANINGS if action != "blank columns"]},
            ),
            "rules.by": hint(widget="columns", empty="entire table", when={"action": [*_FILLS]}),
            "rules.keepWords": hint(when={"action": ["fill", "down", "up", "incomplete"]}),
            "rules.value": hint(widget="replacements", when={"action": ["fill", "replace"]}),
            "rules.to": hint(widget="hidden", when={"action": ["replace"]}),
            "rules.more": hint(widget="hidden", when={"action": ["replace"]}),
            "rules.mixedUnits": hint(when={"action": ["number"]}),
            "rules.decimal": hint(
                labels={"auto": "Detect", ".": "1,234.5", ",": "1.234,5"},
                when={"action": ["number"]},
            ),
        },
    )

    rules: list[Cleaning] = Field(default=[Cleaning()], title="Rules")

    def reads(self) -> Reads:
        if not all(rule.columns and rule.action != "blank columns" for rule in self.rules):
            return Reads()
        return Reads({name for rule in self.rules for name in (*rule.columns, *rule.by)})

    def unfinished(self) -> FieldError | None:
        for at, rule in enumerate(self.rules):
            if rule.lacks_value() and rule.columns:
                text = f"Rule {at + 1} has no value. Enter one, or remove the rule."
                return FieldError(text, field=f"rules.{at}.value")
        return None

    def takes_columns_from_values(self) -> bool:
        return any(rule.action == "blank columns" for rule in self.rules)

    def row_relation(self) -> RowRelation:
        actions = {rule.action for rule in self.rules}
        return ChosenRows(
            removes_rows=not actions.isdisjoint(("incomplete", "blank rows")),
            reads_other_rows=not actions.isdisjoint(_FILLS),
        )

    def write(self, table: Table) -> Iterator[str]:
        for at, rule in enumerate(self.rules):
            if rule.needs_numbers():
                yield rule.with_numbers(table, f"rules.{at}.columns")
            dtypes = {} if table.frame is None else table.frame.dtypes.to_dict()
            yield rule.write(table, f"rules.{at}")
            yield _with_orders(table, rule, dtypes)


# The rules of "clean table".


def _columns(table: Table) -> list[str]:
    return [] if table.frame is None else list(table.frame.columns)


class _Pair(NamedTuple):
    """A replacement for one column: the value as it was typed and parsed, and the new one."""

    text: str
    old: Value
    new: Value | None

    def exact(self) -> Value:
        """Return the old value for a formula that must match only that value."""
        if self.old.kind == "date":  # a moment, and not all hours of its day
            return replace(self.old, constant=self.old.code)
        if self.old.kind == "number":  # with all the digits that were typed
            return constant(self.text)
        return self.old


def _suits_formulas(scope: Scope, name: str, column: Value, value: Value) -> bool:
    is_same_kind = value.kind == column.kind and _is_calculated(scope.table, name)
    return is_same_kind or scope.is_clock(column)


def _has_labels(table: Table, name: str, new_values: Iterable[str]) -> bool:
    """Return whether a column of numbers or booleans gets values that only text can hold."""
    if (kind := table.kind(name)) not in ("number", "boolean"):
        return False
    try:
        for text in filter(None, new_values):
            Scope(table, "").to(kind, constant(text))
    except FieldError:
        return True
    return False


def _chosen(scope: Scope, column: Value, unchanged: Value, pairs: Sequence[_Pair]) -> Value:
    """Return the new values of a column as a formula. Halving keeps a long one shallow."""
    first_half = pairs[: max(len(pairs) // 2, 1)]
    is_listed = operate(scope, "in", [column, *(pair.exact() for pair in first_half)])
    if len(pairs) == 1:
        differs = operate(scope, "not", [is_listed])
        return call(scope, "if", [differs, unchanged, pairs[0].new or constant(None)], None)
    halves = first_half, pairs[len(first_half) :]
    branches = [_chosen(scope, column, unchanged, half) for half in halves]
    return call(scope, "if", [is_listed, *branches], None)


def _masked(table: Table, name: str, pairs: Sequence[_Pair]) -> str:
    """Return the code of a column whose cells are compared with the old values as they are."""
    original = _plain(table, name)
    if table.kind(name) == "text" and len(pairs) > 1:
        items = (f"{old.code}: {new.code if new else None}" for _, old, new in pairs)
        return f"replace_cells({original}, {{{', '.join(items)}}})"
    new_values = [pair.new for pair in pairs if pair.new]
    widest = max(new_values, key=lambda value: value.kind == "text", default=None)
    original = _cast_to_hold(table, name, widest, original)
    if len(new_values) < len(pairs) and table.kind(name) in ("number", "boolean", "unknown"):
        original = f"allow_gaps({original})"
    masks = (
        f".mask({original}.isin([{old.code}]){f', {new.code}' if new else ''})"
        for _, old, new in pairs
    )
    return original + "".join(masks)


def _in_one_unit(table: Table, name: str, field: str) -> str:
    """Return the code of a column's strings, unless its numbers have several units."""
    frame, field = table.frame, f"{field}.mixedUnits"
    if frame is not None and (mask := functions()["mixed_unit_cells"](frame[name])).any():
        raise RefusalError(
            f'Column "{name}" mixes currencies or units, which its numbers would no longer show: '
            f'{cells(frame[name], mask)}. Extract the unit first with "dates and text".',
            Remedy("Drop the units", "mixed_units=True", {field: True}),
            field=field,
            rows=refused_rows(frame, name, mask),
        )
    return f"expect_one_unit({texts(table, name)})"


def _evident_decimal(table: Table, name: str, field: str) -> str:
    """Return the decimal separator that a column's cells show, unless they leave it open."""
    if (frame := table.frame) is None:
        return "."
    if (mask := functions()["unclear_numbers"](frame[name])).any():
        raise RefusalError(
            f'Column "{name}" {PROBLEMS["separator"].format(cells(frame[name], mask))}.',
            *(Remedy(text, f"decimal={literal(x)}", {field: x}) for x, text in DECIMALS.items()),
            field=field,
            rows=refused_rows(frame, name, mask),
        )
    return str(functions()["decimal_of"](frame[name]))


def _with_orders(table: Table, rule: Cleaning, dtypes: dict[Any, Any]) -> str:
    """Return code that restores the declared orders that a rule has dropped; warn of the others."""
    if rule.action == "text":
        return table.assign({})
    codes = {}
    for name, dtype in dtypes.items():
        is_ordered = getattr(dtype, "ordered", False)
        if not (is_ordered and name in _columns(table) and is_free_text(table, name)):
            continue
        order = declared_order(dtype)  # empty on a day without values
        new = {
            "fill": {rule.value},
            "replace": set(rule.pairs().values()) - {""},
            "trim": {str(label).strip() for label in order},
        }.get(rule.action, set())
        if all(isinstance(label, str) for label in order) and new.issubset(order):
            codes[name] = f"with_order({table.column(name)}, {literal(list(order))})"
        else:
            table.warn(*order_warnings(name, [order], ()))
    return table.assign(codes)


def _plain(table: Table, name: str) -> str:
    """Return the code of a column in a type that takes other values of its kind."""
    return texts(table, name) if table.kind(name) == "text" else table.column(name)


def _may_have_blanks(table: Table, name: str) -> bool:
    """Return whether the type of a column allows empty strings."""
    if table.frame is None or table.kind(name) != "text":
        return False
    return "" in getattr(table.frame[name].dtype, "categories", [""])


def _with_gaps(table: Table, name: str) -> str:
    """Return the code of a column in which empty strings are missing."""
    if not _may_have_blanks(table, name):
        return table.column(name)
    code = texts(table, name)
    return f'{code}.mask({code}.isin([""]))'


def _has_complete_integers(table: Table, name: str) -> bool:
    if table.frame is None:
        return False
    column = table.frame[name]
    return column.dtype.kind in "iu" and not column.hasnans


def _with_fractions(table: Table, name: str, code: str) -> str:
    """Return the code of numbers as floats, with a warning if that rounds them."""
    if table.frame is None:
        return code
    column = table.frame[name]
    if column.dtype.kind in "fm":
        return code
    if _has_complete_integers(table, name):  # they are kept, so nothing is rounded
        return f'{code}.astype("float64")'
    if _is_calculated(table, name) and not functions()["fits_floats"](column):
        advice = "To keep all digits, fill it with a value."
        table.warn(f'Column "{name}" may be rounded, as floats have about 15 digits. {advice}')
    exact = table.column(name) if is_arrow_decimal(table, name) else code
    return f'as_type({exact}, "float64")'


def _is_calculated(table: Table, name: str) -> bool:
    """Return whether a column has a numeric or date type, which formulas preserve."""
    is_typed = table.frame is not None and table.frame[name].dtype.kind in "iufM"
    return is_typed or is_decimal(table, name)


def _cast_to_hold(table: Table, name: str, value: Value | None, code: str) -> str:
    """Return the code of a column, cast if necessary so that it can hold the value."""
    if table.frame is None or value is None:
        return code
    if value.kind == "text" and (table.kind(name) == "number" or is_category(table, name)):
        return f'{code}.astype("string")'
    if table.frame[name].dtype.name == "null[pyarrow]":
        return f'{code}.astype("object")'
    return code


def _cell(table: Table, name: str, text: str, field: str) -> Value:
    """Parse a form value as the column's type."""
    kind, number, frame = table.kind(name), read_number(text), table.frame
    if (
        frame is None
        or kind in ("unknown", "other")
        or (kind == "number" and frame[name].isna().all())
    ):
        return constant(text if number is None else number)
    try:
        return Scope(table, field).to(kind, constant(text))
    except FieldError as error:
        raise FieldError(f'Column "{name}": {error}', field=field) from None
