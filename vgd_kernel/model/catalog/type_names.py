"""Plain and qualified names of node types.

A package may define a type with the name of a built-in one, and then *overrides* it: the plain name
``forecast`` means the package's type. A qualified name means one type wherever it is read:
``vgd:forecast`` is the built-in one, and ``plant_nodes:forecast`` is that of the package.

So code that looks for a built-in type must not compare names, except those in `RESERVED`. It calls
`builtin_type` for a class or a config, and `vgd_kernel.model.registry.has_type` for an entry.
"""

from vgd_kernel.model.node import BUILTIN_MODULES, Node

BUILTIN_PACKAGE = "vgd_kernel.nodes"
BUILTIN_PREFIX = "vgd:"

FLOW_WIDE = ("global-config", "python environment", "sandbox")
"""The config nodes that apply to the entire flow, although no node names them."""

RESERVED = frozenset({
    "catch", "comment", "complete", "debug", "function", "global-config", "http in", "http proxy",
    "http request", "http response", "inject", "job", "junction", "link call", "link in",
    "link out", "mqtt in", "mqtt out", "mqtt-broker", "notebook", "python", "status", "tcp in",
    "tcp out", "tcp request", "tls-config", "udp in", "udp out", "websocket in", "websocket out",
    "websocket-client", "websocket-listener", "wire out",
})  # fmt: skip
"""Types that no package can override, because the platform routes and places flows by their names.

All of them were in the first release. Adding a name would break the packages that use it.
"""

NODE_RED_CORE = frozenset({
    "batch", "change", "csv", "delay", "exec", "file", "file in", "html", "join", "json", "range",
    "rbe", "sort", "split", "switch", "template", "trigger", "watch", "xml", "yaml",
})  # fmt: skip
"""Node-RED's other core types. As in Node-RED, a community package cannot override them."""


def builtin_type(node: Node | type[Node] | None) -> str:
    """Return the plain name of a built-in type; an empty string for any other type."""
    if node is None or not node.__module__.startswith(BUILTIN_MODULES):
        return ""
    return node.spec.type


def package_name(cls: type[Node]) -> str:
    """Return the npm package or the top-level Python package that defines a type."""
    origin = getattr(cls, "origin", None)
    return str(getattr(origin, "name", "") or cls.__module__.partition(".")[0])


def qualified_name(cls: type[Node]) -> str:
    """Return the name that means this type regardless of what else is installed."""
    prefix = BUILTIN_PREFIX if builtin_type(cls) else f"{package_name(cls)}:"
    return prefix + cls.spec.type
