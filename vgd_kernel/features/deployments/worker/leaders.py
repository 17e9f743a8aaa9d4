"""What a worker knows of several servers: who leads, and where to look for the next leader."""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
from collections.abc import Callable
from pathlib import Path
from weakref import WeakKeyDictionary

from vgd_kernel.features.deployments.channel import Channel
from vgd_kernel.services.cluster.addresses import host_of
from vgd_kernel.system.files import write_private

SCHEDULERS = "schedulers.json"
"""File in the folder of an identity: the Dask schedulers of all servers."""

LOOK_S = 0.5
"""How often a worker without a leader knocks at them, and how long it waits for each."""

logger = logging.getLogger(__name__)


class Leaders:
    """All calls on the loop of the endpoint."""

    def __init__(self, folder: Path | None, move: Callable[[str], None]) -> None:
        """Begin with what is noted in a folder; ``move`` has the worker join a Dask scheduler."""
        self._file = None if folder is None else folder / SCHEDULERS
        self._move = move
        self._terms: WeakKeyDictionary[Channel, int] = WeakKeyDictionary()
        self._schedulers: list[str] = []
        self._greeted = asyncio.Event()
        if self._file is not None:
            with contextlib.suppress(OSError, ValueError):
                self._schedulers = list(json.loads(self._file.read_bytes()))
        self._are_several = bool(self._schedulers)

    def hear(self, channel: Channel) -> None:
        """Take a renewal of the lease; a server that has not greeted before is the only one."""
        self._are_several = channel in self._terms

    def leave(self, channel: Channel) -> bool:
        """Forget a connection; tell whether another server may follow, so that no lease ends."""
        self._terms.pop(channel, None)
        return self._are_several

    def greet(self, channel: Channel, term: int, schedulers: list[str], *, stays: bool) -> None:
        """Hear from a leader, and hang up on those of earlier terms.

        Args:
            channel: Its connection.
            term: Its term; 0 when it has become the only server.
            schedulers: Those of all servers, its own first.
            stays: The worker is a server's own, and keeps that one's scheduler.
        """
        self._terms[channel] = term
        newest, self._are_several = max(self._terms.values()), term > 0
        for other, number in tuple(self._terms.items()):
            if 0 < number < newest:
                other.abort()
        if not term:
            del self._terms[channel]
        if stays or 0 < term < newest:
            return
        if schedulers:
            self._move(schedulers[0])
        self._greeted.set()
        if schedulers != self._schedulers and self._file is not None:
            try:
                write_private(self._file, json.dumps(schedulers).encode())
            except OSError as error:
                logger.warning("Could not save the server addresses: %s", error)
        self._schedulers = schedulers

    async def search(self, is_led: Callable[[], bool]) -> None:
        """Join the scheduler that answers whenever nobody leads us; only a leader runs one."""
        if not self._schedulers:
            await self._greeted.wait()
        while True:
            if not is_led():
                known = self._schedulers
                answers = await asyncio.gather(*map(_answers, known))
                there = [address for address, up in zip(known, answers, strict=True) if up]
                if there and not is_led():
                    self._move(there[-1])  # the first one has led last, and no longer does
            await asyncio.sleep(LOOK_S)


async def _answers(scheduler: str) -> bool:
    try:
        async with asyncio.timeout(LOOK_S):
            _, writer = await asyncio.open_connection(
                host_of(scheduler), int(scheduler.rpartition(":")[2])
            )
    except (OSError, ValueError):
        return False
    writer.close()
    with contextlib.suppress(OSError):
        await writer.wait_closed()
    return True
