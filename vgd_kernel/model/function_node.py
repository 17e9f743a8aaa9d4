"""Turns a Python function into a node type, with its signature as the form.

    @function_node(category="function")
    def scale(payload: float, factor: float = 2.0) -> float:
        '''Multiplies the payload.'''
        return payload * factor

If the first parameter is named ``msg``, the function takes and returns the message. Otherwise it
takes and returns the payload. ``None`` sends nothing, except as the result of a tool. A parameter
``ctx`` gets the node's context, all others are form fields, and the docstring is the help. The
function may be ``async``, and a generator sends each value as a separate message. The annotations
of the payload and the result are the port types, so a wire that carries another type is an error.

``function_node(run_in="process")`` runs it in a thread, in a process or on the Dask cluster, and
each node can override that in its form. An ``async`` function, or one that takes ``ctx``, always
runs on the event loop.

The decorator returns the class. In a package of the entry-point group ``vgd.nodes``, it is
discovered like any other node.
"""

import importlib
import inspect
import re
import sys
import textwrap
import typing
from collections.abc import AsyncIterator, Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import field, replace
from types import SimpleNamespace
from typing import Any, ClassVar, Literal, Self, get_args, get_origin, overload

from pydantic import ConfigDict, Field, create_model

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.context import Context
from vgd_kernel.model.form import hint
from vgd_kernel.model.message import Message, clone
from vgd_kernel.model.node import Node, NodeSpec, Receive, RunIn, hidden_field, run_in_field
from vgd_kernel.model.services import HeavyWork
from vgd_kernel.toolkit.python.results import emit_result
from vgd_kernel.toolkit.python.signatures import (
    annotated_types,
    annotations_of,
    read_signature,
    sent_types,
)

MESSAGE, CONTEXT = "msg", "ctx"
"""Names of parameters that get the message and the node's context."""

ARGUMENTS = "_arguments"
"""The property in which a *tool* node passes values for `FunctionNode.open_fields`."""

AWAITED = "_awaited"
"""The property by which a *tool* node says that the value only goes back to it, even ``None``."""

_EMPTY: dict[Any, Any] = {str: "", int: 0, float: 0.0, bool: False, list: [], dict: {}}


@dataclass(frozen=True, slots=True)
class _Work:
    """A picklable function with its field values. An importable function is sent by name."""

    function: Callable[..., Any] | None
    module: str
    name: str
    fields: dict[str, Any] = field(default_factory=dict)

    def __call__(self, taken: tuple[Any, dict[str, Any]]) -> Any:
        """Call the function. The values of a generator are returned as a list."""
        value, arguments = taken
        function = self.function
        if function is None:
            function = getattr(importlib.import_module(self.module), self.name).function
        result = function(value, **self.fields | arguments)
        return list(result) if inspect.isgeneratorfunction(function) else result


class FunctionNode(Node):
    """The base class of the classes that `function_node` creates.

    Attributes:
        function: The function.
        whole: Whether the function receives the entire message instead of the payload.
    """

    model_config = ConfigDict(frozen=True, arbitrary_types_allowed=True)
    function: ClassVar[Callable[..., Any]]
    whole: ClassVar[bool]
    wants_context: ClassVar[bool]
    run_in: RunIn = run_in_field()

    def __new__(cls, *call: Any, **_: Any) -> Self:
        """Reject positional arguments, which suggest a call of the original function."""
        if call:
            name = cls.function.__name__
            raise TypeError(
                f"{name} is now a node type and takes its fields as keyword arguments, as in "
                f"flow.add({name}(…)). To call the original function, use {name}.function(…)."
            )
        return super().__new__(cls)

    def open_fields(self) -> tuple[str, ...]:
        """Return the parameters without a default that the form has left empty.

        After a *tool* node, these become tool parameters, like the first parameter.
        """
        _, *others = read_signature(type(self).function).parameters.values()
        declared = type(self).model_fields
        return tuple(
            item.name
            for item in others
            if item.default is item.empty
            and item.name in declared
            and getattr(self, item.name) == declared[item.name].default
        )

    def start(self, ctx: Context) -> Receive:
        """Bind the fields and return the handler that fits the kind of function."""
        function, whole = type(self).function, self.whole
        own = set(type(self).model_fields) - set(FunctionNode.model_fields)
        fields: dict[str, Any] = {name: getattr(self, name) for name in own}
        if self.wants_context:
            fields[CONTEXT] = ctx

        open_fields = () if whole else self.open_fields()

        def take(msg: Message) -> tuple[Any, dict[str, Any]]:
            passed = msg.get(ARGUMENTS) or {}
            arguments = {name: passed[name] for name in open_fields if name in passed}
            return msg if whole else msg.get("payload"), arguments

        def call(msg: Message) -> Any:
            if open_fields and ARGUMENTS in msg:
                return function(msg.get("payload"), **fields | take(msg)[1])
            return function(msg if whole else msg.get("payload"), **fields)

        def send(msg: Message, value: Any) -> None:
            if value is None:
                return
            if not whole:
                msg["payload"] = value
                value = msg
            if isinstance(value, dict):
                # A new message keeps the input's ID, by which a call recognizes its response.
                value.setdefault("_msgid", msg.get("_msgid"))
                ctx.emit(value)
            else:
                emit_result(ctx, value)

        def answer(msg: Message, value: Any) -> None:
            if value is None and msg.get(AWAITED) and not self.wants_context:  # it may send later
                ctx.send({**msg, "payload": None})
            send(msg, value)

        if self.run_in != "loop":
            heavy = ctx.service(HeavyWork)  # type: ignore[type-abstract]  # asked for by protocol

            def send_all(msg: Message, values: Any) -> None:
                for value in values:
                    send(clone(msg), value)

            return heavy.handler(
                ctx,
                self.run_in,
                self._work(fields),
                take=take,
                send=send_all if inspect.isgeneratorfunction(function) else answer,
            )
        return _loop_handler(function, call, send, answer)

    def _work(self, fields: dict[str, Any]) -> _Work:
        function = type(self).function
        module, name = function.__module__, function.__name__
        # The decorator has put this class under the function's name, so pickle cannot find the
        # function there. `_Work` looks it up through the class instead.
        under_its_name = getattr(sys.modules.get(module), name, None)
        importable = module != "__main__" and under_its_name is type(self)
        return _Work(None if importable else function, module, name, fields)


def _loop_handler(
    function: Callable[..., Any],
    call: Callable[[Message], Any],
    send: Callable[[Message, Any], None],
    answer: Callable[[Message, Any], None],
) -> Receive:
    """Return the handler that calls a function on the event loop.

    ``send`` gets each value of a generator, and ``answer`` the result of any other function.
    """
    # The kind is decided once, not for each message. Each value of a generator goes out in a clone,
    # because the receivers of earlier values own their messages.
    if inspect.isasyncgenfunction(function):

        async def receive_stream(msg: Message) -> None:
            values: AsyncIterator[Any] = call(msg)
            async for value in values:
                send(clone(msg), value)

        return receive_stream
    if inspect.iscoroutinefunction(function):

        async def receive_later(msg: Message) -> None:
            answer(msg, await call(msg))

        return receive_later
    if inspect.isgeneratorfunction(function):

        def receive_many(msg: Message) -> None:
            values: Iterator[Any] = call(msg)
            for value in values:
                send(clone(msg), value)

        return receive_many

    def receive(msg: Message) -> None:
        answer(msg, call(msg))

    return receive


NodeClass = type[FunctionNode]
"""The class that `function_node` creates."""


@overload
def function_node(function: Callable[..., Any], /) -> NodeClass: ...
@overload
def function_node(
    *,
    type: str = ...,
    category: str = ...,
    color: str = ...,
    icon: str = ...,
    label: str = ...,
    outputs: int = ...,
    run_in: RunIn = ...,
    tags: Iterable[str] = ...,
) -> Callable[[Callable[..., Any]], NodeClass]: ...
def function_node(
    function: Callable[..., Any] | None = None,
    /,
    *,
    type: str = "",
    category: str = "function",
    color: str = "#FFD986",
    icon: str = "python",
    label: str = "",
    outputs: int = 1,
    run_in: RunIn = "loop",
    tags: Iterable[str] = (),
) -> NodeClass | Callable[[Callable[..., Any]], NodeClass]:
    """Turn a function into a node type. Use it as a decorator, with or without arguments.

    Args:
        function: The decorated function.
        type: The type name. Defaults to the function's name.
        category: Palette category.
        color: The background color on the canvas.
        icon: The name of a canvas icon.
        label: The name in the palette. Defaults to the type.
        outputs: The number of output ports. With several, return a list with one item per port.
        run_in: Where the function runs by default.
        tags: Search keywords.

    Raises:
        TypeError: Raised by the decorator if the function takes no message, if its signature cannot
            be shown as a form, or if it can run only on the flow's event loop.
    """

    def decorate(function: Callable[..., Any]) -> NodeClass:
        spec = NodeSpec(
            type=type or function.__name__, category=category, color=color, icon=icon,
            label=label, outputs=outputs, run_in=run_in, tags=tuple(tags),
        )  # fmt: skip
        return _make(function, spec)

    return decorate if function is None else decorate(function)


def _make(function: Callable[..., Any], spec: NodeSpec) -> NodeClass:
    parameters = list(read_signature(function).parameters.values())
    plain = (inspect.Parameter.POSITIONAL_OR_KEYWORD, inspect.Parameter.KEYWORD_ONLY)
    # The first parameter may be positional-only, because it is not passed by name.
    if not parameters or any(parameter.kind not in plain for parameter in parameters[1:]):
        raise TypeError(
            f"{function.__name__}{read_signature(function)} cannot be used as a node. Its "
            "first parameter must take the message or its payload, and the others must be named "
            "parameters."
        )
    hints = _annotations(function)
    first, *others = parameters
    descriptions = _descriptions(inspect.getdoc(function) or "")
    fields: dict[str, Any] = {
        item.name: _field(item, hints.get(item.name, Any), descriptions.get(item.name))
        for item in others
        if item.name != CONTEXT
    }
    wants_context = any(item.name == CONTEXT for item in others)
    form = dict.fromkeys(fields, hint())  # so that run_in comes last
    fields["run_in"] = _choice(function, spec, taken="run_in" in fields, bound=wants_context)
    cls = create_model(
        "".join(part.capitalize() for part in function.__name__.split("_")) or "Function",
        __base__=FunctionNode,
        __module__=function.__module__,
        __doc__=inspect.getdoc(function) or f"Calls the Python function `{function.__name__}`.",
        **fields,
    )
    cls.spec = _with_types(
        replace(spec, form=form), hints.get(first.name), hints.get("return"), first.name
    )
    cls.function = staticmethod(function)
    cls.whole = first.name == MESSAGE
    cls.wants_context = wants_context
    return cls


def _annotations(function: Callable[..., Any]) -> dict[str, Any]:
    """Return the annotations, except those with names that only type checkers import."""
    hints: dict[str, Any] = {}
    for name, written in annotations_of(function).items():
        # They are resolved one by one, because one unknown name would fail them all.
        one = SimpleNamespace(__annotations__={name: written})
        with suppress(NameError):
            hints |= typing.get_type_hints(one, globalns=function.__globals__)
    return hints


def _with_types(spec: NodeSpec, taken: Any, returned: Any, first: str) -> NodeSpec:
    """Return the spec with the payload types from the annotations."""
    if first == MESSAGE:
        return spec
    accepts = annotated_types(taken)
    # With several outputs, the annotation describes the list of ports, not a payload.
    gives = sent_types(returned) if spec.outputs == 1 else ()
    if "number" in accepts:
        accepts = (*accepts, "boolean")  # which is a number in Python
    return replace(
        spec,
        accepts={"payload": accepts} if accepts else {},
        gives={"payload": gives} if gives else {"payload": ()},
        keeps=True,
    )


def _choice(
    function: Callable[..., Any], spec: NodeSpec, *, taken: bool, bound: bool
) -> tuple[Any, Any]:
    """Return the ``run_in`` field, which is hidden if the function needs the event loop."""
    if taken:
        raise TypeError(
            f"{function.__name__} has a parameter named run_in, which is reserved for selecting "
            "where a node runs. Rename the parameter."
        )
    waits = inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function)
    if not waits and not bound:
        return RunIn, run_in_field(spec.run_in)
    if spec.run_in != "loop":
        raise TypeError(
            f"{function.__name__} {'is async' if waits else 'takes ctx'}, so it requires "
            f"run_in='loop', not {spec.run_in!r}. Make it a plain function of the message, or "
            "omit run_in."
        )
    return Literal["loop"], hidden_field("loop")


def _descriptions(docstring: str) -> dict[str, str]:
    """Return the description of each parameter in the ``Args:`` section of a docstring."""
    section = re.search(r"^Args:\n((?:[ \t]+.*\n?|\n)+)", docstring, re.MULTILINE)
    text = textwrap.dedent(section[1]) if section else ""
    items = re.findall(r"^(\w+)(?: \(.*?\))?:(.*(?:\n[ \t]+.*)*)", text, re.MULTILINE)
    return {name: " ".join(description.split()) for name, description in items}


def _field(parameter: inspect.Parameter, hint: Any, description: str | None) -> tuple[Any, Any]:
    """Return the type and declaration of a field. Without a default, it gets an empty value."""
    default = parameter.default
    if default is inspect.Parameter.empty:
        origin = get_origin(hint) or hint
        default = get_args(hint)[0] if origin is Literal else _EMPTY.get(origin)
    elif hint is Any and default is not None:
        hint = default.__class__
    title = parameter.name.replace("_", " ").capitalize()
    return hint, Field(default=default, title=title, description=description)
