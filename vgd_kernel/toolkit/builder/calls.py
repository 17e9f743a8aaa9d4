"""Generates the node method call that recreates a flow entry."""

import ast
from collections.abc import Container, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from vgd_kernel.model.document.layout import is_placed
from vgd_kernel.model.registry import Registry
from vgd_kernel.model.revisions.difference import MISSING, same
from vgd_kernel.toolkit.builder.defaults import first_tab, free_position, start_behind
from vgd_kernel.toolkit.builder.names import (
    AFTER,
    FLOW_ATTRIBUTES,
    NODE_ATTRIBUTES,
    attribute_name,
    foreign_type_of_method,
)
from vgd_kernel.toolkit.builder.parameters import items_of, map_items
from vgd_kernel.toolkit.builder.signatures import Signature, signature_of, variant_for
from vgd_kernel.toolkit.builder.symbols import NodeId

Built = Mapping[str, Mapping[str, Any]]
"""The entries that the preceding code has created, by ID."""


class OutputRef(NodeId):
    """An output of a node in generated code. Its repr is its variable, once that is chosen."""

    def __init__(self, id: str, port: int = 0) -> None:
        self.id, self.port, self.variable = id, port, "_"

    def __repr__(self) -> str:
        return f"{self.variable}[{self.port}]" if self.port else self.variable


@dataclass(slots=True)
class Call:
    """A call of a node method.

    Attributes:
        method: The method's name on a node.
        source: The output that it is called on, or None for the flow.
        wired: The outputs that it wires to the new node.
        after: The outputs in ``flow.after(…)``, if it is called on that instead of a source.
    """

    signature: Signature
    method: str
    arguments: dict[str, Any]
    source: OutputRef | None = None
    wired: Sequence[OutputRef] = ()
    after: Sequence[OutputRef] = ()

    def head(self, flow: str = "flow") -> str:
        """Return the code before the opening parenthesis."""
        if self.after:
            return f"{flow}.{AFTER}({', '.join(map(repr, self.after))}){self.link()}"
        if self.source is None:
            return f"{flow}.{attribute_name(self.method, FLOW_ATTRIBUTES)}"
        return f"{self.source!r}{self.link()}"

    def link(self) -> str:
        """Return the ``.method`` part, for use in a chain."""
        return f".{attribute_name(self.method, NODE_ATTRIBUTES)}"

    def pieces(self) -> list[str]:
        """Return the code of each argument."""
        return [piece for _, piece in self.signature.code(self.arguments)]

    def references(self) -> Iterator[OutputRef]:
        """Yield the nodes that the code names."""
        for value in (self.source, *self.after, *self.arguments.values()):
            yield from (item for item in items_of(value) if isinstance(item, OutputRef))

    def imports(self) -> dict[str, str]:
        """Return the module of each name that the arguments use, other than nodes."""
        return imports_of(self.pieces(), [each.variable for each in self.references()])

    def fix_position(self, entry: Mapping[str, Any]) -> None:
        """Name the node's position even if it is the default one."""
        if is_placed(entry) and not self.signature.cls.spec.config:
            self.arguments["at"] = entry["x"], entry["y"]


def imports_of(pieces: Sequence[str], known: Sequence[str] = ()) -> dict[str, str]:
    """Return the module of each name that generated arguments use."""
    tree = ast.parse(f"_({', '.join(pieces)})")
    names = {node.id for node in ast.walk(tree) if isinstance(node, ast.Name)}
    return {
        name: "datetime" if name == "timedelta" else "vgd_kernel"
        for name in sorted(
            names - {"_", "abs", "float", "round", *(each.partition("[")[0] for each in known)}
        )
    }


def without_senders(
    signature: Signature, entry: Mapping[str, Any], senders: Container[str]
) -> list[str]:
    """Return the ``senders`` parameters that a call cannot use, because they would add a wire."""
    return [
        name
        for name, each in signature.parameters.items()
        if each.refers_to == "senders"
        and not all(str(id) in senders for id in items_of(entry.get(each.keys[0], [])))
    ]


def arguments_of(
    signature: Signature, entry: Mapping[str, Any], built: Built, without: Sequence[str] = ()
) -> Any:
    """Return the arguments for the fields of an entry, with references for the nodes in them.

    Returns None if the node type rejects the entry.
    """

    def is_built(id: Any, type: str = "") -> bool:
        return isinstance(id, str) and id in built and type in ("", built[id]["type"])

    # A string that names no config node would make one.
    dangling = [
        name
        for name, each in signature.parameters.items()
        if each.refers_to.startswith("config:")
        and not is_built(entry.get(each.keys[0]), each.refers_to.removeprefix("config:"))
    ]
    arguments = signature.arguments(entry, without=[*dangling, *without])
    for name, value in (arguments or {}).items():
        refers_to = signature.parameters[name].refers_to if name in signature.parameters else ""
        if arguments and refers_to.startswith("config:"):
            arguments[name] = OutputRef(value)
        elif arguments and refers_to == "nodes" and isinstance(value, list):
            arguments[name] = [OutputRef(id) if is_built(id) else id for id in value]
    return arguments


def call_of(
    entry: Mapping[str, Any],
    method: str,
    built: Built,
    registry: Registry,
    senders: Sequence[OutputRef] = (),
) -> Call | None:
    """Return the call that adds an entry, without its ID, or None if its type rejects it.

    Args:
        entry: The node, with only the wires that it should be stored with.
        method: The method of its type.
        built: The entries that exist before the call.
        senders: Outputs that the call may wire to the node.
    """
    cls = registry.get(entry["type"])
    assert cls is not None, "it has a method"
    method = variant_for(registry, entry) or method
    signature = signature_of(cls, method)
    unwired = without_senders(signature, entry, {each.id for each in senders})
    arguments = arguments_of(signature, entry, built, unwired)
    if arguments is None:
        return None
    call, others, named = Call(signature, method, arguments), list(senders), []

    def wired(id: Any) -> Any:
        """Return the output that an argument names, and note that the argument wires it."""
        if sender := next((each for each in others if each.id == id), None):
            others.remove(sender)
            named.append(sender)
        return sender or id

    for name in [name for name in arguments if name in signature.parameters]:
        if signature.parameters[name].refers_to == "sender":
            arguments[name] = wired(arguments[name])
        elif signature.parameters[name].refers_to == "senders":
            arguments[name] = map_items(
                arguments[name], lambda item: wired(item.id) if isinstance(item, NodeId) else item
            )
    wait = signature.step_names.get("wait")
    if others and wait and arguments.get(wait) and foreign_type_of_method(registry, AFTER) is None:
        del arguments[wait]
        call.after, call.wired = others, [*others, *named]
    else:
        call.source = others[-1] if others else None
        call.wired = [*others[-1:], *named]
    _place(call, entry, built, registry)
    return call


def _place(call: Call, entry: Mapping[str, Any], built: Built, registry: Registry) -> None:
    """Add the arguments for a tab, position and wires that are not the default ones."""
    spec, arguments = call.signature.cls.spec, call.arguments
    sources = [built[each.id] for each in call.wired]
    expected: dict[str, Any] = {}
    if not spec.config:
        expected["wires"] = [[] for _ in range(spec.count_outputs(entry))]
        tab = entry.get("z")
        default_tab = (sources[0].get("z") if sources else None) or first_tab(built.values())
        is_tab = isinstance(tab, str) and built.get(tab, {}).get("type") in ("tab", "subflow")
        expected["z"] = tab if is_tab else MISSING
        if is_tab and tab != default_tab:
            arguments["tab"] = OutputRef(str(tab))
        if is_placed(entry):
            position, start = (entry["x"], entry["y"]), start_behind(sources)
            expected |= {"x": entry["x"], "y": entry["y"]}
            if position[0] != start[0] or position != free_position(
                start, entry["type"], built.values(), registry
            ):
                arguments["at"] = position
        else:
            expected |= dict.fromkeys(("x", "y"), MISSING)
    keys = ("z", "x", "y", "wires")
    raw = {k: entry[k] for k in keys if k in entry and not same(entry[k], expected.get(k, MISSING))}
    if raw:
        arguments["raw"] = arguments.get("raw", {}) | raw
    if omit := [key for key in expected if key not in entry]:
        arguments["omit"] = [*arguments.get("omit", ()), *omit]
