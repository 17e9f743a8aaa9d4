"""Settings of users and their roles.

The submodules check passwords (`passwords`) and the permissions of job owners (`job_owners`).
"""

from typing import Annotated

from pydantic import AfterValidator, BaseModel, BeforeValidator, ConfigDict, Field, SecretStr

from vgd_kernel.model.rights import PERMISSIONS, ROLES, granted


def _several(value: object) -> object:
    return tuple(value.replace(",", " ").split()) if isinstance(value, str) else value


def _known(names: tuple[str, ...]) -> tuple[str, ...]:
    strange = [name for name in names if name not in ROLES and name not in PERMISSIONS]
    if strange:
        raise ValueError(f"{strange[0]!r} is neither a role ({', '.join(ROLES)}) nor a permission")
    return names


Roles = Annotated[tuple[str, ...], BeforeValidator(_several), AfterValidator(_known)]
"""Names of roles (``editor``) and of single permissions (``jobs:run``)."""


class LocalUser(BaseModel):
    """A user who logs in to the API with a password; a ``[[rights.users]]`` table."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    username: str
    """Login name."""
    password: SecretStr
    """bcrypt hash of the password, as printed by ``npx node-red-admin hash-pw``."""
    roles: Roles = ("viewer",)
    """The user's roles."""


class RightsSettings(BaseModel):
    """Assigns roles to users and groups."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    users: tuple[LocalUser, ...] = ()
    """Users who can access the REST API of ``vgd serve`` with a name and password, in addition to
    the token."""
    roles: dict[str, Roles] = Field(default_factory=dict)
    """Roles by user name, for users whom Jupyter's identity provider knows by name."""
    groups: dict[str, Roles] = Field(default_factory=dict)
    """Roles by JupyterHub group."""
    default_roles: Roles = ("admin",)
    """Roles of authenticated users who are not listed elsewhere; with a single token, that is the
    owner."""
    hub_service: str = ""
    """URL of the JupyterHub service that manages jobs and deployments for all users, such as
    ``http://127.0.0.1:8814/services/vgd/``; a user's server forwards requests to it."""

    @property
    def has_editors(self) -> bool:
        """Whether any user may change this server's flows but not its jobs."""
        named = (*self.roles.values(), *(user.roles for user in self.users))
        roles = (*named, self.default_roles) if named else ()
        return any(
            "flows:change" in may and "jobs:change" not in may for may in map(granted, roles)
        )
