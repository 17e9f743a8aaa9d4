"""Releases a change to devices in growing waves, and decides when to stop. No I/O, no clock.

The caller reports each device's health, stores the `Waves`, and then applies the change to
`released`. A wave passes when all its devices have been healthy for the soak time. Devices that are
offline when a wave is chosen are skipped. One that goes offline during its wave must return,
because the change may be the cause. The caller decides whether to stop or roll back on failure.
"""

import math
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal

from pydantic import BaseModel, ConfigDict, Field

SHARES = (1, 10, 50)
"""Percentages of the devices that have the change after each wave; a last wave takes the rest."""

HEALTHY_WITHIN_S = 120.0

OUTAGE_SHARE = 0.1
"""When more devices than this drop out, as in a server restart, the next wave waits for them.
Otherwise they would be skipped, and all get the change together."""

DeviceState = Literal["healthy", "pending", "failed", "offline"]
"""``pending``: it is still changing, or has a problem that may pass."""


@dataclass(frozen=True, slots=True)
class DeviceHealth:
    """A device's health, whether or not the change has been released to it yet."""

    state: DeviceState
    reason: str = ""


class Waves(BaseModel):
    """The progress of one change through its waves.

    Attributes:
        shares: See `SHARES`. They are rounded up, and a wave without a device is skipped.
        soak_s: How long the devices of a wave must be healthy together.
        healthy_within_s: A device fails if it is unhealthy for this long during its wave.
        max_failures: How many devices may fail.
        verdict: ``running`` until the last wave has passed, or too many devices have failed.
        number: The current wave's number; 0 before the first.
        current: The devices of that wave.
        released: The devices that should have the change.
        excused: The devices that failed before they got it; ignored while they still fail.
        failures: Why devices have failed, by name.
        unhealthy_s: How long each device of the current wave has been unhealthy.
        soaked_s: How long all of them have been healthy.
        seen_online: The devices that were online during the rollout.
        outage_s: How long too many of them have been offline.
        obstacle: What the wave is waiting for.
    """

    model_config = ConfigDict(defer_build=True)

    shares: tuple[int, ...] = SHARES
    soak_s: float = 0.0
    healthy_within_s: float = HEALTHY_WITHIN_S
    max_failures: int = 0
    verdict: Literal["running", "passed", "failed"] = "running"
    number: int = 0
    current: list[str] = Field(default_factory=list)
    released: set[str] = Field(default_factory=set)
    excused: set[str] = Field(default_factory=set)
    failures: dict[str, str] = Field(default_factory=dict)
    unhealthy_s: dict[str, float] = Field(default_factory=dict)
    soaked_s: float = 0.0
    seen_online: set[str] = Field(default_factory=set)
    outage_s: float = 0.0
    obstacle: str = ""

    @property
    def reason(self) -> str:
        """The first failure, and how many more there are; empty without failures."""
        if not self.failures:
            return ""
        name, why = next(iter(self.failures.items()))
        more = f" (and {len(self.failures) - 1} more)" if len(self.failures) > 1 else ""
        return f"device {name}{more} failed: {why.rstrip('.')}"

    def sizes(self, devices: int) -> list[int]:
        """Return the cumulative number of devices that have the change after each wave."""
        return sorted({math.ceil(devices * share / 100) for share in (*self.shares, 100)})

    def delay_s(self, passed_s: float) -> float:
        """Return how long to delay a check that comes ``passed_s`` after the last one.

        A wave's last check is moved to the end of its soak time, because the next would be too
        late.
        """
        left_s = self.soak_s - self.soaked_s - passed_s
        return left_s if self.current and not self.obstacle and 0 < left_s < passed_s else 0.0

    def step(
        self, devices: Mapping[str, DeviceHealth], passed_s: float, *, may_advance: bool = True
    ) -> None:
        """Advance with the health of all devices, ``passed_s`` after the last step.

        ``may_advance`` is False while the caller needs more evidence from the current wave.
        """
        if self.verdict != "running":
            return
        released = {name: devices[name] for name in devices if name in self.released}
        for name, health in released.items():
            if health.state == "failed" and name not in self.excused:
                self.failures.setdefault(name, health.reason)
        self.obstacle = self._outage(devices, passed_s)
        for name in self.current:
            if name in devices and name not in self.failures:
                self._await(name, devices[name], passed_s)
        if len(self.failures) > self.max_failures:
            self.verdict = "failed"
        elif not self.obstacle:
            self.soaked_s += passed_s
            if not self.current or (may_advance and self.soaked_s >= self.soak_s):
                self._advance(devices, released)

    def _outage(self, devices: Mapping[str, DeviceHealth], passed_s: float) -> str:
        online = {name for name, each in devices.items() if each.state != "offline"}
        if self.outage_s > self.healthy_within_s:
            self.seen_online.clear()
        self.seen_online |= online
        dropped = (self.seen_online & devices.keys()) - online - self.released
        is_outage = len(dropped) > OUTAGE_SHARE * len(self.seen_online)
        self.outage_s = self.outage_s + passed_s if is_outage else 0.0
        return f"{len(dropped)} of the remaining devices went offline" if is_outage else ""

    def _await(self, name: str, health: DeviceHealth, passed_s: float) -> None:
        if health.state in ("healthy", "failed"):
            return
        why = health.reason or f"it is {health.state}"
        self.unhealthy_s[name] = self.unhealthy_s.get(name, 0.0) + passed_s
        if self.unhealthy_s[name] <= self.healthy_within_s:
            self.obstacle = self.obstacle or f"device {name}: {why}"
        elif name not in self.excused:
            self.failures[name] = f"it was not healthy within {self.healthy_within_s:g} s: {why}"

    def _advance(
        self, devices: Mapping[str, DeviceHealth], released: Mapping[str, DeviceHealth]
    ) -> None:
        rest = [n for n, each in devices.items() if n not in released and each.state != "offline"]
        is_proven = any(
            each.state == "healthy" and name not in self.failures for name, each in released.items()
        )
        if rest:
            # healthy devices go first: only they can show that the change does harm
            rest.sort(key=lambda name: (devices[name].state != "healthy", name))
            sizes = self.sizes(len(released) + len(rest))
            size = next(size for size in sizes if size > len(released))
            self.current = rest[: size - len(released)]
            self.released.update(self.current)
            self.excused.update(name for name in self.current if devices[name].state == "failed")
            self.number, self.soaked_s, self.unhealthy_s = self.number + 1, 0.0, {}
        elif is_proven:
            self.verdict = "passed"
        elif failed := {n: each.reason for n, each in released.items() if each.state != "offline"}:
            self.verdict, self.failures = "failed", failed | self.failures
        else:
            self.obstacle = "no device is online"
