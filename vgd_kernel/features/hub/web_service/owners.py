"""A JupyterHub API client that looks up the owners of spaces, and issues dask-gateway tokens.

It reads each owner's permissions, and detects users and groups that were removed.
"""

import logging
import math
import secrets
import time
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from urllib.parse import quote

import aiohttp

from vgd_kernel.features.hub.spaces import SHARED
from vgd_kernel.features.hub.spaces.permissions import GROUP, groups_of_space
from vgd_kernel.model.rights import granted
from vgd_kernel.services.rights import RightsSettings
from vgd_kernel.system import posix
from vgd_kernel.system.files import write_private

SCOPES = ("list:users", "list:groups", "read:users", "read:roles:groups")
"""The scopes that the service needs. Without them, the hub reports no users."""

TOKEN_SCOPE = "tokens"  # noqa: S105 - the name of a scope
"""The additional scope for creating users' dask-gateway tokens."""

GATEWAY_ACCESS = "access:services!service=dask-gateway"
"""The only scope of such a token; the user must have it, too."""

RUNS = frozenset({"deployments:run", "jobs:run"})
"""With one of these permissions a person's space may use a Dask cluster and the relay."""

NOTE = "VisualGridDev: the space's Dask cluster"
"""Identifies the token in the hub's list, for users and for replacing it."""

ANSWER_S = 10.0

GATEWAY_AUTH = "vgd_kernel.services.heavy.hub_token.TokenFile"
"""The authenticator that sends the current token to the gateway."""

TRY_AGAIN_S = 60.0
"""Pause after a token that could not be renewed."""

logger = logging.getLogger("vgd_server.hub.owners")  # logging configurations name it


@dataclass(frozen=True, slots=True)
class HubUser:
    """A user's current permissions and groups."""

    permissions: frozenset[str] = frozenset()
    groups: frozenset[str] = frozenset()


class Owners:
    """A client for the hub's API that uses the service's token."""

    def __init__(self, hub: Mapping[str, str], *, by_gateway: bool) -> None:
        """Configure from JupyterHub's service variables; ``by_gateway`` enables Dask tokens."""
        self._url = hub["JUPYTERHUB_API_URL"].rstrip("/") + "/"
        self._headers = {"Authorization": f"token {hub['JUPYTERHUB_API_TOKEN']}"}
        # readable by the accounts of spaces, which the folder of the service need not be
        self._folder = TemporaryDirectory(prefix="vgd-tokens-") if by_gateway else None
        if self._folder is not None:
            Path(self._folder.name).chmod(0o711)
        self._files: dict[str, Path] = {}
        self._due_s: dict[str, float] = {}

    async def removed_spaces(self, spaces: Collection[str]) -> list[str]:
        """Return the spaces whose user or group was removed; none if the hub is unreachable."""
        users = {name: [name] for name in spaces if not name.startswith(GROUP)}
        groups = {
            name: groups_of_space(name) for name in spaces if name not in users and name != SHARED
        }
        try:
            async with self._session() as session:
                gone = await _without_owner(session, "users", users, SCOPES[0])
                return gone + await _without_owner(session, "groups", groups, SCOPES[1])
        except (aiohttp.ClientError, TimeoutError, ValueError) as error:
            logger.warning("Cannot list the hub's users: %s", error)
            return []

    async def users(
        self, hub_roles: Mapping[str, Collection[str]], rights: RightsSettings
    ) -> dict[str, HubUser]:
        """Return the users by name; none if the hub does not report their roles.

        Args:
            hub_roles: The VisualGridDev roles that each hub role grants.
            rights: Additional role assignments.
        """
        if not hub_roles:
            return {}
        try:
            async with self._session() as session:
                users, groups = await _pages(session, "users"), await _pages(session, "groups")
            of_groups = {group["name"]: group["roles"] for group in groups}
            known = {}
            for user in users:
                role_names = [
                    *user["roles"],
                    *(r for name in user["groups"] for r in of_groups[name]),
                ]
                vgd_roles = [
                    *(role for name in role_names for role in hub_roles.get(name, ())),
                    *(role for name in user["groups"] for role in rights.groups.get(name, ())),
                    *rights.roles.get(user["name"], ()),
                ]
                known[user["name"]] = HubUser(granted(vgd_roles), frozenset(user["groups"]))
        except (aiohttp.ClientError, TimeoutError, ValueError, KeyError) as error:
            logger.warning("Cannot list the hub's roles: %r", error)
            return {}
        return known

    async def variables(self, space: str) -> dict[str, str]:
        """Return the variables that authenticate a space to dask-gateway as its owner.

        This revokes the previous token. Groups have no cluster, and get no variables.
        """
        if self._folder is None or space.startswith(GROUP):
            return {}
        token = await self._make_token(space)
        if not token:
            return {}
        file = self._files.get(space)
        if file is None:
            file = self._files[space] = Path(self._folder.name) / secrets.token_hex(8)
        write_private(file, token.encode())
        return {
            "JUPYTERHUB_API_TOKEN": token,
            "DASK_GATEWAY__AUTH__TYPE": GATEWAY_AUTH,
            "DASK_GATEWAY__AUTH__KWARGS__FILE": str(file),
        }

    def hand_over(self, space: str, user: int, group: int) -> None:
        """Let the account that runs a space read its token."""
        if space in self._files:
            posix.chown(self._files[space], user, group)

    async def renew(self, spaces: Iterable[str]) -> None:
        """Renew the running spaces' tokens that are past half of their lifetime."""
        for space in spaces:
            if time.time() < self._due_s.get(space, math.inf):
                continue
            self._due_s[space] = time.time() + TRY_AGAIN_S
            token = await self._make_token(space)
            if token:
                with self._files[space].open(
                    "r+", encoding="ascii", newline="\n"
                ) as file:  # preserves the file's owner
                    file.write(token)

    async def _make_token(self, space: str) -> str:
        """Create a token for a space's owner, and revoke the previous one."""
        tokens = f"users/{quote(space, safe='')}/tokens"
        request = {"note": NOTE, "scopes": [GATEWAY_ACCESS]}
        try:
            async with self._session() as session:
                before = (await _answer(session, "GET", tokens))["api_tokens"]
                created = await _answer(session, "POST", tokens, json=request)
                for token in before:
                    if token["note"] == NOTE:
                        await _answer(session, "DELETE", f"{tokens}/{token['id']}")
        except (aiohttp.ClientError, TimeoutError, ValueError) as error:
            logger.warning(
                "Space %s has no Dask cluster, because the hub did not issue a token: %s",
                space,
                error,
            )
            return ""
        self._due_s[space] = math.inf
        if created.get("expires_at"):
            now_s = time.time()
            ends_s = datetime.fromisoformat(created["expires_at"]).timestamp()
            self._due_s[space] = now_s + (ends_s - now_s) / 2
        return str(created["token"])

    def close(self) -> None:
        if self._folder is not None:
            self._folder.cleanup()

    def _session(self) -> aiohttp.ClientSession:
        limit = aiohttp.ClientTimeout(total=ANSWER_S)
        return aiohttp.ClientSession(self._url, headers=self._headers, timeout=limit)


async def _without_owner(
    session: aiohttp.ClientSession, kind: str, owners: Mapping[str, Collection[str]], scope: str
) -> list[str]:
    """Return the spaces whose owner is not in the hub under any of its possible names.

    One request lists up to 200 users; any others are looked up individually.
    """
    if not owners:
        return []
    async with session.get(kind) as answer:
        known = {each["name"] for each in await answer.json()} if answer.ok else set()
    missing = []
    for space, names in owners.items():
        if known.intersection(names):
            continue
        for name in names:
            async with session.get(f"{kind}/{quote(name, safe='')}") as answer:
                if answer.status != 404:
                    break
        else:
            missing.append(space)
    if missing and scope not in (await _answer(session, "GET", "user")).get("scopes", ()):
        return []  # without the scope, every lookup returns 404
    return missing


async def _pages(session: aiohttp.ClientSession, kind: str) -> list[dict[str, Any]]:
    """Return all users or groups."""
    items: list[dict[str, Any]] = []
    while page := await _answer(session, "GET", kind, params={"offset": len(items)}):
        items += page
    return items


async def _answer(session: aiohttp.ClientSession, method: str, path: str, **request: Any) -> Any:
    """Return the hub's JSON response; raise `ValueError` with the reason on an error."""
    async with session.request(method, path, **request) as answer:
        body = {} if answer.status == 204 else await answer.json()
        if not answer.ok:
            raise ValueError(f"{answer.status} {body.get('message', '')}")
        return body
