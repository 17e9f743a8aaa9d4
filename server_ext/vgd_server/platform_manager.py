"""`PlatformManager`: starts a server's platform, or finds the process that already runs it."""

import asyncio
import contextlib
import logging
from collections.abc import Callable, Mapping
from datetime import UTC, datetime
from pathlib import Path
from typing import Any
from urllib.parse import quote

from vgd_kernel.app import Platform
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.services.server_discovery import ServerPlace, note_holder, place_of_holder
from vgd_kernel.services.store import StateInUseError
from vgd_kernel.settings import Settings, state_folder
from vgd_server.forwarding import ElsewhereError

ACTIVE_EVERY_S = 30.0
"""The interval for reporting activity to Jupyter. Idle timeouts are minutes at least."""

TRY_AGAIN_S = 2.0
"""The interval for checking whether the process that holds the state folder has exited."""

logger = logging.getLogger(__name__)


class PlatformManager:
    """Starts a server's platform on first use.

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

    async def _current(self) -> Platform:
        assert self._platform is not None
        return self._platform

    async def await_leader(self, until_s: float) -> None:
        """While several servers elect a leader, wait for it, at most until a monotonic time."""
        await self._open()

    @property
    def _is_open(self) -> bool:
        return self._platform is not None

    async def _open(self) -> None:
        if service := self._settings().rights.hub_service:
            user = quote(self._environment.get("JUPYTERHUB_USER", ""), safe="")
            raise ElsewhereError(ServerPlace(f"{service.rstrip('/')}/spaces/{user}/", ""))
        async with self._lock:
            if self._is_stopped:  # Jupyter still answers requests while its kernels shut down
                raise PlatformError("The server is stopping. Try again when it has restarted.")
            if not self._is_open:
                try:
                    await self._start()
                except StateInUseError:
                    self._wait_for_the_end()
                    holder = place_of_holder(self._folder)
                    if holder is None or holder.url == self._place.url:  # a stale record
                        raise
                    raise ElsewhereError(holder) from None

    async def begin(self) -> None:
        """Resume the stored deployments and jobs, unless another process has done so."""
        self._is_stopped = False
        self._activity_task = asyncio.get_running_loop().create_task(self._report_activity())
        try:
            await self._open()
        except ElsewhereError as elsewhere:
            logger.info("Deployments and jobs are managed by %s", elsewhere.place.url)
        except (FlowError, PlatformError) as error:
            logger.warning("VisualGridDev: %s", error)

    def has_work(self) -> bool:
        """Return whether this process has active deployments or jobs."""
        return self._platform is not None and self._platform.has_work()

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
        place = self._place
        environment = {"VGD_SERVER_URL": place.url, "VGD_SERVER_TOKEN": place.token}
        return Platform(
            self._settings(),
            self._root,
            notebook_environment={name: text for name, text in environment.items() if text},
            **parts,
        )

    async def _start(self) -> None:
        platform = self._make()
        note_holder(self._folder, self._place)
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
        """Start the platform as soon as the process that runs it has ended."""
        while not self._is_open:
            await asyncio.sleep(TRY_AGAIN_S)  # a file lock has to be polled
            with contextlib.suppress(ElsewhereError, PlatformError):
                await self._open()
        logger.info("This server has taken over the deployments and jobs of %s", self._folder)
