"""`configure_folder`, which configures a hub created by ``vgd hub init``."""

import shlex
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from vgd_server.people import HUB_SCOPE

from vgd_kernel.features.hub.folder import ADMIN_SERVICE, SERVICE, HubFolder
from vgd_kernel.features.hub.process import jupyter_command, search_path
from vgd_kernel.features.hub.settings import HubSettings, SpaceSettings
from vgd_kernel.features.hub.spaces.permissions import ROLE_GROUPS
from vgd_kernel.features.hub.web_service.configuration import ACCESS, configure, configured_value
from vgd_kernel.settings import read_settings, whole_environment
from vgd_kernel.system.host import is_root

ADMIN_SCOPES = ("admin:users", "admin:groups", "admin:servers", "list:users", "list:groups")
"""The scopes of the hub's admin page. They give no access to users' servers."""

START_S = 120
"""Time for a server or the service to answer; JupyterHub's 30 s are too few on a busy machine."""


def configure_folder(
    c: Any, path: Path, *, groups: Mapping[str, Sequence[str]] | None = None, gateway: str = ""
) -> None:
    """Configure the addresses, login, spawner and roles, and add the service. Call this last.

    Values that the file has already set are preserved. Each role is assigned to the group
    ``vgd-ROLE``, and the role ``admin`` may use the hub's admin page.

    Args:
        c: The result of ``get_config()``.
        path: The hub's folder.
        groups: Additional groups for each role, such as those of an identity provider.
        gateway: See `vgd_server.hub.configuration.configure`.

    Raises:
        PlatformError: The folder is not a hub's, or a setting is invalid.
    """
    folder = HubFolder.at(path)
    variables = whole_environment()
    settings = read_settings(folder.path, variables)
    own = settings[HubSettings]
    defaults: dict[str, Any] = {
        "JupyterHub.bind_url": own.hub_address,
        "JupyterHub.hub_bind_url": f"http://127.0.0.1:{own.hub_api_port}",
        "JupyterHub.db_url": f"sqlite:///{folder.database}",
        "JupyterHub.upgrade_db": True,  # it copies an SQLite file first
        "JupyterHub.cookie_secret": bytes.fromhex(folder.key("cookie-secret")),
        "ConfigurableHTTPProxy.api_url": f"http://127.0.0.1:{own.hub_proxy_port}",
        "ConfigurableHTTPProxy.auth_token": folder.key("proxy-token"),
        "ConfigurableHTTPProxy.pid_file": str(folder.run / "proxy.pid"),
        "Spawner.cmd": jupyter_command("jupyterhub.singleuser"),
        "Spawner.default_url": "/lab",
        "Spawner.http_timeout": START_S,
    }
    if "authenticator_class" not in c.JupyterHub:
        defaults["Authenticator.allow_existing_users"] = True  # excludes deleted users
        if own.hub_accounts == "one":
            defaults["JupyterHub.authenticator_class"] = "shared-password"
            defaults["SharedPasswordAuthenticator.user_password"] = folder.key("password")
    if own.hub_accounts == "one":
        defaults["JupyterHub.spawner_class"] = "simple"
        homes = str(folder.path / "homes" / "{username}")
        defaults["SimpleLocalProcessSpawner.home_dir_template"] = homes
        defaults["Spawner.args"] = ["--allow-root"] if is_root() else []
    for key, value in defaults.items():
        section, name = key.split(".")
        c[section].setdefault(name, value)
    folder.run.mkdir(mode=0o700, exist_ok=True)

    programs = {"PATH": search_path(variables)}  # so that `vgd` is there in people's terminals
    terminals = {"PROMPT_COMMAND": _path_restorer()}
    c.Spawner.environment = programs | terminals | configured_value(c.Spawner.environment, dict)
    files = settings[SpaceSettings].spaces_files
    roles = {
        role: {"groups": [group, *(groups or {}).get(role, ())]}
        for role, group in ROLE_GROUPS.items()
    }
    configure(
        c,
        roles,
        port=own.hub_service_port,
        environment=programs | ({"VGD_SPACES_FILES": str(folder.path / files)} if files else {}),
        gateway=gateway,
    )
    service = next(each for each in c.JupyterHub.services if each["name"] == SERVICE)
    service |= {"api_token": folder.key("service-token"), "cwd": str(folder.path)}
    service["timeout"] = START_S
    c.JupyterHub.services.append({"name": ADMIN_SERVICE, "api_token": folder.key("admin-token")})
    command = [*ADMIN_SCOPES, "shutdown", "proxy", ACCESS, f"{HUB_SCOPE}admin"]
    c.JupyterHub.load_roles += [
        {"name": "vgd-admin-page", "scopes": ["admin-ui", *ADMIN_SCOPES], **roles["admin"]},
        {"name": ADMIN_SERVICE, "scopes": command, "services": [ADMIN_SERVICE]},
    ]


def _path_restorer() -> str:
    """Return a Bash command that puts this installation's programs back on ``PATH``.

    Jupyter's terminals are login shells, and Debian's ``/etc/profile`` resets their ``PATH``.
    """
    folder = shlex.quote(str(Path(sys.executable).parent))
    return f'[[ ":$PATH:" == *:{folder}:* ]] || PATH={folder}:"$PATH"'
