"""Converts the keys of groups and sorts, as names or ``col`` expressions, to and from fields."""

from collections.abc import Sequence
from typing import Any

from vgd_kernel.features.tables.columns import (
    Column,
    SortKey,
    col,
    column_name,
    formula_of,
    refuse_unfinished,
)
from vgd_kernel.features.tables.steps.frames import names
from vgd_kernel.features.tables.steps.key_fields import KeyFormula, default_name, in_key_order
from vgd_kernel.features.tables.sugar.formulas import respelled, stored_expression
from vgd_kernel.toolkit.builder.parameters import Fields, Parameter, Sugar, plain
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError, as_list, literal


def result_name(expression: Column) -> str:
    """Return the name of a key or an aggregation that is passed by position."""
    return expression._alias or expression._leftmost or default_name(formula_of(expression))


def write_keys(keys: Any, field: str = "by") -> Fields:
    """Return the names among some keys in ``field``, and the expressions in ``keyFormulas``."""
    for key in as_list(keys):
        refuse_unfinished(key)
    keys = [(key._name or key) if isinstance(key, Column) else plain(key) for key in as_list(keys)]
    formulas = []
    for position, key in enumerate(keys, 1):
        if isinstance(key, Column):
            precedes_name = not all(isinstance(later, Column) for later in keys[position:])
            row = {"expression": formula_of(key), "name": result_name(key)}
            formulas.append({**row, "position": position if precedes_name else 0})
    columns = [key for key in keys if not isinstance(key, Column)]
    return {field: columns, "keyFormulas": formulas} if formulas else {field: columns}


def read_keys(entry: Fields, field: str = "by") -> list[Any]:
    """Return the keys that `write_keys` stores as these fields."""

    def expression(key: KeyFormula) -> Column:
        value = stored_expression(key.expression)
        return value if result_name(value) == key.result_name else value.alias(key.result_name)

    columns = names(entry[field]) if isinstance(entry[field], str) else entry[field]
    keys = in_key_order(columns, [KeyFormula(**row) for row in entry.get("keyFormulas", ())])
    return [expression(key) if isinstance(key, KeyFormula) else key for key in keys]


def keys_parameter(field: str, help: str) -> Parameter:
    """Return the parameter for a field of column names and the ``keyFormulas`` beside it."""
    return Parameter(
        field, "str | Column | Sequence[str | Column]", (field, "keyFormulas"),
        lambda keys: write_keys(keys, field), lambda entry: read_keys(entry, field), help,
    )  # fmt: skip


def tidy_keys(entry: Fields, field: str = "by") -> Fields:
    """Return the keys of an edited form as `write_keys` stores them; see `Sugar.modernize`."""
    if not entry["keyFormulas"]:
        return {}
    rows = [
        {**row, "expression": respelled(row.get("expression", ""))} for row in entry["keyFormulas"]
    ]
    return {
        "keyFormulas": [],
        **write_keys(read_keys({**entry, "keyFormulas": rows}, field), field),
    }


def _sort_key(key: Any, *, descends: bool = False) -> SortKey:
    if isinstance(key, SortKey):
        return key
    refuse_unfinished(key)
    expression = key if isinstance(key, Column) else col(column_name(key))
    return expression.desc() if descends else expression.asc()


def write_sort_keys(keys: Any) -> list[dict[str, str]]:
    """Return the rows for names, expressions and their ``.desc()``."""
    rows = []
    for key in map(_sort_key, as_list(keys)):
        row = {"column": key._column._name or "", "order": key._order}
        rows.append(row if row["column"] else {**row, "expression": formula_of(key._column)})
    return rows


def read_sort_keys(rows: Sequence[Fields]) -> list[Any]:
    """Return the keys that `write_sort_keys` stores as these rows."""
    keys = []
    for row in rows:
        key = row["column"] or stored_expression(row["expression"])
        keys.append(_sort_key(key, descends=True) if row["order"] == "descending" else key)
    return keys


def tidy_sort_keys(entry: Fields, field: str = "by") -> Fields:
    """Return the sort keys of an edited form with their formulas as `write_sort_keys` has them."""

    def tidy(row: Fields) -> Fields:
        if row.get("column") or not row.get("expression", "").strip():
            return {key: value for key, value in row.items() if key != "expression"}
        expression = stored_expression(respelled(row["expression"]))
        return write_sort_keys(_sort_key(expression, descends=row.get("order") == "descending"))[0]

    return {field: [tidy(row) for row in entry[field]]}


def _with_directions(arguments: Fields) -> Fields:
    """Give polars' argument ``descending`` to the keys."""
    if "descending" not in arguments:
        return arguments
    keys, directions = arguments.get("by", []), as_list(arguments["descending"])
    if isinstance(arguments["descending"], bool):
        directions *= len(keys)
    if not keys or len(directions) != len(keys) or not all(type(x) is bool for x in directions):
        raise NodeArgumentError(
            f"descending takes True, False, or one of those for each key, not "
            f"{literal(arguments['descending'])} for {literal(keys)}."
        )
    if any(isinstance(key, SortKey) for key in keys):
        raise NodeArgumentError("Use either descending=, or .desc() and .asc() on the keys.")
    others = {name: value for name, value in arguments.items() if name != "descending"}
    pairs = zip(keys, directions, strict=True)
    return others | {"by": [_sort_key(key, descends=descends) for key, descends in pairs]}


SORT_ROWS = Sugar(
    positional=(),
    parameters=(
        Parameter(
            "by", "str | Column | SortKey | Sequence[str | Column | SortKey]", ("by",),
            lambda keys: {"by": write_sort_keys(keys)}, lambda entry: read_sort_keys(entry["by"]),
            'The columns or expressions to sort by; col("name").desc() sorts in descending order.',
            kind="*",
        ),
        Parameter(
            "descending", "bool | Sequence[bool]", (), lambda _: {}, lambda entry: None,
            "The direction of all keys, or of each.",
        ),
        Parameter(
            "limit", "int", ("limit",), lambda count: {"limit": plain(count)},
            lambda entry: entry["limit"], "The number of rows to keep; 0 keeps all.",
        ),
    ),
    interpret=_with_directions,
    modernize=tidy_sort_keys,
    example='node.sort_rows(col("revenue").desc(), "region", limit=10)',
)  # fmt: skip
