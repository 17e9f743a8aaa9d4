"""SWIM gossip with Lifeguard, using the kinship library, which runs in a thread without the GIL.

A flow that blocks the event loop is therefore not declared dead, but a frozen process is.
"""

import contextlib
import logging
from collections.abc import Callable, Mapping
from typing import Any, cast

import kinship

from vgd_kernel.features.deployments.mesh.gossip import Rumor, State
from vgd_kernel.services.cluster.mesh_config import Pace, join_address, split_address

PACES: Mapping[Pace, Mapping[str, Any]] = {
    # A suspicion lasts 4 probes if others confirm it, and 12 otherwise (Lifeguard, IV-B).
    "lan": {
        "probe_interval": 0.2,
        "probe_timeout": 0.1,
        "suspicion_mult": 4,
        "suspicion_max_mult": 3,
        "gossip_interval": 0.05,
    },
    "large": {},  # the library's own times, which are those of HashiCorp's memberlist
    "wan": {},
}

LEAVE_LIMIT_S = 0.5
"""The time that a leaving member waits for its announcement to spread."""

MAX_MEMBERS = 16_384
"""Twice the library's limit, for 10,000 members and those that have just ended."""

logger = logging.getLogger(__name__)


class KinshipGossip:
    """A `Gossip` backed by kinship."""

    _cluster: kinship.Cluster

    def __init__(self, pace: Pace = "lan") -> None:
        self._pace = pace
        self._keys: list[bytes] = []  # the one in use is the last

    async def start(
        self, id: str, bind: str, host: str, key: bytes, tags: Mapping[str, str]
    ) -> int:
        preset = kinship.Config.wan if self._pace == "wan" else kinship.Config.lan
        bound, port = bind.rpartition(":")[0].strip("[]"), int(bind.rpartition(":")[2])
        config = preset(
            name=id,
            bind=bind,
            advertise=None if bound == host else join_address(host, port),
            cluster="vgd",
            keys=[key],
            meta=dict(tags),
            join_retries=1,
            tcp_timeout=3.0,
            max_members=MAX_MEMBERS,
            max_new_members_per_packet=MAX_MEMBERS,
            max_inbound_streams_per_ip=64,  # the workers of one machine share its address
            **PACES[self._pace],
        )
        self._cluster = await kinship.Cluster(config).start()
        self._events = self._cluster.events()
        self._keys = [key]
        return split_address(self._cluster.local.addr)[1]

    async def run(self, on_rumor: Callable[[Rumor], None]) -> None:
        own = self._cluster.local.name
        alive: set[str] = set()
        async for event in self._events:
            if isinstance(event, kinship.EventsLost):
                members = {member.name: member for member in self._cluster.members()}
                rumors = [_rumor(member) for name, member in members.items() if name != own]
                rumors += [Rumor(name, "dead", "", "") for name in alive - members.keys()]
            elif isinstance(event, kinship.NameConflict | kinship.UserMessage):
                continue
            else:
                rumors = [_rumor(event.member)]
            for rumor in rumors:
                (alive.add if rumor.seems_alive else alive.discard)(rumor.id)
                on_rumor(rumor)

    async def join(self, address: str) -> bool:
        try:
            return bool(await self._cluster.join([address]))
        except (kinship.KinshipError, ValueError) as error:
            logger.debug("no gossip at %s: %s", address, error)
            return False

    async def use_key(self, key: bytes) -> None:
        self._keys = [*(other for other in self._keys if other != key), key]
        await self._cluster.keyring.install(key)
        await self._cluster.keyring.use(key)

    async def forget_keys(self) -> None:
        while len(self._keys) > 1:
            await self._cluster.keyring.remove(self._keys.pop(0))

    async def close(self, *, leave: bool = True) -> None:
        try:
            if leave:
                with contextlib.suppress(kinship.KinshipClosed):
                    await self._cluster.leave(LEAVE_LIMIT_S)
        finally:
            await self._cluster.close()


def _rumor(member: kinship.Member) -> Rumor:
    state = cast("State", member.state.name.lower())
    return Rumor(member.name, state, member.meta.get("address", ""), member.meta.get("life", ""))
