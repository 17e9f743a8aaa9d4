"""Fails a step that needs the value of a text cell, if that cannot be read.

Every implicit conversion of text to numbers, dates or durations goes through `require_values`.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.tables.pandas_helpers import functions
from vgd_kernel.features.tables.refusal import RefusalError, Remedy, refused_rows
from vgd_kernel.features.tables.steps.code_tree import calls_in
from vgd_kernel.features.tables.steps.file_rows import current_jumps
from vgd_kernel.features.tables.steps.interpreter import evaluate
from vgd_kernel.features.tables.steps.table import Table, literal
from vgd_kernel.features.tables.steps.warned_cells import cells

if TYPE_CHECKING:
    import pandas as pd

_MAX_MARKERS = 5
"""More distinct words than this are no markers for a missing value."""

PROBLEMS = {
    "units": "mixes currencies or units: {}",
    "separator": "has numbers whose separator may mark decimals or thousands: {}",
    "order": "has dates whose order of day, month and year is unclear: {}",
    "notation": "has dates that would be compared as text: {}",
}
DECIMALS = {".": "Read it with a decimal point", ",": "Read it with a decimal comma"}
_READ_FIRST = "Read the {} first"
_FIRST_PARTS = {"dmy": "day", "mdy": "month", "ymd": "year"}


def checked_code(table: Table, code: str, kind: str = "") -> str:
    """Return the code of a text column, with the check that an exported script repeats."""
    if table.strays != "refuse":
        return code
    arguments = [code, literal(kind)] if kind else [code]
    if condition := _needed_rows(table):
        arguments.append(f"where={condition}")
    return f"expect_values({', '.join(arguments)})"


def _needed_rows(table: Table) -> str:
    # A condition with a check would repeat the earlier ones, and so double the code each time.
    return " & ".join(x for x in table.row_conditions if not any(calls_in(x, "expect_values")))


def require_values(table: Table, name: str, field: str, kind: str = "", parsed: Any = None) -> None:
    """Check the cells of a text column that a step needs; see `Table.strays` for exceptions.

    Args:
        kind: What they must be; by default, what most of them are.
        parsed: Their values, if the caller has them.

    Raises:
        RefusalError: Some cannot be read.
    """
    if table.frame is None:
        return
    problem, mask = functions()["unreadable_cells"](table.frame[name], kind, parsed)
    if mask.any() and (condition := _needed_rows(table)):
        mask = mask & evaluate(condition, {table.name: table.frame}).to_numpy(bool)
    if not mask.any():
        return
    if table.strays == "ignore" and problem == "separator":
        warn_of_unclear_separator(table, name)
    elif table.strays == "refuse" or problem in PROBLEMS:
        raise refusal(table, name, field, problem, mask)


def warn_of_unclear_separator(table: Table, name: str) -> None:
    """Warn if sorting or equality depends on whether a cell such as 1.200 means 1.2 or 1200."""
    if table.frame is None:
        return
    if (mask := functions()["unclear_numbers"](column := table.frame[name])).any():
        table.warn(
            f'Column "{name}" is text, and the separator of "{column[mask].iloc[0]}" may mark '
            f"decimals or thousands. To choose, convert it with rule.to_number({literal(name)}, "
            "decimal=…)."
        )


def refusal(table: Table, name: str, field: str, problem: str, mask: Any) -> RefusalError:
    """Return the error for a result of `unreadable_cells`."""
    from vgd_kernel.features.tables.pandas_helpers.notation import UNCALCULATED  # loads pandas

    assert table.frame is not None, "only a known table has cells"
    source = _input_column(table, name, mask)
    column = table.frame[source or name]
    places = cells(column, mask, is_second=table.is_second)
    expected = f"a {problem}" if mask.sum() == 1 else f"{problem}s"
    seen = PROBLEMS.get(problem, f"contains {{}} instead of {expected}").format(places)
    remedies = _remedies(source, problem, column, mask) if source else []
    if column[mask].isin([UNCALCULATED]).any():
        advice = "Open and save the workbook in a spreadsheet application, to calculate formulas."
    elif problem == "units":
        advice = 'Extract the unit with "dates and text", to calculate with each one separately.'
    elif problem == "notation":
        advice = ""
    elif problem in PROBLEMS:
        setting = "decimal" if problem == "separator" else "date_order"
        is_offered = any(remedy.upstream or problem == "separator" for remedy in remedies)
        advice = "" if is_offered else f'In "read table", {setting} decides this.'
        if (is_other := _other_cells(column, problem)).any():
            others = cells(column, is_other, is_second=table.is_second)
            advice = f"It is text because it also contains {others}."
    elif remedies:
        advice = "Correct such cells, or filter them out."
    else:
        advice = "Choose another column, or correct or filter out such cells."
    if not source and problem == "number":
        advice += " To leave them empty, use number(…) with strict set to false."
    subject = f'Column "{source}"' if source else "The calculated text"
    return RefusalError(
        f"{subject} {seen}. {advice}".strip(),
        *remedies,
        field=field,
        rows=refused_rows(table.frame, source, mask),
        is_second=table.is_second,
    )


def _input_column(table: Table, name: str, mask: Any) -> str:
    """Return the column of the step's input that has these cells, as ``x`` for ``if(…, x)``."""
    if table.frame is None or table.input_columns is None or name in table.input_columns:
        return name
    rows = table.frame[mask].head(100)
    names = (each for each in table.input_columns if each in rows and table.kind(each) == "text")
    texts = rows[name].astype("string")
    return next((each for each in names if rows[each].astype("string").equals(texts)), "")


def _remedies(name: str, problem: str, column: pd.Series[Any], mask: Any) -> Sequence[Remedy]:
    if problem == "units":
        is_unclear = functions()["unclear_numbers"](column).any()
        return [_to_number("Drop the units", name, "." if is_unclear else "auto", mixed_units=True)]
    if problem == "notation":
        return [_to_date("Convert the column", name, "auto")]
    if problem in PROBLEMS:
        return _choices(name, problem, column, mask)
    remedies, texts = [], column[mask].astype("string").str.strip()
    are_few = mask.sum() <= column[~mask].astype("string").str.contains(r"\d").sum()
    if are_few and len(markers := texts.unique().tolist()) <= _MAX_MARKERS:
        code = f"na_values={literal(markers)}"
        remedies.append(Remedy("Read them as empty", code, {"naValues": markers}, "read table"))
    label = "Convert the column and leave other text empty"
    if problem == "number" and are_few:
        remedies.append(_to_number(label, name, "auto"))
    elif problem == "date" and functions()["intended_kind"](column) == "date":
        remedies.append(_to_date(label, name, "auto"))
    elif problem == "duration" and are_few:
        rules = [{"action": "duration", "columns": [name]}]
        code = f"clean_table(rule.to_duration({literal(name)}))"
        remedies.append(Remedy(label, code, {"rules": rules}, insert="clean table"))
    return remedies


def _choices(name: str, problem: str, column: pd.Series[Any], mask: Any) -> Sequence[Remedy]:
    """Return a remedy for each reading of unclear numbers or dates."""
    # The reader's settings help only if the rows come from it, and nothing keeps the column text.
    is_for_reader = any(current_jumps()) and not _other_cells(column, problem).any()
    if problem == "separator":
        # A row that was filtered out may be such a cell.
        if is_for_reader and column.index.isin(range(len(column))).all():
            return notation_remedies("decimal", upstream="read table")
        return [_to_number(text, name, mark) for mark, text in DECIMALS.items()]
    parts = column[mask].astype("string").str.extract(r"(\d+)\D(\d+)\D(\d+)").astype(int).max()
    limits = {"dmy": (31, 12, 9999), "mdy": (12, 31, 9999), "ymd": (99, 12, 31)}
    orders = [order for order, limit in limits.items() if (parts.to_numpy() <= limit).all()]
    if is_for_reader:
        return notation_remedies("dateOrder", orders, upstream="read table")
    firsts = [_FIRST_PARTS[order] for order in orders if order != "ymd"]  # that needs a format
    return [_to_date(_READ_FIRST.format(part), name, part) for part in firsts]


def _other_cells(column: pd.Series[Any], problem: str) -> Any:
    """Return a mask of the cells that stay unreadable with some separator, or any date order."""
    from vgd_kernel.features.tables.pandas_helpers import notation  # loads pandas

    texts = column.astype("string").str.strip()
    if problem == "separator":
        bare = notation.bare_numbers(texts)
        point, comma = (bare.str.match(notation.number_pattern(mark), na=False) for mark in ".,")
        is_value = point & comma
    else:
        is_value = texts.str.contains(r"\d\D+\d+\D+\d", na=False)
    return functions()["lost_cells"](column, texts.where(is_value))


def notation_remedies(
    doubt: str, orders: Sequence[str] = ("dmy", "mdy"), *, upstream: str = ""
) -> list[Remedy]:
    """Return the reader's settings that resolve a `Rule.doubt`."""
    argument, labels = "decimal", DECIMALS
    if doubt == "dateOrder":
        argument = "date_order"
        labels = {order: _READ_FIRST.format(_FIRST_PARTS[order]) for order in orders}
    return [
        Remedy(label, f"{argument}={literal(value)}", {doubt: value}, upstream)
        for value, label in labels.items()
    ]


def _to_number(label: str, name: str, decimal: str, *, mixed_units: bool = False) -> Remedy:
    """Return the remedy that converts a column before the step."""
    rule: dict[str, Any] = {"action": "number", "columns": [name], "decimal": decimal}
    arguments = literal(name)
    if decimal != "auto":
        arguments += f", decimal={literal(decimal)}"
    if mixed_units:
        rule["mixedUnits"] = True
        arguments += ", mixed_units=True"
    code = f"clean_table(rule.to_number({arguments}))"
    return Remedy(label, code, {"rules": [rule]}, insert="clean table")


def _to_date(label: str, name: str, order: str) -> Remedy:
    argument = "" if order == "auto" else f", order={literal(order)}"
    code = f'dates_and_text({literal(name)}, action="read"{argument})'
    fields = {"column": name, "action": "read", "order": order}
    return Remedy(label, code, fields, insert="dates and texts")
