"""Exports of other tools, known by the keys of their objects.

The browser's twin is ``labextension/src/model/foreign.ts``; they share their test cases.
"""

from __future__ import annotations

from typing import Any

_REBUILD = "Its nodes cannot run here. Rebuild it with nodes from the palette."

_FORMATS = (
    ("an n8n workflow", {"nodes", "connections"}, _REBUILD),
    ("a Flowise flow", {"nodes", "edges"}, _REBUILD),
    ("an Elyra pipeline", {"doc_type", "pipelines"}, _REBUILD),
    (
        "a Jupyter notebook",
        {"cells", "nbformat"},
        "`vgd import NOTEBOOK` turns its cells into a flow.",
    ),
)


def foreign_format(data: Any) -> tuple[str, str] | None:
    """Recognize another tool's export by its keys. Return its name and advice, or None.

    The TypeScript counterpart, ``labextension/src/model/foreign.ts``, shares its test cases.
    """
    if not isinstance(data, dict):
        return None
    inner = data.get("data")
    if isinstance(inner, dict) and {"nodes", "edges"} <= inner.keys():
        return "a Langflow flow", _REBUILD
    return next(((name, todo) for name, keys, todo in _FORMATS if keys <= data.keys()), None)
