"""Gives the calls of an offer their conversation in ``msg.history``, as *chat in* does."""

from __future__ import annotations

from itertools import chain
from typing import Any, Protocol

from vgd_kernel.features.agents.offering.answers import Answer
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.context import Context
from vgd_kernel.model.llm.sessions import MAX_EXCHANGES, Sessions
from vgd_kernel.model.message import Message, clone_value
from vgd_kernel.model.runtime.platform_context import observer_context

_READERS = ("chat", "agent", "answer", "retrieve", "langgraph")
"""The node types that read ``msg.history``. Calls to other flows are not stored."""


class _Call(Protocol):
    kind: str
    name: str
    arguments: dict[str, Any]
    properties: dict[str, Any]


class Conversations:
    """The questions and answers of each tool and session. A question is a sole text argument."""

    def __init__(self, ctx: Context) -> None:
        self._ctx = observer_context(ctx)
        self._sessions = Sessions(ctx, MAX_EXCHANGES)

    def before(self, call: _Call) -> Message:
        """Return the message properties that describe the earlier turns."""
        history = self._sessions.read(self._key(call))
        turns = clone_value([*chain(*history.exchanges)])
        mark = {"untrusted": True} if history.is_untrusted else {}
        return {"history": turns, **mark} if turns else {}

    async def add(self, call: _Call, answer: Answer, msg: Message) -> None:
        """Remember a call, which ``msg`` has answered."""
        key = self._key(call)
        if not key or isinstance(answer.value, bytes):
            return
        if msg.get("reset") is True:
            await self._sessions.forget(key)
        (question,) = call.arguments.values()
        exchange = [
            {"role": "user", "content": question},
            {"role": "assistant", "content": answer.data.decode()},
        ]
        is_untrusted = bool(answer.sources or msg.get("untrusted"))
        await self._sessions.add(key, exchange, is_untrusted=is_untrusted)

    def _key(self, call: _Call) -> str:
        """Return the ID of a call's conversation; empty if it has none."""
        match call.kind, call.properties.get("session"), [*call.arguments.values()]:
            case "tool", str(session), [str(question)] if question.strip():
                if any(builtin_type(each) in _READERS for each in self._ctx.configs().values()):
                    return f"{call.name}:{session}"
        return ""
