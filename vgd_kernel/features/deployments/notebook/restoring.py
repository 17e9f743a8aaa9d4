"""Messages of a deployment as they were on its worker; the server has them as JSON."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from vgd_kernel.model import Message
from vgd_kernel.model.serialise import from_jsonable
from vgd_kernel.services.exact import read

_TABLE = {"type", "columns", "data", "rows"}
_CUT = {"type", "bytes", "start"}


def restored(record: Mapping[str, Any], on_cut: Callable[[str], None]) -> Message:
    """Return the message of a record.

    Args:
        record: Of a debug node, as the server has it.
        on_cut: Hears in words of each value of which the server kept only the beginning.
    """
    node = record.get("name") or record["node"]

    def cut_table(rows: int, of: int) -> None:
        on_cut(f'a table at "{node}" has {rows:,} of its {of:,} rows')

    msg: Message = from_jsonable(record["msg"])
    exact = record.get("exact", {})
    for key in msg.keys() - exact.keys():
        value = msg[key]
        if not isinstance(value, dict):
            continue
        if value.keys() == _CUT and value["type"] == "cut":
            on_cut(f'a message of {value["bytes"]:,} bytes at "{node}" is not here')
        elif value.keys() == _TABLE and value["type"] == "DataFrame":
            msg[key] = _table(value, cut_table)
    for key, data in exact.items():
        try:
            msg[key] = read(data, cut_table)
        except ImportError:  # of a library that only the worker has: what JSON says of it stays
            continue
    return msg


def _table(value: Mapping[str, Any], on_cut: Callable[[int, int], None]) -> Any:
    """Return the table of which only the JSON form is there: one of a worker of before."""
    import pandas as pd

    if len(value["data"]) < value["rows"]:
        on_cut(len(value["data"]), value["rows"])
    return pd.DataFrame(value["data"], columns=value["columns"])


__all__ = ("restored",)
