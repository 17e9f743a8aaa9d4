"""A JupyterHub REST client that manages users, roles and groups.

A role is a hub group (`ROLE_GROUPS`), and the configuration lists no usernames. Roles can therefore
change without a restart, even on the admin page or through an identity provider, and a deleted user
does not return at the next start.
"""

from collections.abc import Collection
from dataclasses import dataclass
from typing import Any
from urllib.parse import quote

import httpx

from vgd_kernel.features.hub.spaces.permissions import ROLE_GROUPS
from vgd_kernel.model.errors import PlatformError

ANSWER_S = 60.0
"""Deleting a user waits for their server to stop."""


@dataclass(frozen=True, slots=True)
class Member:
    """A hub user.

    Attributes:
        roles: The user's VisualGridDev roles.
        groups: The user's groups that have a space.
        last_seen: The last activity, in ISO 8601; empty if there is none.
    """

    name: str
    roles: tuple[str, ...]
    groups: tuple[str, ...]
    last_seen: str


class HubApi:
    """A client for the local hub. Every method raises `PlatformError` on failure."""

    def __init__(self, port: int, token: str, base_url: str = "/") -> None:
        """Connect with a token that may manage users and groups."""
        self._http = httpx.Client(
            base_url=f"http://127.0.0.1:{port}{base_url}hub/api/",
            headers={"Authorization": f"token {token}"},
            timeout=ANSWER_S,
            trust_env=False,
        )

    def close(self) -> None:
        self._http.close()

    def members(self) -> dict[str, Member]:
        users: list[dict[str, Any]] = []
        while page := self.ask("GET", "users", params={"offset": len(users)}):
            users += page
        return {user["name"]: _member(user) for user in users}

    def add(self, name: str) -> Member:
        """Add a user; the hub may normalize the name."""
        return _member(self.ask("POST", "users", json={"usernames": [name]})[0])

    def remove(self, name: str) -> None:
        """Delete a user with their tokens, and stop their server."""
        self.ask("DELETE", f"users/{quote(name, safe='')}")

    def assign(
        self, member: Member, roles: Collection[str] | None, groups: Collection[str] | None
    ) -> None:
        """Replace a user's roles and groups; None leaves them unchanged."""
        before = {*(ROLE_GROUPS[role] for role in member.roles), *member.groups}
        after = {ROLE_GROUPS[role] for role in (member.roles if roles is None else roles)}
        after |= set(member.groups if groups is None else groups)
        for group in sorted(after - before):
            path = f"groups/{quote(group, safe='')}"
            self.ask("POST", path, json={}, harmless=httpx.codes.CONFLICT)
            self.ask("POST", f"{path}/users", json={"users": [member.name]})
        for group in sorted(before - after):
            path = f"groups/{quote(group, safe='')}/users"
            self.ask("DELETE", path, json={"users": [member.name]})

    def ask(self, method: str, path: str, *, harmless: int = 0, **request: Any) -> Any:
        """Send a request and return its JSON; the status ``harmless`` is not an error."""
        try:
            answer = self._http.request(method, path, **request)
            if answer.is_redirect:
                raise PlatformError(
                    f"The hub redirects {answer.url} to {answer.headers.get('location')}, so its "
                    "base URL is not the expected one. Run `vgd hub stop`, then `vgd hub start`."
                )
            body = answer.json() if answer.content else {}
        except (httpx.HTTPError, ValueError) as error:
            raise PlatformError(
                f"The hub is not responding at {self._http.base_url}: {error}. Check `vgd hub "
                "status`."
            ) from None
        if answer.is_error and answer.status_code != harmless:
            raise PlatformError(
                f"The hub rejected {method} {path}: {body.get('message')}. See its log, "
                "run/hub.log."
            )
        return body


def _member(user: dict[str, Any]) -> Member:
    groups = sorted(user.get("groups", ()))
    return Member(
        user["name"],
        tuple(role for role, name in ROLE_GROUPS.items() if name in groups),
        tuple(name for name in groups if name not in ROLE_GROUPS.values()),
        user.get("last_activity") or "",
    )
