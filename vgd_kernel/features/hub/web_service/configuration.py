"""`configure`, which adds the ``vgd`` service to a ``jupyterhub_config.py``."""

import json
import socket
import sys
from collections.abc import Callable, Mapping, Sequence
from importlib.metadata import version
from inspect import isawaitable
from typing import Any
from urllib.parse import urlsplit

from traitlets.config import LazyConfigValue
from vgd_server.people import HUB_SCOPE

from vgd_kernel.features.hub.address import PARTS, bind_url, public_url
from vgd_kernel.features.hub.web_service.owners import GATEWAY_ACCESS, RUNS, SCOPES, TOKEN_SCOPE
from vgd_kernel.model.rights import PERMISSIONS, ROLES, granted
from vgd_kernel.services.heavy.gateway import MARK

ACCESS = "access:services!service=vgd"

SERVICE_START_S = 120
"""The hub ends if the service takes longer to start; its default of 30 s fails under load."""


def configure(
    c: Any,
    roles: Mapping[str, Mapping[str, Sequence[str]]],
    *,
    port: int = 8814,
    environment: Mapping[str, str] | None = None,
    gateway: str = "",
) -> None:
    """Add the service ``vgd`` to the configuration of a JupyterHub.

    This adds scopes for roles and permissions, the service, the role assignments, and the settings
    that users' servers need to forward requests to the service. Existing scopes, roles, services
    and variables are merged, so call this last. ``ip``, ``port`` and ``base_url`` become parts of
    ``bind_url``, if that is set.

    Args:
        c: The result of ``get_config()``.
        roles: The hub ``users`` and ``groups`` for each role or permission, such as ``jobs:run``.
        port: The service's port on this machine.
        environment: Settings of the service, such as ``VGD_SPACES_FILES``.
        gateway: The address of the hub's ``dask-gateway`` service, which gives each user a cluster
            for nodes that run on Dask. This grants ``vgd`` the ``tokens`` scope, so that it can
            create the tokens that identify each space's owner.
    """
    listens_at = bind_url(c.JupyterHub)
    if "bind_url" in c.JupyterHub:  # see `vgd_kernel.features.hub.address`
        c.JupyterHub.bind_url = listens_at
        for part in PARTS:
            c.JupyterHub.pop(part, None)
    scopes = {HUB_SCOPE + role: {"description": f"VisualGridDev: {role}"} for role in ROLES}
    for name, permission in PERMISSIONS.items():
        scopes[HUB_SCOPE + name] = {"description": f"VisualGridDev: {permission.text}"}
    c.JupyterHub.custom_scopes = {**configured_value(c.JupyterHub.custom_scopes, dict), **scopes}
    by_gateway = {"VGD_TASKS": MARK + gateway, "DASK_GATEWAY__AUTH__TYPE": "jupyterhub"}
    computing = by_gateway if gateway else {}
    public = public_url(c.JupyterHub) or _reachable(listens_at)
    service: dict[str, Any] = {
        "name": "vgd",
        "url": f"http://127.0.0.1:{port}",
        "command": [sys.executable, "-P", "-m", "vgd_kernel.cli.main", "serve", "--hub"],
        "environment": {"VGD_PUBLIC_URL": public, **computing, **(environment or {})},
        "oauth_client_allowed_scopes": list(scopes),
        "oauth_no_confirm": True,
    }
    if int(version("jupyterhub").partition(".")[0]) >= 6:  # earlier ones have no such option
        service["timeout"] = SERVICE_START_S
    c.JupyterHub.services = [*configured_value(c.JupyterHub.services), service]
    role_entries = []
    for name, who in roles.items():
        computes = [GATEWAY_ACCESS] if gateway and RUNS & granted([name]) else []
        allowed = [ACCESS, HUB_SCOPE + name, *computes]
        role_entries.append({"name": f"vgd-{name.replace(':', '-')}", "scopes": allowed, **who})
    needed = [*SCOPES, TOKEN_SCOPE] if gateway else SCOPES
    own = {"name": "vgd-service", "scopes": list(needed), "services": ["vgd"]}
    c.JupyterHub.load_roles = [*configured_value(c.JupyterHub.load_roles), *role_entries, own]
    service["environment"]["VGD_HUB_ROLES"] = json.dumps(_vgd_roles(c.JupyterHub.load_roles))
    # These scopes let a user's server call the service and the gateway on the user's behalf.
    passed = ["access:servers!server", ACCESS, *scopes, *([GATEWAY_ACCESS] if gateway else [])]
    c.Spawner.oauth_client_allowed_scopes = _joined(c.Spawner.oauth_client_allowed_scopes, passed)
    c.Spawner.server_token_scopes = _joined(
        c.Spawner.server_token_scopes, ["users:activity!user", *passed]
    )
    address = f"http://127.0.0.1:{port}{urlsplit(listens_at).path}services/vgd/"
    variables = {"VGD_HUB_SERVICE": address, **computing}
    c.Spawner.environment = {**configured_value(c.Spawner.environment, dict), **variables}


def _vgd_roles(roles: Sequence[Mapping[str, Any]]) -> dict[str, list[str]]:
    """Return the VisualGridDev roles and permissions that each hub role grants."""
    return {
        role["name"]: [s.removeprefix(HUB_SCOPE) for s in scopes if s.startswith(HUB_SCOPE)]
        for role in roles
        if HUB_SCOPE in " ".join(scopes := role.get("scopes", ()))
    }


def _reachable(address: str) -> str:
    """Convert a bind address to a reachable URL, for the links in notifications."""
    url = urlsplit(address)
    place = url.netloc
    if url.hostname in (None, "0.0.0.0", "::"):  # noqa: S104 - nothing is bound here
        place = socket.gethostname() + (f":{url.port}" if url.port else "")
    return f"{url.scheme}://{place}{url.path}"


def configured_value(value: Any, kind: type = list) -> Any:
    """Return a setting's value so far in the config file, or an empty ``kind``."""
    if isinstance(value, LazyConfigValue):
        return value.get_value(kind())
    return value if isinstance(value, kind) else kind()


def _joined(value: Any, scopes: list[str]) -> Any:
    """Extend a spawner's scopes, which may be a list or a callable."""
    if not callable(value):
        return list(dict.fromkeys([*configured_value(value), *scopes]))
    own: Callable[[Any], Any] = value

    async def scopes_of(spawner: Any) -> list[str]:
        named = own(spawner)
        return list(dict.fromkeys([*(await named if isawaitable(named) else named), *scopes]))

    return scopes_of
