"""``/debug``: switch debug nodes on and off."""

from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.admin.request import AdminRequest, status_answer
from vgd_kernel.services.editor_actions import DEBUG_STATES, switch_node
from vgd_kernel.services.network.responses import Answer


async def switch_one(api: AdminApi, request: AdminRequest) -> Answer:
    """Switch one node."""
    params = request.params
    return status_answer(switch_node(api.runtime.run, params["id"], params["state"]))


async def switch_several(api: AdminApi, request: AdminRequest) -> Answer:
    """Switch the nodes that the body lists, skipping those that are not running."""
    state = request.params["state"]
    if state not in DEBUG_STATES:
        return status_answer(404)
    nodes = request.fields().get("nodes")
    if not isinstance(nodes, list):
        return status_answer(400)
    for id in nodes:
        switch_node(api.runtime.run, str(id), state)
    return status_answer(DEBUG_STATES[state])
