"""The parameters of ``join_tables`` in the Python API."""

from collections.abc import Callable
from typing import Any

from vgd_kernel.toolkit.builder.parameters import Fields, Parameter, Sugar, rows_of
from vgd_kernel.toolkit.builder.symbols import NodeArgumentError


def _join_key_rows() -> tuple[str, Callable[[Any], Any], Callable[[Any], Any]]:
    from vgd_kernel.features.tables.nodes.join_tables import JoinKey  # only a join needs it

    return rows_of(JoinKey)


def _read_join_keys(entry: Fields) -> Any:
    """Return the keys as people write them, a single one without a list."""
    keys = _join_key_rows()[2](entry["keys"])
    is_one_name = isinstance(keys, list) and len(keys) == 1 and isinstance(keys[0], str)
    return keys[0] if is_one_name and keys[0] else keys


_JOIN_KEYS = Parameter(
    "on", "str | Sequence[str | JoinKeyRow] | Mapping[str, str]", ("keys",),
    lambda keys: {"keys": _join_key_rows()[1](keys)}, _read_join_keys,
    "The key column, or a list of them. If the names differ (left_on and right_on in pandas), map "
    'those of the first table to the second: {"customer_id": "id"}. Defaults to all common '
    "columns.",
)  # fmt: skip


def _write_suffixes(suffixes: Any) -> Fields:
    match suffixes:
        case [str() | None as left, str() | None as right]:
            return {"leftSuffix": left or "", "rightSuffix": right or ""}
    raise NodeArgumentError('It takes a suffix for each table, such as ("_x", "_y").')


_SUFFIXES = Parameter(
    "suffixes", "Sequence[str | None]", ("leftSuffix", "rightSuffix"), _write_suffixes,
    lambda entry: (entry["leftSuffix"], entry["rightSuffix"]),
    "The suffixes of the first and the second table for names that both have, as in pandas.",
)  # fmt: skip


def _write_coalesce(coalesce: Any) -> Fields:
    if not isinstance(coalesce, bool):
        raise NodeArgumentError("It takes True or False.")
    return {"keepKeys": not coalesce}


_COALESCE = Parameter(
    "coalesce", "bool", ("keepKeys",), _write_coalesce, lambda entry: None,
    "False is the same as keep_keys=True, as in polars.",
)  # fmt: skip

JOIN_TABLES = Sugar(
    positional=("right",),
    names={"keys": "on", "rightSuffix": "suffix"},
    parameters=(_JOIN_KEYS, _SUFFIXES, _COALESCE),
    hidden=("leftSuffix",),
    help={"rightSuffix": "The suffix of the second table alone, as in polars"},
    example='orders.join_tables(flow.read_table("customers.csv"), on="customer_id")',
)
