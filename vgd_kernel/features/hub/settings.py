"""Hub settings: addresses, variables for spaces, and the handling of revoked roles."""

import json
import re
from pathlib import Path
from typing import Literal
from urllib.parse import urlsplit

from pydantic import BaseModel, ConfigDict, Field, field_validator

from vgd_kernel.toolkit.units.times import Seconds

EVERY_SPACE = "*"


class SpaceSettings(BaseModel):
    """The storage locations and accounts of JupyterHub spaces."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    spaces_dir: Path | None = None
    """Folder for spaces whose owner has no account on the service's machine; defaults to one in the
    service user's state folder."""
    spaces_files: str = ""
    """Folder with the notebooks and flows of such a space, as shown by its owner's Jupyter server,
    such as ``/srv/homes/{name}``; defaults to a folder in the space."""
    spaces_account: str = ""
    """Account that runs such spaces when the service runs as root. Without one, they are not
    started, because code running as root could access every user's data."""
    space_pod: Path | None = None
    """Pod template file for spaces; set by the Helm chart. Each space then runs as a pod in the
    service's namespace instead of as a process."""
    space_rests_after_s: Seconds = Field(default=900.0, gt=0)
    """Idle timeout in seconds, after which a space with no jobs or deployments is stopped."""
    hub_limits: Path | None = None
    """File with the hub's limits (``vgd limit --hub``); set by the service for each space."""


class HubSettings(BaseModel):
    """JupyterHub addresses and settings for its spaces; written by ``vgd hub init``."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    hub_address: str = "http://127.0.0.1:8000"
    """Address that the hub listens on for users; a path, such as `/jupyter`, is its base URL."""
    hub_api_port: int = Field(default=8081, ge=1, le=65535)
    """Port of the hub's own API, on the loopback interface."""
    hub_proxy_port: int = Field(default=8001, ge=1, le=65535)
    """Port of the proxy's routing API, on the loopback interface."""
    hub_service_port: int = Field(default=8814, ge=1, le=65535)
    """Port of the ``vgd`` service, on the loopback interface."""
    hub_accounts: Literal["system", "one"] = "one"
    """`system`: each user has a system account, and the hub runs as root. `one`: everyone runs as
    the user who starts the hub, and notebooks can access other users' files."""
    hub_look_every_s: Seconds = Field(default=15.0, gt=0)
    """How often the service polls the hub for removed users and roles, and how long it caches token
    lookups."""
    when_role_is_lost: Literal["keep", "stop"] = "keep"
    """The policy for deployments of a user who is no longer allowed to run them. Their jobs
    always fail from then on."""
    hub_roles: dict[str, tuple[str, ...]] = Field(default_factory=dict)
    """VisualGridDev roles and permissions by the name of the hub role that grants them; JSON in a
    variable. The hub's configuration sets it. Without it, a revoked role is detected on the user's
    next request."""
    hub_mail_recipients: str = "*"
    """Comma-separated addresses that spaces can send email to: `*@plant.example,
    ops@example.org`."""
    hub_mails_per_hour: int = Field(default=1000, ge=1)
    """Maximum emails per hour from one space; each recipient counts."""
    hub_runs_allowed_packages: bool = False
    """Whether community nodes from packages listed in `palette_allow`, other than by `*` alone, run
    in sandboxed flows. Their code has the permissions of the space's account."""
    hub_relay_url: str = Field(default="", pattern=r"^(https?://[^/@]+/?)?$")
    """URL at which spaces reach the service, if it differs from its listen address; the Helm chart
    sets it."""
    space_variables: dict[str, dict[str, str]] = Field(default_factory=dict)
    """Environment variables for the processes of spaces, by space name or `*` for all. They
    override a space's own `vgd.toml`; `{space}` in a value is the name of the space. The mail
    server, the job broker and the Vault login stay in the service, which uses them on the space's
    behalf."""

    @field_validator("hub_roles", "space_variables", mode="before")
    @classmethod
    def _from_json(cls, value: object) -> object:
        return json.loads(value) if isinstance(value, str) else value

    @field_validator("hub_mail_recipients", mode="before")
    @classmethod
    def _join(cls, value: object) -> object:
        return ", ".join(map(str, value)) if isinstance(value, list) else value

    @field_validator("hub_address")
    @classmethod
    def _check_address(cls, value: str) -> str:
        url = urlsplit(value)
        is_plain = re.fullmatch(r"(/[\w~-][\w.~-]*)*/?", url.path) and not (
            url.query or url.fragment
        )
        if url.scheme not in ("http", "https") or not url.port or not is_plain:
            raise ValueError(
                "an address with a port, and optionally a path, such as http://127.0.0.1:8000 or "
                "http://127.0.0.1:8000/jupyter"
            )
        return value.rstrip("/")

    def variables_of(self, space: str) -> dict[str, str]:
        """Return the variables that the settings give a space.

        >>> HubSettings(space_variables={"*": {"DATA": "/srv/{space}"}}).variables_of("ada")
        {'DATA': '/srv/ada'}
        """
        variables = self.space_variables.get(EVERY_SPACE, {}) | self.space_variables.get(space, {})
        return {name: value.replace("{space}", space) for name, value in variables.items()}

    def listening_spaces(self) -> list[str]:
        """Return the spaces that accept remote workers, and so are never stopped when idle."""
        return [
            name
            for name, variables in self.space_variables.items()
            if name != EVERY_SPACE and "VGD_LISTEN" in variables
        ]


TABLES = {"spaces": SpaceSettings, "hub": HubSettings}
