"""The Python methods of *for each*."""

import datetime
import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from vgd_kernel.features.tables.sugar.formulas import names_parameter
from vgd_kernel.toolkit.builder.parameters import Fields, Parameter, Sugar, Variant, plain
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError, Symbol, literal


def _stored(value: Any) -> Any:
    """Return a value as JSON data; a date becomes its ISO text."""
    if hasattr(value, "tolist") and not isinstance(value, datetime.date):
        value = value.tolist()
    if isinstance(value, Mapping):
        return {key: _stored(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_stored(item) for item in value]
    if value != value:  # NaN or NaT
        return None
    if isinstance(value, datetime.date):
        return str(value).removesuffix(" 00:00:00")
    value = plain(value)
    if value is not None and not isinstance(value, str | int | float):
        raise NodeArgumentError(
            f"{literal(value):.60} cannot be stored in the flow. Put such values into a DataFrame, "
            "and loop over its rows with flow.add(df).for_each()."
        )
    return value


def _listed(name: str, values: Any) -> list[Any]:
    if isinstance(values, str | bytes | Mapping | Symbol) or not isinstance(values, Iterable):
        raise NodeArgumentError(
            f"{name} takes a list of values, as in {name}=[{literal(values):.40}]."
        )
    values = sorted(values, key=repr) if isinstance(values, set | frozenset) else values
    return _stored(values if hasattr(values, "tolist") else list(values))  # type: ignore[no-any-return]  # a list


def _write_values(values: Any) -> Fields:
    if isinstance(values, str):
        return {"values": values}
    if hasattr(values, "columns"):
        is_pandas = hasattr(values, "itertuples")
        values = values.to_dict("records") if is_pandas else values.to_dicts()
    if isinstance(values, Mapping):
        values = {name: _listed(name, each) for name, each in values.items()}
    return {"values": json.dumps(_stored(values), ensure_ascii=False)}


def _read_lists(entry: Fields) -> dict[str, Any]:
    values = json.loads(entry["values"])
    return values if isinstance(values, dict) else {}


def _values_by_position(arguments: Sequence[Any]) -> dict[str, Any]:
    """Tell a dict, a table or a list of rows from the names of columns."""
    if len(arguments) != 1 or isinstance(value := arguments[0], Symbol):
        return {}
    has_rows = isinstance(value, list) and value and isinstance(value[0], Mapping)
    is_values = has_rows or isinstance(value, Mapping) or hasattr(value, "columns")
    return {"values": value} if is_values else {}


_LISTS = Parameter(
    "lists", "Any", ("values",), _write_values, _read_lists,
    "A list of values for each name. There is an item for each combination.", kind="**",
)  # fmt: skip

_VALUES = Parameter(
    "values", "Mapping[str, Any] | Sequence[Mapping[str, Any]] | DataFrame", ("values",),
    _write_values, lambda entry: json.loads(entry["values"]),
    "The lists by name, or a row for each item. It can also be passed by position.",
)  # fmt: skip

_BY = replace(
    names_parameter("by", "by", "The columns whose groups are the items. By default, each row is."),
    annotation="str | Column | Sequence[str | Column] | Mapping[str, Any] | DataFrame",
)

FOR_EACH = Sugar(
    positional=(),
    parameters=(_BY, _LISTS, _VALUES),
    hidden=("over", "path", "endpoint", "region", "ownKeys"),
    merge_positional=_values_by_position,
    example='flow.for_each(alpha=[0.1, 1, 10]).notebook("fit.ipynb").collect()',
    variants={
        "for_each_file": Variant(
            mode={"over": "files"},
            summary="Runs the steps after it once for each file of a folder or a pattern.",
            sugar=Sugar(
                positional=("path",),
                example='flow.for_each_file("in/*.csv").read_table().collect()',
            ),
        )
    },
)
