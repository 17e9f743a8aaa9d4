"""The registry of models: files by their content hash, and versions in SQLite beside them."""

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
CREATE TABLE IF NOT EXISTS removed (name TEXT, version INTEGER, PRIMARY KEY (name, version));
CREATE TABLE IF NOT EXISTS choices (name TEXT PRIMARY KEY, chosen_s REAL NOT NULL);
CREATE TABLE IF NOT EXISTS holds (key TEXT PRIMARY KEY, server TEXT, traffic BLOB NOT NULL);
CREATE TABLE IF NOT EXISTS usage (
    server TEXT, deployment TEXT, note BLOB NOT NULL, PRIMARY KEY (server, deployment)
);
CREATE TABLE IF NOT EXISTS claims (
    owner TEXT, replica TEXT, sha256 TEXT, PRIMARY KEY (owner, replica, sha256)
);
"""
"""A removed version keeps its row, so that no release uses its number again."""

_PRESENT = "SELECT record FROM versions WHERE (name, version) NOT IN (SELECT * FROM removed)"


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
            query = "SELECT count(*) FROM versions WHERE name = ?"
            (count,) = database.execute(query, (name,)).fetchone()
            if not self.file(sha256).is_file():  # it was deleted as unused just now
                self.store(content)
            version = Version(
                name, count + 1, sha256, len(content), recipe, signature,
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
        return self.numbered(name, number)

    def numbered(self, name: str, number: int) -> Version:
        """Return the version with a number.

        Raises:
            UnknownModelError: There is none.
        """
        versions = {each.version: each for each in self.versions(name)}
        if number in versions:
            return versions[number]
        expected = f"1 to {len(versions)}"
        if max(versions) != len(versions):
            expected = " or ".join(map(str, versions))
        with self._database() as database:
            query = "SELECT 1 FROM removed WHERE name = ? AND version = ?"
            was_removed = database.execute(query, (name, str(number))).fetchone()
        cause = ", because it was removed" if was_removed else ""
        raise UnknownModelError(
            f"The model {name} has no version {number}{cause}; expected {expected}."
        )

    def has(self, name: str, hashes: Mapping[int, str]) -> bool:
        """Return whether some versions of a model exist, each with the given content."""
        with self._database() as database:
            present = {each.version: each.sha256 for each in _versions(database, name)}
        return hashes.items() <= present.items()

    def remove(self, version: Version) -> None:
        """Remove a version, and its file unless something else needs that."""
        with self._database() as database:
            row = version.name, version.version
            database.execute("INSERT OR IGNORE INTO removed VALUES (?, ?)", row)
            self._delete_unused(database, {version.sha256})

    def traffic(self, name: str) -> Traffic:
        """Return the versions in use: those that `use` has named, else the newest.

        Raises:
            UnknownModelError: There is no such model.
        """
        return self.chosen(name) or {self.versions(name)[-1].version: 1.0}

    def chosen(self, name: str) -> Traffic:
        """Return the versions that `use` has named, if any."""
        with self._database() as database:
            query = "SELECT version, share FROM traffic WHERE name = ? ORDER BY version"
            return dict(database.execute(query, (name,)).fetchall())

    def choice_times(self) -> dict[str, float]:
        """Return when `use` was last called, by model; it grows even if the clock goes back."""
        with self._database() as database:
            return dict(database.execute("SELECT name, chosen_s FROM choices").fetchall())

    def use(self, name: str, weights: Mapping[int, float]) -> Traffic:
        """Divide the requests among versions; without any, the newest gets them from now on.

        Raises:
            FlowError: A version is not there, or the weights are wrong.
        """
        self.versions(name)
        for number in weights:
            self.numbered(name, number)
        rows = [(name, *each) for each in shares(weights).items()] if weights else []
        with self._database() as database:
            database.execute("DELETE FROM traffic WHERE name = ?", (name,))
            database.executemany("INSERT INTO traffic VALUES (?, ?, ?)", rows)
            database.execute(
                "INSERT INTO choices VALUES (?, ?) ON CONFLICT (name) DO UPDATE SET "
                "chosen_s = max(excluded.chosen_s, chosen_s + 0.001)",
                (name, time.time()),
            )
        return self.traffic(name)

    def publish(
        self, server: str, notes: Mapping[str, bytes], holds: Mapping[str, Traffic]
    ) -> None:
        """Replace a server's `usage` notes, by deployment, and its holds, by key."""
        with self._database() as database:
            database.execute("DELETE FROM usage WHERE server = ?", (server,))
            database.execute("DELETE FROM holds WHERE server = ?", (server,))
            for name, note in notes.items():
                database.execute("INSERT INTO usage VALUES (?, ?, ?)", (server, name, note))
            for key, traffic in holds.items():
                row = key, server, msgspec.json.encode(traffic)
                database.execute("INSERT INTO holds VALUES (?, ?, ?)", row)

    def usage_notes(self) -> list[tuple[str, bytes]]:
        """Return the notes of all servers, each with its server's state folder."""
        with self._database() as database:
            return database.execute("SELECT server, note FROM usage").fetchall()

    def held(self, key: str) -> Traffic:
        """Return the versions that a server holds for a node; empty without a hold."""
        with self._database() as database:
            row = database.execute("SELECT traffic FROM holds WHERE key = ?", (key,)).fetchone()
        return msgspec.json.decode(row[0], type=Traffic) if row else {}

    def claims(self, owner: str) -> set[tuple[str, str]]:
        """Return the shipped files that a worker needs, as (replica, hash)."""
        with self._database() as database:
            query = "SELECT replica, sha256 FROM claims WHERE owner = ?"
            return set(database.execute(query, (owner,)))

    def claim(self, owner: str, claims: set[tuple[str, str]]) -> None:
        """Replace a worker's claims, and delete the files that only it needed."""
        before = {sha256 for _, sha256 in self.claims(owner)}
        with self._database() as database:
            database.execute("DELETE FROM claims WHERE owner = ?", (owner,))
            rows = [(owner, *each) for each in claims]
            database.executemany("INSERT INTO claims VALUES (?, ?, ?)", rows)
            self._delete_unused(database, before)

    def _delete_unused(self, database: sqlite3.Connection, hashes: set[str]) -> None:
        """Delete those of some files that nothing needs; the caller holds the write lock."""
        needed = {sha256 for (sha256,) in database.execute("SELECT sha256 FROM claims")}
        for (record,) in database.execute(_PRESENT):
            needed.add(msgspec.json.decode(record, type=Version).sha256)
        for sha256 in hashes - needed:
            self.file(sha256).unlink(missing_ok=True)
            self.file(sha256).with_suffix(".part").unlink(missing_ok=True)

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
    rows = database.execute(f"{_PRESENT} AND name = ? ORDER BY version", (name,))
    return [msgspec.json.decode(record, type=Version) for (record,) in rows]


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
    except KeyError, OSError:  # a container whose user has no name
        return "unknown"
