"""Resolves a request's user and permissions from Jupyter's identity provider and settings.

Also checks whether a request has the server's token, and whether it would pass the XSRF check.
"""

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
"""The prefix of JupyterHub scopes that name a role or permission: ``custom:vgd:editor``."""

HEADER = "X-VGD-Person"
"""The header that identifies the original user of a forwarded request."""

_MADE_UP = re.compile("[0-9a-f]{32}")


@dataclass(frozen=True, slots=True)
class Person:
    """The user who sent a request.

    Attributes:
        username: The unique name.
        permissions: The sorted permissions from their roles.
        space: The space that they are in. Empty on a standalone server.
        is_partial: The permissions apply only to this request and do not reflect their role,
            because it used a cookie or accesses a share.
        is_guest: They can access only what is shared with them in the space.
        may_edit: The permissions to edit that they lack only because the request used a cookie.
        has_confirmed_share: They are a guest whose share shows data and released values.
    """

    username: str
    name: str
    permissions: tuple[str, ...]
    address: str
    space: str = ""
    is_partial: bool = False
    is_guest: bool = False
    may_edit: tuple[str, ...] = ()
    has_confirmed_share: bool = False

    def header(self) -> str:
        """Return the person as the value of `HEADER`."""
        return json.dumps(asdict(self))


def person_of(handler: Any) -> Person:
    """Return the user of a request (``jupyter_server.base.handlers.JupyterHandler``).

    A client with the server's token, such as a forwarding server, can act on behalf of another
    user, with that user's permissions.
    """
    user = handler.current_user
    settings: RightsSettings = handler.settings["vgd_settings"]().rights
    own = granted(roles_of(user, settings))
    if getattr(handler, "only_looks", False):
        own = frozenset(read_only(own))
    address = str(handler.request.remote_ip)
    header = handler.request.headers.get(HEADER)
    if header and has_token(handler.identity_provider, handler):
        claimed = json.loads(header)
        allowed = own & set(claimed["permissions"])
        return Person(**{**claimed, "permissions": tuple(sorted(allowed))})
    shown = str(user.display_name or user.username)
    return Person(_username(user), shown, tuple(sorted(own)), address)


def read_only(permissions: Iterable[str]) -> list[str]:
    return [name for name in permissions if PERMISSIONS[name].action == "read"]


def may_change(handler: Any) -> bool:
    """Return whether a POST request with the same login would pass the XSRF check.

    A browser sends its cookies with WebSockets opened by any page of the same host, including other
    users' pages in a JupyterHub. So a client that uses a cookie must prove that it is our own page,
    as in a POST request, with the ``_xsrf`` token in the query.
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
    """Return a stable username. A client with only the token is the server's owner.

    Jupyter gives such clients a random UUID, which differs for each browser and program.
    """
    name = str(user.username)
    is_made_up = _MADE_UP.fullmatch(name) and str(user.display_name).startswith("Anonymous ")
    return getpass.getuser() if is_made_up else name


def has_token(provider: Any, handler: Any) -> bool:
    """Return whether a request has the server's own token.

    Args:
        provider: The server's ``jupyter_server.auth.IdentityProvider``.
    """
    token, own = provider.get_token(handler) or "", provider.token or ""
    return bool(own) and secrets.compare_digest(token.encode(), own.encode())


def roles_of(user: Any, settings: RightsSettings) -> tuple[str, ...]:
    """Return the roles and individual permissions of a user (``jupyter_server.auth.User``).

    They come from JupyterHub scopes, and from the settings for the user's name and groups. A user
    who has none gets the default roles.
    """
    roles = list(settings.roles.get(user.username, ()))
    roles += [role for u in settings.users if u.username == user.username for role in u.roles]
    hub_user = getattr(user, "hub_user", None)
    if hub_user is not None:
        roles += hub_roles(hub_user, settings)
    return tuple(roles) or settings.default_roles


def hub_roles(hub_user: dict[str, Any], settings: RightsSettings) -> list[str]:
    """Return the roles that a JupyterHub gives a user through scopes and groups."""
    scopes = [str(scope).removeprefix(HUB_SCOPE) for scope in hub_user.get("scopes", ())]
    groups = [settings.groups.get(group, ()) for group in hub_user.get("groups", ())]
    return [name for name in scopes if granted([name])] + [r for group in groups for r in group]
