"""Creates, shrinks and dissolves a server group while the platform runs."""

import asyncio
import contextlib
import logging
import sqlite3
import time

from vgd_kernel.app import Platform
from vgd_kernel.features.servers import enrollment
from vgd_kernel.features.servers.errors import GroupError
from vgd_kernel.features.servers.extension.leadership import GroupRunner
from vgd_kernel.features.servers.member import Member
from vgd_kernel.features.servers.membership import Address
from vgd_kernel.features.servers.replica import NOTHING
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.system.clock import boot_clock
from vgd_kernel.system.process import last_lines

FOUNDING_LIMIT_S = 25.0
"""Time for the first etcd to start; it takes one or two seconds."""

logger = logging.getLogger("vgd_server.grouping")  # logging configurations name it


async def begin_group(group: GroupRunner, platform: Platform) -> None:
    """Make a single server's running platform the leader of a new group.

    Raises:
        PlatformError: etcd does not start; the server is as it was.
    """
    member = group.member
    try:
        await member.start()
        term = await group.until_leading(FOUNDING_LIMIT_S)
    except BaseException as error:
        await group.close()
        log = member.keys.key.with_name("etcd.log")
        reason = last_lines(log.read_bytes())[:300] if log.exists() else ""
        forget(member)
        if not isinstance(error, TimeoutError):
            raise
        raise PlatformError(
            f"etcd did not start ({reason or member.process.problem}). Version 3.4 or newer is "
            "required. This server keeps running standalone."
        ) from None
    await asyncio.to_thread(platform.store.sequence_by, term)
    group.adopt(platform, term)


async def remove_server(member: Member, name: str) -> None:
    """Remove another server; raise `GroupError` if it is unknown or is this one."""
    await _require_majority(member)
    servers = {status.name: status for status in member.campaign.roster.all()}
    if name == member.membership.name:
        raise GroupError(f"{name} cannot remove itself. Run this command on another server.")
    if name not in servers:
        raise GroupError(f"Server {name!r} was not found. Available servers: {', '.join(servers)}.")
    _require_state(member)
    await asyncio.to_thread(enrollment.remove_member, member.etcd, servers[name])
    with contextlib.suppress(TimeoutError):  # so that the next listing omits it
        async with asyncio.timeout(member.lease_s):
            while any(each.name == name for each in member.campaign.roster.all()):  # noqa: ASYNC110 - a thread writes it
                await asyncio.sleep(0.05)


async def remove_others(group: GroupRunner) -> None:
    """Remove all other servers, and wait until this one leads with all committed data."""
    member = group.member
    await _require_majority(member)
    _require_state(member)
    present = member.campaign.roster.present(boot_clock())
    others = [s for s in member.campaign.roster.all() if s.name != member.membership.name]
    for server in sorted(others, key=lambda each: each.name in present):  # unreachable ones first
        await asyncio.to_thread(enrollment.remove_member, member.etcd, server)
    until_s = time.monotonic() + 4 * member.lease_s
    for server in others:  # they learn of it from our etcd, and then close their gates
        # Probe the gate, because the roster may miss a server that has just returned.
        while time.monotonic() < until_s:
            if not await _listens(Address.parse(server.address)):
                break
            await asyncio.sleep(0.1)
    until_s = time.monotonic() + 4 * member.lease_s
    while not group.is_leading:
        if time.monotonic() > until_s:
            raise PlatformError(
                "The other servers were removed, but this server is not the leader yet. Check "
                "`vgd servers`, then run this command again."
            )
        await asyncio.sleep(0.1)
    await asyncio.to_thread(member.share)


async def apply_local_log(member: Member) -> None:
    """Apply the local etcd member's entries, in order to continue without the others."""
    _require_state(member)
    if member.term is None:
        try:
            await asyncio.to_thread(member.follower.catch_up, of=member.etcd.addresses[0])
        except (PlatformError, sqlite3.Error, OSError) as error:
            logger.warning("This server continues with its existing file: %s", error)


def forget(member: Member) -> None:
    """Convert a closed member's state folder to that of a single server."""
    for sharing in member.file_syncs:
        sharing.leave()
    enrollment.delete_membership(member.state)


def retire(member: Member) -> None:
    """Empty the state folder of a member that was removed."""
    aside = enrollment.move_database_aside(
        member.state, "removed"
    )  # first, so that it is never run here
    forget(member)
    logger.warning(
        "Server %s was removed from the group and now runs standalone, without deployments and "
        "jobs. Its last copy of them is in %s.",
        member.membership.name, aside,
    )  # fmt: skip


async def reaches_majority(member: Member) -> bool:
    """Return whether etcd responds, waiting up to one takeover period."""
    started_s = boot_clock()
    while member.campaign.answered_s <= started_s:
        if boot_clock() > started_s + member.lease_s and member.campaign.failure:
            return False
        await asyncio.sleep(0.05)
    return True


async def _require_majority(member: Member) -> None:
    if not await reaches_majority(member):
        raise PlatformError(member.campaign.why_waiting())


def _require_state(member: Member) -> None:
    if member.follower.applied == NOTHING:
        raise GroupError(
            "This server has no copy of the state yet. Wait until `vgd servers` shows that it has "
            "caught up, or run this command on another server."
        )


async def _listens(address: Address) -> bool:
    with contextlib.suppress(OSError):
        async with asyncio.timeout(1):
            _, writer = await asyncio.open_connection(address.host, address.port)
        writer.transport.abort()
        return True
    return False
