"""Adds `Flow.chat` and `Flow.to_langgraph`; lets `Flow` take graphs, API keys and Python tools."""

from __future__ import annotations

import inspect
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.ai.graph_model import GRAPH_TYPE, find_graphs
from vgd_kernel.features.ai.notebook.graph_code import (
    graph_fields,
    is_graph,
    is_graph_factory,
    tool_fields,
)
from vgd_kernel.features.ai.sugar import json_text
from vgd_kernel.model import Node
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.document.expand import expand
from vgd_kernel.model.errors import FlowError, NodeConfigError, Problem
from vgd_kernel.model.node import DOCUMENT_FIELDS
from vgd_kernel.notebook.base_flow import BaseFlow
from vgd_kernel.notebook.dependencies import is_langchain_tool
from vgd_kernel.toolkit.python.libraries import need_libraries
from vgd_kernel.toolkit.security.credentials import NodeWithCredentials

if TYPE_CHECKING:
    from langgraph.graph.state import CompiledStateGraph

    from vgd_kernel.features.ai.notebook.chat import Chat


class FlowAI(BaseFlow):
    """Adds `Flow.chat` and `Flow.to_langgraph`."""

    def chat(self, node: str | None = None, *, height: int = 480) -> Chat:
        """Return a chat with the flow, to display in a cell or to use from code.

        The chat uses the live run, which is started or updated as needed. For a deployment, see
        `Deployment.chat`. If the flow has a *chat*, *agent* or *answer* node but no *chat in*, then
        *chat in* and *chat out* nodes are added and wired to it.

        Args:
            node: The ID or name of the *chat in* node, or of the node that should respond. Required
                only if there are several.
            height: The height in CSS pixels.

        Raises:
            UnknownNodeError: No node can respond, or more than one can.
            FlowInvalidError: The flow has errors.
        """
        from vgd_kernel.features.ai.notebook.chat_wiring import chat_of

        return chat_of(self, node, height)

    def to_langgraph(
        self, node: str | None = None, *, checkpointer: Any = None
    ) -> CompiledStateGraph[Any]:
        """Convert a graph to a compiled LangGraph, whose ``builder`` is the StateGraph.

        ``graph.invoke({"msg": {"payload": 1}})`` returns ``{"msg": ...}``, the last message that a
        step sent. The steps are the nodes of the live run, which is started if needed.

        Args:
            node: The ID or name of the *langgraph* node. Required only if there are several.
            checkpointer: A LangGraph checkpointer. Required if the graph asks for human input,
                which you then provide with ``Command(resume=answer)``.

        Raises:
            FlowError: The graph is ambiguous, or the flow cannot run.
        """
        self.settle()
        expanded = expand(self)
        names = {id: expanded.nodes[id].get("name") for id in find_graphs(expanded)}
        starts = [id for id, name in names.items() if node is None or node in (id, name)]
        if len(starts) != 1:
            called = "" if node is None else f" called {node!r}"
            raise FlowError(
                f"This flow has {len(starts) or 'no'} drawn graphs{called}; expected one. Connect "
                "a langgraph node before the first step, or specify the node: to_langgraph(NODE)."
            )
        if kind := self.registry.get(GRAPH_TYPE):
            need_libraries(kind.spec, starts[0])
        from vgd_kernel.features.ai.notebook.graph_export import export_graph

        return export_graph(self, expanded, starts[0], checkpointer)

    def _graph_entry(self, node: object, config: Mapping[str, Any]) -> dict[str, Any] | None:
        if not (is_graph(node) or is_graph_factory(node)):
            return None
        fields = {**graph_fields(node), **config}
        return self._raw(self.registry.builtin_name("langgraph"), fields)

    def _model_fields(
        self, cls: type[Node], plain: dict[str, Any], entry: Mapping[str, Any]
    ) -> dict[str, Any]:
        """Accept keys as plain fields, categories as plain names, and functions as tools.

        Raises:
            FlowError: A tool is not a node, a plain function or a LangChain tool.
            NodeConfigError: A model has no such field.
        """
        if builtin_type(cls) == "chat model":
            plain |= {
                name: json_text(plain[name]) for name in {"headers", "options"} & plain.keys()
            }
        secrets = list(cls.credential_fields) if issubclass(cls, NodeWithCredentials) else []
        if typed := {name: plain.pop(name) for name in secrets if name in plain}:
            plain["credentials"] = {**plain.get("credentials", {}), **typed}
        own = plain.get("vgd", entry.get("vgd"))
        if plain.get("credentials") and isinstance(own, Mapping) and "secrets" in own:
            # a stored secret would go before the new one
            plain["vgd"] = {key: own[key] for key in own if key not in ("secrets", "secretsOf")}
        if cls.spec.config:
            _refuse_unknown(cls, plain, secrets)
        if builtin_type(cls) == "agent" and isinstance(tools := plain.get("tools"), list):
            tab = plain.get("z") or entry.get("z")
            plain["tools"] = [t if isinstance(t, str) else _add_tool(self, t, tab) for t in tools]
        if builtin_type(cls) == "classify" and isinstance(rows := plain.get("categories"), list):
            plain["categories"] = [{"name": row} if isinstance(row, str) else row for row in rows]
        return plain


def _refuse_unknown(cls: type[Node], fields: Mapping[str, Any], secrets: list[str]) -> None:
    """Reject fields such as ``base_url``: ignoring them would call the wrong server."""
    known = [*(field.alias or name for name, field in cls.model_fields.items()), *secrets]
    type, expected = cls.spec.type, f"one of {', '.join(known)}"
    if problems := tuple(
        Problem("error", type, type, name, "Unknown field", expected, "Correct the name.")
        for name in fields
        if name not in (*known, *DOCUMENT_FIELDS, "credentials", "info")
    ):
        raise NodeConfigError(problems)


def _add_tool(flow: BaseFlow, function: Any, tab: str | None) -> str:
    """Wire a function between a new *tool* node and its return; return the tool's id."""
    is_type = isinstance(function, type) and issubclass(function, Node)
    place: dict[str, Any] = {"z": tab} if tab else {}
    about: dict[str, Any] = {}
    if is_langchain_tool(function):
        about, fields = tool_fields(function)
        work = flow.add(flow.registry.builtin_name("python"), **fields, **place)
    elif is_type or inspect.isfunction(function):
        work = flow.add(function, **place)
        if not is_type and function.__doc__ not in (None, *function.__code__.co_consts):
            about = {"description": inspect.getdoc(function)}  # assigned, so not in its source
    else:
        raise FlowError(
            f"A {type(function).__name__} cannot be used as a tool. Pass a tool node or a plain "
            "function, a LangChain tool or, for an offered flow, mcp_server(offer.url + '/mcp')."
        )
    if not is_type:
        with suppress(NodeConfigError):  # it awaits, or uses the flow's context
            work.set(run_in="thread")  # tools wait for networks and disks
    name = work.entry.get("name") or work.entry["type"]
    tool_type = flow.registry.builtin_name("tool")
    tool = flow.add(tool_type, id=flow._free_id(f"{name} tool"), name=name, **about, **place)
    tool >> work >> flow.add("link out", mode="return", **place)
    return tool.id
