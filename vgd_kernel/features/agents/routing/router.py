"""The service `Router`."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from contextlib import AbstractAsyncContextManager
from dataclasses import replace
from pathlib import Path
from typing import Any

from vgd_kernel.features.agents.calls import Target
from vgd_kernel.features.agents.routing.caller import NodeCaller
from vgd_kernel.features.agents.routing.link import RouterLink
from vgd_kernel.model.circuits import Circuits
from vgd_kernel.model.context import Context
from vgd_kernel.model.message import Message
from vgd_kernel.model.node import FindService
from vgd_kernel.model.secrecy import redact


class CallRouter:
    """Implements `vgd_kernel.features.agents.router.Router`."""

    def __init__(self, token_folder: Path) -> None:
        """Take the folder that keeps the tokens of sign-ins."""
        self._token_folder = token_folder
        self._circuits: dict[int, Circuits] = {}  # by the identity of a running node's context

    def link(self, target: Target, ctx: Context) -> RouterLink:
        """See `Router`."""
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
        """See `Router`."""
        once = replace(target, policy=replace(target.policy, attempts=1))
        return RouterLink(once, service, None, self._token_folder)

    def caller(
        self, ctx: Context, send_again: Callable[[Message], Awaitable[Any]] | None = None
    ) -> NodeCaller:
        """See `Router`."""
        return NodeCaller(ctx, send_again)


__all__ = ("CallRouter",)
