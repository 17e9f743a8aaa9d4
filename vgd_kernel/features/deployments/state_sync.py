"""Synchronizes the state of replicas between a worker and the server's store.

A worker pushes the changes at an interval, with an increasing version. A reconnecting server sends
the version that it has stored, and gets the full state if that is not the latest.

For a flow with the ``replicated`` store, the server confirms each version that it commits. It
commits no version after one that it missed, so a confirmation also covers all earlier ones.

It also confirms the checkpoints of a flow whose sources wait for them. A replica that is saved on
its worker's disk needs no confirmation, and waits for one only while the server responds promptly.
Nor does it wait for a slow or cut link: its changes are merged until the link takes them.
"""

import asyncio
import base64
import contextlib
import logging
import sqlite3
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from vgd_kernel.engine.state.acknowledgements import RECEIPTS
from vgd_kernel.engine.state.change_tracker import LOGS
from vgd_kernel.features.deployments.store.state import StateChanges, StateKey, StateTable
from vgd_kernel.features.deployments.table_chunks import encode_chunk
from vgd_kernel.services.contexts.persistence import StatePersister
from vgd_kernel.services.contexts.write_behind import describe_failure
from vgd_kernel.toolkit.runtime.context_stores import REPLICATED

logger = logging.getLogger(__name__)

FRAME_BYTES = 1024 * 1024
"""The size of one frame's values: writing it takes milliseconds, and then flows get a turn."""

CONFIRM_LIMIT_S = 1.0
"""Longest wait for a server to confirm a checkpoint."""

Push = Callable[[dict[str, Any]], Awaitable[None]]
"""Sends a frame to a server, and waits for the write buffer to drain."""


def to_rows(values: Mapping[StateKey, bytes | None]) -> list[list[str | None]]:
    return [
        [*key, None if data is None else base64.b64encode(data).decode("ascii")]
        for key, data in values.items()
    ]


def from_rows(rows: Iterable[Any]) -> dict[StateKey, bytes | None]:
    """Decode the state values that `to_rows` encoded."""
    return {
        (str(store), str(scope), str(key)): None if data is None else base64.b64decode(data)
        for store, scope, key, data in rows
    }


@dataclass(slots=True)
class _Unsent:
    """Merged state changes that are not sent yet, and the servers subscribed at the last write."""

    values: dict[StateKey, bytes | None] = field(default_factory=dict)
    pushes: tuple[Push, ...] = ()
    is_whole: bool = False
    is_checkpoint: bool = False
    needs_confirmation: bool = False


class HostedState:
    """The worker's side, which pushes one run's state changes to the subscribed servers.

    Attributes:
        persister: Detects the run's changes.
    """

    def __init__(
        self,
        saved: Mapping[StateKey, bytes],
        *,
        interval_s: float,
        volatile: Iterable[str] = (),
        on_warning: Callable[[str], object],
        snapshot: Mapping[str, Any] | None = None,
        first_version: int = 0,
        mirror: Callable[..., Awaitable[None]] | None = None,
        is_on_disk: Callable[[], bool] = lambda: False,
    ) -> None:
        """Start from the stored state.

        Args:
            interval_s: The interval between checks for changes.
            volatile: The names of the context stores that are not saved.
            on_warning: Gets a warning for each value that cannot be saved.
            snapshot: See `StatePersister`.
            first_version: Above 0 if the values are not the server's, which then gets all of them.
            mirror: Gets each batch, ``whole`` and ``is_sent``, before the servers do.
            is_on_disk: Returns whether the worker's disk has everything that ``mirror`` got.
        """
        self.persister = StatePersister(
            saved,
            self._write,
            committed=self._committed,
            stored=self._stored,
            encode_piece=encode_chunk,
            can_store=lambda: is_on_disk() or bool(self._followers),
            failure=lambda: "" if is_on_disk() else self._failure,
            interval_s=interval_s,
            volatile=volatile,
            on_warning=on_warning,
            snapshot=snapshot,
        )
        self._mirror, self._is_on_disk = mirror, is_on_disk
        self._on_warning = on_warning
        self._failure = ""
        self._checkpoint = self._timed_out = -1  # versions: the last one, and one that timed out
        self._version = first_version
        self._is_whole = False  # the next write is the full state
        self._followers: dict[object, Push | None] = {}  # None until a gap between two writes
        self._awaited = self._confirmed = first_version
        self._requested = first_version  # the last version that asked for a confirmation
        self._confirmation = asyncio.Event()
        self._unsent: _Unsent | None = None
        self._sending: asyncio.Future[None] | None = None

    async def follow(self, key: object, push: Push, *, version: int) -> None:
        """Push all future changes, preceded by the full state if ``version`` is outdated."""

        def needs_full_state() -> bool:
            if key in self._followers:
                self._followers[key] = push
                is_behind = version != self._version or self._unsent is not None
                self._is_whole = is_behind or self._awaited > self._confirmed or bool(self._failure)
            return self._is_whole

        self._followers[key] = None
        await self.persister.begin_anew(needs_full_state)
        await self.sent()

    def leave(self, key: object) -> None:
        self._followers.pop(key, None)

    def confirm(self, version: int, error: str = "") -> None:
        """Record that the server has committed everything up to a version, or why it cannot."""
        if error and not self._failure:
            self._on_warning(f"The server cannot save the flow's state: {error}")
        self._failure = error and f"the server cannot save the flow's state: {error}"
        self._confirmed = max(self._confirmed, version)
        confirmation, self._confirmation = self._confirmation, asyncio.Event()
        confirmation.set()

    async def sent(self) -> None:
        """Wait until all state changes have been passed to the link."""
        if self._sending is not None:
            await asyncio.shield(self._sending)

    async def _committed(self) -> None:
        await self.sent()
        self._awaited = self._requested
        await self._wait_for(self._requested)

    async def _wait_for(self, version: int) -> None:
        while self._confirmed < version:
            await self._confirmation.wait()

    async def _stored(self) -> bool:
        """Return whether the last checkpoint is confirmed by a server or saved on this disk."""
        if self._unsent is None and self._confirmed >= self._checkpoint:
            return True
        if self._mirror is not None and not self._is_on_disk():
            await self._mirror({}, whole=False, is_sent=False)  # retry the failed write
        is_prompt = bool(self._followers) and self._confirmed >= self._timed_out
        if is_prompt or not self._is_on_disk():
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(CONFIRM_LIMIT_S):
                    await self.sent()
                    await self._wait_for(self._checkpoint)
                return True
            self._timed_out = self._checkpoint
        return self._is_on_disk()

    async def _write(self, batch: Mapping[StateKey, bytes | None]) -> None:
        if self._mirror is not None:
            await self._mirror(batch, whole=self._is_whole, is_sent=bool(self._followers))
        if self._unsent is None:
            self._unsent = _Unsent()
            self._sending = asyncio.ensure_future(self._send(self._unsent, self._sending))
        unsent, has_checkpoints = self._unsent, self.persister.has_checkpoints
        if self._is_whole:
            unsent.values, unsent.is_whole, self._is_whole = {}, True, False
        unsent.values |= batch
        unsent.pushes = tuple(filter(None, self._followers.values()))
        unsent.is_checkpoint |= has_checkpoints and bool(batch)
        may_be_commit = unsent.is_whole or not batch or any(key[0] == REPLICATED for key in batch)
        unsent.needs_confirmation |= has_checkpoints or (self.persister.commits and may_be_commit)
        unsent.needs_confirmation |= bool(self._failure)  # only a confirmation ends it
        if not self._is_on_disk():
            await self.sent()

    async def _send(self, unsent: _Unsent, previous: asyncio.Future[None] | None) -> None:
        if previous is not None and not previous.done():
            await asyncio.wait([previous])
        chunks = list(split_state(unsent.values))
        if unsent.is_checkpoint and len(chunks) > 1:
            # a server that gets only the first frames must lose nothing
            chunks = list(split_state(dict(sorted(unsent.values.items(), key=_is_final))))
        first, self._unsent = self._version + 1, None
        self._version += len(chunks)
        if unsent.is_checkpoint:
            self._checkpoint = self._awaited = self._version
        if unsent.needs_confirmation:
            self._requested = self._version
        for version, part in enumerate(chunks, first):
            frame = {
                "version": version,
                "whole": unsent.is_whole and version == first,
                "last": part is chunks[-1],
                "confirm": unsent.needs_confirmation,
                "values": to_rows(part),
            }
            for push in unsent.pushes:
                await push(frame)
            await asyncio.sleep(0)


def _is_final(item: tuple[StateKey, bytes | None]) -> bool:
    return item[1] is None or item[0][:2] == (LOGS, RECEIPTS)


def split_state(
    values: Mapping[StateKey, bytes | None],
) -> Iterator[dict[StateKey, bytes | None]]:
    """Split values into chunks of one frame each; at least one, which may be empty."""
    part: dict[StateKey, bytes | None] = {}
    size = 0
    for key, data in values.items():
        if part and size + len(data or b"") > FRAME_BYTES:
            yield part
            part, size = {}, 0
        part[key] = data
        size += len(data or b"")
    yield part


class StateWriter:
    """The server's side, which writes incoming state frames in order, in a thread."""

    def __init__(
        self,
        table: StateTable,
        *,
        write: Callable[..., Awaitable[Any]] = asyncio.to_thread,
        on_commit: Callable[[str, int, int], None] = lambda *_: None,
        on_gap: Callable[[str, int, str], None] = lambda *_: None,
    ) -> None:
        """Create the writer.

        Args:
            write: Calls one of its methods off the event loop.
            on_commit: Gets the replica, epoch and version of a frame that needs confirmation.
            on_gap: Gets the replica, epoch and cause when a frame could not be written.
        """
        self._table = table
        self._write = write
        self._on_commit = on_commit
        self._on_gap = on_gap
        self._waiting: asyncio.Queue[tuple[str, int, Mapping[str, Any]]] = asyncio.Queue()
        self._gaps: set[tuple[str, int]] = set()
        self._arriving: dict[tuple[str, int], set[StateKey]] = {}

    def take_up(self, name: str, epoch: int, frame: Mapping[str, Any]) -> None:
        """Queue a worker's frame for writing."""
        self._waiting.put_nowait((name, epoch, frame))

    async def run(self) -> None:
        """Write until canceled."""
        while True:
            name, epoch, frame = await self._waiting.get()
            try:
                if frame["whole"] or (name, epoch) not in self._gaps:
                    await self._apply(name, epoch, frame)
            except sqlite3.Error as error:
                if (name, epoch) not in self._gaps:
                    logger.error("Could not save the state of %s, will retry: %s", name, error)
                self._gaps.add((name, epoch))
                self._on_gap(name, epoch, describe_failure(error))
            finally:
                self._waiting.task_done()

    async def _apply(self, name: str, epoch: int, frame: Mapping[str, Any]) -> None:
        """Write a frame. A full state in several frames deletes nothing until the last."""
        run, is_last = (name, epoch), frame.get("last", True)
        changes = StateChanges(epoch, int(frame["version"]), from_rows(frame["values"]))
        if frame["whole"]:
            self._arriving[run] = set()
        if run in self._arriving:
            self._arriving[run].update(changes.values)
            if not is_last:
                changes = replace(changes, version=-1)
            elif frame["whole"]:
                changes = replace(changes, whole=True)
            else:
                changes = replace(changes, only=self._arriving[run])
            if is_last:
                del self._arriving[run]
        is_saved = await self._write(self._table.apply, name, changes)
        self._gaps.discard(run)
        if is_saved and frame.get("confirm") and changes.version >= 0:
            self._on_commit(name, epoch, changes.version)

    async def begin(self, name: str, epoch: int) -> dict[StateKey, bytes]:
        """Return the stored state for a starting run, after flushing earlier frames."""
        await self._waiting.join()
        values: dict[StateKey, bytes] = await self._write(self._table.begin, name, epoch)
        return values

    async def version(self, name: str, epoch: int) -> int:
        """Return a run's stored version, or -1."""
        await self._waiting.join()
        return await asyncio.to_thread(self._table.version, name, epoch)

    async def drain(self) -> None:
        """Wait until all queued frames are written."""
        await self._waiting.join()
