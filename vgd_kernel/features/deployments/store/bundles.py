"""The table of revisions' locks, modules and files, so that backups and all servers have them."""

from __future__ import annotations

from vgd_kernel.system.sqlite import Database

CHUNK_BYTES = 256 << 10
"""Several servers replicate each transaction as one request of limited size."""


class BundleTable:
    """Files by their hashes. A file's first chunk is written last, and marks it as complete."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def _owners(self, digest: str) -> list[str]:
        query = "SELECT deployment FROM bundle_file WHERE digest = ? AND start = 0"
        return [name for (name,) in self._database.read(query, (digest,))]

    def put(self, deployment: str, digest: str, data: bytes) -> None:
        """Keep a file until a deployment is removed."""
        if deployment in self._owners(digest):
            return
        for start in reversed(range(0, len(data) or 1, CHUNK_BYTES)):
            row = digest, deployment, start, data[start : start + CHUNK_BYTES]
            with self._database.transaction() as connection:
                connection.execute("INSERT OR REPLACE INTO bundle_file VALUES (?, ?, ?, ?)", row)

    def get(self, digest: str) -> bytes | None:
        query = "SELECT data FROM bundle_file WHERE digest = ? AND deployment = ? ORDER BY start"
        for owner in self._owners(digest):
            return b"".join(data for (data,) in self._database.read(query, (digest, owner)))
        return None
