"""Starts, lists and cancels worker upgrades on the server, and drives each to completion."""

import asyncio
import logging
import secrets
import sqlite3
import time
from collections.abc import Callable, Iterable
from typing import Annotated, Any

from pydantic import Base64Bytes, BaseModel, ConfigDict, Field

from vgd_kernel.features.deployments.control.placement_events import Restart
from vgd_kernel.features.deployments.errors import UnknownWorkerError
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.deployments.replicas import deployment_of
from vgd_kernel.features.deployments.rollouts.waves import SHARES, Waves
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.devices.service import Devices
from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.environments.locks import Lock
from vgd_kernel.features.environments.transfer import send_wheels
from vgd_kernel.features.upgrades.eligibility import UPGRADE
from vgd_kernel.features.upgrades.progress import UNDER_WAY, DeviceProgress, Upgrade
from vgd_kernel.features.upgrades.release import Release, from_index, from_wheel, lock_for
from vgd_kernel.features.upgrades.store import HISTORY, UpgradeTable
from vgd_kernel.model.errors import FlowError, VgdError, WorkerLostError
from vgd_kernel.services.cluster import handshake
from vgd_kernel.services.cluster.card import describe_labels
from vgd_kernel.services.telemetry.snapshot import Sample
from vgd_kernel.system.tasks import TaskSet, cancel_and_wait

Json = dict[str, Any]


STEP_S = 1.0
TRANSFERS = 16
"""How many devices receive files at once."""

MAX_INSTALLS = 3
"""An installation that keeps killing the worker, such as by exhausting memory, is abandoned."""

logger = logging.getLogger(__name__)


class Driver:
    """Drives one upgrade to completion. Call all methods on one event loop."""

    def __init__(
        self,
        upgrade: Upgrade,
        deployments: Deployments,
        table: UpgradeTable,
        cache: Cache,
        is_busy: Callable[[], bool],
        job_wait_s: float,
    ) -> None:
        """``is_busy`` says whether any upgrade is running or about to start."""
        self.upgrade, self._is_busy = upgrade, is_busy
        self._controller, self._table, self._cache = deployments.controller, table, cache
        self._job_wait_s, self._job_deadlines = job_wait_s, dict[str, float]()
        self._saved: object = None
        self._saving, self._resolving = asyncio.Lock(), asyncio.Lock()
        self._transfers = asyncio.Semaphore(TRANSFERS)
        self._locks: dict[str, Lock] = {}  # most devices have the same needs

    def advance(self, passed_s: float = 0.0) -> dict[str, Link]:
        links = {link.card.name: link for link in self._controller.all_links()}
        cards = {name: link.card for name, link in links.items()}
        if not self._is_busy():
            self.upgrade.continue_for(cards)
        self.upgrade.step(cards, passed_s)
        return links

    async def save(self) -> None:
        """Store the upgrade if a state has changed."""
        async with self._saving:
            upgrade = self.upgrade
            states = [(each.state, each.installs, each.flows) for each in upgrade.devices.values()]
            facts = upgrade.state, upgrade.is_canceled, upgrade.waves.verdict, states
            if facts != self._saved:
                body = upgrade.model_dump_json()
                await self._controller.leading.write(self._table.put, upgrade.id, body)
                self._saved = facts

    async def run(self) -> None:
        """Continue until the result of every device is known and stored."""
        tasks = TaskSet("upgrade")
        turns: dict[str, asyncio.Task[None]] = {}
        try:
            while True:
                await self._controller.leading.held()
                links = self.advance(STEP_S)
                is_open = self.upgrade.is_open
                try:
                    await self.save()
                except (sqlite3.Error, VgdError) as error:
                    logger.warning("The upgrade waits until it can be stored: %s", error)
                else:
                    if not is_open:
                        return
                    for name in links.keys() & self.upgrade.named("lost", *UNDER_WAY):
                        if name not in turns or turns[name].done():
                            turns[name] = tasks.spawn(self._take_turn(links[name]))
                await asyncio.sleep(STEP_S)
        finally:
            await tasks.close()

    async def _take_turn(self, link: Link) -> None:
        device = self.upgrade.devices[link.card.name]
        try:
            await self._advance(link, device)
        except WorkerLostError:
            return  # the next turn continues
        except Exception as error:  # boundary: it becomes the device's result
            if not isinstance(error, VgdError):
                logger.exception("The upgrade of %s failed", link.card.name)
            if device.state == "verifying" and link.card.version == self.upgrade.release.version:
                device.reason = str(error)  # the old version decides, and reports later
            else:
                device.become("failed", str(error))

    async def _ask(self, link: Link, step: str, **fields: Any) -> Any:
        await self._controller.leading.held()
        return await link.request(UPGRADE, upgrade=self.upgrade.id, step=step, **fields)

    async def _advance(self, link: Link, device: DeviceProgress) -> None:
        upgrade, name = self.upgrade, link.card.name
        expected = None if device.flows is None else self._expected(link, device.flows)
        status = await self._ask(link, "status", expected=expected, is_canceled=upgrade.is_canceled)
        phase, reason = status["phase"], str(status.get("reason", ""))
        device.version = link.card.version
        if phase in ("upgraded", "failed", "rolled-back"):
            device.become(phase, reason)
            self._retry(device.flows or ())
            logger.info("Upgrade of %s to %s: %s. %s", name, upgrade.release.version, phase, reason)
        elif phase == "trial":
            device.flows = status.get("flows", device.flows)
            device.become("verifying", reason)
        elif phase == "restarting":
            device.reason = device.reason or "restarting"
        elif not upgrade.may_proceed:
            if phase != "absent":
                await self._ask(link, "discard")
            device.become("canceled", "The upgrade stopped before it was restarted.")
        elif phase == "installed":
            if jobs := await self._controller.jobs_on(link.card):
                now, limit_s = time.monotonic(), self._job_wait_s
                if now < self._job_deadlines.setdefault(name, now + limit_s):
                    device.reason = f"waiting up to {limit_s:g} s for these jobs to finish: {jobs}"
                    return
                logger.warning("The upgrade of %s interrupts these jobs: %s.", name, jobs)
            device.become(
                "verifying", f"restarting, which interrupts {jobs}" if jobs else "restarting"
            )
            await self.save()
            times = upgrade.model_dump(include={"timeout_s", "soak_s"})
            device.flows = await self._ask(link, "activate", **times)
        elif phase == "absent":
            delivery = asyncio.ensure_future(self._deliver(link, device))
            try:
                while upgrade.may_proceed and not delivery.done():
                    await asyncio.wait([delivery], timeout=STEP_S)
                if delivery.done():
                    delivery.result()
            finally:
                await cancel_and_wait(delivery, ignore_errors=True)

    def _retry(self, flows: Iterable[str]) -> None:
        """Restart the replicas that failed under a version that was rolled back."""
        for copy in map(self._controller.machine.copy, flows):
            if copy is not None and copy.phase == "failed":
                self._controller.post(Restart(copy.id))

    def _expected(self, link: Link, flows: Iterable[str]) -> dict[str, str]:
        """Leave out the replicas that were stopped meanwhile, or run on another worker now."""
        copies = filter(None, map(self._controller.machine.copy, flows))
        return {
            copy.id: copy.reason
            for copy in copies
            if copy.phase != "stopped"
            and not (copy.phase == "running" and copy.address != link.card.address)
        }

    async def _deliver(self, link: Link, device: DeviceProgress) -> None:
        def note(text: str) -> None:
            device.reason = text

        if device.installs >= MAX_INSTALLS:
            raise FlowError(
                f"The worker ended during the installation {MAX_INSTALLS} times. Check its log."
            )
        device.become("installing", "checking its packages")
        release = self.upgrade.release
        metadata = release.model_dump(include={"version", "python", "requires"})
        needs = await self._ask(link, "plan", **metadata)
        async with self._resolving:
            if (lock := self._locks.get(repr(needs))) is None:
                lock = self._locks[repr(needs)] = await lock_for(release, needs, self._cache)
        present = await self._ask(link, "compare", lock=lock.to_json())
        note("waiting for its download")
        async with self._transfers:
            await send_wheels(link, lock, self._cache, note, skip=present)
        await self._ask(link, "install", lock=lock.to_json(), timeout_s=self.upgrade.timeout_s)
        device.installs += 1
        note("")


class UnknownUpgradeError(FlowError):
    """An upgrade that does not exist."""

    http_status = 404


class UpgradeStateError(FlowError):
    """A request that the state of an upgrade or of its devices does not allow."""

    http_status = 409


class UploadedWheel(BaseModel):
    """A wheel in a request."""

    model_config = ConfigDict(extra="forbid")

    name: str
    content: Base64Bytes


class UpgradeRequest(BaseModel):
    """An administrator's upgrade request; ``openapi.yaml`` describes the fields."""

    version: str = ""
    wheel: UploadedWheel | None = None
    devices: list[str] = []
    labels: dict[str, str] = {}
    all: bool = False
    shares: list[Annotated[int, Field(ge=1, le=100)]] = list(SHARES)
    max_failures: int = Field(default=0, ge=0)
    timeout_s: float = Field(default=300, ge=10, le=86400)
    soak_s: float = Field(default=30, ge=0, le=86400)


class Upgrades:
    """Manages a server's upgrades, one at a time. Call all methods on one event loop."""

    def __init__(
        self,
        deployments: Deployments,
        devices: Devices,
        table: UpgradeTable,
        cache: Cache,
        job_wait_s: float,
    ) -> None:
        self._deployments, self._devices, self._job_wait_s = deployments, devices, job_wait_s
        self._table, self._cache = table, cache
        self._drivers: list[Driver] = []
        self._runs: dict[Driver, asyncio.Task[None]] = {}
        self._starting = asyncio.Lock()
        self._tasks = TaskSet("upgrades")

    async def resume(self) -> None:
        """Resume the upgrades that were in progress when the server stopped."""
        for body in await asyncio.to_thread(self._table.all):
            self._add(self._driver_of(Upgrade.model_validate_json(body)))
        if self.is_running():
            self._deployments.ensure_cluster()

    async def close(self) -> None:
        """Stop driving upgrades; devices finish their trials or roll back by themselves."""
        await self._tasks.close()

    def is_running(self) -> bool:
        return any(driver.upgrade.state == "running" for driver in self._drivers)

    def samples(self) -> list[Sample]:
        """Return a sample for each deployment that an upgrade is restarting."""
        flows: set[str] = set()
        for driver in self._drivers:
            for name in driver.upgrade.named("verifying"):
                flows.update(map(deployment_of, driver.upgrade.devices[name].flows or ()))
        return [Sample("vgd_flow_upgrading", {"flow": flow}, 1) for flow in sorted(flows)]

    def all(self) -> list[Json]:
        """Return the latest upgrades, newest first."""
        return [driver.upgrade.to_json() for driver in reversed(self._drivers)]

    def get(self, id: str) -> Json:
        """Return an upgrade; the id ``latest`` stands for the newest."""
        return self._find(id).upgrade.to_json()

    async def start(self, request: UpgradeRequest, owner: str) -> Json:
        """Start an upgrade, or raise `FlowError` without changing a device."""
        async with self._starting:
            if self.is_running():
                raise UpgradeStateError(
                    "Another upgrade is running. Wait for it, or run `vgd device upgrade --cancel`."
                )
            upgrade = Upgrade(
                id=secrets.token_hex(4),
                owner=owner,
                created=time.time(),
                devices=self._select(request),
                release=await self._release(request),
                timeout_s=request.timeout_s,
                soak_s=request.soak_s,
                waves=Waves(shares=tuple(request.shares), max_failures=request.max_failures),
            )
            if handshake.is_outdated(upgrade.release.version):
                raise FlowError(
                    f"Version {upgrade.release.version} would leave the devices outdated, because "
                    f"the server runs {handshake.RELEASE}. Upgrade the server first, and then the "
                    "devices to the same version."
                )
            driver = self._driver_of(upgrade)
            driver.advance()
            if not upgrade.named("installing", "current", "offline"):
                causes = [f"{n} is {d.state}: {d.reason}" for n, d in upgrade.devices.items()]
                more = [f"There are {len(causes) - 10} more."] if causes[10:] else []
                texts = ["None of the devices can be upgraded.", *causes[:10], *more]
                raise UpgradeStateError(" ".join(texts))
            for earlier in self._drivers:
                earlier.upgrade.release_devices(upgrade.devices)
                await earlier.save()
            await driver.save()
            self._add(driver)
            return upgrade.to_json()

    async def cancel(self, id: str) -> Json:
        """Stop an upgrade. Devices on trial roll back, and upgraded ones stay upgraded."""
        driver = self._find(id)
        upgrade = driver.upgrade
        if upgrade.awaited():
            upgrade.state = "canceled"
        elif upgrade.state != "running":
            raise UpgradeStateError(f"Upgrade {upgrade.id} has already ended ({upgrade.state}).")
        upgrade.is_canceled = True
        driver.advance()
        await driver.save()
        return upgrade.to_json()

    def _driver_of(self, upgrade: Upgrade) -> Driver:
        return Driver(
            upgrade, self._deployments, self._table, self._cache, self._is_busy, self._job_wait_s
        )

    def _is_busy(self) -> bool:
        return self._starting.locked() or self.is_running()

    def _add(self, driver: Driver) -> None:
        self._drivers.append(driver)
        if driver.upgrade.is_open:
            self._runs[driver] = self._tasks.spawn(driver.run())
        if len(self._drivers) > HISTORY and (run := self._runs.pop(self._drivers.pop(0), None)):
            run.cancel()

    def _find(self, id: str) -> Driver:
        for driver in reversed(self._drivers):
            if id in (driver.upgrade.id, "latest"):
                return driver
        raise UnknownUpgradeError(
            f"Upgrade {id!r} was not found. The server keeps the latest {HISTORY}."
            if self._drivers
            else "No upgrade has been started. Start one with `vgd device upgrade`."
        )

    async def _release(self, request: UpgradeRequest) -> Release:
        if bool(request.version) == bool(wheel := request.wheel):
            raise FlowError("Specify either a version or a wheel.")
        if wheel is None:
            return await from_index(request.version, self._cache)
        return await asyncio.to_thread(from_wheel, wheel.name, wheel.content, self._cache)

    def _select(self, request: UpgradeRequest) -> dict[str, DeviceProgress]:
        if sum(map(bool, (request.devices, request.labels, request.all))) != 1:
            raise FlowError("Select the devices in one way: by name, by labels, or all of them.")
        cards = (link.card.to_json() for link in self._deployments.controller.all_links())
        known = {row["name"]: row for row in (*self._devices.all(), *cards)}
        if unknown := sorted(set(request.devices) - known.keys()):
            raise UnknownWorkerError(
                f"Unknown device: {', '.join(unknown)}. `vgd device list` shows the names."
            )
        names = request.devices or [
            name for name, row in known.items() if request.labels.items() <= row["labels"].items()
        ]
        if not names:
            condition = (
                f"the labels {describe_labels(request.labels)}" if request.labels else "joined"
            )
            raise UnknownWorkerError(f"No device has {condition}. Check `vgd device list`.")
        return {
            name: DeviceProgress(version=known[name]["version"], is_awaited=True)
            for name in sorted(names)
        }
