"""Runs a hub's scheduled backups in its service."""

import asyncio
import logging
import time
from typing import Any

from vgd_kernel.features.audit.log import AuditLog
from vgd_kernel.features.backup.command import BackupCommand
from vgd_kernel.features.backup.plans import read_plan, write_plan
from vgd_kernel.features.hub.spaces.hub_note import HubNote
from vgd_kernel.model.errors import VgdError
from vgd_kernel.settings import process_environment
from vgd_kernel.toolkit.units.sizes import size_text

logger = logging.getLogger("vgd_server.hub.chores")  # logging configurations name it


async def run(note: HubNote, audit: AuditLog) -> None:
    """Back up the hub if that is due."""
    folder = note.spaces
    plan = await asyncio.to_thread(read_plan, folder)
    if plan is None or (due_s := plan.due()) is None or time.time() < due_s:
        return
    change: dict[str, Any] = {"kind": "hub", "name": note.folder.name}
    try:
        summary = await BackupCommand(note.folder, process_environment()).make(plan.order)
    except VgdError as error:
        logger.error("The hub backup failed: %s", error)
        status, after = 500, {"error": str(error)}
    else:
        status, after = (
            200,
            {"archive": summary["archive"], "size": size_text(summary["bytes"])},
        )
        for number, warning in enumerate(summary["warnings"], 1):
            logger.warning("Hub backup: %s", warning)
            after[f"warning {number}"] = warning
    change |= {"action": "backed up", "after": after}
    audit.note("backup of the hub", status, who="vgd", change=change)
    if await asyncio.to_thread(read_plan, folder) == plan:
        await asyncio.to_thread(write_plan, folder, plan.model_copy(update={"since": time.time()}))
