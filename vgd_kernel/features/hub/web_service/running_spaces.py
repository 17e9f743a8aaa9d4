"""Starts each space's server process on demand, and stops it when it is idle.

It also passes the administrator's rules for community nodes to each process.
"""

import asyncio
import logging
import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from vgd_kernel.features.audit.log import AuditLog
from vgd_kernel.features.community.settings import PaletteSettings
from vgd_kernel.features.hub.folder import HAND_OVER
from vgd_kernel.features.hub.settings import HubSettings, SpaceSettings
from vgd_kernel.features.hub.space_lists import KNOWN, RUNNING, read_names, write_names
from vgd_kernel.features.hub.spaces import home_of
from vgd_kernel.features.hub.spaces.locks import SpaceLocks
from vgd_kernel.features.hub.web_service.lost_roles import decide_stops, enforce, work_of
from vgd_kernel.features.hub.web_service.owners import HubUser, Owners
from vgd_kernel.features.hub.web_service.relay import Relay
from vgd_kernel.features.hub.web_service.space_pods import SpacePod, SpacePods
from vgd_kernel.features.jobs.model import ENDED
from vgd_kernel.model.errors import PlatformError, VgdError
from vgd_kernel.services.client import Client
from vgd_kernel.services.headless import HeadlessConfig, HeadlessServer
from vgd_kernel.services.server_discovery import ServerPlace
from vgd_kernel.settings import Settings
from vgd_kernel.system.tasks import cancel_and_wait, every
from vgd_kernel.toolkit.security.confinement import listed

logger = logging.getLogger("vgd_server.hub.running_spaces")  # logging configurations name it


@dataclass(slots=True)
class _Space:
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)
    server: HeadlessServer | SpacePod | None = None
    used: float = 0.0


class RunningSpaces:
    """Starts and stops one headless server for each space.

    ``running.json`` lists the running spaces, so that their jobs and deployments resume after a
    service restart. If a space's owner is removed from the hub, the space is stopped and locked:
    its data is preserved, and a new user with the same name does not get it.

    Attributes:
        audit: The service's audit log, which no space can write.
    """

    def __init__(
        self,
        folder: Path,
        settings: Settings,
        relay: Relay,
        owners: Owners,
    ) -> None:
        self._folder = folder
        self._settings = settings
        self._relay = relay
        self._owners = owners
        template = settings[SpaceSettings].space_pod
        self._pods = None if template is None else SpacePods(template)
        self._locks = SpaceLocks(folder)
        self.audit = AuditLog(folder)
        self._known = set(read_names(folder / KNOWN))
        self._starting: set[str] = set()
        self._writing = asyncio.Lock()
        self._spaces: dict[str, _Space] = {}
        self._watching: asyncio.Task[None] | None = None

    def begin(self) -> None:
        """Start the spaces that were running before, and begin monitoring."""
        names = [
            *read_names(self._folder / RUNNING),
            *self._settings[HubSettings].listening_spaces(),
        ]
        self._starting = set(names)
        self._watching = asyncio.get_running_loop().create_task(self._watch(names))

    async def place(self, name: str) -> ServerPlace:
        """Return the address of a space's server, starting it if needed.

        Raises:
            VgdError: It cannot be started.
        """
        space = self._spaces.setdefault(name, _Space())
        async with space.lock:
            if space.server is None or space.server.has_ended:
                own = await self._owners.variables(name)
                space.server = await asyncio.to_thread(self._start, name, own)
                logger.info("space %s: %s", name, space.server.place.url)
                self._known.add(name)
                await self._write()
            space.used = time.monotonic()
            return space.server.place

    def places(self) -> dict[str, ServerPlace]:
        """Return the addresses of the running spaces, without resetting their idle timers."""
        return {name: s.server.place for name, s in self._spaces.items() if s.server is not None}

    async def close(self) -> None:
        """Stop all spaces. During a hub restart, their workers keep running the flows."""
        await cancel_and_wait(self._watching)
        # pods outlive the service
        servers = [s.server for s in self._spaces.values() if isinstance(s.server, HeadlessServer)]
        is_restart = (self._folder / HAND_OVER).exists()
        end = HeadlessServer.abandon if is_restart else HeadlessServer.close
        await asyncio.gather(*(asyncio.to_thread(end, server) for server in servers))
        self._owners.close()

    def _start(self, name: str, own: Mapping[str, str]) -> HeadlessServer | SpacePod:
        if name in self._locks.all():
            raise PlatformError(
                f"The space {name!r} is locked, because its user or group was removed from the "
                "hub. The hub's administrator can unlock or remove it with: vgd space"
            )
        shared, configured = self._relay.variables(name)
        configured |= palette_variables(self._settings, shared | configured)
        if self._pods is not None:
            return self._pods.start(name, shared, {**configured, **own})
        home = home_of(name, self._settings[SpaceSettings], self._folder)
        # in the environment, so that jobs have the secrets of the space, too
        variables = {**shared, **configured, **own}
        variables |= {"VGD_STATE_DIR": home.state, "VGD_SPACE_NAME": name}
        account = home.account
        if account is not None:
            variables |= account.variables()
            self._owners.hand_over(name, account.user, account.group)
        process = None if account is None else account.process()
        server = HeadlessServer(
            HeadlessConfig(str(home.root), state=""), variables, account=process
        )
        logger.info("space %s: its log is %s", name, server.log_file)
        return server

    async def _watch(self, before: list[str]) -> None:
        for name in before:
            await self._ensure_running(name)
            self._starting.discard(name)
        # A failure must not end the loop, or removed users would go unnoticed.
        interval_s = self._settings[HubSettings].hub_look_every_s
        await every(interval_s, self._maintain, log_failure="Space maintenance failed")

    async def _maintain(self) -> None:
        """Lock removed owners' spaces, enforce revoked roles, and stop idle spaces."""
        hub = self._settings[HubSettings]
        places = self.places()
        await self._owners.renew(places)
        stops = hub.when_role_is_lost == "stop"
        works = {
            name: await asyncio.to_thread(work_of, place, with_deployments=stops)
            for name, place in places.items()
        }
        people = {name for work in works.values() for name in work.people()}
        left = await self._owners.removed_spaces(self._known | people)
        for name in self._known.intersection(left):
            await self._lock(name)
        users = await self._owners.users(hub.hub_roles, self._settings.rights) if works else {}
        users |= dict.fromkeys(left, HubUser())
        if self._pods is not None:
            await self._pods.mark_outdated({name: self._spaces[name].server for name in places})
        for name, place in places.items():
            space = self._spaces[name]
            if space.server is None:
                continue
            if space.server.has_ended:
                await self._ensure_running(name)
                continue
            ruling = decide_stops(name, works[name], users)
            for deployment in await asyncio.to_thread(enforce, place, name, ruling):
                who = ruling.to_stop[deployment]
                why = f"{who} is no longer allowed to run deployments"
                self._note(name, "deployment", deployment, "stopped", why)
            is_idle = (
                time.monotonic() - space.used > self._settings[SpaceSettings].space_rests_after_s
            )
            if is_idle and name not in hub.listening_spaces():
                await self._stop_if_idle(space)

    async def _lock(self, name: str) -> None:
        """Stop and lock a removed owner's space, including its jobs and deployments."""
        space = self._spaces.setdefault(name, _Space())
        async with space.lock:
            try:
                await asyncio.to_thread(self._locks.add, name)
            except (VgdError, OSError) as error:
                logger.warning("Cannot lock space %s: %s", name, error)
            if space.server is not None:
                await asyncio.to_thread(space.server.close)
            space.server = None
            self._known.discard(name)
            await self._write()
        self._note(name, "space", name, "stopped and locked", "its owner was removed from the hub")

    def _note(self, space: str, kind: str, name: str, action: str, why: str) -> None:
        what = f"{action} {name}: {why}"
        logger.warning("space %s: %s", space, what)
        change = {"kind": kind, "name": name, "action": action, "after": {"reason": why}}
        self.audit.note(
            what, 200, who="vgd", space=space, permission="spaces:change", change=change
        )

    async def _ensure_running(self, name: str) -> None:
        try:
            await self.place(name)
        except VgdError as error:
            logger.warning("space %s: %s", name, error)

    async def _stop_if_idle(self, space: _Space) -> None:
        async with space.lock:
            server = space.server
            if server is not None and not await asyncio.to_thread(_has_work, server.place):
                await asyncio.to_thread(server.close)
                space.server = None
                await self._write()

    async def _write(self) -> None:
        async with self._writing:
            running = {name for name, space in self._spaces.items() if space.server is not None}
            # Include spaces that are still waiting to start, in case the service stops first.
            await asyncio.to_thread(write_names, self._folder / RUNNING, running | self._starting)
            await asyncio.to_thread(write_names, self._folder / KNOWN, set(self._known))


def _has_work(place: ServerPlace) -> bool:
    """Return whether a space has active jobs, runs or deployments; True if it is unreachable."""
    try:
        with Client(place.url, place.token) as client:
            jobs = client.jobs()
            if any(not job["paused"] for job in jobs) or client.deployments():
                return True
            # A paused job can still be run manually, and its newest run may not be the last to end.
            return any(run["state"] not in ENDED for job in jobs for run in client.runs(job["id"]))
    except VgdError:
        return True


def palette_variables(settings: Settings, variables: Mapping[str, str]) -> dict[str, str]:
    """Return the variables that enforce the administrator's community node rules in a space.

    They override the space's ``vgd.toml``. The service's ``[palette]`` table applies to all spaces,
    but a space's existing ``variables`` take precedence.
    """
    own = {
        name: variables.get(f"VGD_{name.upper()}") or None for name in PaletteSettings.model_fields
    }
    palette, result = settings.with_values({"palette": own})[PaletteSettings], {}
    if "palette_allow" in palette.model_fields_set:
        result["VGD_PALETTE_ALLOW"] = ",".join(palette.palette_allow) or "none"
    if "palette_scripts" in palette.model_fields_set:
        result["VGD_PALETTE_SCRIPTS"] = str(palette.palette_scripts)
    names = [pattern[:1] + pattern[1:].partition("@")[0] for pattern in palette.palette_allow]
    rules = [f"npm:{name}" for name in names if name.strip("*")]  # "*" vouches for no package
    if rules and settings[HubSettings].hub_runs_allowed_packages:
        allowed = listed(variables.get("VGD_SANDBOX_NODES", ""))
        result["VGD_SANDBOX_NODES"] = ", ".join([*allowed, *rules])
    return result
