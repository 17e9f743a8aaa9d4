"""The Jupyter server extension of VisualGridDev: REST and WebSocket under ``/vgd/api``."""

from typing import Any

from vgd_kernel.toolkit.python.garbage import without_collector


def _jupyter_server_extension_points() -> list[dict[str, Any]]:
    with without_collector():
        from vgd_server.app import VGDServerApp

    return [{"module": "vgd_server", "app": VGDServerApp}]
