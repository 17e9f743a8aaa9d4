"""Stores the messages for one remote replica in a `DurableLog`, written and read in a thread."""

import asyncio
import contextlib
import hashlib
import json
import logging
import secrets
import struct
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import Executor, Future
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, BinaryIO, Self

import msgspec

from vgd_kernel.features.deployments.wires.outlet import READ_AHEAD
from vgd_kernel.features.deployments.wires.outlet_events import Batch, Bounds, Sync, Synced
from vgd_kernel.services.message_serialization import Parcel
from vgd_kernel.system.durable_log import SEGMENT_BYTES, DurableLog, Record

logger = logging.getLogger(__name__)

_IN_FLIGHT = struct.Struct("<QQQ")
_decode = msgspec.msgpack.Decoder(list[tuple[bytes, ...]]).decode


@dataclass(frozen=True, slots=True)
class Label:
    """Identifies the wire, replica and lane that a log belongs to.

    Attributes:
        channel: The wire's name.
        copy: The sending replica.
        index: The lane's index in the wire.
        epoch: The replica's epoch when it started the log; its logs are delivered in this order.
        about: The data that a server needs to find the receiver. Its ``created`` distinguishes
            deployments that have had the same name.
    """

    channel: str
    copy: str
    index: int
    epoch: int
    about: Mapping[str, Any]

    @property
    def prefix(self) -> str:
        """The common name prefix of all logs of this wire and replica."""
        return hashlib.sha256(ascii((self.channel, self.copy)).encode()).hexdigest()[:16]

    def is_continued_by(self, other: Label) -> bool:
        """Return whether another label is of the same wire, replica and deployment."""
        created = {self.about.get("created"), other.about.get("created")} - {None}
        return self.prefix == other.prefix and len(created) < 2


class MessageLog:
    """The on-disk log of one lane. Call it only on the loop.

    Attributes:
        name: Its folder's name, which is unique in the cluster.
        label: Identifies its wire, replica and lane.
    """

    def __init__(self, log: DurableLog, label: Label, bounds: Bounds, threads: Executor) -> None:
        self.name = log.folder.name
        self.label = label
        self._log = log
        self._bounds = bounds
        self._threads = threads
        self._loop = asyncio.get_running_loop()
        self._work: Future[None] | None = None
        self._in_flight: BinaryIO | None = None

    @classmethod
    def new(cls, root: Path, label: Label, bounds: Bounds, threads: Executor) -> Self:
        """Return a log whose folder is created with its first message."""
        folder = root / f"{label.prefix}-{secrets.token_hex(6)}"
        data = json.dumps(asdict(label)).encode()
        return cls(DurableLog(folder, data, segment_bytes=_segment(bounds)), label, bounds, threads)

    @classmethod
    def open(cls, folder: Path, bounds: Bounds, threads: Executor) -> Self:
        """Open an existing log, which reads one segment.

        Raises:
            OSError: It is in use or cannot be read.
        """
        label = _read_label(folder)
        return cls(DurableLog(folder, segment_bytes=_segment(bounds)), label, bounds, threads)

    def state(self) -> Synced:
        """Return the log's positions and size. Do not call it during a `sync`."""
        return Synced(self._log.last, self._log.released, self._log.size_bytes)

    def note_in_flight(self, numbers: tuple[int, int, int]) -> None:
        """Write `Outlet.in_flight` where it survives this process, though not a power failure."""
        with contextlib.suppress(OSError):
            self._in_flight = self._in_flight or (self._log.folder / "in-hand").open("wb", 0)
            self._in_flight.seek(0)
            self._in_flight.write(_IN_FLIGHT.pack(*numbers))

    def read_in_flight(self) -> tuple[int, ...]:
        """Return the last `note_in_flight` of a process that did not close the log; else zeros."""
        with contextlib.suppress(OSError, struct.error):
            return _IN_FLIGHT.unpack((self._log.folder / "in-hand").read_bytes())
        return 0, 0, 0

    def sync(self, sync: Sync, callback: Callable[[Synced], None]) -> None:
        """Execute a `Sync` in a thread; ``callback`` gets the result on the loop."""

        def work() -> None:
            self._loop.call_soon_threadsafe(callback, self._execute(sync))

        self._work = self._threads.submit(work)

    def _execute(self, sync: Sync) -> Synced:
        log, error = self._log, ""
        fetched: list[Batch] = []
        try:
            log.release(sync.release)
            if sync.trim_bytes is not None:
                log.trim(sync.trim_bytes)
            if batches := [batch for batch in sync.batches if batch.last > log.last]:
                log.append(list(_records(batches, self._bounds.group_bytes)))
        except OSError as failure:
            error = failure.strerror or str(failure)
        try:
            if sync.fetch_after is not None:
                fetched = list(self._read(max(sync.fetch_after, log.released)))
        except OSError as failure:
            error = failure.strerror or str(failure)
        return Synced(log.last, log.released, log.size_bytes, fetched, error)

    def _read(self, after: int) -> Iterator[Batch]:
        """Yield the next batches, and one without parcels for each gap."""
        records = self._log.read(after, READ_AHEAD * self._bounds.group_bytes)
        for record in records:
            if record.first > after + 1:
                yield Batch(after + 1, record.first - 1, 0, [])
            yield Batch.of(record.first, _decode(record.data))
            after = record.last
        if not records and after < self._log.last:
            yield Batch(after + 1, self._log.last, 0, [])

    def close(self, sync: Sync) -> asyncio.Future[None]:
        """Execute a final `Sync` and close the log; an empty one is deleted."""
        before = self._work
        if self._in_flight is not None:
            self._in_flight.close()
            with contextlib.suppress(OSError):
                (self._log.folder / "in-hand").unlink()

        def work() -> None:
            if before is not None:
                before.exception()  # waits for it
            synced = self._execute(sync)
            if sync.batches and sync.batches[-1].last > synced.stored:
                logger.error(
                    "%d messages of %s could not be written (%s). They are lost unless their "
                    "source sends unacknowledged messages again.",
                    sync.batches[-1].last - synced.stored, self.label.channel, synced.error,
                )  # fmt: skip
            self._log.close(delete=synced.released == synced.stored)

        return asyncio.wrap_future(self._threads.submit(work))


def _read_label(folder: Path) -> Label:
    try:
        return msgspec.json.decode((folder / "label").read_bytes(), type=Label)
    except msgspec.DecodeError as error:
        raise OSError(f"the label of {folder} is corrupt: {error}") from None


def _segment(bounds: Bounds) -> int:
    return min(SEGMENT_BYTES, bounds.disk_bytes // 8)


def _records(batches: Sequence[Batch], size_bytes: int) -> Iterator[Record]:
    """Yield consecutive batches as records of about a size."""
    parcels: list[Parcel] = []
    total = 0
    for batch in batches:
        parcels += batch.parcels
        total += batch.bytes
        if total >= size_bytes or batch is batches[-1]:
            yield Record(batch.last - len(parcels) + 1, batch.last, msgspec.msgpack.encode(parcels))
            parcels, total = [], 0
