"""Breakpoints, their conditions, and the messages that they hold."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from vgd_kernel.model.expressions import Language, compile_expression
from vgd_kernel.model.hooks import ReceiveEvent, SendEvent
from vgd_kernel.model.message import UNDEFINED, Message

Place = tuple[str, int, str]
"""``(source, port, target)`` for a wire, or ``("", 0, node)`` for a node's input."""


@dataclass(frozen=True, slots=True)
class Breakpoint:
    """A wire or node input at which messages are held.

    Attributes:
        node: The ID of the node before which messages are held.
        source: For a wire, the ID of the sending node; otherwise empty.
        port: For a wire, the number of the sender's output.
        condition: An expression over ``msg`` that must be true; empty matches every message.
        language: The language of the condition.
        pause_all: A hit pauses the whole run.
    """

    id: int
    node: str
    source: str
    port: int
    condition: str
    language: Language
    pause_all: bool

    @property
    def place(self) -> Place:
        return (self.source, self.port, self.node)


@dataclass(slots=True, eq=False)
class HeldMessage:
    """A message that a breakpoint is holding.

    Attributes:
        time_s: The time of the hit, in seconds since the epoch.
        event: The hook event with the message; `Debugger.edit` modifies it.
    """

    id: int
    place: Place
    time_s: float
    event: SendEvent | ReceiveEvent
    go_on: Callable[..., None]

    @property
    def msg(self) -> Message:
        return self.event.msg


def compile_condition(text: str, language: Language) -> Callable[[Message], bool]:
    """Compile a Python or JSONata condition; a message on which it raises does not match.

    In Python, ``msg.payload`` means ``msg["payload"]``, as in function nodes.

    Raises:
        ExpressionError: The condition does not parse, or uses an undefined name.
    """
    if not text:
        return lambda msg: True
    evaluate = compile_expression(text, language, role="condition")
    return lambda msg: _is_true(lambda: evaluate(msg))


def _is_true(evaluate: Callable[[], Any]) -> bool:
    try:
        result = evaluate()
    except Exception:  # noqa: BLE001 - a condition over a message of another shape
        return False
    return result is not UNDEFINED and bool(result)
