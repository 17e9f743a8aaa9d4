"""Brings a follower's SQLite file up to date, from log entries or from a snapshot."""

from __future__ import annotations

import asyncio
import logging
import tempfile
from pathlib import Path

from vgd_kernel.features.servers import log
from vgd_kernel.features.servers.errors import NoMajorityError
from vgd_kernel.features.servers.etcd import Etcd
from vgd_kernel.features.servers.gate import fetch_snapshot
from vgd_kernel.features.servers.keys import Keys
from vgd_kernel.features.servers.membership import Address
from vgd_kernel.features.servers.replica import NOTHING, DivergedError, Replica
from vgd_kernel.model.errors import PeerError, PlatformError

logger = logging.getLogger(__name__)


class Follower:
    """Applies the log to the local replica. Use it from one thread.

    Attributes:
        applied: The index of the last entry in the file; `NOTHING` while it needs a snapshot.
    """

    def __init__(self, replica: Replica, etcd: Etcd, keys: Keys) -> None:
        self._replica = replica
        self._etcd = etcd
        self._keys = keys
        self._batch = log.BATCH
        self._needs_snapshot = False
        self.applied, self.schema = replica.position()

    def look(self) -> None:
        """Reread the file's position, which the store advances while this server leads."""
        applied, self.schema = self._replica.position()
        self.applied = NOTHING if self._needs_snapshot else applied

    def catch_up(self, *, of: Address | None = None) -> None:
        """Apply everything that was committed before this call.

        Args:
            of: Read only from this server's etcd member, even without a majority.

        Raises:
            PlatformError: There is no majority, or no server has a snapshot.
            sqlite3.Error: The file cannot be written.
            OSError: A snapshot cannot be written.
        """
        self.look()
        while True:
            tail = self._read(of)
            if self.applied == tail.head:
                return
            if self.applied != NOTHING and self.applied + 1 in tail.entries:
                self._apply(tail.entries)
            else:
                self._take_snapshot(at_least=min(tail.entries, default=tail.head + 1) - 1)
            self.look()
            if self.applied >= tail.head:
                return

    def _read(self, of: Address | None) -> log.Tail:
        try:
            tail = log.read(self._etcd, self.applied + 1, most=self._batch, of=of)
        except NoMajorityError:
            self._batch = max(1, self._batch // 8)  # the entries may be large
            raise
        self._batch = min(log.BATCH, 2 * self._batch)
        return tail

    def _apply(self, entries: dict[int, bytes]) -> None:
        try:
            self._replica.apply(entries)
        except DivergedError as error:
            logger.error("%s differs from the other servers: %s", self._replica.path, error)
            self._needs_snapshot = True

    def _take_snapshot(self, *, at_least: int) -> None:
        self._needs_snapshot, self.applied, reasons = True, NOTHING, []
        with tempfile.TemporaryDirectory(dir=self._keys.key.parent, prefix="snapshot-") as folder:
            path = Path(folder, "snapshot.sqlite")
            for address in self._etcd.addresses[1:]:
                try:
                    asyncio.run(fetch_snapshot(self._keys, address, path, at_least=at_least))
                except (PeerError, OSError) as error:
                    reasons.append(f"{address}: {error or 'no answer'}")
                    continue
                self._replica.restore(path)
                self._needs_snapshot = False
                logger.info("Received a snapshot of %s bytes from %s", path.stat().st_size, address)
                return
        raise PlatformError(
            f"it needs a snapshot of the state, but cannot get one ({'; '.join(reasons)})"
        )
