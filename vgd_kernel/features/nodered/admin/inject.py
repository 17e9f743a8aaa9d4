"""``/inject/:id``: trigger an inject node, or send a message to any node."""

from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.admin.request import AdminRequest, status_answer
from vgd_kernel.services.editor_actions import press_node
from vgd_kernel.services.network.responses import Answer


async def press(api: AdminApi, request: AdminRequest) -> Answer:
    """Send a node an empty message, or the body if it overrides the node's properties."""
    return status_answer(press_node(api.runtime.run, request.params["id"], request.fields()))
