"""Dask's dashboard of a scheduler in this process, loaded when somebody looks at it.

It needs bokeh (the extra ``dashboard``), a second to load and 20 MB; the scheduler's HTTP server
gets its pages then. That server listens on this machine alone and knows no users, so the Jupyter
server hands the pages on to who may see the workers.
"""

from __future__ import annotations

import asyncio
import logging
from importlib.util import find_spec
from typing import Any

from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.http import LOOPBACK

PAGE = "dashboard/status"
"""Where the Jupyter server has the first page, below its API."""


def has_bokeh() -> bool:
    """Tell whether there can be a dashboard; does not import anything."""
    return find_spec("bokeh") is not None


class Dashboard:
    """The pages of one scheduler."""

    def __init__(self, scheduler: Any) -> None:
        self._scheduler = scheduler
        self._lock = asyncio.Lock()
        self._open = False

    async def open(self) -> str:
        """Return the address below which the pages are, with a slash at its end.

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
        origin = f"{LOOPBACK}:{scheduler.http_server.port}"  # Dask's default are all web sites
        setting = "distributed.scheduler.dashboard.bokeh-application.allow_websocket_origin"
        with dask.config.set({setting: [origin]}):
            connect(scheduler.http_application, scheduler.http_server, scheduler, prefix="")


def _import_pages() -> Any:
    from distributed.dashboard.scheduler import connect

    logging.getLogger("bokeh").setLevel(logging.ERROR)  # it tells of each page that is opened
    return connect
