"""The revision history of flow files: commit with a message, list and restore.

One SQLite file holds the revisions of all of a user's flow files. The server and notebook kernels
share it, with a write-ahead log so that they do not block each other. A flow is identified by its
absolute path. Flows are compressed, and their literal secrets go to the secret store.
"""

import json
import zlib
from collections.abc import Iterable, Mapping
from functools import cached_property
from pathlib import Path
from typing import Any

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.migrations import migrated
from vgd_kernel.model.registry import installed
from vgd_kernel.services.revisions.migrations import MIGRATIONS, SCHEMA
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.system.sqlite import Database


class UnknownRevisionError(FlowError):
    """A flow has no revision of this number."""

    http_status = 404


@dataclass(frozen=True, slots=True)
class FlowRevision:
    """One revision of a flow, without its entries.

    Attributes:
        number: 1, 2, ...
        author: The user who committed it.
        created: Seconds since the epoch.
        digest: A hash of the canonical JSON.
        nodes: The number of nodes on tabs.
    """

    number: int
    message: str
    author: str
    created: float
    digest: str
    nodes: int


class RevisionStore:
    """Reads and writes revisions; blocking, thread-safe, shared by processes."""

    def __init__(self, file: Path) -> None:
        """Open or create the file; the user's secret store is next to it.

        Raises:
            PlatformError: It cannot be used.
        """
        self._database = Database(file, SCHEMA)
        try:
            self._database.migrate_data("revisions", MIGRATIONS, self._database)
        except BaseException:
            self._database.close()
            raise
        self._secrets_folder = file.parent / "secrets"

    @cached_property
    def _secrets(self) -> SecretStore:
        """The secret store. It needs the node types, which listing and moving files do not."""
        return SecretStore(self._secrets_folder, installed())

    def commit(
        self,
        path: str,
        entries: Iterable[Mapping[str, Any]],
        *,
        message: str,
        author: str,
        now: float,
    ) -> FlowRevision:
        """Store a flow as the next revision of an absolute path, at epoch time ``now``.

        Raises:
            FlowSyntaxError: The entries are not a valid flow.
        """
        document = FlowDocument(self._secrets.extract(FlowDocument(entries).entries(), path))
        text = document.to_json()
        nodes = sum("x" in entry for entry in document)
        with self._database.transaction() as connection:
            (last,) = connection.execute(
                "SELECT coalesce(max(number), 0) FROM flow_revision WHERE path = ?", (path,)
            ).fetchone()
            revision = FlowRevision(last + 1, message, author, now, document.revision(), nodes)
            connection.execute(
                "INSERT INTO flow_revision VALUES (?, ?, ?, ?, ?, ?, ?, ?, 1)",
                (path, last + 1, message, author, now, revision.digest, nodes,
                 zlib.compress(text.encode())),
            )  # fmt: skip
        return revision

    def all(self, path: str) -> list[FlowRevision]:
        """Return the revisions of a path, newest first."""
        rows = self._database.read(
            "SELECT number, message, author, created, digest, nodes FROM flow_revision "
            "WHERE path = ? ORDER BY number DESC",
            (path,),
        )
        return [FlowRevision(*row) for row in rows]

    def entries(self, path: str, number: int) -> list[Entry]:
        """Return the entries of one revision.

        Raises:
            UnknownRevisionError: There is none of this number.
        """
        rows = self._database.read(
            "SELECT flow FROM flow_revision WHERE path = ? AND number = ?", (path, number)
        )
        if not rows:
            count = len(self.all(path))
            raise UnknownRevisionError(
                f"{path} has no revision {number}. Its revisions are 1 to {count}."
                if count
                else f"{path} has no revisions. Create the first one with a message."
            )
        return migrated(json.loads(zlib.decompress(rows[0][0])))

    def move(self, before: str, after: str) -> None:
        """Move revisions to a file's new name, deleting those of an overwritten file."""
        if before == after:
            return
        with self._database.transaction() as connection:
            moved = connection.execute(
                "SELECT 1 FROM flow_revision WHERE path = ? LIMIT 1", (before,)
            ).fetchone()
            if moved:
                connection.execute("DELETE FROM flow_revision WHERE path = ?", (after,))
                connection.execute(
                    "UPDATE flow_revision SET path = ? WHERE path = ?", (after, before)
                )

    def follow_move(self, before: Path, after: Path) -> None:
        """Do the same as `move` for a file, or for every file below a folder."""
        for path in map(Path, self.paths()):
            if path.is_relative_to(before):
                self.move(str(path), str(after / path.relative_to(before)))

    def paths(self) -> tuple[str, ...]:
        return tuple(
            path for (path,) in self._database.read("SELECT DISTINCT path FROM flow_revision")
        )

    def move_folder(self, before: str, after: str) -> None:
        """Move the revisions of all files in a folder, ahead of any at the new paths."""
        with self._database.transaction() as connection:
            for path in self.paths():
                if not Path(path).is_relative_to(before):
                    continue
                place = str(after / Path(path).relative_to(before))
                (last,) = connection.execute(
                    "SELECT max(number) FROM flow_revision WHERE path = ?", (path,)
                ).fetchone()
                # renumber through negative numbers, so that each stays unique
                connection.execute(
                    "UPDATE flow_revision SET number = -number - ? WHERE path = ?", (last, place)
                )
                connection.execute(
                    "UPDATE flow_revision SET number = -number WHERE path = ?", (place,)
                )
                connection.execute(
                    "UPDATE flow_revision SET path = ? WHERE path = ?", (place, path)
                )

    def close(self) -> None:
        self._database.close()
