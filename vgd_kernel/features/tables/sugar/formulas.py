"""Converts the arguments of ``add_column`` and ``filter_rows`` to and from stored formulas."""

import operator
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import reduce
from typing import Any, NoReturn

from vgd_kernel.features.tables.columns import (
    Column,
    col,
    column_name,
    expression_of,
    formula_of,
    output_name,
    refuse_unfinished,
)
from vgd_kernel.features.tables.formulas.parser import Syntax, has_sql_syntax, parse
from vgd_kernel.features.tables.steps.columns import read_number
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.builder.parameters import Fields, Parameter, Sugar, plain
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError, as_list, literal

_NO_CALCULATION = {"mode": "expression", "left": "", "operator": "*", "right": "", "number": ""}


def _write_formula(value: Any) -> Fields:
    if not isinstance(value, str | Column):
        refuse_unfinished(value)
        raise NodeArgumentError(f'{literal(value)} is not an expression such as col("units") > 40.')
    return {"expression": value if isinstance(value, str) else formula_of(value)}


def read_formula(entry: Fields) -> Any:
    """Return the formula as a `Column` if that is stored as the same text, else as it is."""
    text = entry["expression"]
    try:
        value = expression_of(parse(text))
        value = value if isinstance(value, Column) else col.lit(value)
        is_plain = formula_of(value) == text and repr(value) != repr(col.formula(text))
        return value if is_plain else text
    except FlowError, AttributeError, LookupError, TypeError, ValueError:
        return text


def respelled(text: str) -> str:
    """Return a formula as `formula_of` spells it, unless it has SQL syntax or would change."""
    if has_sql_syntax(text):
        return text

    def shape(syntax: Syntax) -> list[Any]:
        return [syntax.form, repr(syntax.value), *map(shape, syntax.parts)]

    with suppress(FlowError, AttributeError, LookupError, TypeError, ValueError):
        standard = formula_of(expression_of(parse(text)))
        return standard if shape(parse(standard)) == shape(parse(text)) else text
    return text


def formula_parameter(help: str) -> Parameter:
    """Return the parameter for the field ``expression``."""
    help += " A string is read as a formula, as in the node's form."
    return Parameter(
        "expression", "Column | str", ("expression",), _write_formula, read_formula, help,
        respell=respelled,
    )  # fmt: skip


def names_parameter(name: str, key: str, help: str) -> Parameter:
    """Return a variadic parameter for a field of column names."""
    return Parameter(
        name, "str | Column | Sequence[str]", (key,),
        lambda values: {key: [column_name(value) for value in values]},
        lambda entry: list(entry[key]), help, kind="*",
    )  # fmt: skip


def stored_expression(text: str) -> Column:
    """Return an expression that is stored as exactly this formula."""
    value = read_formula({"expression": text})
    return value if isinstance(value, Column) else col.formula(text)


def merge_conditions(arguments: Sequence[Any]) -> dict[str, Any]:
    """Return several conditions as one, which holds where all of them do."""
    if len(arguments) == 1 and not isinstance(arguments[0], list | tuple):
        return {}
    conditions = [each for argument in arguments for each in as_list(argument)]
    if not conditions:
        return {}
    expressions = [stored_expression(_write_formula(each)["expression"]) for each in conditions]
    return {"expression": reduce(operator.and_, expressions)}


def _refuse_conditions(conditions: Any) -> NoReturn:
    raise NodeArgumentError("Pass the conditions by position.")


CONDITIONS = Parameter(
    "conditions", "Column | str", (), _refuse_conditions, lambda entry: None,
    "Further conditions, all of which must hold.", kind="*",
)  # fmt: skip


def _merge_expressions(arguments: Sequence[Any]) -> dict[str, Any]:
    """Return positional expressions as columns, named as polars names them."""
    for argument in arguments:
        refuse_unfinished(argument)
    if not arguments or not isinstance(arguments[0], Column | list | tuple):
        return {}
    columns = {}
    for expression in (each for argument in arguments for each in as_list(argument)):
        if not isinstance(expression, Column):
            _refuse_expressions([expression])
        if (name := output_name(expression)) in columns:
            raise NodeArgumentError(
                f'Two columns would be named "{name}". Give one another name with .alias().'
            )
        columns[name] = expression
    return {"columns": columns} if columns else {}


def _refuse_expressions(expressions: Any) -> NoReturn:
    raise NodeArgumentError(
        'Pass several columns as name=expression, or each as col("a").alias("name").'
    )


def _write_new_columns(columns: Mapping[str, Any]) -> Fields:
    rows = [{"column": name, "expression": formula_of(value)} for name, value in columns.items()]
    first, *more = rows
    return {**first, "more": more} if more else first


def _read_new_columns(entry: Fields) -> dict[str, Any]:
    if entry["more"]:
        return {
            row["column"]: stored_expression(row["expression"]) for row in (entry, *entry["more"])
        }
    value, name = read_formula(entry), entry["column"]
    is_keyword = name.isidentifier() and name != "expression"
    return {name: value} if isinstance(value, Column) and is_keyword else {}


def _calculation_formula(entry: Fields) -> str:
    """Return the form's calculation as a formula; empty while it is incomplete."""
    if not entry["left"]:
        return ""
    if entry["right"]:
        operand = formula_of(col(entry["right"]))
    elif (number := read_number(str(entry["number"]))) is not None:
        operand = repr(number)
    else:
        return ""
    return f"{formula_of(col(entry['left']))} {entry['operator']} {operand}"


def _as_expressions(entry: Fields) -> Fields:
    """Return the fields with which an edited *add column* is written as expressions."""
    fields: dict[str, Any] = {}
    if entry["mode"] == "calculate" and (formula := _calculation_formula(entry)):
        fields = {**_NO_CALCULATION, "expression": formula}
    rows = [{"column": "", "expression": "", **row} for row in entry["more"]]
    filled = [row for row in rows if row["column"] or row["expression"]]
    more = [{**row, "expression": respelled(row["expression"])} for row in filled]
    is_first_empty = not (entry["left"] if entry["mode"] == "calculate" else entry["expression"])
    if is_first_empty and more:
        fields = {**_NO_CALCULATION, **more.pop(0)}
    return fields if more == entry["more"] else {**fields, "more": more}


ADD_COLUMN = Sugar(
    positional=("column", "expression"),
    parameters=(
        Parameter(
            "columns", "Any", ("column", "expression", "more"),
            _write_new_columns, _read_new_columns,
            "The new columns as name=expression, each of which can use the earlier ones. A string "
            "is a constant.", kind="**",
        ),
        Parameter(
            "column", "str | Expression[Any]", ("column",), lambda name: {"column": plain(name)},
            lambda entry: entry["column"],
            "The name of the new column, or an expression with an alias.",
        ),
        formula_parameter("The value of the new column."),
        Parameter(
            "aliased_expressions", "Column", (), _refuse_expressions, lambda entry: None,
            'Further expressions, such as col("a").alias("b").', kind="*",
        ),
    ),
    hidden=("more",),
    merge_positional=_merge_expressions,
    modernize=_as_expressions,
    example='node.add_column(revenue=col("units") * col("price"))',
)  # fmt: skip
