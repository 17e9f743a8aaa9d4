"""Recovers *backlogs*: on-disk logs of undelivered messages whose wire no longer runs here.

The workers of one cluster on one machine store their logs in one folder. A replica that restarts on
any of them continues its logs (`Backlogs.claim`), which preserves order. A log that no replica
claims is adopted by whichever worker finds it, and a server decides where its messages go: to the
wire's receiver, or to the dead-letter queue.
"""

import asyncio
import contextlib
import logging
import secrets
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import cached_property
from pathlib import Path
from typing import Any

from vgd_kernel.features.deployments.wires.frames import Ack, Open, channel_to
from vgd_kernel.features.deployments.wires.lane import Lane
from vgd_kernel.features.deployments.wires.link import Peer, PeerLink
from vgd_kernel.features.deployments.wires.message_log import Label, MessageLog
from vgd_kernel.features.deployments.wires.outlet_events import Batch, Bounds, Loss, Retry
from vgd_kernel.system.durable_log import LogInUseError, is_in_use
from vgd_kernel.system.files import write_private

UNCLAIMED_S = 1.5
"""A log that no process has had open for this long is adopted; a killed replica is back sooner."""

STALLED_S = 5.0
"""When a receiver is unavailable for this long, the status reports the waiting messages."""

logger = logging.getLogger(__name__)


class Backlog:
    """The owner of a lane that has no wire.

    Attributes:
        lane: Holds the messages.
        channel: The channel that they are sent to.
        losses: The losses that have not been reported to a server yet.
    """

    def __init__(self, lane: Lane, make_open: Callable[[int, str, str, int, int], Open]) -> None:
        label = lane.log.label
        self.lane = lane
        self.channel = lane.channel or label.channel
        self.losses: list[Loss] = []

        def begin(number: int, attempt: int) -> Open:
            # a distinct name, or a newer epoch of its replica would fence it off
            name = f"{label.copy}.{label.index}/{lane.log.name}"
            return make_open(number, self.channel, name, label.epoch, attempt)

        lane.outlet.policy = "wait"
        lane.attach(self, begin)

    def peek(self, count: int) -> Batch | None:
        """Stop sending, and return some of the oldest messages; None while they are being read."""
        self.lane.route_to(None)
        batch = self.lane.outlet.peek(count)
        self.lane.dispatch(Retry())
        return batch

    def remove(self, upto: int) -> None:
        self.lane.dispatch(Ack(self.lane.number, upto))

    def on_backpressure(self, lane: Lane, *, full: bool) -> None:
        """Do nothing: it has no sources."""

    def lose(self, lost: Loss) -> None:
        """Record a loss, to report it to the server."""
        logger.error(
            "%d messages of %s could not be delivered: %s", lost.count, self.channel, lost.reason
        )
        self.losses.append(lost)

    def refused(self, reason: str) -> None:
        """Do nothing: the server notifies the receiver that this worker may send."""

    def on_arrow_support_changed(self) -> None:
        """Do nothing: its messages are packed already."""


class Backlogs:
    """The wire logs of one process. Use it only on that process's loop.

    Attributes:
        adopted: The backlogs, by the names of their logs.
    """

    def __init__(
        self,
        folder: Path,
        bounds: Bounds,
        new_lane: Callable[[MessageLog], Lane],
        make_open: Callable[[int, str, str, int, int], Open],
        find_link: Callable[[Peer], PeerLink],
    ) -> None:
        self.adopted: dict[str, Backlog] = {}
        self._folder = folder
        self._bounds = bounds
        self._new_lane = new_lane
        self._make_open = make_open
        self._find_link = find_link
        self._lanes: dict[str, Lane] = {}  # of wires and backlogs
        self._closing: dict[str, asyncio.Future[None]] = {}
        self._unused_since: dict[str, float] = {}
        self._unreadable: set[str] = set()
        self._is_closed = False

    @cached_property
    def _threads(self) -> ThreadPoolExecutor:
        return ThreadPoolExecutor(4, "wire-logs")

    def create(self, label: Label) -> Lane:
        """Return a lane with a new log."""
        return self._add(MessageLog.new(self._folder, label, self._bounds, self._threads))

    def _add(self, log: MessageLog) -> Lane:
        lane = self._lanes[log.name] = self._new_lane(log)
        return lane

    def claim(self, label: Label, backlog_epoch: int) -> dict[int, Lane]:
        """Return the newest lanes that a replica has left in this folder, by index.

        Older ones, and those from before ``backlog_epoch``, remain backlogs.
        """
        for name in self._foreign(label.prefix):
            if not self._open(name):
                time.sleep(0.02)  # another worker may only be checking whether it is in use
                self._open(name)
        newest = {}
        for backlog in sorted(self.adopted.values(), key=lambda it: it.lane.log.label.epoch):
            own = backlog.lane.log.label
            if own.is_continued_by(label) and own.epoch >= backlog_epoch and not backlog.losses:
                newest[own.index] = backlog.lane
        for lane in newest.values():
            del self.adopted[lane.log.name]
        return newest

    def _foreign(self, prefix: str = "") -> list[str]:
        """Return the names of the logs that this process does not have open."""
        own = {*self._lanes, *self._closing, *self._unreadable}
        try:
            names = [path.parent.name for path in self._folder.glob(f"{prefix}*/label")]
        except OSError:
            return []
        return [name for name in names if name not in own]

    def _open(self, name: str) -> bool:
        """Adopt a log; False if another process has it."""
        try:
            log = MessageLog.open(self._folder / name, self._bounds, self._threads)
        except LogInUseError:
            return False
        except OSError as error:
            if (self._folder / name / "label").exists():  # else its owner has just deleted it
                logger.error("The messages in %s cannot be read: %s", self._folder / name, error)
                self._unreadable.add(name)
        else:
            self.adopt(self._add(log))
        return True

    def adopt(self, lane: Lane) -> None:
        """Take over a lane until its messages are settled."""
        if self._is_closed:
            return
        backlog = self.adopted[lane.log.name] = Backlog(lane, self._make_open)
        if lane.when_settled(lambda: self._end(backlog)):
            lane.resume()
        else:
            self._end(backlog)

    def _end(self, backlog: Backlog) -> None:
        name = backlog.lane.log.name
        if not backlog.losses:
            self.adopted.pop(name, None)
        if self._lanes.pop(name, None) is not None:
            closing = self._closing[name] = backlog.lane.close()
            closing.add_done_callback(lambda _: self._closing.pop(name))

    def search(self, *, at_once: bool = False) -> None:
        """Adopt the logs that have been unused for `UNCLAIMED_S`. Call it periodically."""
        now_s = time.monotonic()
        unused = (name for name in self._foreign() if not is_in_use(self._folder / name))
        self._unused_since = {name: self._unused_since.get(name, now_s) for name in unused}
        for name, since_s in self._unused_since.items():
            if (at_once or now_s - since_s >= UNCLAIMED_S) and not self._is_closed:
                self._open(name)

    def route_to(self, name: str, channel: str, peers: Sequence[Peer | None]) -> None:
        """Send a backlog to the replicas that receive a wire; it waits if there are none."""
        backlog = self.adopted.get(name)
        if backlog is None or name not in self._lanes:
            return
        lane = backlog.lane
        peer = peers[lane.log.label.index % len(peers)] if peers else None
        before, backlog.channel = backlog.channel, channel_to(channel, peer.copy if peer else 0)
        lane.route_to(None if peer is None else self._find_link(peer))
        if before != backlog.channel:
            lane.renew()

    def take_losses(self, name: str) -> list[Loss]:
        """Return a backlog's losses since the last call."""
        backlog = self.adopted[name]
        losses, backlog.losses = backlog.losses, []
        if name not in self._lanes:
            del self.adopted[name]
        return losses

    def report(self) -> dict[str, Any]:
        """Return the state of the folder as JSON.

        Returns:
            ``disk`` (an ID of the folder), ``own`` and ``others`` (the names of the logs that this
            process has open, and the rest), and ``logs`` (those of its own that hold messages).
        """
        lanes = self._lanes | {name: backlog.lane for name, backlog in self.adopted.items()}
        logs = [
            {
                **lane.log.label.about,
                "log": name,
                "replica": lane.log.label.copy,
                "epoch": lane.log.label.epoch,
                "count": lane.outlet.count,
                "is_backlog": name in self.adopted,
                "is_connected": lane.outlet.is_open,
                "is_stalled": lane.away_s > STALLED_S,
            }
            for name, lane in lanes.items()
            if lane.outlet.count or name in self.adopted
        ]
        return {"disk": self._disk(), "own": [*lanes], "others": self._foreign(), "logs": logs}

    def _disk(self) -> str:
        """Return an ID that distinguishes this folder from a later one at the same path."""
        path = self._folder / "id"
        with contextlib.suppress(OSError):
            if self._lanes and not path.exists():
                self._folder.mkdir(parents=True, exist_ok=True, mode=0o700)
                write_private(path, secrets.token_hex(8).encode(), sync=False)
            return path.read_text("ascii", "replace")
        return ""

    def waiting(self) -> int:
        """Return how many messages are in backlogs, or on wires without a receiver."""
        return sum(
            lane.outlet.count
            for name, lane in self._lanes.items()
            if name in self.adopted or not lane.outlet.is_open
        )

    def problems(self) -> list[str]:
        """Return warnings about waiting messages, for ``vgd worker status``."""
        stalled = {
            lane.log.label.channel: None
            for lane in self._lanes.values()
            if lane.outlet.count and lane.away_s > STALLED_S
        }
        return [f"Messages of {channel} are waiting in {self._folder}." for channel in stalled]

    async def close(self) -> None:
        """Flush and close the logs, so that other workers can adopt them."""
        self._is_closed = True
        lanes, self._lanes, self.adopted = self._lanes, {}, {}
        await asyncio.gather(*self._closing.values(), *(lane.close() for lane in lanes.values()))
        if "_threads" in vars(self):
            self._threads.shutdown(wait=False)
