"""``/context``: values of the global, flow and node contexts.

Source: Node-RED, ``runtime/lib/api/context.js``.
"""

from typing import Any

from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.admin.context_query import ContextQuery
from vgd_kernel.features.nodered.admin.request import AdminRequest, empty_answer, json_answer
from vgd_kernel.features.nodered.runtime.errors import NotFoundError
from vgd_kernel.services.network.responses import Answer


async def read(api: AdminApi, request: AdminRequest) -> Answer:
    """Return one value, or a context's values by store; with ``keysOnly``, only the keys."""
    query = _query(api, request)
    return json_answer({} if query is None else await _answer(api, query))


async def delete(api: AdminApi, request: AdminRequest) -> Answer:
    query = _query(api, request)
    if query is not None:
        if not query.key:
            raise NotFoundError("An entire context cannot be deleted. Include a key in the path.")
        await _answer(api, query)
    return empty_answer()


def _query(api: AdminApi, request: AdminRequest) -> ContextQuery | None:
    """Parse a request into a query; return None if the context does not exist."""
    stores, runtime = _stores(api, request), api.runtime
    scope, id = request.params["scope"].lower(), request.params.get("id", "")
    if runtime.last_run is None:
        return None
    if scope not in ("global", "flow") and (runtime.run is None or runtime.run.plan_of(id) is None):
        return None
    key, keys_only = request.params.get("0", ""), "keysOnly" in request.query
    return ContextQuery(scope, id, key, stores, keys_only, deletes=request.method == "DELETE")


async def _answer(api: AdminApi, query: ContextQuery) -> dict[str, Any]:
    runtime = api.runtime
    far = None if runtime.pool is None else await runtime.pool.context(query)
    if far is not None:
        return far
    return {} if runtime.last_run is None else query.answer(runtime.last_run)


def _stores(api: AdminApi, request: AdminRequest) -> list[str]:
    """Return the requested store, or else the default for a key and all for a context."""
    known, store = api.context_stores(), request.query.get("store")
    if store:
        if store not in known["stores"]:
            names = ", ".join(known["stores"])
            raise NotFoundError(f'Unknown context store "{store}"; expected one of: {names}.')
        return [str(store)]
    return [known["default"]] if request.params.get("0") else list(known["stores"])
