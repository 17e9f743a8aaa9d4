"""Describes a flow's data to a model: columns, types, errors and, with consent, samples."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from itertools import islice
from typing import Any

from vgd_kernel.features.assistants.privacy import Privacy
from vgd_kernel.model.values.deferred import Deferred
from vgd_kernel.services.inspection.node_data import NodeData
from vgd_kernel.services.inspection.table_view import DeferredView, TableView, is_table

_MAX_NAMES = 100
_SAMPLE_ROWS = 3


def of_node(id: str, data: NodeData, privacy: Privacy) -> Iterator[str]:
    """Yield what a node sent last on each output, and what it failed on."""
    for port in data.outputs:
        if port.messages:
            output = f" on output {port.port}" if len(data.outputs) > 1 else ""
            yield f"{id} sends{output} {of_message(port.messages[-1].msg, privacy)}"
    if data.errors and (failed := data.errors[-1].message):
        yield f"{id} failed on {of_message(failed.msg, privacy)}"


def of_message(msg: Mapping[str, Any], privacy: Privacy) -> str:
    """Describe the payload of a message, and name its other properties."""
    others = [key for key in map(str, msg) if key not in ("payload", "topic") and key[:1] != "_"]
    rest = privacy.text(f"; msg also has {', '.join(others[:_MAX_NAMES])}") if others else ""
    return of_value(msg.get("payload"), privacy) + rest


def of_value(value: Any, privacy: Privacy) -> str:
    if isinstance(value, list) or not is_table(value):
        return privacy.text(_type_of(value)) + _example(value, privacy)
    view = DeferredView(value) if isinstance(value, Deferred) else TableView(value)
    head = view.rows(range(_SAMPLE_ROWS), range(_MAX_NAMES))["cells"]
    return of_table({**view.describe(), "head": head}, privacy)


def of_table(summary: Mapping[str, Any], privacy: Privacy) -> str:
    """Describe a table by its ``columns``, with name and type, and the rows in its ``head``."""
    columns = summary["columns"][:_MAX_NAMES]
    types = ", ".join(f"{column['name']} ({column['type']})" for column in columns)
    if more := len(summary["columns"]) - len(columns):
        types += f" and {more} more"
    rows = [
        # a cell that was cut for display may end in a part of a secret
        {
            c["name"]: "…" if "…" in str(cell) else cell
            for c, cell in zip(columns, row, strict=False)
        }
        for row in summary["head"][:_SAMPLE_ROWS]
    ]
    return privacy.text(f"a table with the columns {types}") + _example(rows, privacy)


def _example(value: Any, privacy: Privacy) -> str:
    if not privacy.has_consent:
        return ""
    return f", for example {json.dumps(privacy.sample(value), ensure_ascii=False):.3000}"


def _type_of(value: Any, depth: int = 3) -> str:
    if isinstance(value, Mapping) and depth:
        # other keys, such as addresses and dates, are data rather than names of fields
        fields = {
            key if str(key).isidentifier() else "<key>": _type_of(item, depth - 1)
            for key, item in islice(value.items(), _MAX_NAMES)
        }
        return "dict {" + ", ".join(f"{key}: {kind}" for key, kind in fields.items()) + "}"
    if isinstance(value, list) and value and depth:
        return f"list of {_type_of(value[0], depth - 1)}"
    return type(value).__name__
