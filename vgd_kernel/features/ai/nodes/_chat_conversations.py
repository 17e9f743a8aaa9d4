"""The conversations of a running *chat in* node: the stored turns, and those being answered."""

from __future__ import annotations

import re
import secrets
import sqlite3
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Concatenate, TypeVar

from vgd_kernel.features.ai.nodes._chat_answering import Answering
from vgd_kernel.features.ai.nodes._chat_store import ChatStore
from vgd_kernel.features.ai.nodes._chat_turn import ChatTurn, chat_message
from vgd_kernel.model import Context, Message
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.folders import absolute_file
from vgd_kernel.model.platform_context import platform
from vgd_kernel.model.services import Workplace, Workplaces
from vgd_kernel.model.type_names import builtin_type
from vgd_kernel.model.witness import witnessing

if TYPE_CHECKING:
    from vgd_kernel.features.ai.nodes.chat_in import ChatIn

ResultT = TypeVar("ResultT")

INTERRUPTED = "the flow was stopped before it had answered."
_ANSWERING = ("agent", "answer", "chat", "chat out", "langgraph", "wire out")


class StoreError(FlowError):
    """The file of the conversations cannot be used."""


class Conversations:
    """What a *chat in* node shares with *chat out* nodes and with those who chat.

    Attributes:
        ctx: Of the node.
        config: Of the node.
        answering: The open turns by id, and those whose end is not written yet.
        beginning: Conversations whose next turn is just being written.
        url: Of the page; empty when there is none.
    """

    def __init__(self, ctx: Context, config: ChatIn) -> None:
        """Touch no file before somebody chats."""
        self.ctx = ctx
        self.config = config
        self.answering: dict[str, Answering] = {}
        self.beginning: set[str] = set()
        self.url = ""
        tab = re.sub(r"\W+", "-", str(ctx.env("NR_FLOW_NAME") or "")).strip("-")[:80] or "flow"
        self._file = absolute_file(ctx.service, config.file or f"{tab}.chats.sqlite", "append")
        self._place: Workplace[ChatStore] | None = None
        self._is_closing = False
        platform(ctx).on_uncaught(self._fail)

    async def stored(
        self, method: Callable[Concatenate[ChatStore, ...], ResultT], *arguments: Any
    ) -> ResultT:
        """Call a method of the store, on its thread.

        Raises:
            StoreError: Names the file and the cause.
        """
        if self._place is None:
            places = self.ctx.service(Workplaces)  # type: ignore[type-abstract]  # by protocol
            self._place = places.open(self.ctx, partial(ChatStore, self._file, self.ctx.id))
            self.ctx.on_close(self._close)  # the last to be registered is the first to be called
        try:
            return await self._place.call(method, *arguments)
        except (sqlite3.Error, OSError) as error:
            raise StoreError(
                f"the conversations cannot be kept in {self._file}: {error}. The file was left as "
                "it is; move it away, or name another one in the chat in node."
            ) from None

    async def begin(
        self,
        conversation: str,
        before: Sequence[ChatTurn],
        visitor: str | None,
        text: str,
        image: str,
    ) -> ChatTurn:
        """Write the next turn of a conversation down, and send its message."""
        ctx = self.ctx
        turn = ChatTurn(secrets.token_hex(8), conversation, ctx.time(), text, bool(image))
        await self.stored(ChatStore.add, turn, visitor, image)
        self._follow(turn)
        msg: Message = {"_msgid": turn.id, **chat_message(text, conversation, image, before)}
        ctx.send({**msg, "chat": {"node": ctx.id, "turn": turn.id}})
        return turn

    async def turns(
        self,
        read: Callable[[ChatStore, str | None, str], list[ChatTurn]],
        visitor: str | None,
        id: str,
    ) -> list[ChatTurn]:
        """Return what stored turns are now; ``read`` is the method of the store that finds them."""
        live = dict(self.answering)  # one may end, and be written, while the store is read
        stored = await self.stored(read, visitor, id)
        return [
            live[turn.id].turn
            if turn.id in live and not live[turn.id].turn.is_open
            else self._current(turn)
            for turn in stored
        ]

    def _current(self, turn: ChatTurn) -> ChatTurn:
        """Return what a stored turn is now; one that waited through a restart goes on waiting."""
        if turn.is_open and turn.id not in self.answering:
            asked = {question.id for question in self.ctx.open_questions()}
            if any(question["id"] in asked for question in turn.questions):
                self._follow(turn)
            else:
                turn.state, turn.error = "failed", INTERRUPTED
        if (answering := self.answering.get(turn.id)) is None:
            return turn
        answering.look_at_questions()
        return answering.turn

    async def finish(self, id: str, node: str, msg: Message) -> None:
        """End a turn with what reached a *chat out* node, unless it has ended."""
        if id not in self.answering:
            for turn in await self.stored(ChatStore.turn, None, id):
                if turn.is_open and id not in self.answering:
                    self._follow(turn)  # it waited through a restart, and was answered elsewhere
        answering = self.answering.get(id)
        if answering is not None and answering.turn.is_open:
            answering.finish(node, msg)

    async def write(self, turn: ChatTurn) -> None:
        """Write what a turn is now."""
        is_over = not turn.is_open
        await self.stored(ChatStore.save, turn.id, turn.rating, turn.to_text())
        if is_over:
            self.answering.pop(turn.id, None)

    def obstacle(self) -> str:
        """Return the failure of a node that did not start, unless an answer can come without it."""
        ctx, failures = platform(self.ctx), []
        if fault := ctx.obstacle(lambda entry: entry["type"] in _ANSWERING):
            return str(fault)
        reached, ahead = {ctx.id}, [ctx.id]
        while ahead:
            for id, config in ctx.receivers(ahead.pop()):
                if failure := witnessing(ctx).failure(id):
                    failures.append(failure)
                elif builtin_type(config) in _ANSWERING:
                    return ""
                elif config is not None and id not in reached:
                    reached.add(id)
                    ahead.append(id)
        return next(iter(failures), "")

    async def forget(self, conversation: str) -> None:
        """Make the models and graphs of this process forget a conversation."""
        ctx = witnessing(self.ctx)
        configs = ctx.configs()
        for node, forget in ctx.offered("forget").items():
            if node in configs and configs[node].spec.category == "ai":
                with suppress(FlowError):  # a graph that has no such thread
                    await forget(conversation)

    def _fail(self, text: str, msg: Message) -> None:
        if (answering := self.answering.get(str(msg.get("_msgid")))) is not None:
            answering.end("failed", text)

    def _follow(self, turn: ChatTurn) -> None:
        self.answering[turn.id] = Answering(
            self.ctx, turn, self._save, timeout_s=self.config.timeout_s, streams=self.config.stream
        )

    def _save(self, turn: ChatTurn) -> None:
        if not self._is_closing:
            self.ctx.spawn(self.write(turn))

    async def _close(self) -> None:
        self._is_closing = True
        remaining = list(self.answering.values())
        for answering in remaining:
            answering.leave()
            if answering.turn.state == "working":
                answering.end("failed", INTERRUPTED)
        for answering in remaining:
            await self.write(answering.turn)


__all__ = ("Conversations", "StoreError")
