"""The table of permissions and roles.

A permission is a string ``RESOURCE:ACTION``. Every REST method and every command names the one that
it needs. Jupyter Server's Authorizer knows only the actions ``read``, ``write`` and ``execute`` on
the resource ``vgd``, so each permission also maps to one of these.
"""

from collections.abc import Iterable, Mapping
from types import MappingProxyType
from typing import Literal

from vgd_kernel._dataclasses import dataclass

JupyterAction = Literal["read", "write", "execute"]


@dataclass(frozen=True, slots=True)
class Permission:
    """A permission's Jupyter action and description.

    Attributes:
        action: ``read`` views, ``write`` changes files, and ``execute`` changes what runs.
        text: A description of what it allows.
    """

    action: JupyterAction
    text: str


PERMISSIONS: Mapping[str, Permission] = MappingProxyType(
    {
        "flows:read": Permission("read", "view flows, their revisions and the node types"),
        "flows:change": Permission("write", "save, rename and delete flows"),
        "palette:read": Permission("read", "view and search community node packages"),
        "palette:change": Permission("execute", "install and remove community node packages"),
        "deployments:read": Permission("read", "view deployments, their messages and logs"),
        "deployments:run": Permission(
            "execute", "start and stop deployments, and send messages to them"
        ),
        "deployments:change": Permission("execute", "deploy, scale, roll back and delete"),
        "deployments:promote": Permission(
            "execute", "promote flows to a stage and change them there"
        ),
        "jobs:read": Permission("read", "view jobs, their runs and results"),
        "jobs:run": Permission("execute", "run jobs, cancel their runs, pause and resume them"),
        "jobs:change": Permission("execute", "add, change and delete jobs"),
        "workers:read": Permission("read", "view workers and their load"),
        "workers:change": Permission("execute", "drain, label and restart workers"),
        "servers:read": Permission("read", "view the servers that share state"),
        "servers:change": Permission(
            "execute", "add and remove servers, which have access to all secrets"
        ),
        "secrets:read": Permission("read", "view secret names, but not their values"),
        "secrets:change": Permission("write", "set and remove secrets"),
        "spaces:read": Permission("read", "view accessible spaces"),
        "spaces:share": Permission("write", "share reports, flows, deployments and jobs"),
        "spaces:change": Permission("execute", "access other users' spaces"),
        "audit:read": Permission("read", "view and verify the audit log"),
    }
)
"""Every permission there is."""

EDITING = frozenset({"flows:change", "deployments:change", "jobs:change"})
"""Responses about an item are masked for a user who lacks its permission among these."""

_VIEWER = (
    "flows:read", "deployments:read", "jobs:read", "palette:read", "workers:read", "spaces:read",
    "servers:read",
)  # fmt: skip
_EDITOR = (*_VIEWER, "flows:change", "secrets:read", "secrets:change", "spaces:share")
_RUNNER = (*_VIEWER, "deployments:run", "jobs:run", "spaces:share")
_OPERATOR = (
    *_EDITOR, *_RUNNER, "deployments:change", "deployments:promote", "jobs:change",
    "palette:change", "workers:change",
)  # fmt: skip

ROLES: Mapping[str, frozenset[str]] = MappingProxyType(
    {
        "viewer": frozenset(_VIEWER),
        "editor": frozenset(_EDITOR),
        "runner": frozenset(_RUNNER),
        "operator": frozenset(_OPERATOR),
        "admin": frozenset(PERMISSIONS),
    }
)
"""The permissions of each role."""


def granted(names: Iterable[str]) -> frozenset[str]:
    """Return the permissions that roles and single permissions give; unknown names give none.

    >>> sorted(granted(["runner"]) - granted(["viewer"]))
    ['deployments:run', 'jobs:run', 'spaces:share']
    >>> granted(["audit:read", "gardener"])
    frozenset({'audit:read'})
    """
    permissions: set[str] = set()
    for name in names:
        permissions |= ROLES.get(name, frozenset({name} & PERMISSIONS.keys()))
    return frozenset(permissions)
