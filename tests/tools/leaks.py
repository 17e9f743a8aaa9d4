"""Finds marker secrets in bytes, however they are packed or encoded."""

from __future__ import annotations

import base64
import binascii
import gzip
import io
import re
import sqlite3
import tarfile
import zipfile
import zlib
from collections.abc import Iterable, Iterator
from contextlib import closing, suppress
from pathlib import Path

PREFIX = "m4rk3r0"

_MOST_DEPTH = 5
_BASE64 = re.compile(rb"[A-Za-z0-9+/_-]{16,}(?:\r?\n[A-Za-z0-9+/]{4,})*")
_PACKED = re.compile(rb"\x78[\x01\x5e\x9c\xda]|\x1f\x8b\x08")
_LONG_BASE64 = 60


def marker(name: str) -> str:
    """Return a secret that no encoding of URLs, JSON or HTML changes, and that tells its origin."""
    return PREFIX + re.sub(r"\W", "_", name)


class Search:
    """Collects where markers, and some other secrets, occur.

    Attributes:
        found: For each place, the secrets in it.
    """

    def __init__(self, others: Iterable[str] = ()) -> None:
        self._secrets = re.compile("|".join([rf"{PREFIX}\w*", *map(re.escape, others)]).encode())
        self._encoded = [form for text in (PREFIX, *others) for form in _encodings(text.encode())]
        self._clean: set[bytes] = set()
        self.found: dict[str, set[str]] = {}

    def files(self, folder: Path) -> None:
        """Search every file below a folder; their places are relative to it."""
        for file in sorted(folder.rglob("*")):
            with suppress(FileNotFoundError):  # it was being replaced
                if file.is_file() and not file.is_symlink():
                    self.look(str(file.relative_to(folder)), file.read_bytes())

    def look(self, place: str, data: bytes, depth: int = 0) -> None:
        """Search bytes and all that is inside them; a member of an archive is ``PLACE!NAME``."""
        if data in self._clean or depth > _MOST_DEPTH:
            return
        count = sum(map(len, self.found.values()))
        if members := list(_members(data)):
            for name, content in members:
                self.look(f"{place}!{name}" if name else place, content, depth + 1)
            return
        hits = {match.decode() for match in self._secrets.findall(data)}
        hits |= {f"encoded as {form.decode()}" for form in self._encoded if form in data}
        if hits:
            self.found.setdefault(place, set()).update(hits)
        for content in _embedded(data):
            self.look(place, content, depth + 1)
        if place not in self.found and count == sum(map(len, self.found.values())):
            self._clean.add(data)


def _encodings(secret: bytes) -> Iterator[bytes]:
    """Yield a secret in hexadecimal, and in Base64 at each of its three alignments."""
    yield secret.hex().encode()
    for before in range(3):
        encoded = base64.b64encode(bytes(before) + secret)
        yield encoded[-(-before * 8 // 6) : (before + len(secret)) * 8 // 6]


def _members(data: bytes) -> Iterator[tuple[str, bytes]]:
    if data.startswith(b"\x1f\x8b"):
        with suppress(OSError, EOFError, zlib.error):
            yield "", gzip.decompress(data)
    elif data[257:262] == b"ustar":
        with tarfile.open(fileobj=io.BytesIO(data)) as tar:
            yield from ((each.name, tar.extractfile(each).read()) for each in tar if each.isfile())
    elif data.startswith(b"PK\x03\x04"):
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            yield from ((name, archive.read(name)) for name in archive.namelist())


def _embedded(data: bytes) -> Iterator[bytes]:
    """Yield the values of a database, compressed streams, and what long Base64 stands for."""
    if data.startswith(b"SQLite format 3\0"):
        yield from _blobs(data)
    view = memoryview(data)
    for match in _PACKED.finditer(data):
        with suppress(zlib.error):
            yield zlib.decompressobj(47).decompress(view[match.start() :][: 1 << 20])
    for text in _BASE64.findall(data):
        if len(text) >= _LONG_BASE64:
            with suppress(binascii.Error):
                yield base64.urlsafe_b64decode(text + b"==")


def _blobs(data: bytes) -> Iterator[bytes]:
    """Yield whole values, which the file splits over pages. The log is searched as plain bytes."""
    with closing(sqlite3.connect(":memory:")) as database, suppress(sqlite3.DatabaseError):
        database.text_factory = bytes
        database.deserialize(data[:18] + b"\1\1" + data[20:])  # as a file without a log
        tables = database.execute("SELECT name FROM sqlite_master WHERE type = 'table'").fetchall()
        for (table,) in tables:
            for row in database.execute(f'SELECT * FROM "{table.decode()}"'):
                yield from (value for value in row if isinstance(value, bytes) and len(value) > 99)


__all__ = ("PREFIX", "Search", "marker")
