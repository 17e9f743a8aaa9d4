"""Finds the variables and node names that a cell's code uses, and the variables that hold nodes."""

import ast
import warnings
from collections.abc import Mapping
from dataclasses import dataclass
from functools import lru_cache
from types import FunctionType
from typing import Any

from vgd_kernel.notebook.node_ref import Gathered, NodeRef

_MAX_ITEMS = 1000
"""A longer collection is data, and is not searched for nodes."""


@dataclass(frozen=True, slots=True)
class CellNames:
    """The names in a cell's code.

    Attributes:
        inputs: The variables that it reads before it assigns them.
        keys: The strings by which it may look up a node, as in ``flow["key"]``.
        labels: The names and IDs that it gives to nodes.
    """

    inputs: frozenset[str] = frozenset()
    assigned: frozenset[str] = frozenset()
    keys: frozenset[str] = frozenset()
    labels: frozenset[str] = frozenset()

    def all_inputs(self, namespace: Mapping[str, Any]) -> set[str]:
        """Return the `inputs`, and the globals of the notebook's functions among them."""
        names, pending = set(), list(self.inputs)
        while pending:
            if (name := pending.pop()) not in names:
                names.add(name)
                value = namespace.get(name)
                if type(value) is FunctionType and value.__globals__ is namespace:
                    pending += set(value.__code__.co_names) - self.assigned
        return names


@lru_cache(maxsize=256)
def names_in(source: str) -> CellNames:
    """Return the names in a cell. The body of a cell magic counts if it is Python."""
    from IPython.core.inputtransformer2 import TransformerManager

    if source.lstrip().startswith("%%"):
        source = source.lstrip().partition("\n")[2]
    try:
        with warnings.catch_warnings(action="ignore"):  # running the cell reports them
            tree = ast.parse(TransformerManager().transform_cell(source))
    except SyntaxError, ValueError, RecursionError:
        return CellNames()
    inputs: set[str] = set()
    assigned: set[str] = set()
    keys: set[str] = set()
    labels: set[str] = set()
    for statement in tree.body:
        loaded, stored = set[str](), set[str]()
        for node in ast.walk(statement):
            match node:
                case ast.Name(id=name, ctx=context):
                    (loaded if isinstance(context, ast.Load) else stored).add(name)
                case ast.AugAssign(target=ast.Name(id=name)):
                    loaded.add(name)
                case ast.For(target=target) | ast.comprehension(target=target):
                    assigned |= {each.id for each in ast.walk(target) if isinstance(each, ast.Name)}
                case ast.Subscript(slice=ast.Constant(value=str(key))):
                    keys.add(key)
                case ast.keyword(arg="name" | "id", value=ast.Constant(value=str(label))):
                    labels.add(label)
                case ast.Call(func=ast.Attribute(attr=method), args=args) if method in _LOOKUPS:
                    keys |= {str(each.value) for each in args if isinstance(each, ast.Constant)}
        inputs |= loaded - assigned
        assigned |= stored
    return CellNames(*map(frozenset, (inputs, assigned, keys, labels)))


_LOOKUPS = frozenset(
    "entry find group input output pin remove run_part send unpin unwire update values wire".split()  # noqa: SIM905
)
"""Methods of a flow or a run that take the ID or name of a node."""


def nodes_in(value: Any, depth: int = 2) -> list[NodeRef]:
    """Return the nodes that a variable holds, directly or in a collection."""
    kind = type(value)
    if kind is NodeRef or kind is Gathered:
        return list(value._outputs())
    if depth and kind in (list, tuple, dict) and len(value) <= _MAX_ITEMS:
        items = list(value.values() if kind is dict else value)
        if items and (nodes_in(items[0], depth - 1) or nodes_in(items[-1], depth - 1)):
            return [node for item in items for node in nodes_in(item, depth - 1)]
    return []
