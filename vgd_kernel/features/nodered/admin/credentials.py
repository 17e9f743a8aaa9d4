"""``/credentials``: what an editor may see of a node's credentials, never a password."""

from __future__ import annotations

from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.admin.request import AdminRequest, json_answer
from vgd_kernel.services.network.responses import Answer


async def read(api: AdminApi, request: AdminRequest) -> Answer:
    """Return a node's credentials, with passwords replaced by ``has_password`` flags."""
    kind, id = request.params["type"], request.params["id"]
    return json_answer(api.runtime.credentials.shown(kind, id))
