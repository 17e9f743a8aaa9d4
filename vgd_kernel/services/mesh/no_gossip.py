"""The mesh without a gossip library: members exchange addresses, and each probes all others."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from vgd_kernel.services.mesh.gossip import Rumour


class NoGossip:
    """A `Gossip` with the port 0, which tells every `Scout` to watch this member by itself."""

    async def start(
        self, id: str, bind: str, host: str, key: bytes, tags: Mapping[str, str]
    ) -> int:
        """Open no port."""
        return 0

    async def run(self, hear: Callable[[Rumour], None]) -> None:
        """Report no rumors."""

    async def join(self, address: str) -> bool:
        """Join nobody."""
        return False

    async def use_key(self, key: bytes) -> None:
        """Need no key."""

    async def forget_keys(self) -> None:
        """Have no keys."""

    async def close(self, *, leave: bool = True) -> None:
        """Have nothing to close."""
