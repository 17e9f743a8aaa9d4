"""The dead-letter queue: messages whose call failed, stored until they are resent or deleted."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from typing import Any

from vgd_kernel.engine.state.snapshot import is_plain
from vgd_kernel.features.agents.calls import CallFailedError
from vgd_kernel.model.context import Context
from vgd_kernel.model.llm.questions import DURABLE_PREFIX
from vgd_kernel.model.message import SHARED_KEYS, Message, clone_value
from vgd_kernel.model.telemetry.tracing import TraceContext
from vgd_kernel.model.values.preview import preview

MAX_LETTERS = 10_000
"""Per node: a night of one failure every three seconds. Catch nodes still get the rest."""

_KEY = f"{DURABLE_PREFIX}dead letter:"
"""State key prefix; the value has ``id``, ``time``, ``error``, ``code``, ``call`` and ``msg``."""


def summary_of(error: CallFailedError) -> dict[str, Any]:
    """Return the displayed fields of a failed call, whose cause may hold a full response."""
    names = ("address", "traceId", "ms", "attempts", "outcome", "status")
    return {name: clone_value(error.cause[name]) for name in names if name in error.cause}


def plain_message(msg: Message) -> tuple[Message, list[str]]:
    """Return a copy of a message's serializable properties, and the names of the rest."""
    names = [name for name in msg if name not in SHARED_KEYS]
    plain = {name: clone_value(msg[name]) for name in names if is_plain(msg[name])}
    if "req" in msg:  # which may name the trace, and is not kept
        plain |= TraceContext.of(msg).headers()
    return plain, [name for name in names if name not in plain]


class DeadLetterQueue:
    """One node's dead-letter queue. A resent letter stays stored until its call finishes."""

    def __init__(
        self,
        ctx: Context,
        send_again: Callable[[Message], Awaitable[Any]],
        on_change: Callable[[], None],
    ) -> None:
        """Restore the letters from the node's state."""
        self._ctx = ctx
        self._send_again = send_again
        self._on_change = on_change
        letters = [letter for key, letter in ctx.state.items() if key.startswith(_KEY)]
        letters.sort(key=lambda letter: letter["time"])
        self._waiting: dict[str, dict[str, Any]] = {letter["id"]: letter for letter in letters}
        self._unserializable: dict[str, Message] = {}  # properties that only this process can hold

    def __len__(self) -> int:
        return len(self._waiting)

    async def keep(self, msg: Message, error: CallFailedError) -> None:
        """Keep a message; its id goes into the error's cause."""
        ctx = self._ctx
        if len(self._waiting) >= MAX_LETTERS:
            text = (
                "The message was not stored because the dead-letter queue is full "
                f"({MAX_LETTERS:,} messages). Resend or delete them."
            )
            ctx.log(text, level="warn", msg=msg)
            return
        id, (plain, others) = ctx.new_id(), plain_message(msg)
        if others:
            names = ", ".join(f"msg.{name}" for name in others)
            text = (
                "These values are not serializable and will be lost from the dead letter on "
                f"restart: {names}"
            )
            ctx.log(text, level="warn", msg=msg)
            self._unserializable[id] = {name: msg[name] for name in others}
        letter = {"id": id, "time": ctx.time(), "error": str(error), "code": error.code}
        letter |= {"call": summary_of(error), "msg": plain}
        ctx.state[_KEY + id] = letter
        error.cause["letter"] = id
        try:
            await ctx.persist(_KEY + id)
        finally:  # list a letter only after it is stored
            self._waiting[id] = letter
            self._on_change()

    def newest(self, most: int) -> list[dict[str, Any]]:
        """Return the latest letters for display, oldest first, with truncated payloads."""
        letters = list(self._waiting.values())[-most:] if most > 0 else []
        return [self._shown(letter) for letter in letters]

    def _shown(self, letter: dict[str, Any]) -> dict[str, Any]:
        msg = letter["msg"] | self._unserializable.get(letter["id"], {})
        shown = {name: value for name, value in letter.items() if name != "msg"}
        payload = preview(msg.get("payload"))
        return {**shown, "node": self._ctx.id, "msgid": msg.get("_msgid", ""), "payload": payload}

    def send_again(self, ids: Sequence[str] | None = None) -> list[str]:
        """Hand letters (None: all) to the node again, oldest first; return those that it had."""
        letters = self._take(ids)
        for letter in letters:
            self._ctx.spawn(self._send(letter))
        return [letter["id"] for letter in letters]

    async def drop(self, ids: Sequence[str] | None = None) -> list[str]:
        """Forget letters (None: all); return those that the node had."""
        dropped = [letter["id"] for letter in self._take(ids)]
        await self._forget(dropped)
        return dropped

    def _take(self, ids: Sequence[str] | None) -> list[dict[str, Any]]:
        chosen = set(self._waiting if ids is None else ids)
        letters = [self._waiting.pop(id) for id in tuple(self._waiting) if id in chosen]
        if letters:
            self._on_change()
        return letters

    async def _send(self, letter: dict[str, Any]) -> None:
        msg = clone_value(letter["msg"]) | self._unserializable.get(letter["id"], {})
        try:
            await self._send_again(msg)
        except Exception as error:  # noqa: BLE001 - the boundary of a node
            self._ctx.error(error, msg)
            if not (isinstance(error, CallFailedError) and "letter" in error.cause):
                self._waiting[letter["id"]] = letter  # no new letter has taken its place
                self._on_change()
                return
        await self._forget([letter["id"]])

    async def _forget(self, ids: Sequence[str]) -> None:
        for id in ids:
            self._ctx.state.pop(_KEY + id, None)
            self._unserializable.pop(id, None)
        await self._ctx.persist(*(_KEY + id for id in ids))
