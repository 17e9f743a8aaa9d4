"""What the mesh asks of an engine of membership, so that the engine can be exchanged.

All members share the key of the gossip, so any of them can say anything about any other. A rumour
therefore holds no name: only an id and an address to ask at. Who is there says a certificate.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Literal, Protocol

State = Literal["alive", "suspect", "dead", "left"]


@dataclass(frozen=True, slots=True)
class Rumour:
    """What is said about a member.

    Attributes:
        id: See `roster.id_of`.
        state: As in SWIM; ``left``: it ended on purpose.
        address: Where it is said to listen, ``host:port``.
        life: Changes when its process starts anew.
    """

    id: str
    state: State
    address: str
    life: str

    @property
    def seems_alive(self) -> bool:
        """Whether it is worth asking; a suspect is."""
        return self.state in ("alive", "suspect")


class Gossip(Protocol):
    """One member of a gossip."""

    async def start(
        self, id: str, bind: str, host: str, key: bytes, tags: Mapping[str, str]
    ) -> int:
        """Listen, alone at first; return the port.

        Args:
            id: Of this member.
            bind: ``host:port`` to listen on; port 0 is any.
            host: Where others reach this one.
            key: 32 bytes.
            tags: ``address`` and ``life`` of the rumours about it.

        Raises:
            OSError: The port is taken.
        """

    async def run(self, hear: Callable[[Rumour], None]) -> None:
        """Call with every change of another member, until cancelled."""

    async def join(self, address: str) -> bool:
        """Exchange what is known with the gossip at an address; False when it does not answer."""

    async def use_key(self, key: bytes) -> None:
        """Speak with another key; the one before is understood until `forget_keys`."""

    async def forget_keys(self) -> None:
        """Understand only the key in use."""

    async def close(self, *, leave: bool = True) -> None:
        """End; without ``leave`` the others see a crash."""
