"""The embedded scheduler's Dask dashboard, loaded on first use.

It needs bokeh (the ``dashboard`` extra), a second to load, and 20 MB. Its pages are added to the
scheduler's HTTP server, which has no login and admits only certain local accounts, so the Jupyter
server proxies them for users who may see the workers.
"""

import asyncio
import logging
from importlib.util import find_spec
from typing import Any

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.http import LOOPBACK

PAGE = "dashboard/status"
"""The path of the first page, relative to the Jupyter server's API."""


def has_bokeh() -> bool:
    """Return whether bokeh is installed, without importing it."""
    return find_spec("bokeh") is not None


class Dashboard:
    """The dashboard of a `distributed.Scheduler` that was started without one."""

    def __init__(self, scheduler: Any) -> None:
        self._scheduler = scheduler
        self._lock = asyncio.Lock()
        self._open = False

    async def open(self) -> str:
        """Return the dashboard's base URL, with a trailing slash.

        Raises:
            PlatformError: bokeh is missing, or too old for Dask.
        """
        async with self._lock:
            if not self._open:
                await self._load()
                self._open = True
        return f"http://{LOOPBACK}:{self._scheduler.http_server.port}/"

    async def _load(self) -> None:
        import dask.config

        try:
            connect = await asyncio.to_thread(_import_pages)
        except ImportError as error:
            raise PlatformError(
                f"Cannot show the Dask dashboard: {error}. It needs bokeh on the scheduler's "
                "machine. Run: pip install 'visualgriddev[dashboard]'"
            ) from None
        scheduler = self._scheduler
        origin = f"{LOOPBACK}:{scheduler.http_server.port}"  # Dask allows all origins by default
        setting = "distributed.scheduler.dashboard.bokeh-application.allow_websocket_origin"
        with dask.config.set({setting: [origin]}):
            connect(scheduler.http_application, scheduler.http_server, scheduler, prefix="")


def _import_pages() -> Any:
    from distributed.dashboard.scheduler import connect

    logging.getLogger("bokeh").setLevel(logging.ERROR)  # it logs every page view
    return connect
