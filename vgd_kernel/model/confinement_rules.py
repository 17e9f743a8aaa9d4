"""Which nodes would reach past a sandbox, and so do not start under a confining policy.

A type says so itself by a method ``oversteps(policy)``, which returns what the node would do, or an
empty text. A built-in type may declare `NodeSpec.reaches` instead. For a type of another package
that does not count, because a subclass inherits the spec of code that it replaces. A type that says
nothing is refused: nobody knows what it does.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Any

from vgd_kernel.model.confinement import Policy, SandboxError
from vgd_kernel.model.errors import NodeConfigError, Problem
from vgd_kernel.model.function_node import FunctionNode
from vgd_kernel.model.guests import Guest
from vgd_kernel.model.node import Node, NodeSpec
from vgd_kernel.model.registry import Registry, builtin_packages, installed
from vgd_kernel.model.type_names import BUILTIN_PREFIX, builtin_type, qualified_name

_PHRASES = {
    "": "does not declare what it reaches",
    "nothing": "",
    "files": "uses files of the machine",
    "network": "opens connections or ports",
}

ALWAYS: Mapping[str, str]
"""Built-in type to what it does; derived from the specs on access."""

WITH_FIELD: Mapping[str, tuple[str, str]]
"""Built-in type to a field, and what it does when that is filled in; derived likewise."""


def __getattr__(name: str) -> Mapping[str, object]:
    """Build `ALWAYS` or `WITH_FIELD`, which imports every built-in type."""
    if name not in ("ALWAYS", "WITH_FIELD"):
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    table: dict[str, object] = {}
    for cls in builtin_packages().classes.values():
        spec = cls.spec
        if name == "WITH_FIELD" and spec.reaches_if in cls.model_fields:
            table[spec.type] = spec.reaches_if, _phrase(spec)
        elif name == "ALWAYS" and spec.reaches not in ("", "nothing") and not spec.reaches_if:
            table[spec.type] = _phrase(spec)
    return table


def _phrase(spec: NodeSpec) -> str:
    return _PHRASES.get(spec.reaches, spec.reaches)


def overstep_of(node: Node, policy: Policy) -> str:
    """Return how a node would reach past the sandbox; empty when it would not."""
    config: Any = node
    spec, cls = node.spec, type(node)
    if issubclass(cls, Guest):
        return "is a community node, whose code has the rights of the process"
    if issubclass(cls, FunctionNode):
        return "calls a function of this process (in a python node, or deployed, it is confined)"
    if hasattr(node, "oversteps"):
        return str(config.oversteps(policy))
    if not cls.__module__.startswith("vgd_kernel."):
        return f"is of the package {cls.__module__.partition('.')[0]}, whose code is not confined"
    return "" if spec.reaches_if and not getattr(node, spec.reaches_if) else _phrase(spec)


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
