"""Stores and manages the hub's shares. Changes are audited and take effect immediately."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Collection
from pathlib import Path, PurePosixPath
from typing import Protocol

from vgd_kernel.features.audit.log import AuditLog
from vgd_kernel.features.hub.shares import Shares
from vgd_kernel.features.hub.sharing import Share, Thing
from vgd_kernel.model.errors import VgdError
from vgd_kernel.system.tasks import cancel_and_wait, every

LOOK_EVERY_S = 15.0
"""How often to check that the owners and recipients of shares still exist."""

logger = logging.getLogger("vgd_server.hub.sharing")  # logging configurations name it


class Directory(Protocol):
    """Knows the users and groups of the hub."""

    async def left(self, spaces: Collection[str], /) -> list[str]:
        """Return those of some users and ``@`` groups that the hub does not have."""


class Watcher(Protocol):
    """An open WebSocket that closes when its user's permissions change."""

    def check_shares(self) -> None:
        """Look at the shares again."""

    async def check_user(self) -> None:
        """Ask the hub again for the user."""


class Sharing:
    """Grants and revokes shares. Call all methods on one event loop."""

    def __init__(self, folder: Path, directory: Directory, audit: AuditLog) -> None:
        """Read the shares of the service's folder; raises as `Shares` does."""
        self._shares = Shares(folder)
        self._audit = audit
        self.directory = directory
        self.watchers: set[Watcher] = set()
        self._watching: asyncio.Task[None] | None = None

    def all(self) -> tuple[Share, ...]:
        """Return all shares of the hub, oldest first."""
        return self._shares.all()

    async def give(self, share: Share, *, address: str) -> None:
        """Store a share, replacing any for the same item and recipient."""
        before = await asyncio.to_thread(self._shares.put, share)
        was = f" (before: to {before.may})" if before else ""
        self._note(f"shared {_text(share)}{was}", before, share, share.by, address)

    async def withdraw(
        self, is_meant: Callable[[Share], bool], *, who: str, address: str = "", why: str = ""
    ) -> list[Share]:
        """Withdraw some shares and return them."""
        withdrawn = await asyncio.to_thread(self._shares.remove, is_meant)
        for share in withdrawn:
            self._note(f"withdrew {_text(share)}{why and f': {why}'}", share, None, who, address)
        return withdrawn

    async def forget(self, space: str, thing: Thing, *, who: str) -> None:
        """Revoke a deleted item's shares, so that a new item with its name is not shared."""
        things = {thing, ("report", thing[1])} if thing[0] == "job" else {thing}
        await self.withdraw(
            lambda share: share.space == space and (share.kind, share.name) in things,
            who=who,
            why="it was deleted",
        )

    async def follow_move(self, space: str, old: str, new: str | None, *, who: str) -> None:
        """Let shares of flow files follow a file or folder; without ``new``, withdraw them.

        Both paths are relative to the space's folder.
        """

        def is_moved(share: Share) -> bool:
            is_flow = (share.space, share.kind) == (space, "flow")
            return is_flow and PurePosixPath(share.name).is_relative_to(old)

        if new is None:
            await self.withdraw(is_moved, who=who, why="it was deleted or left the space")
            return

        def moved(share: Share) -> Share:
            return share.at(str(new / PurePosixPath(share.name).relative_to(old)))

        for before, after in await asyncio.to_thread(self._shares.change, is_moved, moved):
            self._note(f"shared {_text(after)}: it was {before.name}", before, after, who, "")

    async def forget_who_left(self) -> None:
        """Revoke the shares of and for removed users, so that no namesake inherits them."""
        names = {name for share in self.all() for name in (share.space, share.to)}
        if left := set(await self.directory.left(names) if names else ()):
            await self.withdraw(
                lambda share: bool({share.space, share.to} & left),
                who="vgd",
                why="the hub has no such user or group any more",
            )

    def begin(self) -> None:
        """Start checking periodically for removed users."""
        self._watching = asyncio.get_running_loop().create_task(every(LOOK_EVERY_S, self._watch))

    async def close(self) -> None:
        await cancel_and_wait(self._watching)

    async def _watch(self) -> None:
        # The hub does not announce deleted users.
        try:
            await self.forget_who_left()
        except VgdError as error:
            logger.warning("%s", error)
        await self.check_watchers()

    def _note(
        self, what: str, before: Share | None, after: Share | None, who: str, address: str
    ) -> None:
        share = after or before
        assert share is not None
        change = {
            "kind": share.kind,
            "name": share.title,
            "action": "shared" if after else "unshared",
            "before": {share.to: before.may} if before else {},
            "after": {share.to: after.may} if after else {},
        }
        facts = {"who": who, "address": address, "space": share.space}
        self._audit.note(what, 200, **facts, permission="spaces:share", change=change)
        for watcher in tuple(self.watchers):
            watcher.check_shares()

    async def check_watchers(self) -> None:
        """Close the WebSockets of users whose groups or roles have changed."""
        await asyncio.gather(*(watcher.check_user() for watcher in tuple(self.watchers)))


def _text(share: Share) -> str:
    return f"the {share.kind} {share.title} with {share.to} to {share.may}"
