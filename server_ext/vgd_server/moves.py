"""Updates references when the server's contents manager renames or moves a file.

The manager emits an event for each move. This server then updates the notebook nodes in its flow
files, and reports the move to the platform: in this process, or by ``POST /moves`` to the server
that holds the state or to a hub's service, which also moves the shares.

Listeners on Jupyter's event logger are not awaited, and adding one causes a schema validation for
every entry of a folder listing. So the manager's ``emit`` is wrapped instead, and its ``update``
and ``delete`` return only after their event is handled. Once a client has the response to a rename,
all servers reflect it. Undelivered reports are retried in order while this server runs.
"""

import asyncio
import contextlib
import inspect
import logging
import os
from collections import deque
from collections.abc import Awaitable, Callable
from functools import wraps
from pathlib import Path
from typing import Any

from jupyter_server.services.contents.filemanager import FileContentsManager

from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.moves import Move
from vgd_kernel.services.revisions import RevisionStore
from vgd_kernel.services.server_discovery import ServerPlace
from vgd_kernel.settings import Settings, revisions_file
from vgd_kernel.system.tasks import cancel_and_wait, wait_for_event
from vgd_server.flow_files import flows_on_disk
from vgd_server.forwarding import ElsewhereError
from vgd_server.hooks import hooks

RETRY_S = 5.0
"""The delay before a report is sent again."""

WAIT_S = 20.0
"""Longest time that a request waits for a report; a hub may have to start the space first."""

Change = Callable[..., Awaitable[Any]]
"""A method of an asynchronous contents manager."""

logger = logging.getLogger(__name__)


def locate(root: Path, path: str) -> Path:
    """Return an absolute path for a `Move`, with symlinks resolved in its parent folders only."""
    place = Path(os.path.normpath(root / path))
    return Path(os.path.realpath(place.parent), place.name)


class MoveFollower:
    """Handles one server's rename and delete events. Use it only on the server's loop."""

    def __init__(self, serverapp: Any, hub_token: str) -> None:
        """Subscribe to the events of a server's contents manager, if its files are on a disk.

        Args:
            serverapp: The server (``jupyter_server.serverapp.ServerApp``).
            hub_token: Identifies the server's user to a hub's service; empty outside a hub.
        """
        self._serverapp = serverapp
        self._manager = manager = serverapp.contents_manager
        self._hub_token = hub_token
        self._renaming = asyncio.Lock()
        self._unwritten = deque[Move]()
        self._unreported = deque[tuple[Path, Path | None]]()
        self._attempted = asyncio.Event()
        self._attempted.set()
        self._retry_now = asyncio.Event()
        self._task: asyncio.Task[None] | None = None
        if isinstance(manager, FileContentsManager):
            manager.emit = self._observed(manager.emit)
            # a synchronous manager cannot wait; there, requests to this server's API do
            if inspect.iscoroutinefunction(manager.update):
                manager.update = self._then_settle(self._one_at_a_time(manager.update))
            if inspect.iscoroutinefunction(manager.delete):
                manager.delete = self._then_settle(manager.delete)

    async def settled(self) -> None:
        """Wait until the moves so far are reported, or another attempt at that has failed."""
        if self._unreported:
            self._start()
            self._attempted.clear()
            self._retry_now.set()
            await wait_for_event(self._attempted, WAIT_S)

    async def close(self) -> None:
        """Make a last attempt, and log what could not be reported."""
        await self.settled()
        await cancel_and_wait(self._task)
        for old, new in self._unreported:
            _log_failure(old, new, "the server stopped before it could be reported")

    @property
    def _root(self) -> Path:
        return Path(os.path.realpath(self._manager.root_dir))

    def _one_at_a_time(self, update: Change) -> Change:
        """Serialize JupyterLab's concurrent renames, and update the flow files after each."""

        @wraps(update)
        async def updating(*arguments: Any, **named: Any) -> Any:
            async with self._renaming:
                # with the time from before our edit, so that an open document loads the edit
                model = await update(*arguments, **named)
                await self._update_flow_files()
            return model

        return updating

    def _then_settle(self, change: Change) -> Change:
        @wraps(change)
        async def changing(*arguments: Any, **named: Any) -> Any:
            result = await change(*arguments, **named)
            await self.settled()
            return result

        return changing

    def _observed(self, emit: Callable[[dict[str, Any]], None]) -> Callable[..., None]:
        def emitting(data: dict[str, Any]) -> None:
            self._on_event(data)
            emit(data)

        return emitting

    def _on_event(self, data: dict[str, Any]) -> None:
        if data.get("action") == "rename":
            old, new = (locate(self._root, data[key].strip("/")) for key in ("source_path", "path"))
            if old != new:
                self._index_folder(data["source_path"], new)
                self._unwritten.append(Move(old, new))
                self._run_hooks(old, new)
                self._queue(old, new)
        elif data.get("action") == "delete":
            old = locate(self._root, data["path"].strip("/"))
            self._run_hooks(old, None)
            if self._hub_token:  # only shares have to know
                self._queue(old, None)

    def _run_hooks(self, old: Path, new: Path | None) -> None:
        for hook in hooks("after_move"):
            try:
                hook(self._serverapp.web_app.settings["vgd_settings"](), old, new)
            except Exception:  # boundary: the change itself has succeeded
                logger.exception("Could not update references to %s.", old)

    def _index_folder(self, old_path: str, new: Path) -> None:
        """Make the open documents of a renamed folder follow it, under real-time collaboration.

        They are saved by file ID. Jupyter's default ID manager moves the IDs in a folder only if
        the folder has one itself; otherwise every later edit of these documents is lost.
        """
        file_ids = self._serverapp.web_app.settings.get("file_id_manager")
        if file_ids is not None and new.is_dir():
            try:
                file_ids.index(old_path)
            except Exception:  # boundary: the rename itself has succeeded
                logger.exception("Close and reopen the documents in %s to save them.", new)

    def _queue(self, old: Path, new: Path | None) -> None:
        self._unreported.append((old, new))
        with contextlib.suppress(RuntimeError):  # in a thread: the next request starts the work
            self._start()

    def _start(self) -> None:
        if self._task is None:
            self._task = asyncio.get_running_loop().create_task(self._work())

    async def _work(self) -> None:
        is_failing = False
        try:
            while self._unreported:
                self._retry_now.clear()
                async with self._renaming:
                    await self._update_flow_files()
                old, new = self._unreported[0]
                try:
                    await self._report(old, new)
                except VgdError as error:
                    if not is_failing:
                        logger.warning("The move of %s will be reported again: %s", old, error)
                    is_failing = True
                    self._attempted.set()
                    await wait_for_event(self._retry_now, RETRY_S)
                    continue
                except Exception:  # boundary: later moves are still followed
                    logger.exception("Could not update references after the move of %s.", old)
                self._unreported.popleft()
        finally:
            self._task = None
            self._attempted.set()

    async def _update_flow_files(self) -> None:
        while self._unwritten:
            move = self._unwritten.popleft()
            try:
                await asyncio.to_thread(self._retarget, move)
            except Exception:  # boundary: the rename itself has succeeded
                logger.exception("Updating notebook nodes after the move of %s failed.", move.old)

    def _retarget(self, move: Move) -> None:
        from vgd_kernel.services.moves.notebook_nodes import retarget_files

        root = self._root
        if move.old.suffix == ".ipynb" or move.new.is_dir():
            flows, skipped = flows_on_disk(self._manager)
            if skipped:
                logger.warning(
                    "%s has too many folders to search them all for notebook nodes that refer to "
                    "%s.",
                    root, move.old,
                )  # fmt: skip
            retarget_files([root / flow["path"] for flow in flows], move, root)
        elif move.new.suffix == ".json" and not move.new.is_symlink():
            retarget_files([move.new], move, root)

    async def _report(self, old: Path, new: Path | None) -> None:
        settings = self._serverapp.web_app.settings
        if settings["vgd_platform"].is_deferred:  # no job or deployment can refer to the file
            if new is not None:
                await asyncio.to_thread(_move_revisions, settings["vgd_settings"](), old, new)
            return
        try:
            platform = await settings["vgd_platform"].get()
        except ElsewhereError as elsewhere:
            place = ServerPlace(elsewhere.place.url, elsewhere.place.token or self._hub_token)
            body = {"path": str(old), "to": new and str(new)}
            if refusal := await settings["vgd_forwarder"].post(place, "moves", body):
                _log_failure(old, new, f"{place.url} rejected it: {refusal}")
        else:
            if new is not None:
                await platform.follow_move(Move(old, new))


def _move_revisions(settings: Settings, old: Path, new: Path) -> None:
    with contextlib.closing(RevisionStore(revisions_file(settings))) as revisions:
        revisions.follow_move(old, new)


def _log_failure(old: Path, new: Path | None, reason: str) -> None:
    logger.warning(
        "Jobs, deployments and shares that refer to %s were not updated after its %s (%s). Update "
        "them manually.",
        old, f"move to {new}" if new else "deletion", reason,
    )  # fmt: skip
