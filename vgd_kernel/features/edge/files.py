"""The `EdgeFiles` service: opens outbox and cache files, and serializes their messages."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import NoReturn

import msgspec

from vgd_kernel.features.edge.cache import DiskCache
from vgd_kernel.features.edge.outbox import Outbox
from vgd_kernel.model.distribution.placement import MAX_REPLICAS
from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.message import Message
from vgd_kernel.services.parcels import PORTABLE, Packer, Unpacker, join

MOST_BYTES = 64 << 20
"""Maximum size of a stored message."""

ONE_REPLICA = ".one-replica"
"""Marker file in the outbox folder: a deployment was scaled down to a single replica."""


class LocalFiles:
    """Implements `edge.model.EdgeFiles`. Messages are stored in the format used on wires."""

    def __init__(self, folder: Path) -> None:
        """``folder`` holds the files that have no explicit path."""
        self._folder = folder

    def open_queue(self, run: str, node: str, path: str = "") -> Outbox:
        """Open a queue, and move in the messages of replicas that were removed."""
        queue = Outbox(self._path("outbox", run, node, path))
        try:
            for abandoned in () if path else self._abandoned(run, node):
                with closing(Outbox(abandoned)) as other:
                    while items := other.first(1000):
                        queue.put([(item.time_s, item.data) for item in items])
                        other.remove([item.number for item in items])
        except BaseException:
            queue.close()
            raise
        return queue

    def _abandoned(self, run: str, node: str) -> Iterator[Path]:
        """Yield the node's queues in other replicas of a main part, ``NAME`` or ``NAME#N``."""
        folder, name = self._folder / "outbox", run.partition("#")[0]
        if "/" in run or not (folder / ONE_REPLICA).exists():
            return
        stored = {path.name.removesuffix(".log") for path in folder.iterdir()}
        for replica in (name, *(f"{name}#{n}" for n in range(1, MAX_REPLICAS))):
            if replica != run and (path := self._path("outbox", replica, node, "")).name in stored:
                yield path

    def open_cache(
        self, run: str, node: str, path: str, *, count: int, size_bytes: int
    ) -> DiskCache:
        return DiskCache(self._path("cache", run, node, path), count=count, size_bytes=size_bytes)

    def _path(self, kind: str, run: str, node: str, path: str) -> Path:
        if path:
            return Path(path).expanduser()
        digest = hashlib.sha256(ascii((run, node)).encode()).hexdigest()[:12]
        readable = re.sub(r"[^A-Za-z0-9]+", "-", f"{run} {node}")[-60:].strip("-")
        return self._folder / kind / f"{readable}-{digest}.sqlite"

    def pack(self, msg: Message) -> bytes:
        try:
            parcel = Packer(_no_response, MOST_BYTES).pack(msg)
        except MessageError as error:
            path = error.property_path
            seen = f"{path} cannot be stored: {error.problem}" if path else error.problem or error
            raise MessageError(
                f"{seen}. Convert, split or delete it first. Supported values are {PORTABLE}, up "
                f"to {MOST_BYTES >> 20} MiB."
            ) from None
        return msgspec.msgpack.encode([join([parcel]), *parcel[1:]])

    def unpack(self, data: bytes) -> Message:
        body, *apart = msgspec.msgpack.decode(data)
        return Unpacker().unpack(body, apart, _no_response)[0]


def _no_response(*_: object) -> NoReturn:
    raise TypeError("an open HTTP request ends with its connection")
