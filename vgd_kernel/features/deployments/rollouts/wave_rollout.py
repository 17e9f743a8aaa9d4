"""The state machine of a rollout to a group's devices in `waves`. No I/O, no clock.

Devices differ, so each is compared with itself before its update, and the evidence of all updated
devices is pooled. The central parts, which do not run on each device, are updated first.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any

from pydantic import Field

from vgd_kernel.features.deployments.group_status import (
    device_state,
    instance_state,
    listed,
    members,
)
from vgd_kernel.features.deployments.partitions import Cut, cut
from vgd_kernel.features.deployments.replicas import Copy, Device, ReplicaSet, Staging
from vgd_kernel.features.deployments.rollouts.behavior import Behavior
from vgd_kernel.features.deployments.rollouts.goals import Counts, Goal
from vgd_kernel.features.deployments.rollouts.judge import MIN_EVENTS, Check, Trial
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan, span_text
from vgd_kernel.features.deployments.rollouts.observation import LOSSES_IN_PLACE, left_out
from vgd_kernel.features.deployments.rollouts.readings import PAST_S
from vgd_kernel.features.deployments.rollouts.state import START_LIMIT_S, RolloutState
from vgd_kernel.features.deployments.rollouts.terminal_nodes import End, ends_of
from vgd_kernel.features.deployments.rollouts.waves import DeviceHealth, Waves
from vgd_kernel.features.deployments.store.deployments import Revision
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry

BROKEN_RATE = 0.5
"""A single device fails when its errors per message rise by this much."""

POLLED_PER_STEP, MAX_TURNS = 25, 4

Answers = Mapping[str, Mapping[str, Any]]
"""The replicas' responses to ``run.fitness``, by ID. They count from their last update."""


class WaveRollout(RolloutState):
    """The persisted state of a rollout in waves.

    Attributes:
        waves: Tracks the devices that have the new revision.
        ends: The ends of the parts that run on the devices.
        before: The old revision's counts by replica, scaled to at most `PAST_S`.
        after: The new revision's counts by replica.
        devices: The group's size at the last observation.
        offline: How many of those devices were offline and not updated.
        still_failing: The devices that failed before their wave and have not recovered.
    """

    waves: Waves
    ends: list[End] = Field(default_factory=list)
    before: dict[str, dict[str, float]] = Field(default_factory=dict)
    after: dict[str, dict[str, float]] = Field(default_factory=dict)
    devices: int = 0
    offline: int = 0
    still_failing: list[str] = Field(default_factory=list)
    _looks: int = 0

    @classmethod
    def begin(cls, plan: RolloutPlan, old: Revision, new: Revision, trial: Trial) -> WaveRollout:
        """Create the rollout state for a revision that is about to be added.

        Raises:
            FlowError: The two revisions cannot run together.
        """
        before, after = (cut(each.flow, each.placement) for each in (old, new))
        if _outline(before) != _outline(after):
            raise FlowError(
                "This revision changes the parts of the flow or the wires between them, so it "
                "cannot run alongside the current one in waves. Deploy it to all devices together "
                'with the rollout "at-once".'
            )
        waves = Waves(shares=plan.shares, max_failures=plan.max_failures)
        ends = ends_of(_on_devices(before), _on_devices(after))
        return cls(plan=plan, base=old.number, trial=trial, waves=waves, ends=ends)

    @property
    def staging(self) -> Staging | None:
        """The devices that should have the new revision; None for all."""
        if self.phase == "over" and not self.goes_back:
            return None
        return Staging(self.base, frozenset(self.waves.released))

    @property
    def progress(self) -> float:
        """The fraction of the waves' soak time that has elapsed, from 0 to 1."""
        if self.ruling != "judging":
            return 1.0
        waves = self.waves
        soaked_s = (waves.number - 1) * waves.soak_s + min(waves.soaked_s, waves.soak_s)
        return min(1.0, soaked_s / self.plan.duration_s) if soaked_s > 0 else 0.0

    def draft(self) -> WaveRollout:
        """Return a working copy for the next step. It shares the immutable per-device counts."""
        bare = self.model_copy(update={"before": {}, "after": {}})
        counts = {"before": dict(self.before), "after": dict(self.after)}
        return bare.model_copy(update=counts, deep=True)

    def on_trial(self, item: ReplicaSet) -> list[Copy]:
        """Return the replicas that run the new revision."""
        return [c for c in item.wanted() if c.phase == "running" and c.runs == item.revision]

    def due(self, item: ReplicaSet, passed_s: float) -> list[Copy]:
        """Return the replicas to poll now. Large groups take turns until the wave can end."""
        copies = self.on_trial(item)
        turns = min(MAX_TURNS, 1 + len(copies) // POLLED_PER_STEP)
        if self.waves.soaked_s + passed_s >= self.waves.soak_s:
            return copies
        self._looks += 1
        return [
            copy
            for number, copy in enumerate(copies, self._looks)
            if number % turns == 0 or not copy.device or copy.id not in self.after
        ]

    def take_baseline(self, answers: Answers) -> None:
        """Record the counts of a new wave's replicas under the old revision."""
        for id, answer in answers.items():
            scale = PAST_S / max(PAST_S, answer["counted_s"])
            self.before[id] = {key: count * scale for key, count in answer["counts"].items()}
        if self.waves.current:
            past = [self.before[id] for id in answers]
            self.behavior = Behavior.begin(self.ends, past, is_in_place=True)

    def advance(
        self, item: ReplicaSet, answers: Answers, goals: Sequence[Goal], passed_s: float
    ) -> None:
        """Advance by one observation, given the responses of the replicas that are `due`."""
        if self.held_for:
            return
        self._weigh(item, answers, goals, passed_s)
        devices = {name: self._health(item, device) for name, device in members(item).items()}
        waiting = (health for name, health in devices.items() if name not in self.waves.released)
        self.devices, self.offline = len(devices), sum(each.state == "offline" for each in waiting)
        self.still_failing = [
            name
            for name, health in devices.items()
            if name in self.waves.excused and health.state != "healthy"
        ]
        if not self.waves.number:
            sizes = self.waves.sizes(self.devices - self.offline)
            self.waves.soak_s = self.plan.duration_s / len(sizes)
        if trouble := self._central_failure(item, passed_s) or self._worse():
            self._fail(trouble)
        elif not self.obstacle:
            self.waves.step(devices, passed_s, may_advance=self._has_traffic())
            self.obstacle = self.waves.obstacle
            self.phase = "judging" if self.waves.number else "waiting"
            if self.waves.verdict == "failed":
                self.checks.insert(0, self._failed_devices())
                self._fail(self.waves.reason)
            elif self.waves.verdict == "passed":
                unsure = self._texts("too little traffic", "no data")
                self._rule(
                    "too little traffic" if unsure else "passed",
                    unsure or self._texts("passed", "better"),
                )

    def _weigh(
        self, item: ReplicaSet, answers: Answers, goals: Sequence[Goal], passed_s: float
    ) -> None:
        trial = Trial(strangers=self.trial.strangers, judged_s=self.judged_s + passed_s)
        wave, latest = set(self.waves.current) - self.waves.failures.keys(), Counter[str]()
        for id, answer in answers.items():
            counts, last = dict(answer["counts"]), self.after.get(id, {})
            if item.copies[id].device in wave:
                latest.update({key: max(0, n - last.get(key, 0)) for key, n in counts.items()})
                latest.update(answer.get("samples", {}))
            self.after[id] = counts | ({"bytes": answer["bytes"]} if answer["bytes"] else {})
            trial.failures |= {node: text for node, text in answer["failures"].items() if text}
        excluded: set[str] = set()
        for id, counts in self.after.items():
            device = item.copies[id].device if id in item.copies else ""
            # a broken device counts once, against the failures that are allowed
            if device and (device in self.waves.failures or self._new_errors(id)):
                excluded.add(device)
            else:
                trial.add(goals, self.before.get(id, {}), counts, 0.0)
        is_over = self.waves.soaked_s + passed_s >= self.waves.soak_s
        self.trial, self.checks = trial, trial.checks(goals, is_keyed=False, is_over=is_over)
        if excluded:
            for check in self.checks:
                scope = f"{check.name} (excluding {listed(sorted(excluded))})"
                check.text = scope + check.text.removeprefix(check.name)
        if self.behavior is not None and excluded.isdisjoint(self.waves.current):
            self.behavior.add(None, +latest, passed_s)
            self.checks += self.behavior.checks(self.plan.accept, is_keyed=False, is_over=is_over)

    def _failed_devices(self) -> Check:
        return Check(
            name="failed devices", measure="errors", verdict="worse", old=None,
            new=len(self.waves.failures), unit="", evidence=0.0, text=self.waves.reason,
        )  # fmt: skip

    def _worse(self) -> str:
        goals = self.checks[: len(self.trial.comparisons)]
        changed = [check for check in self.checks if check.verdict == "worse"]
        if not changed or changed[0] in goals:
            return self._texts("worse")
        options = " ".join(f"--accept {check.measure}" for check in changed)
        return f"{self._texts('worse')}. If that is intended, deploy again with {options}"

    def _has_traffic(self) -> bool:
        """Return whether a wave may pass; one without messages or in doubt gets some more time."""
        is_silent = self.trial.old_messages > 0 and not self.trial.new_messages
        behavior = self.checks[len(self.trial.comparisons) :] if self.trial.comparisons else ()
        is_suspect = any(check.verdict == "too little traffic" for check in behavior)
        return not (is_silent or is_suspect) or self.waves.soaked_s >= 2 * self.plan.duration_s

    def _new_errors(self, id: str) -> str:
        """Describe the errors of a replica, if they are far more than it had before."""
        counts = self.after.get(id, {})
        old, errors = _error_rate(self.before.get(id, {})), counts.get("errors", 0)
        if _error_rate(counts) < old + BROKEN_RATE:
            return ""
        messages = counts.get("messages", 0)
        return f"{errors:,.0f} errors in {messages:,.0f} messages vs. {100 * old:.3g} % before"

    def _health(self, item: ReplicaSet, device: Device) -> DeviceHealth:
        state, reason = device_state(device)
        if state == "offline":
            return DeviceHealth("offline")
        if device.card.name not in self.waves.released:
            return DeviceHealth("failed" if state == "failing" else "healthy", reason)
        healths = [self._copy_health(item, copy) for copy in device.wanted()]
        return min(healths, key=lambda each: ("failed", "pending", "healthy").index(each.state))

    def _copy_health(self, item: ReplicaSet, copy: Copy) -> DeviceHealth:
        state, reason = instance_state(copy)
        if copy.phase == "failed" or copy.refused == item.revision:
            return DeviceHealth("failed", copy.reason)
        if len(copy.losses) >= LOSSES_IN_PLACE:
            return DeviceHealth("failed", f"its worker exited {len(copy.losses)} times")
        if state == "failing" and copy.device in self.waves.excused:
            return DeviceHealth("failed", reason)
        if copy.phase != "running" or copy.runs != item.revision:
            return DeviceHealth("pending", reason or "it is being updated")
        if problems := [
            text for id, text in left_out(copy).items() if id not in self.known_problems
        ]:
            return DeviceHealth("failed", problems[0])
        if errors := self._new_errors(copy.id):
            is_clear = self.after[copy.id]["errors"] >= MIN_EVENTS
            return DeviceHealth("failed" if is_clear else "pending", errors)
        if copy.device and state != "running":
            return DeviceHealth("pending", reason)
        if copy.id not in self.after:
            return DeviceHealth("pending", "it has not reported its metrics")
        return DeviceHealth("healthy")

    def _central_failure(self, item: ReplicaSet, passed_s: float) -> str:
        """Return why a central part has failed; set ``obstacle`` if one is not ready."""
        self.obstacle = ""
        for copy in item.planned:
            health = self._copy_health(item, copy)
            if health.state != "healthy":
                self.obstacle = item.about(copy, health.reason.rstrip("."))
            if health.state == "failed":
                return self.obstacle
        self.phase_s = self.phase_s + passed_s if self.obstacle else 0.0
        return self.obstacle if self.phase_s > START_LIMIT_S else ""

    def _fail(self, reason: str) -> None:
        self.obstacle = ""
        if self.plan.on_failure == "stop":
            self.held_for = reason
            self._enter("waiting")
        else:
            self._rule("rolled back", reason)

    @property
    def _reach(self) -> str:
        return f"{len(self.waves.released)} of {self.devices} devices"

    def verdict_text(self, revision: int) -> str:
        if self.ruling == "rolled back":
            return (
                f"Revision {revision} was rolled back after reaching {self._reach}: {self.reason}."
            )
        if self.ruling in ("accepted", "aborted"):
            return f"Revision {revision}: {self.reason} after it reached {self._reach}."
        text = f"Revision {revision} reached {self._reach} in {span_text(self.judged_s)}"
        if self.ruling == "passed":
            text += f" and passed: {self.reason}."
        else:
            text += (
                f" and stays, but {self.trial.new_messages:,.0f} messages were too little traffic "
                f"to rule out small changes: {self.reason}."
            )
        if self.waves.failures:
            text += f" Within the allowed failures, {self.waves.reason}."
        if self.still_failing:
            text += f" Already failing and not evaluated: {listed(self.still_failing)}."
        return text + (" Offline devices get it when they reconnect." if self.offline else "")

    def text(self, revision: int) -> str:
        if self.phase == "over":
            return self.verdict_text(revision)
        if self.held_for:
            return (
                f"Revision {revision} was stopped after reaching {self._reach}: {self.held_for}. "
                "Abort the rollout to roll back, or finish it to update all devices."
            )
        wave = self.waves.number
        text = f"Revision {revision} is " + (
            f"in wave {wave}, on {self._reach}." if wave else "starting."
        )
        return f"{text} Waiting: {self.obstacle}" if self.obstacle else text

    @property
    def share(self) -> int:
        """Percentage of the devices that have the new revision."""
        return min(100, round(100 * len(self.waves.released) / max(1, self.devices)))

    def to_json(self, revision: int) -> dict[str, Any]:
        return super().to_json(revision) | {"share": self.share, "wave": self.waves.number}


def _error_rate(counts: Counts) -> float:
    return counts.get("errors", 0) / max(1.0, counts.get("messages", 0))


def _outline(layout: Cut) -> tuple[dict[str, bool], set[str]]:
    parts = {part.name: part.placement.each for part in layout.partitions}
    return parts, {crossing.id for crossing in layout.crossings}


def _on_devices(layout: Cut) -> list[Entry]:
    parts = (part for part in layout.partitions if part.placement.each)
    return list({entry["id"]: entry for part in parts for entry in part.entries}.values())


def staging_of(rollout: RolloutState | None) -> Staging | None:
    """Return the devices that should have the newest revision; None without waves."""
    return rollout.staging if isinstance(rollout, WaveRollout) else None


def has_group(revision: Revision) -> bool:
    """Return whether a part of a revision runs on each device of a group."""
    return any(part.placement.each for part in cut(revision.flow, revision.placement).partitions)
