"""`GroupPlatformManager`: runs a Jupyter server's platform alone or in a server group.

It also handles the requests to list, invite and remove servers, and to dissolve the group. A server
that is in no group imports only this module.
"""

from __future__ import annotations

import asyncio
import sqlite3
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from vgd_server.platform_manager import PlatformManager

from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.services.server_discovery import note_holder
from vgd_kernel.services.store import StateInUseError
from vgd_kernel.services.store.store import is_replica
from vgd_kernel.system.sqlite import lock
from vgd_kernel.system.tasks import cancel_and_wait

if TYPE_CHECKING:
    from vgd_kernel.app import Platform
    from vgd_kernel.features.servers.extension.leadership import GroupRunner
    from vgd_kernel.features.servers.member import Member


class GroupPlatformManager(PlatformManager):
    """Delegates the platform to a `GroupRunner` while the state folder belongs to a group."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self._group: GroupRunner | None = None
        self._group_task: asyncio.Task[None] | None = None
        self._membership_lock: sqlite3.Connection | None = None
        self._regrouping = asyncio.Lock()

    async def await_leader(self, until_s: float) -> None:
        """Wait for the end of an election, at most until a monotonic time."""
        await super().await_leader(until_s)
        if self._group is not None:
            await self._group.await_leader(until_s)

    def has_work(self) -> bool:
        """Count membership as work, because the others need a majority."""
        return self._group is not None or super().has_work()

    async def drain(self) -> None:
        await super().drain()
        if self._group is not None and self._group.platform is not None:
            await self._group.platform.drain()

    @property
    def _is_open(self) -> bool:
        return self._group is not None or super()._is_open

    async def _current(self) -> Platform:
        return await (super()._current() if self._group is None else self._group.get())

    async def _start(self, *, may_defer: bool) -> None:
        if is_replica(self._folder):
            await self._start_member()
        else:
            await super()._start(may_defer=may_defer)

    def _tasks(self) -> list[asyncio.Task[None] | None]:
        return [*super()._tasks(), self._group_task]

    async def _close(self) -> None:
        if self._group is not None:
            note_holder(self._folder, None)
            await self._stop_member()
        await super()._close()

    async def describe_servers(self) -> dict[str, Any]:
        """Return the servers, and why changes wait, as JSON."""
        await self._open()
        if self._group is None:
            return {"servers": [], "problem": ""}
        campaign = self._group.member.campaign
        problem = "" if campaign.leader_name else campaign.why_waiting()
        return {"servers": self._group.member.servers(), "problem": problem}

    async def invite(self, lifetime_s: float) -> str:
        """Return a token for one more server; a single server becomes the first of several.

        Raises:
            FlowError: Something is missing for that.
            PlatformError: etcd does not start, or has no majority.
        """
        async with self._regrouping:
            await self._open()
            group = self._group or await self._create_group()
        from vgd_kernel.features.servers.enrollment import invite

        member = group.member
        if not member.has_majority:
            raise PlatformError(member.campaign.why_waiting())
        return await asyncio.to_thread(invite, member.etcd, member.keys, lifetime_s=lifetime_s)

    async def remove_server(self, name: str) -> None:
        """Remove another server; raises as `invite` does."""
        async with self._regrouping:
            await self._open()
            if self._group is None:
                raise FlowError(f"Server {name!r} was not found. This is the only server.")
            from vgd_kernel.features.servers.extension.group_changes import remove_server

            await remove_server(self._group.member, name)

    async def dissolve(self, *, force: bool) -> None:
        """Continue as the only server; ``force`` needs no majority. Raises as `invite` does."""
        async with self._regrouping:
            await self._open()
            if (group := self._group) is None:
                return
            from vgd_kernel.features.servers.extension import group_changes

            if force and not await group_changes.reaches_majority(group.member):
                await group_changes.apply_local_log(group.member)
            else:
                await group_changes.remove_others(group)
            async with self._lock:
                await cancel_and_wait(self._group_task)
                self._platform = await group.release()
                await self._stop_member(then=group_changes.forget)
            await self._open()

    async def _create_group(self) -> GroupRunner:
        from vgd_kernel.features.servers.membership import require_extra

        settings, platform = self._settings(), self._platform
        assert platform is not None
        require_extra()
        from vgd_kernel.features.servers.enrollment import create_group
        from vgd_kernel.features.servers.extension.group_changes import begin_group

        await asyncio.to_thread(create_group, self._folder, settings.store, settings.cluster.listen)
        self._lock_membership()
        try:
            group = self._new_group()
            await begin_group(group, platform)
        except BaseException:
            self._unlock_membership()
            raise
        self._platform = None
        self._run_group(group)
        return group

    async def _start_member(self) -> None:
        self._lock_membership()
        try:
            group = self._new_group()
            try:
                await group.member.start()
            except BaseException:
                await group.close()
                raise
        except BaseException:
            self._unlock_membership()
            raise
        note_holder(self._folder, self._place)
        self._run_group(group)

    def _new_group(self) -> GroupRunner:
        from vgd_kernel.features.servers.membership import require_extra

        require_extra()
        from vgd_kernel.features.servers.extension.leadership import GroupRunner

        return GroupRunner(self._settings(), self._root, self._folder, self._place, self._make)

    def _run_group(self, group: GroupRunner) -> None:
        async def until_removed() -> None:
            from vgd_kernel.features.servers.extension.group_changes import retire

            await group.run()
            async with self._lock:
                await self._stop_member(then=retire)

        self._group = group
        self._group_task = asyncio.get_running_loop().create_task(until_removed())

    async def _stop_member(self, then: Callable[[Member], None] | None = None) -> None:
        group, self._group = self._group, None
        assert group is not None
        try:
            await group.close()
            if then is not None:
                await asyncio.to_thread(then, group.member)
        finally:
            self._unlock_membership()

    def _lock_membership(self) -> None:
        self._membership_lock = lock(self._folder / "seat-lock.sqlite")
        if self._membership_lock is None:
            raise StateInUseError(
                f"The state folder {self._folder} is in use by another process. Use that server, "
                "or stop it."
            )

    def _unlock_membership(self) -> None:
        if self._membership_lock is not None:
            self._membership_lock.close()
