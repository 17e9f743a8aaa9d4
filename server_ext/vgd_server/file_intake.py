"""Moves literal secrets out of every flow file that the server's contents manager saves.

That covers the flow tab, the text editor, uploads and the REST API. The secrets go to the store of
this user's notebooks, and to that of the deployments and jobs if it is another one.
"""

from __future__ import annotations

import asyncio
import base64
import binascii
import inspect
import logging
from collections.abc import Callable
from functools import wraps
from pathlib import Path
from typing import Any

from tornado import web

from vgd_kernel.app import secret_store
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import installed
from vgd_kernel.services.secrets.secret_store import flow_in
from vgd_kernel.services.server_discovery import ServerPlace
from vgd_kernel.system.tasks import TaskSet
from vgd_server.forwarding import ElsewhereError

LAST_CHUNK = -1
"""Number of the last part of a large upload in Jupyter's contents API."""

logger = logging.getLogger(__name__)


class FileIntake:
    """Wraps ``save`` of one server's contents manager. All calls on its loop."""

    def __init__(self, serverapp: Any, hub_token: str) -> None:
        """Begin to intercept.

        Args:
            serverapp: The server (``jupyter_server.serverapp.ServerApp``).
            hub_token: Identifies the server's user to a hub's service; empty outside a hub.
        """
        self._serverapp = serverapp
        self._manager = manager = serverapp.contents_manager
        self._hub_token = hub_token
        self._tasks = TaskSet("secrets of flow files")
        wrap = self._saving if inspect.iscoroutinefunction(manager.save) else self._saving_blocking
        manager.save = wrap(manager.save)

    async def take_out(self, entries: list[Entry], path: str) -> list[Entry]:
        """Return the entries of a file without literal secrets; see `SecretStore.take_out`."""
        store = secret_store(installed())
        taken = await asyncio.to_thread(store.take_out, entries, self._file(path))
        await self._propagate(entries, taken)
        return taken

    async def take_out_of_file(self, content: bytes, path: str) -> bytes:
        """Return the content of any file; a flow's without literal secrets."""
        if not path.lower().endswith(".json"):
            return content
        taken, before, after = await asyncio.to_thread(self._take_out_of_file, content, path)
        await self._propagate(before, after)
        return taken

    async def close(self) -> None:
        """Stop copying secrets to the platform."""
        await self._tasks.close()

    def _file(self, path: str) -> Path:
        return Path(getattr(self._manager, "root_dir", ""), path.strip("/"))

    def _take_out_of_file(
        self, content: bytes, path: str
    ) -> tuple[bytes, list[Entry], list[Entry]]:
        """Return the new content, and the entries before and after if they differ."""
        file = self._file(path)
        try:
            taken = secret_store(installed()).take_out_of_file(content, file)
        except VgdError as error:
            raise web.HTTPError(500, "Cannot store the secrets in %s: %s", path, error) from None
        if taken is content:
            return content, [], []
        return taken, flow_in(content, file), flow_in(taken, file)

    def _saving(self, save: Callable[..., Any]) -> Callable[..., Any]:
        @wraps(save)
        async def saving(model: dict[str, Any], path: str = "") -> Any:
            if _is_last_chunk(model, path):
                saved = await save(model, path)
                model = await self._manager.get(path, type="file", format="base64")
            else:
                saved = None
            content = _content(model, path)
            if content is None or (taken := await self.take_out_of_file(content, path)) is content:
                return saved or await save(model, path)
            return await save(_with_content(model, taken), path)

        return saving

    def _saving_blocking(self, save: Callable[..., Any]) -> Callable[..., Any]:
        @wraps(save)
        def saving(model: dict[str, Any], path: str = "") -> Any:
            if _is_last_chunk(model, path):
                saved = save(model, path)
                model = self._manager.get(path, type="file", format="base64")
            else:
                saved = None
            if (content := _content(model, path)) is not None:
                taken, before, after = self._take_out_of_file(content, path)
                if taken is not content:
                    self._tasks.spawn(self._propagate(before, after))
                    return save(_with_content(model, taken), path)
            return saved or save(model, path)

        return saving

    async def _propagate(self, before: list[Entry], after: list[Entry]) -> None:
        """Copy the secrets that were moved to the server that runs deployments and jobs."""
        if before == after:
            return
        settings, own = self._serverapp.web_app.settings, secret_store(installed())
        named = await asyncio.to_thread(own.used_by, before)
        moved = await asyncio.to_thread(own.used_by, after)
        moved = {place: values for place, values in moved.items() if place not in named}
        try:
            try:
                store = (await settings["vgd_platform"].get()).secrets
            except ElsewhereError as elsewhere:
                server = ServerPlace(elsewhere.place.url, elsewhere.place.token or self._hub_token)
                for place, values in moved.items():
                    body = {"node": place, "type": "", "values": values}
                    post = settings["vgd_forwarder"].post(server, "editor/secrets.set", body)
                    if refusal := await post:
                        raise VgdError(refusal) from None
            else:
                for place, values in moved.items() if store.folder != own.folder else ():
                    await asyncio.to_thread(store.set, place, values)
        except VgdError as error:  # the file is saved; deploying it names what is missing
            logger.warning("Deployments and jobs did not receive a flow's secrets: %s", error)


def _is_last_chunk(model: dict[str, Any], path: str) -> bool:
    return model.get("chunk") == LAST_CHUNK and path.lower().endswith(".json")


def _content(model: dict[str, Any], path: str) -> bytes | None:
    """Return the content of a complete JSON file that is being saved, otherwise None."""
    text = model.get("content")
    if model.get("chunk") or not isinstance(text, str) or not path.lower().endswith(".json"):
        return None
    try:
        return base64.b64decode(text) if model.get("format") == "base64" else text.encode()
    except (binascii.Error, ValueError):  # the manager refuses it
        return None


def _with_content(model: dict[str, Any], content: bytes) -> dict[str, Any]:
    return {**model, "format": "text", "content": content.decode()}
