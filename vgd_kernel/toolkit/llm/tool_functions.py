"""Adapts Python functions behind a *tool* node to receive the tool's arguments, not the message."""

import inspect
from collections.abc import Callable
from types import GeneratorType
from typing import Any

from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.python.signatures import read_signature

CALL = "_call"
"""The property in which a *tool* node passes the arguments for a plain function."""

_MESSAGE_NAMES = ("m", "message", "msg")


def takes_arguments(function: Callable[..., Any]) -> bool:
    """Return whether a function behind a tool is written for arguments, not for the message.

    >>> takes_arguments(lambda city: 1), takes_arguments(lambda msg, limit=3: 1)
    (True, False)
    """
    parameters = list(read_signature(function).parameters.values())
    if not parameters:
        return True
    first, *others = parameters
    if first.name not in _MESSAGE_NAMES or first.annotation in (str, "str"):
        return True
    return any(
        each.default is each.empty and each.kind is each.POSITIONAL_OR_KEYWORD for each in others
    )


def _listed(result: Any) -> Any:
    return list(result) if isinstance(result, (GeneratorType, map, filter, zip)) else result


def answering_calls(function: Callable[..., Any]) -> Callable[[Message], Any]:
    """Return a function of the message that also answers the calls of a *tool* node."""
    if not inspect.isfunction(function) or not takes_arguments(function):
        return function

    def answer(msg: Message) -> Any:
        if CALL not in msg:
            return function(msg)
        msg["payload"] = _listed(function(**msg.pop(CALL)))
        return msg

    async def answer_later(msg: Message) -> Any:
        if CALL not in msg:
            return await function(msg)
        msg["payload"] = _listed(await function(**msg.pop(CALL)))
        return msg

    return answer_later if inspect.iscoroutinefunction(function) else answer
