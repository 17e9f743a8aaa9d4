"""Describes changes of secrets for the audit log, without their values.

Each change is labeled with the name of the deployed node that the secret belongs to.
"""

import asyncio
from typing import Any

from vgd_kernel.features.audit.differences import Facts, Hidden
from vgd_kernel.features.audit.extension import MAX_NAME_LENGTH, StoredWatch
from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.services.secrets.intake import EXACT


class SecretWatch(StoredWatch):
    """Describes changes of secrets for the audit log, without their values."""

    async def read(self, key: str) -> Facts | None:
        """Return the secrets of a node, hidden."""
        stored = await asyncio.to_thread((await self.handler.platform()).secrets.export)
        return {k: Hidden(v) for k, v in (stored or {}).get(key, {}).items() if k != EXACT}

    async def change(self, after: Facts | None) -> dict[str, Any]:
        change = await super().change(after)
        table = (await self.handler.platform()).store[DeploymentTable]
        name = await asyncio.to_thread(_name_of_node, table, self.key)
        return change | {"name": name[:MAX_NAME_LENGTH]}


def _name_of_node(table: DeploymentTable, id: str) -> str:
    for row in table.all():
        revision = table.revision(row.name, row.revision)
        if not revision:
            continue
        for entry in revision.flow:
            if entry["id"] == id and entry.get("name"):
                return f"{entry['name']} ({id})"
    return id


WATCHES = [("secret", SecretWatch)]
