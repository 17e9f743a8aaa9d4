"""``/nodes`` and ``/credentials``: list node types, manage npm packages, mask credentials.

Source: Node-RED, ``editor-api/lib/admin/nodes.js`` and ``runtime/lib/api/nodes.js``.
"""

import asyncio
import logging
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import Any, NoReturn

from vgd_kernel.features.community.palette.requests import PackageError
from vgd_kernel.features.community.palette.specs import parse_spec
from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.admin.node_sets import CORE, NodeSet, set_page
from vgd_kernel.features.nodered.admin.request import AdminRequest, html_answer, json_answer
from vgd_kernel.features.nodered.runtime.errors import NotFoundError, RefusedError
from vgd_kernel.services.network.responses import Answer

logger = logging.getLogger(__name__)


async def get_all(api: AdminApi, request: AdminRequest) -> Answer:
    """Return all sets as JSON when only that is accepted, else as the editor's page."""
    if _wants_json(request):
        return json_answer([node_set.to_json() for node_set in api.node_sets()])
    pages = [set_page(node_set, api.runtime.registry) for node_set in api.node_sets()]
    return html_answer("\n".join(pages))


async def get_module(api: AdminApi, request: AdminRequest) -> Answer:
    return json_answer(_module(api, request.params["module"]))


async def get_set(api: AdminApi, request: AdminRequest) -> Answer:
    """Return one set."""
    node_set = _set(api, request)
    if _wants_json(request):
        return json_answer(node_set.to_json())
    return html_answer(set_page(node_set, api.runtime.registry))


async def put_module(api: AdminApi, request: AdminRequest) -> Answer:
    """Accept enabling a module, which is always enabled, and refuse to disable it."""
    enabled, module = _enabled(request), request.params["module"]
    try:
        description = _module(api, module)
    except NotFoundError as error:
        raise RefusedError(str(error), code=error.code) from None
    if not enabled:
        _refuse_off(
            api, f"the module {module}", [t for s in description["nodes"] for t in s["types"]]
        )
    return json_answer(description)


async def put_set(api: AdminApi, request: AdminRequest) -> Answer:
    """Accept enabling a set, which is always enabled, and refuse to disable it."""
    enabled = _enabled(request)
    try:
        node_set = _set(api, request)
    except NotFoundError as error:
        raise RefusedError(str(error), code=error.code) from None
    if not enabled:
        _refuse_off(api, f"the set {node_set.id}", node_set.types)
    return json_answer(node_set.to_json())


async def install(api: AdminApi, request: AdminRequest) -> Answer:
    """Install a package from npm as ``vgd palette add --yes`` does: without its install scripts."""
    fields = request.fields()
    if not fields.get("module"):
        raise RefusedError("Invalid request: no module was specified.", code="invalid_request")
    if fields.get("url"):
        raise RefusedError(
            "Packages cannot be installed from a URL. Specify a name and a version from npm.",
            code="invalid_request",
        )
    package = "@".join(str(fields[key]) for key in ("module", "version") if fields.get(key))
    with _refusing():
        spec = parse_spec(package)
        present = [each for each in api.node_sets() if each.module == spec.name]
        if present and spec.version in ("", present[0].version):
            raise RefusedError("Module already loaded", code="module_already_loaded")
        unknown = {
            e["type"] for e in api.runtime.entries if not api.runtime.registry.get(e["type"])
        }
        status = await api.palette().ask("add", {"packages": [package]})
        while status["state"] == "running":
            status = await api.palette().ask("progress", {})
    if status["state"] != "done":
        raise RefusedError(" ".join(status["errors"]) or "The installation was canceled.")
    version = status["installed"][0]["version"]
    logger.info("Installed module: %s %s", spec.name, version)
    if status["installed"][0]["skippedScripts"]:
        logger.warning(
            "Its install scripts were not run. If its nodes fail to load, run "
            "`vgd palette add --scripts %s@%s` in %s.", spec.name, version, api.files.folder,
        )  # fmt: skip
    sets = [each for each in await asyncio.to_thread(api.node_sets) if each.module == spec.name]
    if any(unknown.intersection(each.types) for each in sets):
        await api.runtime.reload()
    elif (run := api.runtime.run) is not None:
        run.load_packages()
        await run.wait_listening()
    return json_answer(_shown(spec.name, version, sets))


async def uninstall(api: AdminApi, request: AdminRequest) -> Answer:
    """Remove a package from npm whose types the flows do not use."""
    name = request.params["module"]
    listed = await api.palette().ask("list", {})
    if all(package["name"] != name for package in listed["packages"]):
        raise RefusedError(
            f"{_module(api, name)['name']} was not removed because it was not installed from npm. "
            "Uninstall it with pip or delete its files, then restart vgd serve."
        )
    refuse_used_module(api, name)
    with _refusing():
        await api.palette().ask("remove", {"name": name})
    logger.info("Uninstalled module: %s", name)
    return 204, [], b""


@contextmanager
def _refusing() -> Iterator[None]:
    try:
        yield
    except PackageError as error:
        raise RefusedError(str(error)) from None


async def get_messages(api: AdminApi, request: AdminRequest) -> Answer:
    """Return the translation catalog, which is empty."""
    return json_answer({})


def _wants_json(request: AdminRequest) -> bool:
    return request.headers.get("accept") == "application/json"


def _enabled(request: AdminRequest) -> bool:
    body = request.fields()
    if "enabled" not in body:
        raise RefusedError(
            "Invalid request: the body has no enabled field.", code="invalid_request"
        )
    return bool(body["enabled"])


def _module(api: AdminApi, name: str) -> dict[str, Any]:
    sets = [node_set for node_set in api.node_sets() if node_set.module == name]
    if not sets:
        raise NotFoundError(f"Module not found: {name}")
    return _shown(name, sets[0].version, sets)


def _shown(name: str, version: str, sets: Iterable[NodeSet]) -> dict[str, Any]:
    shown = {"name": name, "version": version, "nodes": [each.to_json() for each in sets]}
    return {**shown, "local": name != CORE, "user": False, "plugins": []}


def _set(api: AdminApi, request: AdminRequest) -> NodeSet:
    id = f"{request.params['module']}/{request.params['set']}"
    for node_set in api.node_sets():
        if node_set.id == id:
            return node_set
    raise NotFoundError(f"Node not found: {id}")


def refuse_used_module(api: AdminApi, name: str) -> None:
    """Raise a `RefusedError` if the deployed flows use a type of a package."""
    _refuse_in_use(api, [t for each in api.node_sets() if each.module == name for t in each.types])


def _refuse_in_use(api: AdminApi, types: Iterable[str]) -> None:
    used = {entry["type"] for entry in api.runtime.entries}
    in_use = ", ".join(name for name in types if name in used)
    if in_use:
        raise RefusedError(f"Type in use: {in_use}", code="type_in_use")


def _refuse_off(api: AdminApi, what: str, types: Iterable[str]) -> NoReturn:
    _refuse_in_use(api, types)
    raise RefusedError(
        f"Cannot disable {what}: nodes from installed packages are always enabled. Uninstall the "
        "package to remove them."
    )


async def get_credentials(api: AdminApi, request: AdminRequest) -> Answer:
    """Return a node's credentials, with passwords replaced by ``has_password`` flags."""
    kind, id = request.params["type"], request.params["id"]
    return json_answer(api.runtime.credentials.shown(kind, id))
