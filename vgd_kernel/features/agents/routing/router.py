"""Implements the `Router` service and each node's call log, status and dead letters."""

from __future__ import annotations

from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AbstractAsyncContextManager
from dataclasses import replace
from pathlib import Path
from typing import Any
from weakref import WeakSet

from vgd_kernel.features.agents.calls import Call, CallFailedError, Reply, Target
from vgd_kernel.features.agents.router import Link
from vgd_kernel.features.agents.routing.dead_letters import (
    DeadLetterQueue,
    plain_message,
    summary_of,
)
from vgd_kernel.features.agents.routing.link import RouterLink
from vgd_kernel.model.context import Context
from vgd_kernel.model.message import Message, clone_value
from vgd_kernel.model.node import FindService
from vgd_kernel.model.runtime.circuits import Circuits
from vgd_kernel.model.security.confinement import SandboxError, how_to_grant
from vgd_kernel.model.security.guard import guard_of
from vgd_kernel.model.security.redaction import redact
from vgd_kernel.model.telemetry.tracing import TraceContext

RECENT_CALLS = 50
"""Calls retained per node; more than a panel shows at a glance."""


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

    def visit(
        self, target: Target, service: FindService
    ) -> AbstractAsyncContextManager[RouterLink]:
        once = replace(target, policy=replace(target.policy, attempts=1))
        return RouterLink(once, service, None, self._token_folder)

    def caller(
        self, ctx: Context, send_again: Callable[[Message], Awaitable[Any]] | None = None
    ) -> NodeCaller:
        return NodeCaller(ctx, send_again)


class NodeCaller:
    """Implements `agents.router.Caller`; `agents.questions` asks its offers."""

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

    def lasting(self, msg: Message) -> Message:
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
        letters = f"{count} dead letter{'s' * (count > 1)}" if count else ""
        text = ", ".join(filter(None, (note or self._failure, letters)))
        is_red = is_problem or count or self._failure
        status = (("red", "ring", text) if is_red else ("blue", "dot", text)) if text else ()
        if status != self._status:
            self._status = status
            self._ctx.status(*status)
