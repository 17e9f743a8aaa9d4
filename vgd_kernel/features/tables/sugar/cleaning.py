"""The Python methods of *clean table* and *check table*: converts ``rule`` to and from rows."""

from collections.abc import Callable
from contextlib import suppress
from typing import Any

from vgd_kernel.features.tables.rules import Rule, one_or_all, rule
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import Item
from vgd_kernel.toolkit.builder.parameters import (
    Fields,
    Parameter,
    Sugar,
    plain,
    rows_of,
    text_number,
)
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError, Symbol


def _cleaning_rule(row: Fields) -> Rule:
    columns, by, keep_words = row["columns"], row["by"], row["keepWords"]
    match row["action"]:
        case "fill":
            return rule.fill(one_or_all(columns), text_number(row["value"]), keep_words=keep_words)
        case "replace":
            pairs = [each for each in (row, *row["more"]) if each["value"] or each["to"]]
            values = {text_number(each["value"]): _optional(each["to"]) for each in pairs}
            return rule.replace(one_or_all(columns), values)
        case "down" | "up" as direction:
            fill = rule.fill_down if direction == "down" else rule.fill_up
            return fill(*columns, by=by, keep_words=keep_words)
        case "incomplete":
            return rule.drop_incomplete_rows(*columns, keep_words=keep_words)
        case "number":
            return rule.to_number(*columns, decimal=row["decimal"], mixed_units=row["mixedUnits"])
        case "blank columns":
            return rule.drop_empty_columns()
        case action if action in _BY_GROUP:
            return _BY_GROUP[action](*columns, by=by)
    return _OF_COLUMNS[row["action"]](*columns)


def _checking_rule(row: Fields) -> Rule:
    columns, limits = row["columns"], (_optional(row["min"]), _optional(row["max"]))
    match row["test"]:
        case "in range":
            return rule.in_range(one_or_all(columns), *limits)
        case "in list":
            return rule.in_list(one_or_all(columns), list(map(text_number, row["values"])))
        case "row count":
            return rule.row_count(*limits)
    return _OF_COLUMNS[row["test"]](*columns)


_BY_GROUP = {"mean": rule.fill_mean, "median": rule.fill_median, "interpolate": rule.interpolate}
_OF_COLUMNS = {
    "blank rows": rule.drop_empty_rows,
    "trim": rule.trim,
    "text": rule.to_text,
    "duration": rule.to_duration,
    "not empty": rule.not_empty,
    "unique": rule.unique,
    "has columns": rule.has_columns,
    "exact columns": rule.exact_columns,
}


def _optional(text: str) -> Any:
    return text_number(text) if text else None


# The row classes are imported on demand, so that a flow imports only the nodes that it uses.


def _cleaning_class() -> type[Item]:
    from vgd_kernel.features.tables.nodes.clean_table import Cleaning

    return Cleaning


def _check_class() -> type[Item]:
    from vgd_kernel.features.tables.nodes.check_table import Check

    return Check


def _row_of(value: Any, row_class: type[Item]) -> dict[str, Any]:
    """Return the row for a rule, for a dict, or for the name of an action or a test."""
    if isinstance(value, Rule):
        if next(iter(row_class.model_fields)) not in value._row:
            method = "check_table" if "test" in value._row else "clean_table"
            raise NodeArgumentError(f"{value!r} is a rule of {method}().")
        return row_class.model_validate(plain(value._row)).model_dump(mode="json", by_alias=True)
    if isinstance(value, Symbol):
        raise NodeArgumentError(
            f'{value!r} is not a rule such as rule.fill("units", 0) or rule.in_range("units", '
            'min=0). Import rule from vgd_kernel, and type "rule." and Tab to list them.'
        )
    row: dict[str, Any] = rows_of(row_class)[1]([value])[0]
    if isinstance(value, str):
        row.pop("more", None)  # a rule that is only a name has no further arguments
    return row


def _rules(
    row_class: Callable[[], type[Item]], rule_of: Callable[[Fields], Rule], annotation: str
) -> Parameter:
    def write(values: list[Any]) -> Fields:
        if len(values) == 1 and values[0] is None:  # as for any parameter, it means the default
            return {}
        return {"rules": [_row_of(value, row_class()) for value in values]}

    def shortest(row: Fields) -> Any:
        """Return a rule or a name that is stored as exactly this row, or else the row."""
        for convert in (rule_of, lambda row: row.get("action")):
            with suppress(FlowError, LookupError, TypeError, ValueError):
                if _row_of(value := convert(row), row_class()) == row:
                    return value
        return row

    def read(entry: Fields) -> list[Any]:
        return [shortest(row) for row in entry["rules"]]

    return Parameter("rules", annotation, ("rules",), write, read, kind="*", names_first=True)


CLEAN_TABLE = Sugar(
    positional=(),
    parameters=(
        _rules(
            _cleaning_class,
            _cleaning_rule,
            "Rule | str | CleaningRow | Sequence[Rule | str | CleaningRow]",
        ),
    ),
    example='node.clean_table(rule.trim(), rule.replace("channel", {1: "web", 2: "shop"}))',
)

CHECK_TABLE = Sugar(
    positional=(),
    parameters=(
        _rules(
            _check_class, _checking_rule, "Rule | str | CheckRow | Sequence[Rule | str | CheckRow]"
        ),
    ),
    example='node.check_table(rule.unique("id"), rule.in_range("units", min=0), action="route")',
)
