"""The registry of models: files by their content hash, and versions in SQLite beside them."""

from __future__ import annotations

import contextlib
import getpass
import hashlib
import math
import sqlite3
import time
import uuid
from collections.abc import Iterator, Mapping
from pathlib import Path

import msgspec

from vgd_kernel.features.serving.errors import UnknownModelError
from vgd_kernel.features.serving.versions import (
    Recipe,
    Signature,
    Traffic,
    Version,
    check_name,
    shares,
)
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.system.files import write_private
from vgd_kernel.system.sqlite import opened

_SCHEMA = """
CREATE TABLE IF NOT EXISTS registry (one INTEGER PRIMARY KEY CHECK (one = 1), id TEXT NOT NULL);
CREATE TABLE IF NOT EXISTS versions (
    name TEXT, version INTEGER, record BLOB NOT NULL, PRIMARY KEY (name, version)
);
CREATE TABLE IF NOT EXISTS traffic (
    name TEXT, version INTEGER, share REAL NOT NULL, PRIMARY KEY (name, version)
);
"""


class Registry:
    """A user's models; safe to use from any thread and any number of processes.

    Attributes:
        folder: Its directory, created on first use.
    """

    def __init__(self, folder: Path) -> None:
        self.folder = folder

    def identity(self) -> str:
        """Return an id that distinguishes this registry from those of other machines."""
        with self._database() as database:
            database.execute("INSERT OR IGNORE INTO registry VALUES (1, ?)", (uuid.uuid4().hex,))
            return str(database.execute("SELECT id FROM registry").fetchone()[0])

    def add(
        self,
        name: str,
        content: bytes,
        recipe: Recipe,
        signature: Signature,
        *,
        source: str = "",
        metrics: Mapping[str, float] | None = None,
    ) -> Version:
        """Add a version, or return the newest one if it has the same content and metrics.

        Raises:
            FlowError: The name or a metric is invalid.
        """
        check_name(name)
        measured = _numbers(metrics or {})
        sha256 = self.store(content)
        with self._database() as database:
            database.execute("BEGIN IMMEDIATE")
            last = next(reversed(_versions(database, name)), None)
            if last and (last.sha256, last.recipe, last.metrics) == (sha256, recipe, measured):
                return last
            version = Version(
                name, last.version + 1 if last else 1, sha256, len(content), recipe, signature,
                _user_name(), time.time(), source, measured,
            )  # fmt: skip
            row = name, version.version, msgspec.json.encode(version)
            database.execute("INSERT INTO versions VALUES (?, ?, ?)", row)
        return version

    def names(self) -> list[str]:
        """Return the names of all models, in order."""
        with self._database() as database:
            rows = database.execute("SELECT DISTINCT name FROM versions ORDER BY name")
            return [name for (name,) in rows]

    def versions(self, name: str) -> list[Version]:
        """Return the versions of a model, oldest first.

        Raises:
            UnknownModelError: There is no such model.
        """
        with self._database() as database:
            versions = _versions(database, name)
        if not versions:
            raise UnknownModelError(
                f"Model {name[:80]!r} was not found. Available models: "
                f"{', '.join(self.names()) or 'none'}. Add one with: vgd model add FILE --name "
                "NAME"
            )
        return versions

    def version(self, name: str, number: int = 0) -> Version:
        """Return a version; for 0 the one that gets most requests.

        Raises:
            UnknownModelError: There is none.
        """
        if not number:
            traffic = self.traffic(name)
            number = max(traffic, key=traffic.__getitem__)
        return _numbered(self.versions(name), number)

    def traffic(self, name: str) -> Traffic:
        """Return the versions in use: those that `use` has named, else the newest.

        Raises:
            UnknownModelError: There is no such model.
        """
        with self._database() as database:
            query = "SELECT version, share FROM traffic WHERE name = ? ORDER BY version"
            chosen = dict(database.execute(query, (name,)).fetchall())
        return chosen or {self.versions(name)[-1].version: 1.0}

    def use(self, name: str, weights: Mapping[int, float]) -> Traffic:
        """Divide the requests among versions; without any, the newest gets them from now on.

        Raises:
            FlowError: A version is not there, or the weights are wrong.
        """
        versions = self.versions(name)
        for number in weights:
            _numbered(versions, number)
        rows = [(name, *each) for each in shares(weights).items()] if weights else []
        with self._database() as database:
            database.execute("DELETE FROM traffic WHERE name = ?", (name,))
            database.executemany("INSERT INTO traffic VALUES (?, ?, ?)", rows)
        return self.traffic(name)

    def file(self, sha256: str) -> Path:
        """Return the path for a content hash; the file may not exist."""
        return self.folder / "files" / sha256

    def store(self, content: bytes) -> str:
        """Store content, replacing any possibly damaged copy; return its hash."""
        sha256 = hashlib.sha256(content).hexdigest()
        file = self.file(sha256)
        with self._writing():
            file.parent.mkdir(exist_ok=True)
            write_private(file, content)
        return sha256

    def read(self, version: Version) -> bytes:
        """Return the content of a version.

        Raises:
            FlowError: The file is missing or has been modified.
        """
        file = self.file(version.sha256)
        content = file.read_bytes() if file.is_file() else b""
        if hashlib.sha256(content).hexdigest() != version.sha256:
            raise FlowError(
                f"{file} (version {version.version} of {version.name}) is missing or has been "
                "modified. Add the original file again."
            )
        return content

    @contextlib.contextmanager
    def _writing(self) -> Iterator[None]:
        try:
            self.folder.mkdir(mode=0o700, parents=True, exist_ok=True)
            yield
        except (OSError, sqlite3.Error) as error:
            raise PlatformError(
                f"Cannot use the model registry in {self.folder}: {error}. Check that the folder "
                "is writable and that the disk has free space."
            ) from None

    @contextlib.contextmanager
    def _database(self) -> Iterator[sqlite3.Connection]:
        file = self.folder / "registry.sqlite"
        with self._writing(), opened(file, _SCHEMA, wait_s=30) as database:
            yield database


def _versions(database: sqlite3.Connection, name: str) -> list[Version]:
    rows = database.execute("SELECT record FROM versions WHERE name = ? ORDER BY version", (name,))
    return [msgspec.json.decode(record, type=Version) for (record,) in rows]


def _numbered(versions: list[Version], number: int) -> Version:
    if not 0 < number <= len(versions):
        raise UnknownModelError(
            f"The model {versions[0].name} has no version {number}; expected 1 to {len(versions)}."
        )
    return versions[number - 1]


def _numbers(metrics: Mapping[str, float]) -> dict[str, float]:
    numbers = {}
    for name, value in metrics.items():
        with contextlib.suppress(TypeError, ValueError):
            numbers[str(name)] = float(value)
        if not math.isfinite(numbers.get(str(name), math.nan)):
            raise FlowError(f"The metric {name} is {value!r}; expected a number, such as auc=0.91.")
    return numbers


def _user_name() -> str:
    try:
        return getpass.getuser()
    except (KeyError, OSError):  # a container whose user has no name
        return "unknown"
