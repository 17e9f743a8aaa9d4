"""The parameters of ``pipe`` in the Python API."""

import json
import math
from collections.abc import Mapping, Sequence
from typing import Any

from vgd_kernel.toolkit.builder.calls import OutputRef
from vgd_kernel.toolkit.builder.parameters import Fields, Parameter, Sugar
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError, NodeId, literal


def _write_tables(tables: Sequence[Any]) -> Fields:
    for value in tables:
        if not isinstance(value, NodeId):
            raise NodeArgumentError(
                f"{literal(value):.60} is not a step or a DataFrame. Pass other values by keyword."
            )
    return {"tables": [each.id for each in tables]}


def _write_keywords(keywords: Mapping[str, Any]) -> Fields:
    tables = {name: value.id for name, value in keywords.items() if isinstance(value, NodeId)}
    arguments = {name: value for name, value in keywords.items() if name not in tables}
    for name, value in arguments.items():
        if not _is_json(value):
            raise NodeArgumentError(
                f"{name} cannot be stored in the flow, which takes only strings, numbers, "
                "booleans, None, lists and dicts. Pass it in a lambda instead: "
                f"pipe(lambda df: function(df, {name}=...))."
            )
    text = json.dumps(arguments, ensure_ascii=False) if arguments else ""
    return {"arguments": text, "namedTables": tables}


def _read_keywords(entry: Fields) -> dict[str, Any]:
    tables = {name: OutputRef(id) for name, id in entry["namedTables"].items()}
    return {**tables, **json.loads(entry["arguments"] or "{}")}


def _code_before_tables(fields: Fields) -> Fields:
    """Make generated calls name even the default code if positional tables follow it."""
    return {"code": fields["code"]} if fields.get("tables") and "code" in fields else {}


def _is_json(value: Any) -> bool:
    """Return whether JSON restores a value exactly, with its types."""
    if type(value) is list:
        return all(map(_is_json, value))
    if type(value) is dict:
        return all(type(key) is str and _is_json(item) for key, item in value.items())
    if type(value) is float:
        return math.isfinite(value)
    return value is None or type(value) in (str, int, bool)


_TABLES = Parameter(
    "tables", "NodeRef | DataFrame", ("tables",), _write_tables,
    lambda entry: [OutputRef(id) for id in entry["tables"]],
    "Further tables, which the function gets after the first one.", kind="*", refers_to="senders",
)  # fmt: skip

_FUNCTION_ARGUMENTS = Parameter(
    "arguments", "Any", ("namedTables", "arguments"), _write_keywords, _read_keywords,
    "Keyword arguments of the function. A step or a DataFrame is a further table, and other values "
    "are stored as JSON.", kind="**", refers_to="senders",
)  # fmt: skip

PIPE = Sugar(
    reserves_step_names=True,
    positional=("code",),
    parameters=(_TABLES, _FUNCTION_ARGUMENTS),
    default_modes=_code_before_tables,
    example='node.pipe(lambda df: df.assign(total=df["units"] * df["price"]))',
)
