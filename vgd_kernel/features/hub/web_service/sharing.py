"""Stores and manages the hub's shares. Changes are audited and take effect immediately."""

import asyncio
import logging
import threading
from collections.abc import Callable, Collection
from functools import partial
from pathlib import Path, PurePosixPath
from typing import Protocol

from pydantic import TypeAdapter

from vgd_kernel.features.audit.log import AuditLog
from vgd_kernel.features.hub.sharing import OWNERS, Share, SharedFile, Thing
from vgd_kernel.model.errors import FlowError, PlatformError, VgdError
from vgd_kernel.system.files import write_private
from vgd_kernel.system.tasks import cancel_and_wait, every

CHECK_EVERY_S = 15.0
"""How often to check that the owners and recipients of shares still exist."""

logger = logging.getLogger("vgd_server.hub.sharing")  # logging configurations name it


class Directory(Protocol):
    """Knows the users and groups of the hub."""

    async def removed_spaces(self, spaces: Collection[str], /) -> list[str]:
        """Return the given users and ``@`` groups that do not exist in the hub."""


class Watcher(Protocol):
    """An open WebSocket that closes when its user's permissions change."""

    def check_shares(self) -> None:
        """Recheck the permissions against the current shares."""

    async def check_user(self) -> None:
        """Recheck the permissions against the hub's current user data."""


class ShareManager:
    """Grants and revokes shares. Call all methods on one event loop."""

    def __init__(self, folder: Path, directory: Directory, audit: AuditLog) -> None:
        """Read the shares of the service's folder; raises as `ShareStore` does."""
        self._shares = ShareStore(folder)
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

    async def confirm(self, space: str, id: str, *, who: str, address: str) -> Share | None:
        """Set `Share.is_confirmed`, and return the share if it exists."""
        changes = await asyncio.to_thread(
            self._shares.change,
            lambda share: (share.space, share.id) == (space, id),
            lambda share: share.model_copy(update={"is_confirmed": True}),
        )
        if not changes:
            return None
        before, after = changes[0]
        self._note(f"confirmed sharing {_text(after)}", before, after, who, address)
        return after

    async def withdraw(
        self, matches: Callable[[Share], bool], *, who: str, address: str = "", why: str = ""
    ) -> list[Share]:
        """Withdraw some shares and return them."""
        withdrawn = await asyncio.to_thread(self._shares.remove, matches)
        for share in withdrawn:
            self._note(f"withdrew {_text(share)}{why and f': {why}'}", share, None, who, address)
        return withdrawn

    async def forget(self, space: str, thing: Thing, *, who: str) -> None:
        """Revoke a deleted item's shares, so that a new item with its name is not shared."""
        things = {thing, *((kind, thing[1]) for kind in OWNERS if OWNERS[kind] == thing[0])}
        await self.withdraw(
            lambda share: share.space == space and (share.kind, share.name) in things,
            who=who,
            why="it was deleted",
        )

    async def check_file(self, share: Share, file: SharedFile | None) -> None:
        """Revoke a flow's share if another file has its path, or else remember what is there.

        A missing file revokes nothing yet, because the report of its move may be on the way.
        """
        if file is None:
            updated = share.vacated()
        elif share.file is None or file.continues(share.file):
            updated = share.model_copy(update={"file": file})
        else:
            why = "another file has taken its name"
            await self.withdraw(lambda each: each == share, who="vgd", why=why)
            return
        if updated != share:
            await asyncio.to_thread(
                self._shares.change, lambda each: each == share, lambda _: updated
            )

    async def follow_move(self, space: str, old: str, new: str | None, *, who: str) -> None:
        """Update the shares of a moved flow file or folder; without ``new``, revoke them.

        Both paths are relative to the space's folder.
        """

        def is_below(path: str, share: Share) -> bool:
            is_flow = (share.space, share.kind) == (space, "flow")
            return is_flow and PurePosixPath(share.name).is_relative_to(path)

        is_moved = partial(is_below, old)
        if new is None:
            await self.withdraw(is_moved, who=who, why="it was deleted or left the space")
            return

        def moved(share: Share) -> Share:
            return share.at(str(new / PurePosixPath(share.name).relative_to(old)))

        await asyncio.to_thread(self._shares.change, partial(is_below, new), Share.vacated)
        for before, after in await asyncio.to_thread(self._shares.change, is_moved, moved):
            self._note(f"shared {_text(after)}: it was {before.name}", before, after, who, "")

    async def revoke_removed_users(self) -> None:
        """Revoke the shares of and for removed users, so that no namesake inherits them."""
        names = {name for share in self.all() for name in (share.space, share.to)}
        if left := set(await self.directory.removed_spaces(names) if names else ()):
            await self.withdraw(
                lambda share: bool({share.space, share.to} & left),
                who="vgd",
                why="the hub has no such user or group any more",
            )

    def begin(self) -> None:
        """Start checking periodically for removed users."""
        self._watching = asyncio.get_running_loop().create_task(every(CHECK_EVERY_S, self._watch))

    async def close(self) -> None:
        await cancel_and_wait(self._watching)

    async def _watch(self) -> None:
        # The hub does not announce deleted users.
        try:
            await self.revoke_removed_users()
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


FILE = "shares.json"

MAX_PER_SPACE = 1000
"""Every change rewrites the file, and every guest request scans the list."""


class ShareStore:
    """Stores shares in a file that no space can write. Changes block until they are on disk."""

    def __init__(self, folder: Path) -> None:
        """Load the shares; raise `PlatformError` if the file is unreadable."""
        self._file = folder / FILE
        self._format = TypeAdapter(tuple[Share, ...])
        self._turn = threading.Lock()
        try:
            self._all = self._format.validate_json(self._file.read_bytes())
        except FileNotFoundError:
            self._all = ()
        except (OSError, ValueError) as error:
            raise PlatformError(
                f"Cannot read the shares in {self._file}: {error}. Restore the file, or move it "
                "away to revoke all shares."
            ) from None

    def all(self) -> tuple[Share, ...]:
        """Return all shares, oldest first."""
        return self._all

    def put(self, share: Share) -> Share | None:
        """Store a share, and return the one for the same item and recipient that it replaces.

        Raises:
            FlowError: The space has too many.
            PlatformError: The file cannot be written.
        """
        with self._turn:
            before = next((each for each in self._all if _key(each) == _key(share)), None)
            others = [each for each in self._all if each is not before]
            if sum(each.space == share.space for each in others) >= MAX_PER_SPACE:
                raise FlowError(
                    f"The space {share.space} has reached the limit of {MAX_PER_SPACE} shares. "
                    "Revoke some, or share with a group instead of its members."
                )
            self._write((*others, share))
            return before

    def remove(self, matches: Callable[[Share], bool]) -> list[Share]:
        """Withdraw some shares and return them.

        Raises:
            PlatformError: The file cannot be written.
        """
        with self._turn:
            withdrawn = [each for each in self._all if matches(each)]
            if withdrawn:
                self._write(tuple(each for each in self._all if not matches(each)))
            return withdrawn

    def change(
        self, matches: Callable[[Share], bool], changed: Callable[[Share], Share]
    ) -> list[tuple[Share, Share]]:
        """Update the matching shares, and return each before and after.

        As in `put`, a changed share replaces any for the same item and recipient.

        Raises:
            PlatformError: The file cannot be written.
        """
        with self._turn:
            new = {each.id: changed(each) for each in self._all if matches(each)}
            pairs = [(each, new[each.id]) for each in self._all if each.id in new]
            if pairs:
                taken = {_key(each) for each in new.values()}
                staying = (each for each in self._all if each.id in new or _key(each) not in taken)
                self._write(tuple(new.get(each.id, each) for each in staying))
            return pairs

    def _write(self, shares: tuple[Share, ...]) -> None:
        try:
            write_private(self._file, self._format.dump_json(shares, indent=1))
        except OSError as error:
            raise PlatformError(
                f"Cannot write {self._file}: {error}. Nothing was changed. Ask the hub's "
                "administrator to check the disk space."
            ) from None
        self._all = shares


def _key(share: Share) -> tuple[str, ...]:
    return share.space, share.kind, share.name, share.to
