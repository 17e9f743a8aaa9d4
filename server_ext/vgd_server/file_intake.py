"""Moves literal secrets out of every flow file that the server's contents manager saves.

That covers the flow tab, the text editor, uploads and the REST API. The secrets go to the store of
this user's notebooks, and to that of the deployments and jobs if it is another one.
"""

import asyncio
import base64
import binascii
import contextlib
import inspect
import json
import logging
from collections.abc import Callable
from functools import wraps
from pathlib import Path
from typing import Any

from tornado import web

from vgd_kernel.model.document.file_style import RoomText
from vgd_kernel.model.errors import PlatformError, VgdError
from vgd_kernel.model.flow import Entry, parse_entries
from vgd_kernel.model.registry import installed
from vgd_kernel.services.secrets.secret_store import SecretStore, flow_in
from vgd_kernel.services.server_discovery import ServerPlace
from vgd_kernel.system.tasks import TaskSet
from vgd_server.forwarding import API, ElsewhereError, target

LAST_CHUNK = -1
"""Number of the last part of a large upload in Jupyter's contents API."""

logger = logging.getLogger(__name__)


class FileIntake:
    """Wraps a contents manager's ``save`` to extract secrets. Use it only on the server's loop."""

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

    async def extract_secrets(self, entries: list[Entry], path: str) -> list[Entry]:
        """Return the entries of a file without literal secrets; see `SecretStore.extract`."""
        store = _secret_store()
        taken = await asyncio.to_thread(store.extract, entries, self._file(path))
        await self._propagate(taken if taken != entries else [])
        return taken

    async def extract_from_file(self, content: bytes, path: str) -> bytes:
        """Return a file's content, with literal secrets removed if it is a flow."""
        if not path.lower().endswith(".json"):
            return content
        taken, changed = await asyncio.to_thread(self._extract_from_file, content, path)
        await self._propagate(changed)
        return taken

    async def send(self, entries: list[Entry]) -> None:
        """Give the server that runs deployments and jobs the secrets of entries that it lacks."""
        if not entries:
            return
        settings = self._serverapp.web_app.settings
        if not (used := await asyncio.to_thread(_secret_store().used_by, entries)):
            return
        try:
            store = (await settings["vgd_platform"].get()).secrets
        except ElsewhereError as elsewhere:
            forwarder = settings["vgd_forwarder"]
            server = ServerPlace(elsewhere.place.url, elsewhere.place.token or self._hub_token)
            listing = await forwarder.read(server, target(server, f"/{API}secrets")) or {}
            for place in used.keys() - {each["node"] for each in listing.get("secrets", ())}:
                body = {"node": place, "type": "", "values": used[place]}
                if refusal := await forwarder.post(server, "editor/secrets.set", body):
                    raise PlatformError(f"{server.url} refused a secret: {refusal}") from None
        else:
            for place in used.keys() - await asyncio.to_thread(store.names):
                await asyncio.to_thread(store.set, place, used[place])

    async def send_for(self, body: bytes) -> None:
        """Send the secrets of the flow that a request deploys, schedules or shares."""
        with contextlib.suppress(ValueError, AttributeError, OSError, RecursionError, VgdError):
            fields = json.loads(body)  # the receiver reports a bad request or a missing secret
            if path := fields.get("name" if fields.get("kind") == "flow" else "target"):
                file = self._file("") / str(path)
                await self.send(flow_in(await asyncio.to_thread(file.read_bytes), file))
            else:
                await self.send(parse_entries(json.dumps(fields.get("flow"))))

    async def close(self) -> None:
        await self._tasks.close()

    def _file(self, path: str) -> Path:
        return Path(getattr(self._manager, "root_dir", ""), path.strip("/"))

    def _extract_from_file(self, content: bytes, path: str) -> tuple[bytes, list[Entry]]:
        """Return the new content, and its entries if it has changed."""
        file = self._file(path)
        if not flow_in(content, file):
            return content, []
        try:
            taken = _secret_store().extract_from_file(content, file)
        except VgdError as error:
            raise web.HTTPError(500, "Cannot store the secrets in %s: %s", path, error) from None
        return taken, [] if taken is content else flow_in(taken, file)

    def _saving(self, save: Callable[..., Any]) -> Callable[..., Any]:
        @wraps(save)
        async def saving(model: dict[str, Any], path: str = "") -> Any:
            if _is_last_chunk(model, path):
                saved = await save(model, path)
                model = await self._manager.get(path, type="file", format="base64")
            else:
                saved = None
            content = _content(model, path)
            if content is None or (taken := await self.extract_from_file(content, path)) is content:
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
                taken, changed = self._extract_from_file(content, path)
                if taken is not content:
                    self._tasks.spawn(self._propagate(changed))
                    return save(_with_content(model, taken), path)
            return saved or save(model, path)

        return saving

    async def _propagate(self, entries: list[Entry]) -> None:
        try:
            await self.send(entries)
        except VgdError as error:  # the file is saved; deploying it names what is missing
            logger.warning("Deployments and jobs did not receive a flow's secrets: %s", error)


def _secret_store() -> SecretStore:
    from vgd_kernel.app import secret_store  # loads the engine, which other files do not need

    return secret_store(installed())


def _is_last_chunk(model: dict[str, Any], path: str) -> bool:
    return model.get("chunk") == LAST_CHUNK and path.lower().endswith(".json")


def _content(model: dict[str, Any], path: str) -> bytes | None:
    """Return the content of a complete JSON file that is being saved, otherwise None."""
    text = model.get("content")
    if model.get("chunk") or not isinstance(text, str) or not path.lower().endswith(".json"):
        return None
    try:
        return base64.b64decode(text) if model.get("format") == "base64" else text.encode()
    except binascii.Error, ValueError:  # the manager refuses it
        return None


def _with_content(model: dict[str, Any], content: bytes) -> dict[str, Any]:
    """Return a contents model with new content, and pass that to its open document too."""
    if isinstance(text := model["content"], RoomText):
        text.rewritten = content.decode()
    return {**model, "format": "text", "content": content.decode()}
