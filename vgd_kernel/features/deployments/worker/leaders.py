"""Tracks the leading server from a worker, and searches for the next leader after a failover."""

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
"""The file in an identity folder that lists the Dask schedulers of all servers."""

POLL_S = 0.5
"""The interval and the timeout with which a worker without a leader probes them."""

logger = logging.getLogger(__name__)


class Leaders:
    """The leadership terms and schedulers that a worker knows. Use it on the endpoint's loop."""

    def __init__(self, folder: Path | None, move: Callable[[str], None]) -> None:
        """Load the saved schedulers; ``move`` makes the worker join a Dask scheduler."""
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
        """Record a lease renewal; a server that has not announced a term is the only server."""
        self._are_several = channel in self._terms

    def leave(self, channel: Channel) -> bool:
        """Forget a connection; return whether a successor may come, so that the lease stays."""
        self._terms.pop(channel, None)
        return self._are_several

    def greet(self, channel: Channel, term: int, schedulers: list[str], *, stays: bool) -> None:
        """Handle a leader's announcement, and disconnect the leaders of earlier terms.

        Args:
            term: Its term; 0 if it has become the only server.
            schedulers: The schedulers of all servers, the leader's first.
            stays: The worker is embedded, and stays with its server's scheduler.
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
        """While there is no leader, join the scheduler that responds; only a leader runs one."""
        if not self._schedulers:
            await self._greeted.wait()
        while True:
            if not is_led():
                schedulers = self._schedulers
                answers = await asyncio.gather(*map(_answers, schedulers))
                reachable = [address for address, up in zip(schedulers, answers, strict=True) if up]
                if reachable and not is_led():
                    self._move(reachable[-1])  # the first one has led last, and no longer does
            await asyncio.sleep(POLL_S)


async def _answers(scheduler: str) -> bool:
    try:
        async with asyncio.timeout(POLL_S):
            _, writer = await asyncio.open_connection(
                host_of(scheduler), int(scheduler.rpartition(":")[2])
            )
    except OSError, ValueError:
        return False
    writer.close()
    with contextlib.suppress(OSError):
        await writer.wait_closed()
    return True
