"""Implements ``ctx.emit``: sends a message or a list per output, and clones as Node-RED does.

Source: Node-RED, ``Node.prototype.send``. Only the first message of a call is sent without cloning.
Messages without an ID get the ID of the first message that has one.
"""

from collections.abc import Callable, Iterator
from typing import Any

from vgd_kernel.engine.scheduling.ports import Port
from vgd_kernel.model.context import Emitted
from vgd_kernel.model.message import Message, clone
from vgd_kernel.toolkit.python.results import is_message_list

Emit = Callable[..., None]
"""``emit(result, *, clone_first=False)``; see `vgd_kernel.model.context.Context.emit`."""


def make_emit(
    ports: tuple[Port, ...],
    new_id: Callable[[], str],
    refuse: Callable[[str], None],
) -> Emit:
    """Return a node's ``emit``; ``refuse`` gets an error for each value that is not a message."""
    if not any(port.inboxes for port in ports):
        refuse = _drop  # Node-RED does not validate what an unwired node sends
    first = ports[0].send if ports else None

    def emit(result: Emitted, *, clone_first: bool = False) -> None:
        if isinstance(result, dict):
            if not result.get("_msgid"):
                result["_msgid"] = new_id()
            if first is not None:
                first(clone(result) if clone_first else result)
        elif result is None:
            return
        elif type(result) is not list and not is_message_list(result):
            refuse(_not_a_message(result))
        else:
            emit_many(list(result), clone_first=clone_first)

    def emit_many(results: list[Any], *, clone_first: bool) -> None:
        deliveries = []
        observed: tuple[tuple[Port, list[Message]], ...] = ()
        for number, (port, result) in enumerate(zip(ports, results, strict=False)):
            msgs = list(_messages(result, refuse))
            # These messages bypass `port.send`, so they are counted and shown here.
            port.add(len(msgs))
            if port.is_observed:
                observed += ((port, msgs),)
            deliveries += [(number, wire, msg) for wire in range(len(port.inboxes)) for msg in msgs]
        ids = (msg["_msgid"] for _, _, msg in deliveries if msg.get("_msgid"))
        shared_id = next(ids, None) or new_id()
        for _, _, msg in deliveries:
            if not msg.get("_msgid"):
                msg["_msgid"] = shared_id
        route = ports[0].route if ports else None
        if route is not None:
            route.emit(deliveries, clone_first=clone_first)
        else:
            # Only the first delivery gets the object itself. All clones are made before any
            # delivery.
            outgoing = [
                (ports[number].inboxes[wire].deliver, clone(msg) if index or clone_first else msg)
                for index, (number, wire, msg) in enumerate(deliveries)
            ]
            for deliver, msg in outgoing:
                deliver(msg)
        for port, msgs in observed:
            port.show(msgs)

    return emit


def _drop(text: str) -> None:
    """Ignore the error."""


def _messages(result: Any, refuse: Callable[[str], None]) -> Iterator[Message]:
    if result is None:
        return
    many = type(result) is not dict and is_message_list(result)
    for msg in result if many else (result,):
        if isinstance(msg, dict):
            yield msg
        elif msg is not None:
            refuse(_not_a_message(msg))


def _not_a_message(value: Any) -> str:
    return (
        f"Cannot send a value of type {type(value).__name__}. Return a message (a dict such as "
        "{'payload': value}), None, or a list with one entry per output."
    )
