"""Who asks, and what they may do, by what Jupyter's identity provider and the settings know."""

from __future__ import annotations

import getpass
import json
import re
import secrets
from collections.abc import Iterable
from dataclasses import asdict, dataclass
from typing import Any

from tornado import web

from vgd_kernel.model.rights import PERMISSIONS, granted
from vgd_kernel.services.rights import RightsSettings

HUB_SCOPE = "custom:vgd:"
"""Begin of JupyterHub's scopes that name a role or a permission: ``custom:vgd:editor``."""

HEADER = "X-VGD-Person"
"""Header by which a server tells for whom it hands a request on."""

_MADE_UP = re.compile("[0-9a-f]{32}")


@dataclass(frozen=True, slots=True)
class Person:
    """Who asks.

    Attributes:
        username: Unique name.
        name: The name that people know them by.
        permissions: What their roles give them, in order.
        address: Where the request came from.
        space: Name of the space that they are in; empty on a server of their own.
        is_partial: The permissions hold for this request alone, and say nothing of their role:
            they came by a cookie, or for something that is shared.
        is_guest: They are in the space only for what is shared with them.
    """

    username: str
    name: str
    permissions: tuple[str, ...]
    address: str
    space: str = ""
    is_partial: bool = False
    is_guest: bool = False

    def header(self) -> str:
        """Return the person as the value of `HEADER`."""
        return json.dumps(asdict(self))


def person_of(handler: Any) -> Person:
    """Return who sent a request (``jupyter_server.base.handlers.JupyterHandler``).

    Who has the server's token may speak for somebody else, with their permissions: so do servers
    that hand requests on.
    """
    user = handler.current_user
    settings: RightsSettings = handler.settings["vgd_settings"]().rights
    own = granted(roles_of(user, settings))
    if getattr(handler, "only_looks", False):
        own = frozenset(looking(own))
    address = str(handler.request.remote_ip)
    told = handler.request.headers.get(HEADER)
    if told and has_token(handler.identity_provider, handler):
        said = json.loads(told)
        allowed = own & set(said["permissions"])
        return Person(**{**said, "permissions": tuple(sorted(allowed))})
    shown = str(user.display_name or user.username)
    return Person(_username(user), shown, tuple(sorted(own)), address)


def looking(permissions: Iterable[str]) -> list[str]:
    """Return those of some permissions that change nothing."""
    return [name for name in permissions if PERMISSIONS[name].action == "read"]


def may_change(handler: Any) -> bool:
    """Tell whether a POST request with the same log-in as this one would be let through.

    A browser sends its cookies along with WebSockets that any page of the same host opens, other
    people's pages in a JupyterHub among them. So who comes by a cookie shows, as a POST request
    does, that it is our own page: by the token against forged requests, ``_xsrf`` in the query.
    """
    if handler.token_authenticated or handler.settings.get("disable_check_xsrf", False):
        return True
    shown = handler.get_query_argument("_xsrf", "").encode("utf-8", "replace")
    if hasattr(handler, "_xsrf_token_id"):  # in a JupyterHub it is signed
        return secrets.compare_digest(shown, handler.xsrf_token)
    try:
        web.RequestHandler.check_xsrf_cookie(handler)
    except web.HTTPError:
        return False
    return True


def _username(user: Any) -> str:
    """Return a name that tells a person: who has nothing but the token is the server's owner.

    Jupyter gives them the digits of a UUID, others in every browser and for every program.
    """
    name = str(user.username)
    is_made_up = _MADE_UP.fullmatch(name) and str(user.display_name).startswith("Anonymous ")
    return getpass.getuser() if is_made_up else name


def has_token(provider: Any, handler: Any) -> bool:
    """Tell whether a request has the server's own token.

    Args:
        provider: The server's ``jupyter_server.auth.IdentityProvider``.
        handler: The request.
    """
    given, own = provider.get_token(handler) or "", provider.token or ""
    return bool(own) and secrets.compare_digest(given.encode(), own.encode())


def roles_of(user: Any, settings: RightsSettings) -> tuple[str, ...]:
    """Return the roles and single permissions of a user (``jupyter_server.auth.User``).

    They are what the scopes of a JupyterHub name, and what the settings say of their name and
    groups. Who is named by neither has the default roles.
    """
    found = list(settings.roles.get(user.username, ()))
    found += [role for u in settings.users if u.username == user.username for role in u.roles]
    hub_user = getattr(user, "hub_user", None)
    if hub_user is not None:
        found += hub_roles(hub_user, settings)
    return tuple(found) or settings.default_roles


def hub_roles(hub_user: dict[str, Any], settings: RightsSettings) -> list[str]:
    """Return the roles that a JupyterHub gives somebody, by scopes and by groups."""
    scopes = [str(scope).removeprefix(HUB_SCOPE) for scope in hub_user.get("scopes", ())]
    groups = [settings.groups.get(group, ()) for group in hub_user.get("groups", ())]
    return [name for name in scopes if granted([name])] + [r for group in groups for r in group]
