"""The Python method of *window*."""

from typing import Any, get_args

from vgd_kernel.features.tables.columns import STATE_DIRECTION, Column, SortKey, formula_of
from vgd_kernel.features.tables.formulas.catalog import find_function
from vgd_kernel.features.tables.nodes.window import Window
from vgd_kernel.features.tables.sugar.formulas import respelled, stored_expression
from vgd_kernel.features.tables.sugar.keys import (
    keys_parameter,
    read_sort_keys,
    tidy_keys,
    tidy_sort_keys,
    write_sort_keys,
)
from vgd_kernel.toolkit.builder.parameters import Fields, Parameter, Sugar, plain
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError, literal

_RANKS = ("rank", "dense rank", "row number")
"""The functions whose names do not say which value comes first."""


def _write_column(value: Any) -> Fields:
    if isinstance(value, SortKey):
        return {**_write_column(value._column), "descending": value._order == "descending"}
    if not isinstance(value, Column):
        return {"column": plain(value)}
    return {"column": value._name} if value._name else {"expression": formula_of(value)}


def _read_column(entry: Fields) -> Any:
    has_formula = entry["expression"] and not entry["column"]
    return stored_expression(entry["expression"]) if has_formula else entry["column"]


def _checked(arguments: Fields) -> Fields:
    name, column = arguments.get("function", "rank"), arguments.get("column", "")
    _refuse_other_functions(name)
    is_ranked = str(name).lower() in Window.spec.form["descending"]["when"]["function"]
    has_column = not isinstance(column, str) or column != ""
    if ("descending" in arguments or isinstance(column, SortKey)) and not (
        is_ranked and has_column
    ):
        raise NodeArgumentError(
            "In window(), a direction applies only to the column of a rank, a row number or the "
            'top rows. To order the rows, write order=col("a").desc().'
        )
    return arguments


def _refuse_other_functions(name: Any) -> None:
    """Name the step that has a function of the formula language which this one lacks."""
    function = find_function(name) if isinstance(name, str) else None
    own_names = get_args(Window.model_fields["function"].annotation)
    if function and not function.is_row_wise and name not in own_names:
        subject = "col" if function.offered_on == "col" else 'col("a")'
        raise NodeArgumentError(
            f'window() has no function "{name}". Use add_column(result={subject}.{name}()'
            '.over("key")).'
        )


def _require_direction(arguments: Fields) -> None:
    name, column = arguments.get("function", "rank"), arguments.get("column", "")
    is_undirected = isinstance(column, Column) or (isinstance(column, str) and column != "")
    if str(name).lower() in _RANKS and is_undirected and "descending" not in arguments:
        call = f"window({literal(name)}, {literal(column)})"
        raise NodeArgumentError(f"{call} has no direction. {STATE_DIRECTION}")


def _stated_direction(fields: Fields) -> Fields:
    """Make generated code name the default direction, which a call has to state."""
    has_column = fields.get("column") or str(fields.get("expression", "")).strip()
    is_rank = fields.get("function", "rank") in _RANKS
    return {"descending": True} if is_rank and has_column else {}


def _tidy(entry: Fields) -> Fields:
    """Return the fields of an edited form as the arguments store them."""
    fields = {**tidy_keys(entry), **tidy_sort_keys(entry, "order"), "expression": ""}
    step = Window.model_construct(**entry)
    if step.formula:
        fields |= _write_column(stored_expression(respelled(step.formula)))
    return fields if step.has_direction else {**fields, "descending": True}


WINDOW = Sugar(
    positional=("function", "column"),
    parameters=(
        Parameter(
            "column", "str | Column | SortKey", ("column", "expression"), _write_column,
            _read_column, "The column or expression to calculate with.",
        ),
        keys_parameter("by", "The columns or expressions to group by."),
        Parameter(
            "order", "str | Column | SortKey | Sequence[str | Column | SortKey]", ("order",),
            lambda keys: {"order": write_sort_keys(keys)},
            lambda entry: read_sort_keys(entry["order"]),
            'The order within a group; col("name").desc() is descending.',
        ),
    ),
    hidden=("expression", "keyFormulas"),
    interpret=_checked,
    check_call=_require_direction,
    modernize=_tidy,
    default_modes=_stated_direction,
    example='node.window("running sum", "revenue", by="region", order="day", to="to_date")',
)  # fmt: skip
