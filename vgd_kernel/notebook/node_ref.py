"""`NodeRef`, the handle for editing and wiring a node; also turns functions into node code."""

from __future__ import annotations

import inspect
import re
import warnings
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Literal, cast

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model import Node
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.checks.ignored_fields import misspelled_fields
from vgd_kernel.model.errors import NodeConfigError, UnknownNodeError
from vgd_kernel.model.registry import entry_name, mention
from vgd_kernel.notebook import node_methods
from vgd_kernel.notebook.cells.recorder import recorded
from vgd_kernel.notebook.dependencies import Dependencies, namespace_of, refused, whole_source_of
from vgd_kernel.toolkit.builder.core_sugar import SUGAR
from vgd_kernel.toolkit.builder.names import foreign_type_of_method
from vgd_kernel.toolkit.builder.signatures import signature_of
from vgd_kernel.toolkit.builder.symbols import NodeId

if TYPE_CHECKING:
    import pandas as pd

    from vgd_kernel.node_stubs import OutputMethods
    from vgd_kernel.notebook.flow import Flow
    from vgd_kernel.notebook.rows_by_source import RowsBySource
else:
    OutputMethods = object

NodeLike = Node | str | Callable[..., Any]
"""Anything that can be added to a flow: a node config, a type name or a function."""


class _UnlessNodeType:
    """The descriptor of `unless_node_type`."""

    def __init__(self, method: Callable[..., Any]) -> None:
        self.__func__ = method

    def __get__(self, receiver: Flow | NodeRef | None, owner: type | None = None) -> Any:
        name = self.__func__.__name__
        if receiver is not None:
            flow = receiver.flow if isinstance(receiver, NodeRef) else receiver
            if (node_type := foreign_type_of_method(flow.registry, name)) is not None:
                return node_methods.node_method(receiver, name, node_type, NodeRef)
        return self.__func__.__get__(receiver, owner)


def unless_node_type[MethodT: Callable[..., Any]](method: MethodT) -> MethodT:
    """Let a user's node type keep its method name, which a later release gave to a built-in one."""
    return cast("MethodT", _UnlessNodeType(method))


class _Chain(OutputMethods):
    """Has a method for each node type with an input, which adds such a node and wires it."""

    __slots__ = ()
    flow: Flow
    _waits: bool = False  # whether the new node waits for all of its inputs

    def _outputs(self) -> Sequence[NodeRef]:
        raise NotImplementedError

    if not TYPE_CHECKING:  # type checkers must report a misspelled method

        def __getattr__(self, name: str) -> Any:
            if name.startswith("_") or hasattr(type(self), name):
                return object.__getattribute__(self, name)
            registry = self.flow.registry
            node_type = node_methods.type_of(registry, name, chained=True)
            if node_type is None:
                raise node_methods.no_such_method(registry, self, name, chained=True)
            return node_methods.node_method(self, name, node_type, NodeRef)

    def __dir__(self) -> list[str]:
        names = node_methods.method_names(self.flow.registry, type(self), chained=True)
        return [*object.__dir__(self), *names]


@dataclass(frozen=True, slots=True)
class Gathered(_Chain):
    """Several outputs; a node method wires all of them to its new node.

    See `Flow.gather` and `Flow.after`.
    """

    flow: Flow
    _nodes: Sequence[NodeRef]
    _waits: bool = False

    def _outputs(self) -> Sequence[NodeRef]:
        return self._nodes


@dataclass(frozen=True, slots=True)
class NodeRef(_Chain, NodeId):
    """A node of a flow. Its node methods, such as ``node.debug()``, add the next node.

    A node with several outputs continues from the first. Choose another with ``node[1]``, or
    unpack them: ``hot, normal = node.switch(msg.payload > 80, otherwise=True)``.

    Attributes:
        flow: The flow.
        id: The node ID.
        port: The output port that `>>` connects from.
    """

    flow: Flow
    id: str
    port: int = 0

    @property
    def entry(self) -> Mapping[str, Any]:
        """The node's entry in the document, read-only."""
        return self.flow.entry(self.id)

    @property
    def config(self) -> Node:
        """The node's config, as an instance of its frozen class.

        Raises:
            UnknownNodeError: The type is not installed.
            NodeConfigError: A field is invalid.
        """
        cls = self.flow.registry.get(self.entry["type"])
        if cls is None and self.entry["type"] in ("tab", "group", "subflow"):
            raise UnknownNodeError(
                f'"{self.id}" is a {self.entry["type"]}, not a node. Read its fields from entry, '
                "and change them with set()."
            )
        if cls is None:
            raise UnknownNodeError(
                f'Node "{self.id}" has the unknown type "{self.entry["type"]}". Install the '
                "package that provides it."
            )
        return cls.parse(self.entry)

    @recorded
    def configure(self, /, *args: Any, **kwargs: Any) -> NodeRef:
        """Change the node with the arguments of the method that adds it, and return the node.

        For example, ``hot.configure(msg.payload > 90)`` replaces the conditions of a switch.
        Arguments that you omit keep their values, and None restores a default. Wires stay on the
        output with the same number; those of an output that no longer exists are removed. The
        ``otherwise`` output of a switch keeps its wires.

        On a *change* node, keywords update only those properties, and positional rules replace all
        rules. Aggregations are replaced together.

        On a tab, ``flow["tab"].configure(parameters={"LIMIT": 80})`` declares flow parameters with
        their defaults. Nodes read them with ``expr.env("LIMIT")``, and jobs can override them.

        Raises:
            FlowError: An argument is invalid. Nothing was changed.
        """
        node_methods.configure_node(self, args, kwargs)
        return self

    @recorded
    def set(self, **fields: Any) -> NodeRef:
        """Set fields, named as in the flow file, and return the node; see `configure`.

        Raises:
            NodeConfigError: A value is invalid. Nothing was changed.
        """
        cls = self.flow.registry.get(self.entry["type"])
        fields = self.flow._plain_fields(cls, fields, self.entry)
        if cls is not None:
            check_names(cls, fields)
            cls.parse({**self.entry, **fields})
        self.flow.update(self.id, fields)
        return self

    @recorded
    def move(self, x: float, y: float) -> NodeRef:
        """Move the node's center to a canvas position in pixels, and return the node."""
        self.flow.update(self.id, {"x": x, "y": y})
        return self

    @recorded
    def remove(self) -> None:
        """Remove the node and its wires."""
        self.flow.remove(self.id)

    @unless_node_type
    def output(self, **options: Any) -> Any:
        """Return the node's result, and run the steps that lead to it if it has none yet.

        A table is a pandas DataFrame. For the options, see `Flow.output`.
        """
        return self.flow.output(self, **options)

    @unless_node_type
    def dropped_rows(self) -> pd.DataFrame:
        """Return the rows of a table step's input that are not in its result.

        For a join, these are rows of the first table. Like `output`, it runs the steps if needed.

        Raises:
            FlowError: The node is not a built-in table step, or has failed.
        """
        return self.flow._dropped_rows(self)

    @unless_node_type
    def unmatched_rows(self, side: Literal["left", "right"] = "left") -> pd.DataFrame:
        """Return the rows of a join's first table that have no match, whether or not it keeps them.

        Args:
            side: ``"right"`` returns those of the second table. In an as-of join, these are the
                rows that were not the closest one for any row.

        Raises:
            FlowError: The node is not a join on keys.
        """
        return self.flow._unmatched_rows(self, side)

    @unless_node_type
    def source_rows(self, position: int | Iterable[int]) -> RowsBySource:
        """Return the rows behind a row of the result, as a dictionary of DataFrames by source.

        Their index has the file, the sheet and the row number as a spreadsheet shows it. The trace
        stops at code, SQL and models, whose results then count as sources. Where a formula reads
        other rows, it follows only the row itself. The dictionary's ``notes`` report both.

        Args:
            position: The row's position in `output`, as for ``iloc``; or a list of positions.

        Raises:
            FlowError: The result has no such row.
        """
        return self.flow._source_rows(self, position)

    def __getitem__(self, port: int) -> NodeRef:
        """Return the node with another output port, for `node[1] >> other`."""
        return NodeRef(self.flow, self.id, port)

    def __iter__(self) -> Iterator[NodeRef]:
        """Yield the node once for each of its outputs."""
        return (self[port] for port in range(len(self.entry.get("wires") or ())))

    def _outputs(self) -> Sequence[NodeRef]:
        return (self,)

    @recorded
    def __rshift__(self, other: NodeLike | NodeRef) -> NodeRef:
        """Wire this output to another node, adding it if necessary, and return that node.

        A chain evaluates to its last node: ``a >> flow.json().debug()`` wires ``a`` to *debug*.
        """
        target = other if isinstance(other, NodeRef) else self.flow.add(other)
        self.flow.connect(self, target)
        return target

    def __repr__(self) -> str:
        return f'<{self.entry["type"]} "{self.id}">'


def check_ports(source: NodeRef, target: NodeRef) -> None:
    """Reject a wire that could not be drawn on the canvas.

    Raises:
        UnknownNodeError: The source has no such output, the target has no input, or they are in
            different flows.
    """
    if source.flow is not target.flow:
        raise UnknownNodeError(
            f"{source!r} and {target!r} belong to different flows. If you recreated the flow, run "
            "the cells that add its nodes again."
        )
    sending = source.flow.registry.get(source.entry["type"])
    receiving = source.flow.registry.get(target.entry["type"])
    count = sending.spec.count_outputs(source.entry) if sending is not None else source.port + 1
    count = max(count, len(source.entry.get("wires") or ()))  # a file may have more ports
    if not 0 <= source.port < count:
        advice = "Outputs are numbered from 0" if count else "Branch from the node before it"
        raise UnknownNodeError(
            f"Output {source.port} does not exist on {mention(source.entry)}, "
            f"which has {count}. {advice}; if the node has an outputs field, you can increase it."
        )
    if receiving is not None and not receiving.spec.inputs:
        raise UnknownNodeError(
            f'The {target.entry["type"]} node "{entry_name(target.entry)}" has no input. Reverse '
            "the wire, or connect it to a different node."
        )


def check_names(cls: type[Node], fields: Collection[str]) -> None:
    """Reject field names that look like misspellings of a node type's fields.

    Warns about a parameter of the node method that is not a field, because the node ignores it.

    Raises:
        NodeConfigError: Names each.
    """
    if wrong := tuple(misspelled_fields(cls, fields, cls.spec.type)):
        raise NodeConfigError(wrong)
    known = {*cls.model_fields, *(info.alias for info in cls.model_fields.values())}
    step_names = signature_of(cls).step_names.values() if builtin_type(cls) else ()
    for name in fields:
        if name in step_names:
            warnings.warn(
                f"{name} is ignored, because add() and set() take the field names of the flow "
                f"file. Pass it to {signature_of(cls).method}() or configure().",
                stacklevel=4,
            )
    if builtin_type(cls) not in SUGAR:
        return
    for name in fields:
        parameter = None if name in known else signature_of(cls).parameters.get(name)
        if parameter and parameter.keys and name not in parameter.keys:
            method = signature_of(cls).method
            warnings.warn(
                f"{name} is ignored: it is a parameter of {method}() and configure(). add() and "
                f"set() take the field names of the flow file: {', '.join(parameter.keys)}.",
                stacklevel=4,
            )


def function_code(function: Callable[..., Any], *, in_node: bool = True) -> str:
    """Return the code of a ``python`` node that is equivalent to a Python function.

    The node also runs in other processes, so the code includes the function's `dependencies`.
    For ``in_node``, see `Dependencies`.

    Raises:
        FunctionCodeError: It has no source, or uses a value that cannot be written as code.
    """
    name = getattr(function, "__name__", repr(function))
    source = whole_source_of(function, name)
    if source is None:
        raise refused(name, "has no readable source code", "a function defined with `def`", _DEFINE)
    if not source.startswith(("def ", "async def ")):
        raise refused(
            name, "is not a plain `def`", "an undecorated function defined with `def`", _DEFINE
        )
    name = inspect.unwrap(function).__code__.co_name  # a factory may have assigned `__name__`
    namespace = namespace_of(function, {})
    return code_of_definition(name, source, function.__module__, namespace, in_node=in_node)


def code_of_definition(
    name: str, source: str, module: str, namespace: Mapping[str, Any], *, in_node: bool = True
) -> str:
    """Return the code of a ``python`` node for the source of a function; see `function_code`."""
    needed = Dependencies(name, home=module, known=(name,), in_node=in_node)
    needed.take_for(source, namespace)
    above = needed.text()
    code = re.sub(rf"def\s+{name}\b", "def handle", source, count=1)
    code = f"{above}\n\n\n{code}" if above else code
    return f"{code}\n{name} = handle\n" if name in needed.used else code


_DEFINE = "Define it in a cell, and pass values in the message."
