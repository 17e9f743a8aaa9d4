"""Converts ``col`` expressions to and from the fields of table nodes, for the Python API."""

import datetime
import operator
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from functools import partial
from importlib import import_module
from typing import Any

from vgd_kernel.features.tables.columns import (
    Column,
    col,
    expression_of,
    formula_of,
)
from vgd_kernel.features.tables.data_names import DATA_NAMES
from vgd_kernel.features.tables.formulas.conditions import Condition
from vgd_kernel.features.tables.formulas.parser import parse
from vgd_kernel.features.tables.parameter_help import PARAMETER_HELP
from vgd_kernel.features.tables.sugar.formulas import (
    ADD_COLUMN,
    CONDITIONS,
    formula_parameter,
    merge_conditions,
    names_parameter,
)
from vgd_kernel.model import Node
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.builder.parameters import (
    Fields,
    Parameter,
    Sugar,
    Variant,
    number_text,
    plain,
    rows_of,
    text_number,
)
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError, as_list

_RULE_METHODS = {
    "contains": "contains", "starts": "starts_with", "ends": "ends_with", "matches": "matches",
    "empty": "is_empty", "in": "is_in", "between": "is_between",
}  # fmt: skip
_COMPARISONS = {
    "==": operator.eq, "!=": operator.ne, "<": operator.lt, "<=": operator.le, ">": operator.gt,
    ">=": operator.ge,
}  # fmt: skip


def _condition_of(rule: Fields) -> Column:
    """Return a rule of *filter rows* as an expression."""
    test, column = rule["test"].removeprefix("not "), col(rule["column"])
    if test in _COMPARISONS:
        return _COMPARISONS[test](column, text_number(rule["value"]))  # type: ignore[no-any-return]  # a Column
    values = {
        "empty": [],
        "in": [[text_number(each) for each in rule["values"]]],
        "between": [text_number(rule["value"]), text_number(rule["value2"])],
    }.get(test, [rule["value"]])
    condition: Column = getattr(column, _RULE_METHODS[test])(*values)
    return condition if test == rule["test"] else ~condition


def _rule_of(condition: Column) -> dict[str, Any]:
    """Return the rule that `_condition_of` turns into this expression."""
    names, values, parts = [], [], [parse(formula_of(condition))]
    while parts:
        part = parts.pop()
        if part.form == "column":
            names.append(part.value)
        elif isinstance(value := expression_of(part), Column):
            parts += part.parts[::-1]
        else:
            values.append(number_text(value))
    empty: dict[str, Any] = {
        "column": next(iter(names), ""),
        "value": "",
        "value2": "",
        "values": [],
    }
    one, two = (dict(zip(keys, values, strict=False)) for keys in (["value"], ["value", "value2"]))
    for test in (*_COMPARISONS, *_RULE_METHODS, "not in", "not contains", "not empty"):
        if test.endswith("in"):
            own = {"values": values}
        elif test == "between":
            own = two
        else:
            own = one
        rule = {**empty, "test": test, **own}
        if all(isinstance(each, str) for each in values):
            with suppress(FlowError):
                if formula_of(_condition_of(rule)) == formula_of(condition):
                    return rule
    raise NodeArgumentError(
        f'{condition!r} is not a rule such as col("units") > 40. Pass it as the expression instead.'
    )


def _write_rules(rules: Any) -> Fields:
    write = rows_of(Condition)[1]
    return {
        "rules": [_rule_of(e) if isinstance(e, Column) else write([e])[0] for e in as_list(rules)]
    }


def _read_rules(entry: Fields) -> Any:
    def read(rule: Fields) -> Any:
        with suppress(FlowError, LookupError):
            if rule["column"] and _rule_of(_condition_of(rule)) == rule:
                return _condition_of(rule)
        return rule

    rules = [read(rule) for rule in entry["rules"]]
    is_plain = all(isinstance(each, dict) for each in rules)
    if is_plain:
        return rows_of(Condition)[2](rules)
    return rules[0] if len(rules) == 1 else rules


_RULES = Parameter(
    "rules", "str | Column | Sequence[str | Column | ConditionRow]", ("rules",),
    _write_rules, _read_rules,
    'The rules of the node\'s form. Each compares a column with constants: col("units") > 40.',
)  # fmt: skip


_ORDER = Parameter(
    "order", "Nodes", ("order",), lambda nodes: {"order": plain(as_list(nodes))},
    lambda entry: entry["order"],
    "The order of the inputs, as nodes or IDs. By default, it is their order on the canvas.",
    refers_to="nodes",
)  # fmt: skip
_TABLE_ORDER = replace(_ORDER, help="The order of the tables, if it is not that of gather().")


_FIELD_TYPES = {
    "text": "text",
    "float": "number",
    "date": "date",
    "day": "date",
    "boolean": "checkbox",
}
"""The field of a form for each column type that has one."""


def _write_form_fields(fields: Any) -> Fields:
    from vgd_kernel.features.tables.reports.pages.fields import FormField

    if isinstance(fields, Mapping):
        fields = [{"name": name, **_form_field(kind)} for name, kind in fields.items()]
    _, write, _ = rows_of(FormField)
    return {"fields": write(fields)}


def _form_field(kind: Any) -> dict[str, Any]:
    """Return the settings of a field that is given as a type, its choices, or its settings."""
    from vgd_kernel.features.tables.steps.type_names import column_type

    settings: dict[str, Any]
    if isinstance(kind, str | type):
        settings = {"type": kind}
    elif isinstance(kind, Mapping):
        settings = dict(kind)
    else:
        settings = {"choices": list(kind)}
    if "choices" in settings and settings.setdefault("type", "choice") != "choice":
        raise NodeArgumentError('Only a field of the type "choice" has choices.')
    if field_type := _FIELD_TYPES.get(column_type(settings.get("type")) or ""):
        settings["type"] = field_type
    if settings.get("multiple") and settings.get("type") not in ("table", "file", "bytes"):
        raise NodeArgumentError('Only a "table", "file" or "bytes" field takes multiple files.')
    if settings.get("required") and settings.get("type") == "checkbox":
        raise NodeArgumentError("A checkbox cannot be required. Test its value in a step instead.")
    if isinstance(settings.get("default"), datetime.date):
        settings["default"] = settings["default"].isoformat()
    return settings


def _read_form_fields(entry: Fields) -> Any:
    fields = {}
    for row in entry["fields"]:
        if row.keys() == {"name", "type"}:
            fields[row["name"]] = row["type"]
        elif row.keys() == {"name", "type", "choices"} and row["type"] == "choice":
            fields[row["name"]] = row["choices"]
        else:
            return entry["fields"]
    return fields


_FORM_FIELDS = Parameter(
    "fields", "Mapping[str, Any] | Sequence[Mapping[str, Any]]", ("fields",), _write_form_fields,
    _read_form_fields,
    'By name: "text", "number", "date", "checkbox", "table", "file", a list of choices, or a dict '
    "of settings.",
)  # fmt: skip


def _write_formats(formats: Any) -> Fields:
    from vgd_kernel.features.tables.reports.column_formats import ColumnFormat

    if isinstance(formats, Mapping):
        formats = [{"column": name, **_column_format(each)} for name, each in formats.items()]
    _, write, _ = rows_of(ColumnFormat)
    # with all their settings, as the form stores them
    return {"formats": [ColumnFormat(**row).model_dump() for row in write(formats)]}


def _column_format(format: Any) -> dict[str, Any]:
    """Return the settings of a format that is given as its style or as its settings."""
    settings = dict(format) if isinstance(format, Mapping) else {"style": format}
    if "symbol" in settings and settings.setdefault("style", "currency") != "currency":
        raise NodeArgumentError('Only the style "currency" has a symbol.')
    return settings


def _read_formats(entry: Fields) -> Any:
    from vgd_kernel.features.tables.reports.column_formats import ColumnFormat

    formats = {}
    for row in entry["formats"]:
        settings = ColumnFormat(**row).model_dump(exclude={"column"}, exclude_defaults=True)
        settings = {"style": row["style"], **settings}
        formats[row["column"]] = row["style"] if settings.keys() == {"style"} else settings
    return formats


_FORMATS = Parameter(
    "formats", "Mapping[str, Any] | Sequence[Mapping[str, Any]]", ("formats",), _write_formats,
    _read_formats,
    'By column: "number", "plain", "percent", "currency", or a dict of style, decimals and symbol.',
)  # fmt: skip


def _write_totals(totals: Any) -> Fields:
    if isinstance(totals, bool):
        return {"totals": totals, "totalColumns": []}
    return {"totals": True, "totalColumns": list(as_list(totals))}


_TOTALS = Parameter(
    "totals", "bool | str | Sequence[str]", ("totals", "totalColumns"), _write_totals,
    lambda entry: entry.get("totals") and (entry.get("totalColumns") or True),
    "Adds a total row. True adds up the sums and counts, and a list the columns that it names.",
)  # fmt: skip


def _tidy_rows(node: Node, field: str, is_new: bool) -> list[dict[str, Any]]:
    # only the canvas needs it, and it imports the types of several steps
    from vgd_kernel.features.tables.form_rows import tidy_rows

    return tidy_rows(node, field, is_new)


def _confirm_escaping(fields: dict[str, Any]) -> dict[str, Any]:
    """Leave out the warning for a call that asks for the apostrophes."""
    return {"warnOfEscapes": False, **fields} if fields.get("escapeFormulas") is True else fields


_SPLIT_COLUMN = Variant(
    mode={"action": "parts"},
    summary="Splits the text of a column into several new columns.",
    sugar=Sugar(
        positional=("column", "separator", "into"),
        columns=("column",),
        help={"into": "The names of the new columns, one for each trimmed part"},
        example='node.split_column("name", ",", into=["last", "first"])',
    ),
)

_METHODS = {
    "read table": Sugar(example='flow.read_table("sales.csv")'),
    "read api": Sugar(
        example='flow.read_api("https://example.org/orders", since="updated_at")',
        numbers=("sinceStart",),
    ),
    "filter rows": Sugar(
        positional=("expression",),
        parameters=(formula_parameter("The condition."), _RULES, CONDITIONS),
        merge_positional=merge_conditions,
        example='node.filter_rows((col("units") > 40) & col("region").is_in(["north", "east"]))',
    ),
    "add column": ADD_COLUMN,
    "dates and texts": Sugar(variants={"split_column": _SPLIT_COLUMN}),
    "unique rows": Sugar(
        positional=(),
        parameters=(
            names_parameter("columns", "columns", "The columns to compare. Defaults to all."),
        ),
        example='node.unique_rows("region", keep="last")',
    ),
    "append tables": Sugar(
        parameters=(_TABLE_ORDER,), example="flow.gather(orders, table).append_tables()"
    ),
    "collect": Sugar(positional=(), example='node.collect(max_failed=2, types={"zip": "text"})'),
    "dataframe": Sugar(positional=(), lists=("columns",)),
    "plot": Sugar(
        positional=("kind",),
        names={"xColumn": "x", "yColumns": "y"},
        lists=("yColumns",),
        columns=("xColumn", "yColumns", "color", "facet", "latitude", "longitude", "region"),
        example='node.plot(kind="bar", x="region", y="revenue")',
    ),
    "form": Sugar(
        parameters=(_FORM_FIELDS,),
        example='flow.form("Sales", url="/sales", fields={"region": ["North", "South"]})',
    ),
    "write table": Sugar(names={"keys": "keys"}, parameters=(_FORMATS,), finish=_confirm_escaping),
    "report": Sugar(
        parameters=(_ORDER, _FORMATS, _TOTALS),
        hidden=("totalColumns",),
        example='flow.gather(table, chart).report("Sales", order=[table, chart])',
    ),
}  # fmt: skip

_IN_MODULES = {
    "check table": ("cleaning", "CHECK_TABLE"),
    "clean table": ("cleaning", "CLEAN_TABLE"),
    "for each": ("loops", "FOR_EACH"),
    "group rows": ("grouping", "GROUP_ROWS"),
    "join tables": ("join", "JOIN_TABLES"),
    "pipe": ("pipe", "PIPE"),
    "pivot table": ("pivot", "PIVOT_TABLE"),
    "resample": ("grouping", "RESAMPLE"),
    "select columns": ("selection", "SELECT_COLUMNS"),
    "sort rows": ("keys", "SORT_ROWS"),
    "window": ("window", "WINDOW"),
}
"""The methods whose modules a flow imports only if it uses them."""


def _sugar_of(type: str) -> Sugar:
    sugar = _METHODS.get(type, Sugar())
    if type in _IN_MODULES:
        module, name = _IN_MODULES[type]
        sugar = getattr(import_module(f"{__package__}.{module}"), name)
    return replace(
        sugar,
        tidy_rows=_tidy_rows,
        data_name=DATA_NAMES.get(type),
        help=PARAMETER_HELP.get(type, {}),
    )


SUGAR = {
    type: partial(_sugar_of, type)
    for type in (*_METHODS, *_IN_MODULES, *DATA_NAMES, *PARAMETER_HELP)
}
