"""The Python methods of *pivot table*."""

from typing import Any

from vgd_kernel.features.tables.columns import Column, column_name, formula_of, refuse_unfinished
from vgd_kernel.features.tables.formulas.grouped import is_summary
from vgd_kernel.features.tables.formulas.parser import parse
from vgd_kernel.features.tables.sugar.formulas import respelled, stored_expression
from vgd_kernel.features.tables.sugar.keys import keys_parameter, tidy_keys
from vgd_kernel.toolkit.builder.parameters import Fields, Parameter, Sugar, Variant, plain
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError, as_list


def _with_heading_column(arguments: Fields) -> Fields:
    """Read ``columns`` as pandas does, if the other arguments ask for a pivot."""
    aggregates = "values" in arguments or "function" in arguments
    action = arguments.get("action", "pivot" if aggregates else "unpivot")
    if "columns" not in arguments or action != "pivot":
        return arguments
    if "column" in arguments:
        raise NodeArgumentError("A pivot takes either column or columns, not both.")
    columns = as_list(arguments["columns"])
    if len(columns) != 1:
        raise NodeArgumentError(
            f"A pivot takes its headings from one column, but got {len(columns)}. Combine them, "
            'as in columns=col("year") + " " + col("region").'
        )
    others = {name: value for name, value in arguments.items() if name != "columns"}
    return others | {"column": columns[0]}


def _interpret(arguments: Fields) -> Fields:
    values = arguments.get("values")
    is_aggregated = isinstance(values, Column) and is_summary(parse(formula_of(values)))
    if is_aggregated and "function" in arguments:
        raise NodeArgumentError(
            f"function has no effect, because values={values!r} is already an aggregate. Remove it."
        )
    return _with_heading_column(arguments)


def _column_or_formula(name: str, help: str) -> Parameter:
    """Return the parameter for a column, which has a second field for an expression."""
    formula_key = f"{name}Expression"

    def write(value: Any) -> Fields:
        refuse_unfinished(value)
        if not isinstance(value, Column):
            return {name: plain(value)}
        return {name: value._name} if value._name else {formula_key: formula_of(value)}

    def read(entry: Fields) -> Any:
        has_formula = not entry[name] and entry[formula_key]
        return stored_expression(entry[formula_key]) if has_formula else entry[name]

    return Parameter(name, "str | Column", (name, formula_key), write, read, help)


def _tidy(entry: Fields) -> Fields:
    """Return the formulas of an edited form as the arguments store them."""
    formulas = {key: respelled(entry[key]) for key in ("columnExpression", "valuesExpression")}
    return {**formulas, **tidy_keys(entry, "rows")}


def _read_columns(entry: Fields) -> Any:
    return entry["column"] if entry["action"] == "pivot" else entry["columns"]


_COLUMNS = Parameter(
    "columns", "str | Column | Sequence[str]", ("columns", "column"),
    lambda names: {"columns": [column_name(name) for name in as_list(names)]}, _read_columns,
    "With values or function, the same as column. Otherwise, the columns to unpivot.",
)  # fmt: skip


def _names(name: str, key: str, help: str) -> Parameter:
    def write(columns: Any) -> Fields:
        return {key: [column_name(column) for column in as_list(columns)]}

    annotation = "str | Column | Sequence[str | Column]"
    return Parameter(name, annotation, (key,), write, lambda entry: entry[key], help)


_UNPIVOT = Variant(
    mode={"action": "unpivot"},
    summary="Turns columns into rows, each with the name of a column and its value.",
    sugar=Sugar(
        positional=("on",),
        names={
            "columns": "on",
            "rows": "index",
            "namesTo": "variable_name",
            "valuesTo": "value_name",
        },
        parameters=(
            _names("on", "columns", "The columns to unpivot. Defaults to all but the index."),
            _names("index", "rows", "The columns to repeat. Defaults to all that are not in on."),
        ),
        help={
            "namesTo": "The new column for the names of the unpivoted columns",
            "valuesTo": "The new column for their values",
        },
        example='node.unpivot(["income", "cost"], index="item", variable_name="measure")',
    ),
    defaults={"namesTo": "variable"},  # as in polars
)

PIVOT_TABLE = Sugar(
    variants={"unpivot": _UNPIVOT},
    positional=(),
    parameters=(
        keys_parameter("rows", "The columns or expressions that identify a row."),
        _column_or_formula("column", "The column or expression whose values become column names."),
        _column_or_formula("values", 'What function aggregates, or an aggregate: col("a").sum().'),
        _COLUMNS,
    ),
    hidden=("keyFormulas", "columnExpression", "valuesExpression"),
    interpret=_interpret,
    modernize=_tidy,
    example='node.pivot_table(rows="day", column="region", values="units", function="mean")',
)
