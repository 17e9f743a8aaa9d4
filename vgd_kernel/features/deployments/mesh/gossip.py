"""The interface of the mesh's gossip protocol, and a fallback that needs no gossip library.

All members share the gossip key, so any member can claim anything about another. A rumor therefore
has no name, only an ID and an address to contact. Identity is established by certificates.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Literal, Protocol

State = Literal["alive", "suspect", "dead", "left"]


@dataclass(frozen=True, slots=True)
class Rumor:
    """An unverified report about a member.

    Attributes:
        id: See `roster.id_of`.
        state: As in SWIM; ``left`` means that it shut down deliberately.
        address: Its reported ``host:port``.
        life: Changes when its process restarts.
    """

    id: str
    state: State
    address: str
    life: str

    @property
    def seems_alive(self) -> bool:
        """Whether the member is worth contacting, which includes suspects."""
        return self.state in ("alive", "suspect")


class Gossip(Protocol):
    """One participant in the gossip protocol."""

    async def start(
        self, id: str, bind: str, host: str, key: bytes, tags: Mapping[str, str]
    ) -> int:
        """Start listening, with no peers yet; return the port.

        Args:
            bind: The ``host:port`` to listen on; port 0 picks a free one.
            host: The address at which others reach this member.
            key: The 32-byte gossip key.
            tags: The ``address`` and ``life`` to publish in rumors about this member.

        Raises:
            OSError: The port is taken.
        """

    async def run(self, on_rumor: Callable[[Rumor], None]) -> None:
        """Call with every change of another member, until cancelled."""

    async def join(self, address: str) -> bool:
        """Exchange state with the peer at an address; return False if it does not respond."""

    async def use_key(self, key: bytes) -> None:
        """Encrypt with a new key; earlier keys are accepted until `forget_keys`."""

    async def forget_keys(self) -> None:
        """Accept only the current key."""

    async def close(self, *, leave: bool = True) -> None:
        """Stop; without ``leave``, the other members see a crash."""


class NoGossip:
    """The fallback without a gossip library: members exchange addresses and probe each other.

    Its port is 0, which makes every member's `Discovery` probe this one directly.
    """

    async def start(
        self, id: str, bind: str, host: str, key: bytes, tags: Mapping[str, str]
    ) -> int:
        """Open no port."""
        return 0

    async def run(self, on_rumor: Callable[[Rumor], None]) -> None:
        """Report no rumors."""

    async def join(self, address: str) -> bool:
        """Report that no peer was joined."""
        return False

    async def use_key(self, key: bytes) -> None:
        """Do nothing."""

    async def forget_keys(self) -> None:
        """Do nothing."""

    async def close(self, *, leave: bool = True) -> None:
        """Do nothing."""
