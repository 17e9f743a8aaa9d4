"""Sends a deployment's model files from the server to a worker before its flow starts.

Files are stored by hash, so a worker gets each one once and its own models are untouched. The
versions are recorded in the order's ``predict`` entries, so that a device can restart without its
server. A worker that shares the server's registry follows the registry instead,
unless that has a hold for the node; see `recorder`.
"""

from __future__ import annotations

import asyncio
import base64
import hashlib
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any

import msgspec

from vgd_kernel.features.serving.errors import UnknownModelError
from vgd_kernel.features.serving.records import RecordedModel
from vgd_kernel.features.serving.registry import Registry
from vgd_kernel.features.serving.versions import Digest, Traffic, Version
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import has_type

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.link import Link

CHUNK_BYTES = 256 * 1024
"""Small enough for a request's 30 s on a link of 128 kbit/s."""


class Shipment(msgspec.Struct, frozen=True, omit_defaults=True):
    """The versions of one model that a server has sent; a `Catalog`.

    Attributes:
        registry: The identity of the server's registry.
        hold: The key of the node's hold in that registry; empty for a revision without a record.
    """

    registry: str
    versions: list[Version]
    shares: list[tuple[int, float]]
    hold: str = ""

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


def shipment_of(
    registry: Registry, name: str, pinned: int, recorded: RecordedModel | None, hold: str
) -> Shipment | None:
    """Return what a node gets: the version that it names, else the recorded or active ones.

    Raises:
        FlowError: A version does not exist, or is not the one that was recorded.
    """
    if pinned:
        traffic, hold = {pinned: 1.0}, ""
    else:
        traffic = registry.traffic(name) if recorded is None else recorded.traffic
    versions = [registry.version(name, number) for number in traffic]
    for each in versions:
        if recorded and recorded.hashes.get(each.version, each.sha256) != each.sha256:
            raise FlowError(
                f"Version {each.version} of model {name} is not the file that was deployed, so the "
                "registry has been replaced. Restore it, or deploy again."
            )
    return Shipment(registry.identity(), versions, [*traffic.items()], hold) if traffic else None


def with_shipment(entry: Entry, shipment: Shipment | None) -> Entry:
    if shipment is None:
        return entry
    return {**entry, "shipped": msgspec.json.decode(msgspec.json.encode(shipment))}


def files_of(flow: Iterable[Entry]) -> set[str]:
    """Return the hashes of the files that were shipped for a flow."""
    files: set[str] = set()
    for entry in flow:
        if has_type(entry, "predict") and entry.get("shipped"):
            with suppress(msgspec.ValidationError):  # the node reports it
                files.update(
                    it.sha256 for it in msgspec.convert(entry["shipped"], Shipment).versions
                )
    return files


async def shares_registry(registry: Registry, worker: Link) -> bool:
    """Return whether a worker uses the server's registry."""
    try:
        theirs: str = await worker.request("model-registry")
    except VgdError:  # the next request fails too
        return False
    return theirs == await asyncio.to_thread(registry.identity)


async def send_files(registry: Registry, worker: Link, shipments: Iterable[Shipment]) -> None:
    """Send a worker the files that it does not have yet.

    Raises:
        VgdError: A file is damaged, or the worker is lost.
    """
    for shipment in shipments:
        for version in shipment.versions:
            await _send(registry, worker, version)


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


async def _send(registry: Registry, worker: Link, version: Version) -> None:
    file = {"sha256": version.sha256, "size_bytes": version.size_bytes}
    offset, content = await worker.request("model", **file), b""
    while offset < version.size_bytes:
        content = content or await asyncio.to_thread(registry.read, version)
        data = base64.b64encode(content[offset : offset + CHUNK_BYTES]).decode()
        offset = await worker.request("model", **file, offset=offset, data=data)
