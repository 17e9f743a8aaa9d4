"""Builds the send functions of output ports from templates, so that their code can be swapped.

A template is a nested function whose free variables `with_cells` binds. All port templates declare
the same free variables, so `become` can swap a function's code while nodes hold a reference to it.
Rewiring a port therefore adds no cost per hop. Benchmark every change here: `one_wire` is the cost
of a hop, and `forward` that of a pass-through node.
"""

from collections.abc import Callable
from types import CellType, FunctionType
from typing import Any, cast

from vgd_kernel.model.message import Message, clone, clones


def with_cells(template: FunctionType, **cells: CellType) -> Callable[[Any], None]:
    """Return a function with the code of a template and the given cells for its free names."""
    code = template.__code__
    closure = tuple(cells[name] for name in code.co_freevars)
    return FunctionType(code, template.__globals__, template.__name__, None, closure)


def twin(sender: Callable[[Any], None]) -> Callable[[Any], None]:
    """Return a copy of a port's send function that later `become` calls do not affect."""
    function = cast(FunctionType, sender)
    return FunctionType(
        function.__code__, function.__globals__, None, function.__defaults__, function.__closure__
    )


def become(sender: Callable[[Any], None], template: FunctionType, *own: Any) -> None:
    """Replace the code of a port's send function with that of another template.

    ``own`` holds the values of the template's parameters after ``msg``.
    """
    function = cast(FunctionType, sender)
    function.__code__ = template.__code__
    function.__defaults__ = own or None


def _templates() -> tuple[FunctionType, ...]:
    # These are placeholders that are never called, because `with_cells` binds the real values.
    count = 0
    extend: Callable[[Any], None] = print
    target: Callable[[Any], None] = print
    new_id: Callable[[], str] = str
    unset: Callable[[Message], None] = print

    # Each port template names all four variables, used or not: Python swaps the code of a function
    # only for code with as many free variables.
    def one_wire(msg: Message) -> None:
        nonlocal count, extend, new_id, target
        count += 1
        if "_msgid" not in msg:
            msg["_msgid"] = new_id()
        extend((target, msg))

    def forward(msg: Message) -> None:
        nonlocal count, extend, new_id, target
        count += 1
        extend((target, msg))

    def several_wires(
        msg: Message,
        first: Callable[[Message], None] = unset,
        others: tuple[Callable[[Message], None], ...] = (),
    ) -> None:
        nonlocal count, extend, new_id, target
        count += 1
        if "_msgid" not in msg:
            msg["_msgid"] = new_id()
        first(msg)
        for other in others:
            other(clone(msg))

    def many_wires(
        msg: Message,
        first: Callable[[Message], None] = unset,
        others: tuple[tuple[Callable[[Message], None], int], ...] = (),
        copies: int = 0,
    ) -> None:
        nonlocal count, extend, new_id, target
        count += 1
        if "_msgid" not in msg:
            msg["_msgid"] = new_id()
        first(msg)
        cloned = clones(msg, copies)
        for other, number in others:
            other(cloned[number])

    def drop(msg: Message) -> None:
        nonlocal count, extend, new_id, target
        count += 1

    def routed(msg: Message, route: Callable[[Message], None] = unset) -> None:
        nonlocal count, extend, new_id, target
        count += 1
        route(msg)

    def observed(
        msg: Message,
        send: Callable[[Message], None] = unset,
        sent: Callable[[Any], None] = unset,
    ) -> None:
        nonlocal count, extend, new_id, target
        send(msg)  # it only queues, so the message is still as it was sent
        sent((msg,))

    def deliver(item: Any) -> None:
        extend((target, item))

    templates = (one_wire, forward, several_wires, many_wires, drop, routed, observed, deliver)
    return cast(tuple[FunctionType, ...], templates)


one_wire, forward, several_wires, many_wires, drop, routed, observed, deliver = _templates()
