"""Derives a flow's storage and network requirements from its document. No I/O."""

from __future__ import annotations

from dataclasses import dataclass

from vgd_kernel.features.deployments.gateway.route_table import serves_http
from vgd_kernel.model.distribution.partition_map import MAIN
from vgd_kernel.model.distribution.partitions import cut
from vgd_kernel.model.distribution.placement import Placement
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import has_type, installed

_READERS = (
    "embedding model", "evaluate", "file in", "load", "read table", "rerank", "retrieve",
    "send email", "tls-config", "watch",
)  # fmt: skip
"""These access files but store nothing. Any other type with file access is assumed to store."""


@dataclass(frozen=True, slots=True)
class Needs:
    """The properties of a flow that affect its pods.

    Attributes:
        stores_data: A node keeps data on disk, or a wire between its parts has a log.
        serves_http: Clients reach it through its Service.
        fills_every_pod: It has a main part, of which each pod runs a replica.
    """

    stores_data: bool = False
    serves_http: bool = False
    fills_every_pod: bool = True


def needs_of(flow: list[Entry]) -> Needs:
    """Return the needs of a flow that the server has accepted."""
    parts = cut(flow, Placement())
    return Needs(
        bool(parts.crossings) or any(map(_stores_data, flow)),
        any(map(serves_http, flow)),
        any(part.name == MAIN for part in parts.partitions),
    )


def _stores_data(entry: Entry) -> bool:
    if has_type(entry, "sql"):
        return entry.get("engine") != "server" and bool(entry.get("file"))
    cls = installed().get(entry["type"])
    has_files = cls is not None and "files" in cls.spec.reaches.split(", ")
    return has_type(entry, "table") or (has_files and not has_type(entry, *_READERS))
