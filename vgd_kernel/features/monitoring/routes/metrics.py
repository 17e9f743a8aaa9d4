"""The ``/metrics`` endpoints, from which Prometheus scrapes all deployments and workers."""

import asyncio
import contextlib

import prometheus_client
from jupyter_server.auth.decorator import allow_unauthenticated
from jupyter_server.base.handlers import JupyterHandler
from tornado import web
from vgd_server.access import allowed, has_permission
from vgd_server.base import VGDHandler
from vgd_server.forwarding import ElsewhereError

from vgd_kernel.features.monitoring.collector import Collector
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.telemetry.snapshot import CONTENT_TYPE, expose


class MetricsHandler(VGDHandler):
    """``/metrics`` of the API; answered by the process that holds the deployments."""

    @allowed("deployments:read")
    async def get(self) -> None:
        platform = await self.platform()
        text = await asyncio.to_thread(expose, platform[Collector].latest.samples)
        self.finish(text, set_content_type=CONTENT_TYPE)


class ServerMetricsHandler(JupyterHandler):  # type: ignore[misc]  # jupyter_server has no types here
    """Replaces Jupyter's ``/metrics``, with the same access rules, and adds our metrics.

    Of several servers only the one that holds the deployments adds them, so none is scraped twice.
    """

    @allow_unauthenticated  # type: ignore[untyped-decorator]  # as above
    async def get(self) -> None:
        """Return the metrics that the user may see."""
        is_open = not self.settings["authenticate_prometheus"]
        if not is_open and not self.logged_in:
            raise web.HTTPError(403)
        self.set_header("Content-Type", CONTENT_TYPE)
        self.write(prometheus_client.generate_latest(prometheus_client.REGISTRY))
        with contextlib.suppress(ElsewhereError, PlatformError):
            if is_open or await has_permission(self, "deployments:read"):
                platform = await self.settings["vgd_platform"].get()
                self.write(await asyncio.to_thread(expose, platform[Collector].latest.samples))


ROUTES = [("/metrics", MetricsHandler)]
SERVER_ROUTES = [("/metrics", ServerMetricsHandler)]
