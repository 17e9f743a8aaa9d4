"""The state machine of an upgrade and its waves of devices. No I/O or clock."""

from collections import Counter
from collections.abc import Collection, Mapping
from typing import Any, Literal

from pydantic import BaseModel

from vgd_kernel.features.deployments.group_status import listed
from vgd_kernel.features.deployments.rollouts.waves import DeviceHealth, Waves
from vgd_kernel.features.upgrades.eligibility import OWN_WORKER, why_skipped
from vgd_kernel.features.upgrades.release import Release
from vgd_kernel.services.cluster.card import WorkerCard

RETURN_S = 120.0
"""Time for a device to reconnect after the latest moment of its rollback."""

DeviceState = Literal[
    "waiting", "offline", "skipped", "current", "installing", "verifying", "upgraded", "failed",
    "rolled-back", "lost", "canceled",
]  # fmt: skip

UNDER_WAY = ("installing", "verifying")


class DeviceProgress(BaseModel):
    """One device's progress; ``version`` is the last one that it reported."""

    state: DeviceState = "waiting"
    reason: str = ""
    version: str = ""
    wave: int | None = None
    flows: list[str] | None = None  # what it ran before its trial
    installs: int = 0
    offline_s: float = 0.0
    is_awaited: bool = False  # if it is offline, the upgrade continues when it returns

    def become(self, state: DeviceState, reason: str = "") -> None:
        self.state, self.reason = state, reason

    @property
    def health(self) -> DeviceHealth:
        """The device's health, as its wave counts it."""
        if self.state in ("failed", "rolled-back", "lost"):
            return DeviceHealth("failed", self.reason)
        if self.state in UNDER_WAY:
            return DeviceHealth("pending", self.reason or self.state)
        return DeviceHealth("offline" if self.state == "offline" else "healthy")


class Upgrade(BaseModel):
    """A stored upgrade. It is ``running`` while any device is in progress, even after a failure."""

    id: str
    owner: str
    created: float
    release: Release
    timeout_s: float
    soak_s: float
    waves: Waves
    devices: dict[str, DeviceProgress]
    is_canceled: bool = False
    state: Literal["running", "completed", "partial", "failed", "canceled"] = "running"

    @property
    def may_proceed(self) -> bool:
        """Whether further devices may switch to the new version."""
        return self.state == self.waves.verdict == "running" and not self.is_canceled

    @property
    def is_open(self) -> bool:
        """Whether the result of a device is still unknown."""
        return self.state == "running" or bool(self.named("lost", *UNDER_WAY) or self.awaited())

    def awaited(self) -> list[str]:
        """Return the offline devices for which an upgrade that has ended will continue."""
        offline = self.named("offline") if self.state == "partial" else ()
        return [name for name in offline if self.devices[name].is_awaited]

    def continue_for(self, online: Mapping[str, WorkerCard]) -> None:
        """Run again if an awaited device is back, unless somebody else has changed its version."""
        for name in online.keys() & self.awaited():
            device = self.devices[name]
            if online[name].version in (device.version, self.release.version):
                self.state = self.waves.verdict = "running"
            else:
                device.become("skipped", "Its version was changed while it was offline.")

    def release_devices(self, names: Collection[str]) -> None:
        """Stop waiting for devices, because a later upgrade has selected them."""
        for name in set(self.awaited()).intersection(names):
            self.devices[name].become("canceled", "A later upgrade has selected it.")

    def named(self, *states: str) -> list[str]:
        return [name for name, device in self.devices.items() if device.state in states]

    def step(self, online: Mapping[str, WorkerCard], passed_s: float) -> None:
        """Advance the state from the connected workers, ``passed_s`` after the last step."""
        if self.state != "running":
            return
        for name, device in self.devices.items():
            self._observe(device, online.get(name), passed_s)
        if self.may_proceed:
            self._advance(passed_s)
        if not self.may_proceed:
            for name in self.named("waiting"):
                self.devices[name].become("canceled", "The upgrade stopped before its wave.")
        is_awaited = self.may_proceed and self.waves.outage_s > 0
        if not self.named("waiting", *UNDER_WAY) and not is_awaited:
            self.state = self._result()

    def _observe(self, device: DeviceProgress, card: WorkerCard | None, passed_s: float) -> None:
        device.version = card.version if card else device.version
        device.offline_s = 0.0 if card else device.offline_s + passed_s
        if device.state in ("waiting", "offline"):
            if card is None:
                device.become("offline", "Not upgraded, because it is offline.")
            elif card.version == self.release.version:
                device.become("current", "It already runs this version.")
            else:
                reason = why_skipped(card)
                device.become("skipped" if reason else "waiting", reason)
        elif device.state in UNDER_WAY and card is None:
            is_late = device.offline_s > self.timeout_s + self.soak_s + RETURN_S
            if device.state == "verifying" and is_late:
                device.become("lost", "It did not reconnect, so its version is unknown.")
            elif device.state == "installing" and (is_late or not self.may_proceed):
                device.become("failed" if is_late else "canceled", "It went offline.")
            else:
                device.reason = "waiting for it to reconnect"

    def _advance(self, passed_s: float) -> None:
        excluded = self.named("skipped", "current")
        health = {name: each.health for name, each in self.devices.items() if name not in excluded}
        self.waves.unhealthy_s.clear()  # a download may be slow; each device times its own trial
        self.waves.step(health, min(passed_s, self.waves.healthy_within_s))
        for name in self.waves.released.intersection(self.named("waiting")):
            self.devices[name].become("installing")
            self.devices[name].wave = self.waves.number

    def _result(self) -> Literal["completed", "partial", "failed", "canceled"]:
        if self.waves.verdict == "failed":
            return "failed"
        if self.is_canceled:
            return "canceled"
        done = self.named("upgraded", "current")
        rest = (each for name, each in self.devices.items() if name not in done)
        return "completed" if all(each.reason == OWN_WORKER for each in rest) else "partial"

    def _reason(self) -> str:
        if self.state == "running":
            return self.waves.reason or (self.waves.obstacle if self.may_proceed else "")
        clauses = [self.waves.reason]
        if offline := self.named("offline"):
            advice = ""
            if self.awaited() == offline:
                advice = ". They are upgraded when they return"
            elif self.state == "partial":
                advice = ". Run the upgrade again when they are online"
            clauses.append(f"offline devices were left out: {listed(offline)}{advice}")
        return "; ".join(filter(None, clauses))

    def to_json(self) -> dict[str, Any]:
        shown = {"state", "reason", "version", "wave"}
        return {
            **self.model_dump(include={"id", "owner", "created", "state"}),
            **self.release.model_dump(include={"version", "sha256"}),
            "reason": self._reason(),
            "wave": self.waves.number,
            "counts": dict(Counter(each.state for each in self.devices.values())),
            "devices": [
                {"name": name, **each.model_dump(include=shown)}
                for name, each in self.devices.items()
            ],
        }
