"""Sends a deployment's model files from the server to a worker before its flow starts.

Files are stored by hash, so a worker gets each one once and its own models are untouched. The
versions are recorded in the order's ``predict`` entries, so that a device can restart without its
server. A worker that shares the server's registry follows the registry instead.
"""

import asyncio
import base64
import hashlib
from collections.abc import Mapping
from typing import Any, Protocol

import msgspec

from vgd_kernel.features.serving.errors import UnknownModelError
from vgd_kernel.features.serving.registry import Registry
from vgd_kernel.features.serving.versions import Digest, Traffic, Version
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import has_type

CHUNK_BYTES = 256 * 1024
"""Small enough for a request's 30 s on a link of 128 kbit/s."""


class Worker(Protocol):
    """The part of a worker link that shipping uses."""

    async def request(self, op: str, **fields: Any) -> Any:
        """Ask the worker."""


class Shipment(msgspec.Struct, frozen=True):
    """The versions of one model that a server has sent; a `Catalog`."""

    registry: str
    versions: list[Version]
    shares: list[tuple[int, float]]

    def traffic(self, name: str) -> Traffic:
        """Return the versions that were in use."""
        return dict(self.shares)

    def version(self, name: str, number: int) -> Version:
        """Return a version that was sent."""
        for version in self.versions:
            if version.version == number:
                return version
        raise UnknownModelError(f"Version {number} of {name} was not sent to this worker.")


class _Chunk(msgspec.Struct):
    sha256: Digest
    size_bytes: int
    offset: int = 0
    data: bytes = b""  # comes as Base64


async def ship(registry: Registry, worker: Worker, flow: list[Entry]) -> list[Entry]:
    """Send a worker the models of a flow; return the flow that names them.

    A model that the server does not have is left to the worker's own registry.

    Raises:
        VgdError: A file is damaged, or the worker is lost.
    """
    entries = list(flow)
    for at, entry in enumerate(flow):
        if not has_type(entry, "predict") or entry.get("run_in") == "service" or entry.get("d"):
            continue
        if (shipment := await asyncio.to_thread(_shipment, registry, entry)) is not None:
            for version in shipment.versions:
                await _send(registry, worker, version)
            entries[at] = {**entry, "shipped": msgspec.json.decode(msgspec.json.encode(shipment))}
    return entries


def receive(registry: Registry, request: Mapping[str, Any]) -> int:
    """Store a chunk of a file on a worker; return the number of bytes received so far.

    Raises:
        FlowError: The complete file does not match its hash.
    """
    chunk = msgspec.convert(request, _Chunk)
    file = registry.file(chunk.sha256)
    if file.is_file():
        return chunk.size_bytes
    part = file.with_suffix(".part")
    file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    with part.open("ab") as opened:
        if opened.tell() == chunk.offset:  # otherwise the server resumes at the returned size
            opened.write(chunk.data)
        size_bytes = opened.tell()
    if size_bytes >= chunk.size_bytes:
        content = part.read_bytes()
        part.unlink()
        if hashlib.sha256(content).hexdigest() != chunk.sha256:
            raise FlowError("A model file was corrupted in transit. Restart the deployment.")
        registry.store(content)
    return size_bytes


def _shipment(registry: Registry, entry: Entry) -> Shipment | None:
    name, pinned = str(entry.get("model", "")).strip(), str(entry.get("version") or 0)
    if name not in registry.names() or not pinned.isdecimal():
        return None
    traffic = {int(pinned): 1.0} if int(pinned) else registry.traffic(name)
    versions = [registry.version(name, number) for number in traffic]
    return Shipment(registry.identity(), versions, list(traffic.items()))


async def _send(registry: Registry, worker: Worker, version: Version) -> None:
    file = {"sha256": version.sha256, "size_bytes": version.size_bytes}
    offset, content = await worker.request("model", **file), b""
    while offset < version.size_bytes:
        content = content or await asyncio.to_thread(registry.read, version)
        data = base64.b64encode(content[offset : offset + CHUNK_BYTES]).decode()
        offset = await worker.request("model", **file, offset=offset, data=data)
