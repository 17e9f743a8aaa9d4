"""Implements the `Router` service and each node's call log, status and dead-letter queue."""

from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AbstractAsyncContextManager
from dataclasses import replace
from pathlib import Path
from typing import Any
from weakref import WeakSet

from vgd_kernel.engine.state.snapshot import is_plain
from vgd_kernel.features.agents.calls import Call, CallFailedError, Reply, Target
from vgd_kernel.features.agents.router import Link
from vgd_kernel.features.agents.routing.link import RouterLink
from vgd_kernel.model.context import Context
from vgd_kernel.model.message import SHARED_KEYS, Message, clone_value
from vgd_kernel.model.node import FindService
from vgd_kernel.toolkit.llm.questions import DURABLE_PREFIX
from vgd_kernel.toolkit.runtime.circuits import Circuits
from vgd_kernel.toolkit.security.confinement import SandboxError, how_to_grant
from vgd_kernel.toolkit.security.guard import guard_of
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.telemetry.tracing import TraceContext
from vgd_kernel.toolkit.values.preview import preview

RECENT_CALLS = 50
"""Calls retained per node; more than a panel shows at a glance."""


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
    """The dead-letter queue: messages whose call failed, stored until they are resent or deleted.

    One node's dead-letter queue. A resent letter stays stored until its call finishes.
    """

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
        """Resend dead letters (None: all), oldest first; return the IDs that were found."""
        letters = self._take(ids)
        for letter in letters:
            self._ctx.spawn(self._send(letter))
        return [letter["id"] for letter in letters]

    async def drop(self, ids: Sequence[str] | None = None) -> list[str]:
        """Delete dead letters (None: all); return the IDs that were found."""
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


class CallRouter:
    """Implements `vgd_kernel.features.agents.router.Router`."""

    def __init__(self, token_folder: Path) -> None:
        self._token_folder = token_folder
        self._circuits: dict[int, Circuits] = {}  # by the identity of a running node's context

    def link(self, target: Target, ctx: Context) -> RouterLink:
        if (guard := guard_of(ctx.service)).is_active:
            if target.address.protocol not in ("http", "mqtt", "mcp", "a2a"):
                raise SandboxError(
                    f"The sandbox refused the protocol {target.address.protocol} because it "
                    f"cannot check its connections. {how_to_grant('node', ctx.node_type)}",
                    "network",
                )
            guard.check_url(target.address.url)
        if id(ctx) not in self._circuits:
            self._circuits[id(ctx)] = Circuits(ctx)
            ctx.on_close(lambda: self._forget(ctx))
        protocol, url = target.address.place
        name = redact(url if url.startswith(protocol) else f"{protocol}+{url}")
        breaker = self._circuits[id(ctx)].breaker(name, target.policy)
        link = RouterLink(target, ctx.service, ctx, self._token_folder, breaker)
        ctx.on_close(link.close)
        return link

    def _forget(self, ctx: Context) -> None:
        del self._circuits[id(ctx)]

    def temporary_link(
        self, target: Target, service: FindService
    ) -> AbstractAsyncContextManager[RouterLink]:
        once = replace(target, policy=replace(target.policy, attempts=1))
        return RouterLink(once, service, None, self._token_folder)

    def caller(
        self, ctx: Context, send_again: Callable[[Message], Awaitable[Any]] | None = None
    ) -> NodeCaller:
        return NodeCaller(ctx, send_again)


class NodeCaller:
    """Implements `agents.router.Caller`, and publishes endpoints for `agents.questions`."""

    def __init__(
        self, ctx: Context, send_again: Callable[[Message], Awaitable[Any]] | None
    ) -> None:
        """Restore stored dead letters and register the inspection queries."""
        self._ctx = ctx
        self._recent: deque[dict[str, Any]] = deque(maxlen=RECENT_CALLS)
        self._links: WeakSet[Link] = WeakSet()
        self._note = ("", False)
        self._failure = ""
        self._status: tuple[Any, ...] = ()
        self._letters = None if send_again is None else DeadLetterQueue(ctx, send_again, self._show)
        ctx.offer("recent calls", lambda: list(self._recent), reads=True)
        if self._letters is not None:
            ctx.offer("dead letters", self._list, reads=True)
            ctx.offer("send letters again", self._send_again)
            ctx.offer("drop letters", self._letters.drop)
        self._show()

    async def call(self, link: Link, call: Call, msg: Message) -> Reply:
        self._links.add(link)
        trace = TraceContext.of(msg) if "_msgid" in msg else TraceContext.parse(msg)
        try:
            reply = await link.call(call, trace)
        except CallFailedError as error:
            self._record(msg, {**summary_of(error), "code": error.code})
            raise
        self._record(msg, reply.properties["call"])
        return reply

    async def keep(self, msg: Message, error: CallFailedError) -> None:
        if self._letters is not None:
            await self._letters.keep(msg, error)

    def serializable_copy(self, msg: Message) -> Message:
        return plain_message(msg)[0]

    def show(self, text: str, *, is_problem: bool = False) -> None:
        self._note = text, is_problem
        self._show()

    def _record(self, msg: Message, call: dict[str, Any]) -> None:
        ctx = self._ctx
        about = {"node": ctx.id, "time": ctx.time(), "msgid": msg.get("_msgid", "")}
        self._recent.append(clone_value(call) | about)
        code = call.get("code", "")
        self._failure = "circuit open" if code == "ECIRCUITOPEN" else code
        self._show()

    def _list(self, most: int = 1000) -> list[dict[str, Any]]:
        return self._letters.newest(most) if self._letters else []

    def _send_again(self, ids: Sequence[str] | None = None) -> list[str]:
        sent = self._letters.send_again(ids) if self._letters else []
        if sent:  # a resend usually means that the target was fixed
            for link in self._links:
                link.try_now()
        return sent

    def _show(self) -> None:
        (note, is_problem), count = self._note, len(self._letters or ())
        noun = "letters" if count > 1 else "letter"
        letters = f"{count} dead {noun}" if count else ""
        text = ", ".join(filter(None, (note or self._failure, letters)))
        is_red = is_problem or count or self._failure
        status: tuple[Any, ...] = ()
        if text:
            status = ("red", "ring", text) if is_red else ("blue", "dot", text)
        if status != self._status:
            self._status = status
            self._ctx.status(*status)
