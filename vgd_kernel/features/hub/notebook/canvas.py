"""Answers the notebook canvas's requests about JupyterHub spaces."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

from vgd_kernel.notebook.server import known_server

if TYPE_CHECKING:
    from vgd_kernel.notebook.canvas_backend import CanvasBackend


def attach(backend: CanvasBackend) -> None:
    def spaces() -> dict[str, Any]:
        """Return the ``space`` in use, the ``groups`` to deploy to, and what is ``refused``."""
        client = known_server()
        if client is None:
            return {}
        refused = {"deployments:change", "jobs:change"} - set(client.me()["permissions"])
        allowed = (each for each in client.spaces() if "deployments:change" in each["permissions"])
        groups = [each["name"] for each in allowed if each["name"].startswith("@")]
        space = backend.hosting.space if backend.hosting else ""
        return {"space": space, "groups": groups, "refused": sorted(refused)}

    backend.questions.add({"hosting.spaces": lambda: asyncio.to_thread(spaces)})
