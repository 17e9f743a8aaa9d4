"""The Python methods of *group rows* and *resample*."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from vgd_kernel.features.tables.columns import Column, col, formula_of, refuse_unfinished
from vgd_kernel.features.tables.formulas.grouped import (
    aggregates_in,
    aggregation_of,
    is_aggregate,
    is_summary,
)
from vgd_kernel.features.tables.formulas.parser import Syntax, parse
from vgd_kernel.features.tables.preview import FieldError
from vgd_kernel.features.tables.steps.summary_fields import FIGURE_LABELS, Figure
from vgd_kernel.features.tables.sugar.formulas import respelled, stored_expression
from vgd_kernel.features.tables.sugar.keys import keys_parameter, result_name, tidy_keys
from vgd_kernel.toolkit.builder.parameters import Fields, Parameter, Sugar
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError, literal

_METHODS = {"filled": "count", "distinct": "n_unique"}
_OPTIONS = {"quantile": "fraction", "correlation": "other", "join": "separator"}


def _syntax_of(expression: Column) -> Syntax:
    try:
        return parse(formula_of(expression))
    except FieldError as error:
        raise NodeArgumentError(str(error)) from None


def _lacks_aggregate(expression: Column) -> bool:
    """Return whether ``col`` has built a row-wise expression. Text is checked when it runs."""
    return bool(expression._leftmost) and not any(aggregates_in(_syntax_of(expression)))


def _summary_of(text: str) -> Column:
    expression = stored_expression(text)
    return col.formula(text) if _lacks_aggregate(expression) else expression


def _summary_row(name: str, value: Any) -> dict[str, Any]:
    """Return a row with a function and a column if the form has those, and else with a formula."""
    refuse_unfinished(value)
    if not isinstance(value, Column) or _lacks_aggregate(value):
        raise NodeArgumentError(
            f'{name}={literal(value)} is not an aggregation such as col("price").mean() or '
            f"col.count(). To group by it, pass it as a key, with .alias({literal(name)})."
        )
    syntax = _syntax_of(value)
    is_plain = all(part.form in ("column", "constant") for part in syntax.parts)
    if is_plain and is_aggregate(syntax):
        try:
            each = aggregation_of(
                syntax, "", lambda part: part.value if part.form == "column" else ""
            )
        except FieldError as error:
            raise NodeArgumentError(f"In {name}={value!r}: {error}") from None
        has_columns = each.column and (each.other or each.function != "correlation")
        is_in_form = each.function in FIGURE_LABELS and not each.settings
        if each.function == "count" or (has_columns and is_in_form):
            row = {"function": each.function, "column": each.column, "name": name}
            option = _OPTIONS.get(each.function)
            return {**row, option: getattr(each, option)} if option else row
    return {"function": "expression", "expression": formula_of(value), "name": name}


def _write_summaries(summaries: Mapping[str, Any]) -> Fields:
    return {"summaries": [_summary_row(name, value) for name, value in summaries.items()]}


def _read_summaries(entry: Fields) -> dict[str, Column]:
    def summary(row: Fields) -> Any:
        if (function := str(row["function"])) == "expression":
            return _summary_of(row["expression"])
        if function == "count":
            return col.count()
        method = "corr" if function == "correlation" else _METHODS.get(function, function)
        options = [row[_OPTIONS[function]]] if function in _OPTIONS else []
        return getattr(col(row["column"]), method)(*options)

    rows = entry["summaries"]
    if any(row["name"] in ("", "by") for row in rows):
        return {}
    return {row["name"]: summary(row) for row in rows}


def _tidy(entry: Fields) -> Fields:
    """Return the formulas of an edited form as the arguments store them."""

    def tidy(row: Fields) -> Fields:
        if row.get("function") != "expression" or not (figure := Figure(**row)).is_filled:
            return row
        return _summary_row(figure.result_name, _summary_of(respelled(figure.formula)))

    return {**tidy_keys(entry), "summaries": [tidy(row) for row in entry["summaries"]]}


def _with_positional_aggregations(arguments: Fields) -> Fields:
    """Tell the aggregations among the positional arguments from the keys."""
    keys, named = [], arguments.get("aggregations", {})
    aggregations: dict[str, Column] = {}
    for value in arguments.get("by", ()):
        if not (isinstance(value, Column) and is_summary(_syntax_of(value))):
            keys.append(value)
        elif (name := result_name(value)) in (*aggregations, *named):
            raise NodeArgumentError(
                f'Two columns would be named "{name}". Give one another name with .alias().'
            )
        else:
            aggregations[name] = value
    if not aggregations:
        return arguments
    return {**arguments, "by": keys, "aggregations": aggregations | named}


_AGGREGATIONS = Parameter(
    "aggregations", "Column", ("summaries",), _write_summaries, _read_summaries,
    'The result columns, as name=aggregation: col("a").sum() / col("b").sum().', kind="**",
)  # fmt: skip

_KEYS = keys_parameter(
    "by",
    "The columns or expressions to group by; with none, the table is one group. An expression that "
    "aggregates is a result column, named by its alias.",
)

GROUP_ROWS = Sugar(
    positional=(),
    parameters=(replace(_KEYS, kind="*"), _AGGREGATIONS),
    hidden=("keyFormulas",),
    interpret=_with_positional_aggregations,
    modernize=_tidy,
    example='node.group_rows("region", revenue=col("revenue").sum(), orders=col.count())',
)

RESAMPLE = Sugar(
    positional=("column", "period"),
    parameters=(keys_parameter("by", "The columns or expressions to group by."), _AGGREGATIONS),
    hidden=("keyFormulas",),
    modernize=_tidy,
    example='node.resample("day", "week", by="region", revenue=col("revenue").sum())',
)
