"""Synchronizes secrets and the workers' certificate authority between servers through etcd.

Other processes (`vgd ca`, a notebook) write these files on any server. Each record therefore gets a
three-way merge of the file, etcd and the *base* from the last merge. On a conflict, etcd wins.
"""

import hashlib
import json
import logging
import threading
import zlib
from collections.abc import Mapping
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Protocol

from vgd_kernel.features.servers import etcd as steps
from vgd_kernel.features.servers.etcd import Etcd
from vgd_kernel.features.servers.keys import Keys
from vgd_kernel.features.servers.records import Records
from vgd_kernel.services.shared_files import base_file, stamp_of
from vgd_kernel.system.files import write_private

SHARED = "shared"

logger = logging.getLogger(__name__)


class Source(Protocol):
    """The files in a folder, as records."""

    kind: str
    folder: Path

    def locked(self) -> AbstractContextManager[None]:
        """Lock out other writers."""

    def read(self) -> Records | None:
        """Return the records; None when the files are not there, which deletes nothing."""

    def reconcile(self, local: Records, merged: Records) -> Records:
        """Make the merged records consistent, or raise `PlatformError` if that is impossible."""

    def write(self, records: Records) -> None:
        """Replace the files."""


def merge(base: Mapping[str, str], local: Records, shared: Records) -> tuple[Records, list[str]]:
    """Return the merged records, and the keys whose local change was dropped.

    ``base`` has the digests from the last merge, and ``shared`` has etcd's records.
    """
    merged, dropped = dict(shared), []
    local_digests, shared_digests = digests(local), digests(shared)
    for key in sorted(local_digests.keys() | base.keys()):
        if local_digests.get(key) in (base.get(key), shared_digests.get(key)):
            continue
        if shared_digests.get(key) != base.get(key):
            dropped.append(key)
        elif key in local:
            merged[key] = local[key]
        else:
            del merged[key]
    return merged, dropped


def digests(records: Records) -> dict[str, str]:
    """Return a hash of each record, for detecting changes."""
    return {key: hashlib.sha256(text.encode()).hexdigest() for key, text in records.items()}


class FileSync:
    """Synchronizes one source with etcd. Thread-safe."""

    def __init__(self, source: Source, etcd: Etcd, keys: Keys, group: str) -> None:
        self.key = f"{SHARED}/{source.kind}"
        self._source = source
        self._etcd = etcd
        self._keys = keys
        self._base = base_file(source.folder, group)
        self._lock = threading.Lock()
        self._merged_at: tuple[int, str] | None = None

    def is_due(self, revision: int) -> bool:
        """Return whether the files or the key's etcd revision changed since the last merge."""
        return self._merged_at != (revision, stamp_of(self._source.folder))

    def merge(self) -> None:
        """Merge until the files and etcd are equal.

        Raises:
            PlatformError: There is no majority, or the files cannot be used.
            OSError: They cannot be written.
        """
        with self._lock:
            while not self._merge_once():
                logger.debug("%s was changed meanwhile", self.key)

    def leave(self) -> None:
        """Delete the merge base when the server leaves its group."""
        self._base.unlink(missing_ok=True)

    def _merge_once(self) -> bool:
        source = self._source
        with source.locked():
            before, stamp = source.read(), stamp_of(source.folder)
        local = before or {}
        has_base = before is not None and self._base.exists()
        base = self._unseal(bytes.fromhex(self._read_base())) if has_base else {}
        (items,) = self._etcd.transact(then=[steps.get(self.key)], slowness=3).items
        shared, revision = (self._unseal(items[0].value), items[0].revision) if items else ({}, 0)
        merged, dropped = merge(base, local, shared)
        if merged:
            merged = source.reconcile(local, merged)
        if merged != shared:
            condition, step = (
                steps.changed_at(self.key, revision),
                steps.put(self.key, self._seal(merged)),
            )
            outcome = self._etcd.transact([condition], [step], slowness=3)
            if not outcome.succeeded:
                return False
            revision = outcome.revision
        if dropped:
            logger.warning(
                "%s changed both here and on another server: %s. The other server's values win.",
                source.kind, ", ".join(dropped),
            )  # fmt: skip
        with source.locked():
            if stamp_of(source.folder) != stamp:
                self._write_base(local, stamp)
                return False
            if merged != local:
                source.write(merged)
            stamp = stamp_of(source.folder)
            self._write_base(merged, stamp)
        self._merged_at = revision, stamp
        return True

    def _read_base(self) -> str:
        return str(json.loads(self._base.read_bytes())["digests"])

    def _write_base(self, records: Records, stamp: str) -> None:
        # Encrypted, because the digest of a short password can be brute-forced.
        base = {"stamp": stamp, "digests": self._seal(digests(records)).hex()}
        write_private(self._base, json.dumps(base).encode())

    def _seal(self, records: Records) -> bytes:
        return self._keys.seal(zlib.compress(json.dumps(records).encode()))

    def _unseal(self, data: bytes) -> Records:
        return dict(json.loads(zlib.decompress(self._keys.unseal(data))))
