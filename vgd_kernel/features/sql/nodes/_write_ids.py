"""The message IDs that *Exactly once* records."""

from __future__ import annotations

import re
from functools import cached_property

from vgd_kernel.model import Context, Message
from vgd_kernel.model.message import SENDER
from vgd_kernel.toolkit.runtime.buffering import derived_id
from vgd_kernel.toolkit.runtime.platform_context import platform

_GENERATED = re.compile(r"[0-9a-f]{16}")


class WriteIds:
    """Derives the IDs for *Exactly once* from the node, the sender and the message's ID."""

    def __init__(self, ctx: Context) -> None:
        self._ctx = platform(ctx)
        self._is_deployed = bool(self._ctx.deliveries and self._ctx.deliveries.is_available)

    @cached_property
    def _has_merge(self) -> bool:
        """Whether branches merge before the node, so that one sender passes on copies."""
        upstream = self._ctx.upstream().items()
        return any(len(node.senders) > 1 for id, node in upstream if id != self._ctx.id)

    @property
    def may_get_copies(self) -> bool:
        """Whether a cloned message could be mistaken for a redelivery."""
        return self._is_deployed and self._has_merge

    @cached_property
    def has_fork(self) -> bool:
        """Whether an upstream output has several wires to the node, so that clones are normal."""
        upstream = self._ctx.upstream()
        ports = [(id, port) for id, x in upstream.items() for port, to in x.wires if to in upstream]
        return len(set(ports)) < len(ports)

    def next(self, msg: Message, content: str) -> str:
        ctx, id = self._ctx, msg.get("_msgid")
        # only a deployment delivers a message twice, so elsewhere a known generated ID is a copy
        if not id or (not self._is_deployed and self._has_merge and _GENERATED.fullmatch(str(id))):
            id = ctx.new_id()
        parts = ctx.id, msg.pop(SENDER, ""), f"{id}{content}"
        return derived_id(*parts) + derived_id(*reversed(parts))
