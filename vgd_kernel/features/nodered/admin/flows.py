"""``/flows``, ``/flows/state`` and ``/flow``: read, deploy, start and stop flows or one tab.

Source: Node-RED, ``editor-api/lib/admin/flows.js`` and ``runtime/lib/api/flows.js``.
"""

import logging
import secrets
from typing import Any, Literal

from vgd_kernel.engine.lifecycle.gc_control import collector
from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.admin.request import AdminRequest, empty_answer, json_answer
from vgd_kernel.features.nodered.runtime.errors import RefusedError
from vgd_kernel.features.nodered.runtime.runtime import DeployKind
from vgd_kernel.features.nodered.runtime.single_flow import (
    add_flow,
    change_flow,
    read_flow,
    remove_flow,
)
from vgd_kernel.services.network.responses import Answer
from vgd_kernel.toolkit.python.garbage import without_collector

_KINDS: dict[str, DeployKind] = {"full": "full", "flows": "flows", "nodes": "nodes"}


async def get_flows(api: AdminApi, request: AdminRequest) -> Answer:
    """Return the flows (v1), or with their revision (v2)."""
    collector.note_large()
    if _version(request) == "v1":
        return json_answer(api.runtime.entries)
    return json_answer({"flows": api.runtime.entries, "rev": api.runtime.revision})


async def post_flows(api: AdminApi, request: AdminRequest) -> Answer:
    collector.note_large()
    with without_collector():  # it would needlessly traverse very large flows
        return await _deploy(api, request)


async def _deploy(api: AdminApi, request: AdminRequest) -> Answer:
    version = _version(request)
    kind = str(request.headers.get("node-red-deployment-type") or "full")
    if kind == "reload":
        revision = await api.runtime.reload()
    else:
        body = {"flows": request.data()} if version == "v1" else request.fields()
        revision = await api.runtime.deploy(
            body.get("flows"),
            kind=_kind(kind),
            credentials=_credentials(body.get("credentials")),
            revision=str(body["rev"]) if "rev" in body else None,
        )
    return empty_answer() if version == "v1" else json_answer({"rev": revision})


async def get_state(api: AdminApi, request: AdminRequest) -> Answer:
    return json_answer({"state": api.runtime.state})


async def post_state(api: AdminApi, request: AdminRequest) -> Answer:
    state = request.fields().get("state") or ""
    match state:
        case "start" | "stop":
            await api.runtime.set_state(state)
        case _:
            raise RefusedError(
                f"Invalid flow state {state!r}; expected start or stop.",
                code="invalid_run_state",
            )
    return json_answer({"state": api.runtime.state})


def _version(request: AdminRequest) -> Literal["v1", "v2"]:
    match request.headers.get("node-red-api-version") or "v1":
        case "v1":
            return "v1"
        case "v2":
            return "v2"
        case other:
            raise RefusedError(
                f'Node-RED-API-Version is "{other}"; expected v1 or v2.', code="invalid_api_version"
            )


def _kind(name: str) -> DeployKind:
    kind = _KINDS.get(name)
    if kind is None:
        raise RefusedError(
            f'Node-RED-Deployment-Type is "{name}"; expected full, flows, nodes or reload.'
        )
    return kind


def _credentials(value: Any) -> dict[str, Any] | None:
    if value is None or isinstance(value, dict):
        return value
    raise RefusedError("credentials must be an object that maps node IDs to their credentials.")


logger = logging.getLogger(__name__)


async def get_flow(api: AdminApi, request: AdminRequest) -> Answer:
    return json_answer(read_flow(api.runtime.entries, request.params["id"]))


async def post_flow(api: AdminApi, request: AdminRequest) -> Answer:
    """Add a flow with a new ID."""
    flow, id = _flow(request), secrets.token_hex(8)
    await api.runtime.edit(lambda entries: add_flow(entries, id, flow))
    logger.info("Added flow: %s", _name(flow.get("label"), id))
    return json_answer({"id": id})


async def put_flow(api: AdminApi, request: AdminRequest) -> Answer:
    flow, id = _flow(request), request.params["id"]
    label = (api.runtime.entry(id) or {}).get("label")
    await api.runtime.edit(lambda entries: change_flow(entries, id, flow))
    logger.info("Updated flow: %s", _name(label, id))
    return json_answer({"id": id})


async def delete_flow(api: AdminApi, request: AdminRequest) -> Answer:
    id = request.params["id"]
    label = (api.runtime.entry(id) or {}).get("label")
    await api.runtime.edit(lambda entries: remove_flow(entries, id))
    logger.info("Removed flow: %s", _name(label, id))
    return empty_answer()


def _flow(request: AdminRequest) -> dict[str, Any]:
    body = request.data()
    if not isinstance(body, dict):
        raise RefusedError("The request body is an array; expected a single flow object.")
    return body


def _name(label: Any, id: str) -> str:
    return f"{label} [{id}]" if label else f"[{id}]"
