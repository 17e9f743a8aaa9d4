"""A worker's tables on the mesh."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.edge.tables.syncing import TOPIC, Syncing, answer
from vgd_kernel.features.edge.tables.table_file import TableFile

if TYPE_CHECKING:
    from vgd_kernel.services.mesh.node import Mesh


def share_tables(tables: TableFile, mesh: Mesh) -> Syncing:
    """Answer other workers from now on; return what asks them while it runs."""

    async def reply(_: object, asked: Any) -> Any:
        return await asyncio.to_thread(answer, tables, asked)

    mesh.handle(TOPIC, reply, roles=["worker"])
    return Syncing(
        tables,
        lambda: [member.name for member in mesh.members("worker")],
        lambda peer, asked: mesh.request(peer, TOPIC, asked),
    )


__all__ = ("share_tables",)
