"""The owners of spaces, as the JupyterHub knows them: who is still there, and their tokens."""

from __future__ import annotations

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
from vgd_kernel.features.hub.spaces.entry import GROUP
from vgd_kernel.model.rights import granted
from vgd_kernel.services.rights import RightsSettings
from vgd_kernel.system import posix
from vgd_kernel.system.files import write_private

SCOPES = ("list:users", "list:groups", "read:users", "read:roles:groups")
"""What the service must be allowed to read: who lacks it is told that nobody is there."""

TOKEN_SCOPE = "tokens"  # noqa: S105 - the name of a scope
"""What the service needs besides where people compute by dask-gateway: it makes their tokens."""

GATEWAY_ACCESS = "access:services!service=dask-gateway"
"""All that such a token is good for; the person must have it, too."""

RUNS = frozenset({"deployments:run", "jobs:run"})
"""With one of these permissions a person's space may use a Dask cluster and the relay."""

NOTE = "VisualGridDev: the space's Dask cluster"
"""By it people know the token in the hub's list, and we the one of before."""

ANSWER_S = 10.0

GATEWAY_AUTH = "vgd_kernel.services.heavy.hub_token.TokenFile"
"""Shows the gateway the present token; see there."""

TRY_AGAIN_S = 60.0
"""Pause after a token that could not be renewed."""

logger = logging.getLogger("vgd_server.hub.owners")  # logging configurations name it


@dataclass(frozen=True, slots=True)
class HubUser:
    """What somebody may do now, and in which groups they are."""

    permissions: frozenset[str] = frozenset()
    groups: frozenset[str] = frozenset()


class Owners:
    """Asks the hub's API with the token of the service."""

    def __init__(self, hub: Mapping[str, str], *, by_gateway: bool) -> None:
        """Prepare.

        Args:
            hub: The variables that the hub gives its services.
            by_gateway: Spaces compute on clusters of dask-gateway, which asks who they are.
        """
        self._url = hub["JUPYTERHUB_API_URL"].rstrip("/") + "/"
        self._headers = {"Authorization": f"token {hub['JUPYTERHUB_API_TOKEN']}"}
        # readable by the accounts of spaces, which the folder of the service need not be
        self._folder = TemporaryDirectory(prefix="vgd-tokens-") if by_gateway else None
        if self._folder is not None:
            Path(self._folder.name).chmod(0o711)
        self._files: dict[str, Path] = {}
        self._due_s: dict[str, float] = {}

    async def left(self, spaces: Collection[str]) -> list[str]:
        """Return those whose user or group the hub has no more; none when it does not say."""
        groups = [name for name in spaces if name.startswith(GROUP) and name != SHARED]
        users = [name for name in spaces if not name.startswith(GROUP)]
        try:
            async with self._session() as session:
                gone = await _gone(session, "users", users, SCOPES[0])
                names = [name.removeprefix(GROUP) for name in groups]
                return gone + [GROUP + n for n in await _gone(session, "groups", names, SCOPES[1])]
        except (aiohttp.ClientError, TimeoutError, ValueError) as error:
            logger.warning("Cannot list the hub's users: %s", error)
            return []

    async def users(
        self, hub_roles: Mapping[str, Collection[str]], rights: RightsSettings
    ) -> dict[str, HubUser]:
        """Return the users by name; none when the hub does not tell their roles.

        Args:
            hub_roles: Our roles by the hub's role that gives them.
            rights: Give further ones.
        """
        if not hub_roles:
            return {}
        try:
            async with self._session() as session:
                users, groups = await _pages(session, "users"), await _pages(session, "groups")
            of_groups = {group["name"]: group["roles"] for group in groups}
            known = {}
            for user in users:
                theirs = [*user["roles"], *(r for name in user["groups"] for r in of_groups[name])]
                ours = [
                    *(role for name in theirs for role in hub_roles.get(name, ())),
                    *(role for name in user["groups"] for role in rights.groups.get(name, ())),
                    *rights.roles.get(user["name"], ()),
                ]
                known[user["name"]] = HubUser(granted(ours), frozenset(user["groups"]))
        except (aiohttp.ClientError, TimeoutError, ValueError, KeyError) as error:
            logger.warning("Cannot list the hub's roles: %r", error)
            return {}
        return known

    async def variables(self, space: str) -> dict[str, str]:
        """Return what the process of a space needs to be known as its owner by dask-gateway.

        Only people have clusters: nothing for a group. The token of before ends.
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
        """Renew the tokens of running spaces that have lived half of their time."""
        for space in spaces:
            if time.time() < self._due_s.get(space, math.inf):
                continue
            self._due_s[space] = time.time() + TRY_AGAIN_S
            token = await self._make_token(space)
            if token:
                with self._files[space].open(
                    "r+", encoding="ascii", newline="\n"
                ) as file:  # it stays theirs
                    file.write(token)

    async def _make_token(self, space: str) -> str:
        """Return a new token for the owner of a space, which replaces the one of before."""
        tokens = f"users/{quote(space, safe='')}/tokens"
        wanted = {"note": NOTE, "scopes": [GATEWAY_ACCESS]}
        try:
            async with self._session() as session:
                before = (await _answer(session, "GET", tokens))["api_tokens"]
                made = await _answer(session, "POST", tokens, json=wanted)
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
        if made.get("expires_at"):
            now_s = time.time()
            ends_s = datetime.fromisoformat(made["expires_at"]).timestamp()
            self._due_s[space] = now_s + (ends_s - now_s) / 2
        return str(made["token"])

    def close(self) -> None:
        """Forget the tokens."""
        if self._folder is not None:
            self._folder.cleanup()

    def _session(self) -> aiohttp.ClientSession:
        limit = aiohttp.ClientTimeout(total=ANSWER_S)
        return aiohttp.ClientSession(self._url, headers=self._headers, timeout=limit)


async def _gone(
    session: aiohttp.ClientSession, kind: str, names: Collection[str], scope: str
) -> list[str]:
    """Return the names that the hub does not have.

    One request tells of all in a hub with up to 200 users; who is not among them is asked for.
    """
    if not names:
        return []
    async with session.get(kind) as answer:
        known = {each["name"] for each in await answer.json()} if answer.ok else set()
    missing = []
    for name in names:
        if name not in known:
            async with session.get(f"{kind}/{quote(name, safe='')}") as answer:
                missing += [name] if answer.status == 404 else []
    if missing and scope not in (await _answer(session, "GET", "user")).get("scopes", ()):
        return []  # who may not read gets 404 for everybody
    return missing


async def _pages(session: aiohttp.ClientSession, kind: str) -> list[dict[str, Any]]:
    """Return all users or groups."""
    items: list[dict[str, Any]] = []
    while page := await _answer(session, "GET", kind, params={"offset": len(items)}):
        items += page
    return items


async def _answer(session: aiohttp.ClientSession, method: str, path: str, **request: Any) -> Any:
    """Return what the hub answers; what it refuses is a `ValueError` with its reason."""
    async with session.request(method, path, **request) as answer:
        found = {} if answer.status == 204 else await answer.json()
        if not answer.ok:
            raise ValueError(f"{answer.status} {found.get('message', '')}")
        return found
