"""`PlatformManager`: starts a server's platform, or finds the process that already runs it."""

from __future__ import annotations

import asyncio
import contextlib
import logging
from collections.abc import Callable, Mapping
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.services.server_discovery import ServerPlace, note_holder, place_of_holder
from vgd_kernel.services.states.relocation import settle
from vgd_kernel.services.store import StateInUseError, Store
from vgd_kernel.settings import Settings, identity_folder, revisions_file, state_folder
from vgd_kernel.toolkit.python.garbage import without_collector
from vgd_server.forwarding import ElsewhereError

if TYPE_CHECKING:
    from vgd_kernel.app import Platform

ACTIVE_EVERY_S = 30.0
"""The interval for reporting activity to Jupyter. Idle timeouts are minutes at least."""

TRY_AGAIN_S = 2.0
"""The interval for checking whether the process that holds the state folder has exited."""

logger = logging.getLogger(__name__)


class PlatformManager:
    """Holds a server's state folder, and starts its platform when there is work for it.

    Many Jupyter servers never see a job or a deployment. While nothing is stored or configured, the
    platform is *deferred*: it is not even imported until a request needs it.

    If another process holds the state folder, requests go there. When it exits, this one takes
    over, so that deployments and jobs keep running. A feature's ``extension`` part may subclass it.
    """

    def __init__(
        self, serverapp: Any, environment: Mapping[str, str], settings: Callable[[], Settings]
    ) -> None:
        """``settings`` returns the server's settings, and may raise `PlatformError` each time."""
        self._serverapp = serverapp
        self._environment = environment
        self._settings = settings
        self._lock = asyncio.Lock()
        self._platform: Platform | None = None
        self._unused_store: Store | None = None
        self._is_stopped = False
        self._waiting: asyncio.Task[None] | None = None
        self._activity_task: asyncio.Task[None] | None = None

    async def get(self) -> Platform:
        """Return the running platform.

        Raises:
            ElsewhereError: Another process runs it.
            PlatformError: It cannot be started; a later call tries again.
        """
        await self._open()
        return await self._current()

    @property
    def is_deferred(self) -> bool:
        """Whether this server holds an empty state folder, and has not started its platform."""
        return self._unused_store is not None

    async def _current(self) -> Platform:
        assert self._platform is not None
        return self._platform

    async def await_leader(self, until_s: float) -> None:
        """While several servers elect a leader, wait for it, at most until a monotonic time."""
        await self._open()

    @property
    def _is_open(self) -> bool:
        return self._platform is not None

    async def _open(self, *, may_defer: bool = False) -> None:
        if service := self._settings().rights.hub_service:
            user = quote(self._environment.get("JUPYTERHUB_USER", ""), safe="")
            raise ElsewhereError(ServerPlace(f"{service.rstrip('/')}/spaces/{user}/", ""))
        async with self._lock:
            if self._is_stopped:  # Jupyter still answers requests while its kernels shut down
                raise PlatformError("The server is stopping. Try again when it has restarted.")
            if not self._is_open:
                try:
                    await self._start(may_defer=may_defer)
                except StateInUseError:
                    self._wait_for_the_end()
                    holder = place_of_holder(self._folder)
                    if holder is None or holder.url == self._place.url:  # a stale record
                        raise
                    raise ElsewhereError(holder) from None

    async def begin(self, *, may_defer: bool = False) -> None:
        """Resume the stored deployments and jobs, unless another process has done so."""
        self._is_stopped = False
        self._activity_task = asyncio.get_running_loop().create_task(self._report_activity())
        try:
            await self._open(may_defer=may_defer)
        except ElsewhereError as elsewhere:
            logger.info("Deployments and jobs are managed by %s", elsewhere.place.url)
        except (FlowError, PlatformError) as error:
            logger.warning("VisualGridDev: %s", error)

    def has_work(self) -> bool:
        """Return whether this process has active deployments or jobs."""
        return self._platform is not None and self._platform.has_work()

    async def drain(self) -> None:
        """Let the running jobs of this process finish before it stops."""
        if self._platform is not None:
            await self._platform.drain()

    def note_activity(self) -> None:
        if self.has_work():
            times = self._serverapp.web_app.settings["last_activity_times"]
            times["vgd"] = datetime.now(UTC)

    async def _report_activity(self) -> None:
        """Keep Jupyter or a hub from culling the server as idle while there is work."""
        while True:
            await asyncio.to_thread(self.note_activity)
            await asyncio.sleep(ACTIVE_EVERY_S)

    async def stop(self) -> None:
        """Stop the platform; harmless when it was never started."""
        for task in filter(None, self._tasks()):
            task.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await task
        async with self._lock:
            self._is_stopped = True
            await self._close()

    def _tasks(self) -> list[asyncio.Task[None] | None]:
        return [self._waiting, self._activity_task]

    async def _close(self) -> None:
        store, self._unused_store = self._unused_store, None
        if store is not None:
            note_holder(self._folder, None)
            store.close()
        platform, self._platform = self._platform, None
        if platform is not None:
            note_holder(self._folder, None)
            await platform.stop()

    @property
    def _root(self) -> Path:
        return Path(self._serverapp.root_dir).expanduser().resolve()

    @property
    def _folder(self) -> Path:
        return state_folder(self._settings(), self._root)

    @property
    def _place(self) -> ServerPlace:
        # This is also the token of a JupyterHub's single-user server.
        return ServerPlace(
            self._serverapp.connection_url, self._serverapp.identity_provider.token or ""
        )

    def _make(self, **parts: Any) -> Platform:
        with without_collector():
            from vgd_kernel.app import Platform

        place = self._place
        environment = {"VGD_SERVER_URL": place.url, "VGD_SERVER_TOKEN": place.token}
        return Platform(
            self._settings(),
            self._root,
            notebook_environment={name: text for name, text in environment.items() if text},
            **parts,
        )

    def _hold_state(self) -> Store:
        """Open the state folder, and direct the folder's other servers to this one."""
        settle(self._folder, self._root, revisions_file(self._settings()))
        store = Store(self._folder)
        note_holder(self._folder, self._place)
        return store

    def _is_configured(self) -> bool:
        """Return whether the platform may have work although its store is empty.

        Any setting outside ``[store]`` counts, because features act on theirs when they start: they
        accept workers, evaluate alert rules or export metrics.
        """
        settings = self._settings()
        return bool(settings.model_fields_set - {"store"}) or identity_folder(settings).exists()

    async def _start(self, *, may_defer: bool) -> None:
        store = self._unused_store or self._hold_state()
        if may_defer and not self._is_configured() and store.is_empty():
            self._unused_store = store
            return
        self._unused_store = None
        try:
            platform = self._make(store=store)
        except BaseException:
            note_holder(self._folder, None)
            store.close()
            raise
        try:
            self._platform = await platform.start()
        except BaseException:
            note_holder(self._folder, None)
            await platform.stop()
            raise

    def _wait_for_the_end(self) -> None:
        if self._waiting is None:
            self._waiting = asyncio.get_running_loop().create_task(self._take_over())

    async def _take_over(self) -> None:
        """Take the state folder as soon as the process that holds it has ended."""
        while not (self._is_open or self.is_deferred):
            await asyncio.sleep(TRY_AGAIN_S)  # a file lock has to be polled
            with contextlib.suppress(ElsewhereError, PlatformError):
                await self._open(may_defer=True)
        logger.info("This server has taken over the deployments and jobs of %s", self._folder)
