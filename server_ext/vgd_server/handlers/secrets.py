"""Secrets of nodes: which there are, never their values.

They are kept here, for the runs of this user's notebooks, and where the deployments run.
"""

from __future__ import annotations

import asyncio
from typing import Any

from pydantic import Field

from vgd_kernel.app import secret_store
from vgd_kernel.features.audit.differences import Facts, Hidden
from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.model.registry import installed
from vgd_kernel.services.shared_files import is_shared, wait_until_shared
from vgd_server.access import allowed
from vgd_server.base import Body, VGDHandler
from vgd_server.watching import MOST_NAME, StoredWatch


class SecretsBody(Body):
    """Secrets by name; an empty text removes one, those that are not named stay."""

    values: dict[str, str] = Field(min_length=1)


class SecretsHandler(VGDHandler):
    """``/secrets``."""

    @allowed("secrets:read")
    async def get(self) -> None:
        """Return the names of the secrets of each node."""
        names = await asyncio.to_thread((await self.platform()).secrets.names)
        self.answer({"secrets": [{"node": id, "names": found} for id, found in names.items()]})


class NodeSecretsHandler(VGDHandler):
    """``/secrets/{id}``."""

    @allowed("secrets:change")
    async def put(self, id: str) -> None:
        """Keep secrets of a node."""
        await self._set(id, self.body(SecretsBody).values)

    @allowed("secrets:change")
    async def delete(self, id: str) -> None:
        """Forget all secrets of a node, say of one that is deleted."""
        await self._set(id, None)

    async def _set(self, id: str, values: dict[str, str] | None) -> None:
        own = secret_store(installed())
        if not is_shared(own.folder):  # one of several servers gets them from its leader
            await asyncio.to_thread(own.set, id, values)
        secrets = (await self.platform()).secrets
        await asyncio.to_thread(secrets.set, id, values)
        await asyncio.to_thread(wait_until_shared, secrets.folder)
        self.set_status(204)
        self.finish()


class SecretWatch(StoredWatch):
    """Describes changes of secrets for the audit log, without their values."""

    async def read(self, key: str) -> Facts | None:
        """Return the secrets of a node, hidden."""
        stored = await asyncio.to_thread((await self.handler.platform()).secrets.export)
        return {name: Hidden(value) for name, value in (stored or {}).get(key, {}).items()}

    async def change(self, after: Facts | None) -> dict[str, Any]:
        """Return the change under what a deployment calls the node, with the id."""
        change = await super().change(after)
        table = (await self.handler.platform()).store[DeploymentTable]
        name = await asyncio.to_thread(_name_of_node, table, self.key)
        return change | {"name": name[:MOST_NAME]}


def _name_of_node(table: DeploymentTable, id: str) -> str:
    for row in table.all():
        revision = table.revision(row.name, row.revision)
        for entry in revision.flow if revision else ():
            if entry["id"] == id and entry.get("name"):
                return f"{entry['name']} ({id})"
    return id


WATCHES = [("secret", SecretWatch)]
ROUTES = [("/secrets", SecretsHandler), ("/secrets/{id}", NodeSecretsHandler)]
