"""Fields as people pass them in Python: nodes for their ids, functions as tools, keys."""

from __future__ import annotations

import inspect
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from vgd_kernel.model import Node
from vgd_kernel.model.credentials import NodeWithCredentials
from vgd_kernel.model.errors import FlowError, NodeConfigError, Problem
from vgd_kernel.model.node import DOCUMENT_FIELDS
from vgd_kernel.model.type_names import builtin_type

if TYPE_CHECKING:
    from vgd_kernel.notebook.flow import Flow

_OWN_CATEGORIES = ("ai", "documents")
"""Their types have no files of Node-RED behind them, in which any field may stand."""


def plain_fields(
    flow: Flow, cls: type[Node] | None, fields: Mapping[str, Any], entry: Mapping[str, Any]
) -> dict[str, Any]:
    """Return fields as a flow file has them; for an agent's functions, nodes are added.

    Args:
        flow: That has the node, or is to get it.
        cls: Its type, if known.
        fields: Not changed.
        entry: What the node is so far.

    Raises:
        NodeConfigError: A model has no such field.
        FlowError: A tool is not a node or a plain function.
    """
    plain = {name: _with_ids(value) for name, value in fields.items()}
    if cls is None or cls.spec.category not in _OWN_CATEGORIES:
        return plain
    secrets = list(cls.credential_fields) if issubclass(cls, NodeWithCredentials) else []
    if typed := {name: plain.pop(name) for name in secrets if name in plain}:
        plain["credentials"] = {**plain.get("credentials", {}), **typed}
    own = entry.get("vgd")
    if plain.get("credentials") and isinstance(own, Mapping) and "secrets" in own:
        # a stored secret would go before the new one
        plain["vgd"] = {key: own[key] for key in own if key not in ("secrets", "secretsOf")}
    if cls.spec.config:
        _refuse_unknown(cls, plain, secrets)
    if builtin_type(cls) == "classify" and isinstance(rows := plain.get("categories"), list):
        plain["categories"] = [{"name": row} if isinstance(row, str) else row for row in rows]
    if builtin_type(cls) == "agent" and isinstance(tools := plain.get("tools"), list):
        tab = plain.get("z") or entry.get("z")
        plain["tools"] = [t if isinstance(t, str) else _add_tool(flow, t, tab) for t in tools]
    return plain


def _with_ids(value: Any) -> Any:
    from vgd_kernel.notebook.node_ref import NodeRef  # which imports this module

    if isinstance(value, list) and any(isinstance(item, NodeRef) for item in value):
        return [_with_ids(item) for item in value]
    return value.id if isinstance(value, NodeRef) else value


def _refuse_unknown(cls: type[Node], fields: Mapping[str, Any], secrets: list[str]) -> None:
    """Refuse ``base_url`` and ``api_key``: a model that ignored them would ask somebody else."""
    known = [*(field.alias or name for name, field in cls.model_fields.items()), *secrets]
    type, expected = cls.spec.type, f"one of {', '.join(known)}"
    if problems := tuple(
        Problem("error", type, type, name, "no such field", expected, "Correct the name.")
        for name in fields
        if name not in (*known, *DOCUMENT_FIELDS, "credentials", "info")
    ):
        raise NodeConfigError(problems)


def _add_tool(flow: Flow, function: Any, tab: str | None) -> str:
    """Wire a function between a new *tool* node and its return; return the tool's id."""
    is_type = isinstance(function, type) and issubclass(function, Node)
    if not is_type and not inspect.isfunction(function):
        raise FlowError(
            f"saw a {type(function).__name__} among the tools; expected tool nodes or plain "
            "functions. Pass the function itself, without a decorator of another library."
        )
    place: dict[str, Any] = {"z": tab} if tab else {}
    work = flow.add(function, **place)
    if not is_type:
        with suppress(NodeConfigError):  # it awaits, or uses the flow's context
            work.set(run_in="thread")  # tools wait for networks and disks
    name = work.entry.get("name") or work.entry["type"]
    tool_type = flow.registry.builtin_name("tool")
    tool = flow.add(tool_type, id=flow._free_id(f"{name} tool"), name=name, **place)
    tool >> work >> flow.add("link out", mode="return", **place)
    return tool.id


__all__ = ("plain_fields",)
