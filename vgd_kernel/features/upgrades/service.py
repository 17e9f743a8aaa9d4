"""Starts, lists and cancels the upgrades of a server."""

from __future__ import annotations

import asyncio
import secrets
import time
from typing import Annotated, Any

from pydantic import Base64Bytes, BaseModel, ConfigDict, Field

from vgd_kernel.features.deployments.errors import UnknownWorkerError
from vgd_kernel.features.deployments.rollouts.waves import SHARES, Waves
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.devices.service import Devices
from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.upgrades.driver import Driver
from vgd_kernel.features.upgrades.progress import DeviceProgress, Upgrade
from vgd_kernel.features.upgrades.release import Release, from_index, from_wheel
from vgd_kernel.features.upgrades.store import HISTORY, UpgradeTable
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.cluster.card import describe_labels
from vgd_kernel.system.tasks import TaskSet

Json = dict[str, Any]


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
        self, deployments: Deployments, devices: Devices, table: UpgradeTable, cache: Cache
    ) -> None:
        self._deployments, self._devices = deployments, devices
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
            driver = self._driver_of(upgrade)
            driver.look()
            if not upgrade.named("installing", "current"):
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
        driver.look()
        await driver.save()
        return upgrade.to_json()

    def _driver_of(self, upgrade: Upgrade) -> Driver:
        return Driver(upgrade, self._deployments, self._table, self._cache, self._is_busy)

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
        cards = (link.card.to_json() for link in self._deployments.controller.links.values())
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
