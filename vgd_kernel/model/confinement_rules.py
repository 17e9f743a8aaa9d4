"""Which nodes would reach past a sandbox, and so do not start under a confining policy.

A type says so itself by a method ``oversteps(policy)``, which returns what the node would do, or an
empty text. For the others the tables here decide. A type of another package that says nothing is
refused: nobody knows what it does.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Any

from vgd_kernel.model.confinement import Policy, SandboxError
from vgd_kernel.model.errors import NodeConfigError, Problem
from vgd_kernel.model.function_node import FunctionNode
from vgd_kernel.model.guests import Guest
from vgd_kernel.model.node import Node
from vgd_kernel.model.registry import Registry, installed
from vgd_kernel.model.type_names import BUILTIN_PREFIX, builtin_type, qualified_name

_FILES, _NETWORK = "uses files of the machine", "opens connections or ports"

ALWAYS = {
    "exec": "starts commands",
    "notebook": "runs a notebook",
    "job": "starts jobs",
    "mcp server": "starts a command or opens connections",
    **dict.fromkeys(("embedding model", "rerank"), "loads a model from a folder or the network"),
    **dict.fromkeys(("file", "file in", "watch", "load", "tls-config"), _FILES),
    **dict.fromkeys(
        (
            "a2a agent", "call", "chat model", "endpoint", "http request", "influxdb",
            "libp2p-peer", "mqtt-broker", "tcp in", "tcp out", "tcp request", "udp in", "udp out",
            "websocket-client",
        ),
        _NETWORK,
    ),
}  # fmt: skip
"""Type to what it does. Nodes that connect through a config node are idle without it."""

WITH_FIELD = {
    **dict.fromkeys(("cache", "chat in", "evaluate", "outbox", "vector store"), ("file", _FILES)),
    "offer": ("push_hosts", _NETWORK),
}
"""Type to a field, and what it does when that is filled in."""


def overstep_of(node: Node, policy: Policy) -> str:
    """Return how a node would reach past the sandbox; empty when it would not."""
    config: Any = node
    type_name, cls = node.spec.type, type(node)
    if issubclass(cls, Guest):
        return "is a community node, whose code has the rights of the process"
    if issubclass(cls, FunctionNode):
        return "calls a function of this process (in a python node, or deployed, it is confined)"
    if hasattr(node, "oversteps"):
        return str(config.oversteps(policy))
    if not cls.__module__.startswith("vgd_kernel."):
        return f"is of the package {cls.__module__.partition('.')[0]}, whose code is not confined"
    if type_name == "langgraph" and config.source != "drawn":
        return "runs a graph that is written in Python (a drawn one is confined step by step)"
    if type_name == "fitness" and (config.measure, config.language) == ("value", "python"):
        return "evaluates Python in the flow's process (JSONata is allowed)"
    field, overstep = WITH_FIELD.get(type_name, ("", ""))
    return overstep if field and getattr(node, field) else ALWAYS.get(type_name, "")


def _allowed_as(cls: type[Node]) -> str:
    """Return the name by which a policy allows a type.

    Allowing a built-in type does not allow a package's type of the same name, unless the built-in
    one is made to stand in for it.
    """
    builtin = None if builtin_type(cls) else installed().get(BUILTIN_PREFIX + cls.spec.type)
    return cls.spec.type if builtin is None or builtin.spec.gives_way else qualified_name(cls)


def refuse_overstep(node: Node, policy: Policy) -> None:
    """Let a node pass that may start under a policy.

    Raises:
        SandboxError: It would reach past the sandbox, and its type is not allowed by name.
    """
    name = _allowed_as(type(node))
    if not policy.allows_type(name) and (overstep := overstep_of(node, policy)):
        raise SandboxError(
            f'the flow is confined, and this node {overstep}. To run it all the same, name "'
            f"{name}\" among the allowed nodes of the sandbox (the platform's setting "
            "is sandbox_nodes)",
            "refused",
        )


def refused_nodes(
    entries: Iterable[Mapping[str, Any]], registry: Registry, policy: Policy
) -> Iterator[Problem]:
    """Yield a finding for each node that a policy would not let start."""
    for entry in entries if policy.confined else ():
        cls = registry.get(entry["type"])
        if cls is None or policy.allows_type(_allowed_as(cls)):
            continue
        with suppress(NodeConfigError):  # a finding of its own
            if overstep := overstep_of(cls.parse(entry), policy):
                yield Problem(
                    "error", entry["id"], entry["type"], "",
                    f"the flow is confined, and this node {overstep}",
                    "one that stays in the sandbox",
                    f'Have "{_allowed_as(cls)}" added to the setting sandbox_nodes.',
                )  # fmt: skip


__all__ = ("ALWAYS", "WITH_FIELD", "overstep_of", "refuse_overstep", "refused_nodes")
