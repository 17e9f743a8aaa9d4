"""The service `EdgeFiles`: where the files of outboxes and caches lie, and what is in them."""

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
"""Largest message that is stored."""

ONE_REPLICA = ".one-replica"
"""A file among the outboxes: other replicas have run here, but only one does from now on."""


class LocalFiles:
    """Implements `edge.model.EdgeFiles`; messages are stored as wires carry them."""

    def __init__(self, folder: Path) -> None:
        """Keep files without a path of their own in a folder."""
        self._folder = folder

    def open_queue(self, run: str, node: str, path: str = "") -> Outbox:
        """Open a queue, with the messages of replicas that will not return."""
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
        """Open a cache."""
        return DiskCache(self._path("cache", run, node, path), count=count, size_bytes=size_bytes)

    def _path(self, kind: str, run: str, node: str, path: str) -> Path:
        if path:
            return Path(path).expanduser()
        digest = hashlib.sha256(ascii((run, node)).encode()).hexdigest()[:12]
        readable = re.sub(r"[^A-Za-z0-9]+", "-", f"{run} {node}")[-60:].strip("-")
        return self._folder / kind / f"{readable}-{digest}.sqlite"

    def pack(self, msg: Message) -> bytes:
        """Return a message as bytes."""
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
        """Return the message that was packed."""
        body, *apart = msgspec.msgpack.decode(data)
        return Unpacker().unpack(body, apart, _no_response)[0]


def _no_response(*_: object) -> NoReturn:
    raise TypeError("an open HTTP request ends with its connection")
