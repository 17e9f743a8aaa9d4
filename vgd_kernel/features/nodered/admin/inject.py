"""``/inject/:id``: trigger an inject node, or send a message to any node."""

from __future__ import annotations

from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.admin.request import AdminRequest, status_answer
from vgd_kernel.services.network.responses import Answer
from vgd_kernel.toolkit.js.values import truthy

OWN_PROPERTIES = "__user_inject_props__"
"""Key of a message whose properties an inject node sends in place of its own."""


async def press(api: AdminApi, request: AdminRequest) -> Answer:
    """Send a node an empty message, or the body if it overrides the node's properties."""
    return status_answer(press_node(api.runtime.run, request.params["id"], request.fields()))


def press_node(run: Run | None, id: str, body: dict[str, Any]) -> int:
    """Press a node's button, and return the HTTP status."""
    if run is None or run.plan_of(id) is None:
        return 404
    run.send(id, body if truthy(body.get(OWN_PROPERTIES)) else {})
    return 200
