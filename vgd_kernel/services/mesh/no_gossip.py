"""The mesh without a gossip library: members exchange addresses, and each probes all others."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from vgd_kernel.services.mesh.gossip import Rumor


class NoGossip:
    """The fallback without a gossip library: members exchange addresses and probe each other.

    Its port is 0, which makes every member's `Discovery` probe this one directly.
    """

    async def start(
        self, id: str, bind: str, host: str, key: bytes, tags: Mapping[str, str]
    ) -> int:
        """Open no port."""
        return 0

    async def run(self, hear: Callable[[Rumor], None]) -> None:
        """Report no rumors."""

    async def join(self, address: str) -> bool:
        """Report that no peer was joined."""
        return False

    async def use_key(self, key: bytes) -> None:
        """Need no key."""

    async def forget_keys(self) -> None:
        """Have no keys."""

    async def close(self, *, leave: bool = True) -> None:
        """Have nothing to close."""
