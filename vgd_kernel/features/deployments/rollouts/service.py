"""The rollout service: adds revisions, steps each `RolloutState`, and applies its decisions.

A decision is written to the store before it is sent to the replicas, and the replicas are arranged
from the stored state alone. So a restarted server resumes where the previous one stopped. Between
rollouts, the service monitors whether deployments are up and within their limits.
"""

from __future__ import annotations

import asyncio
import logging
import sqlite3
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.canary import canary_partition
from vgd_kernel.features.deployments.consents import Harm
from vgd_kernel.features.deployments.control.catalog import Catalog
from vgd_kernel.features.deployments.control.journals import Journals
from vgd_kernel.features.deployments.control.placement_events import Restart
from vgd_kernel.features.deployments.device_values import DeviceValues
from vgd_kernel.features.deployments.errors import DeploymentStateError
from vgd_kernel.features.deployments.group_status import listed
from vgd_kernel.features.deployments.model_records import ModelRecords
from vgd_kernel.features.deployments.replicas import (
    Copy,
    ReplicaSet,
    copy_id,
    is_canary,
    partition_of,
)
from vgd_kernel.features.deployments.rollouts.behavior import Behavior
from vgd_kernel.features.deployments.rollouts.goals import Counts, Goal, goals_of
from vgd_kernel.features.deployments.rollouts.history import OutcomeHistory
from vgd_kernel.features.deployments.rollouts.judge import Check, Trial, health
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan
from vgd_kernel.features.deployments.rollouts.observation import left_out, observe, split_of
from vgd_kernel.features.deployments.rollouts.outcomes import Outcome, last_good
from vgd_kernel.features.deployments.rollouts.readings import Readings
from vgd_kernel.features.deployments.rollouts.split_plan import SplitPlan, plan_split
from vgd_kernel.features.deployments.rollouts.state import RolloutState
from vgd_kernel.features.deployments.rollouts.terminal_nodes import ends_of
from vgd_kernel.features.deployments.rollouts.wave_rollout import WaveRollout, has_group, staging_of
from vgd_kernel.features.deployments.store.deployments import DeploymentTable, Revision
from vgd_kernel.features.deployments.store.outcomes import OutcomeTable
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.registry import installed
from vgd_kernel.services.store import Store
from vgd_kernel.system.tasks import TaskSet
from vgd_kernel.toolkit.telemetry.events import LogLevel
from vgd_kernel.toolkit.telemetry.faults import Fault, failures, without_backpressure

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.control.controller import Controller


POLL_S = 1.0
"""How often a rollout is judged."""

SWEEP_EVERY = 5
"""Polls between two looks at a deployment that is up; its replicas report their changes at once."""

BASELINE_S = 2.0
"""The latency of a revision that is about to be replaced in place is measured this long."""

MAX_STEP_S = 5.0
"""A longer gap between two observations counts only this much, because nothing was evaluated."""

TIMER_SLACK_S = 0.02
"""A timer may fire this much too early."""

WRITE_STATE_EVERY_S = 10.0
"""A server crash may lose this much of a rollout's evidence, but never a decision."""

WRITE_TIMES_EVERY_S = 60.0
"""A server crash may lose this much uptime data."""

_PLAIN_GOALS = (Goal(),)

logger = logging.getLogger(__name__)


HEALTH_EVERY_S = 10.0
"""The polling interval for a flow with fitness nodes."""

PLAIN_EVERY_S = 20.0
"""The polling interval for other flows, only to give a later rollout a baseline."""


@dataclass(slots=True)
class Monitor:
    """The in-memory monitoring state of one deployment.

    Attributes:
        readings: Its recent metrics.
        goals_of: The revision that ``goals`` came from.
        checks: The results of the last health check.
        looked_s: The time of the last poll, in monotonic seconds.
        is_busy: A poll is in progress.
        lock: Held while the deployment is changed.
    """

    readings: Readings
    goals: tuple[Goal, ...] = ()
    goals_of: int = 0
    checks: list[Check] = field(default_factory=list)
    looked_s: float = field(default_factory=time.monotonic)
    is_busy: bool = False
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)


class Rollouts:
    """Adds revisions to deployments, and drives each rollout to completion.

    Attributes:
        arrange: Reloads a deployment from the store and posts it to the controller.
        show: Sends a deployment's status to its watchers.
        server_faults: Returns a deployment's server-side faults, such as a URL conflict.
        models: Records the model versions of revisions.
    """

    arrange: Callable[[str], Awaitable[object]]
    show: Callable[[str], None]

    def __init__(
        self,
        store: Store,
        catalog: Catalog,
        controller: Controller,
        journals: Journals,
        clock: Callable[[], float],
    ) -> None:
        """Work with the parts of `Deployments`; ``clock`` gives wall-clock seconds."""
        self._store = store
        self._catalog = catalog
        self._controller = controller
        self._journals = journals
        self._clock = clock
        self._history = OutcomeHistory(store[OutcomeTable], clock)
        self._monitors: dict[str, Monitor] = {}
        self.models = ModelRecords()
        self.server_faults: Callable[[str], Sequence[Fault]] = lambda name: ()

    def outcome(self, name: str) -> Outcome | None:
        """Return the outcome of a deployment's newest revision; None when there is none."""
        return next(reversed(self._history.of(name)), None)

    def outcomes(self, name: str) -> Sequence[Outcome]:
        return self._history.of(name)

    def in_progress(self, name: str) -> bool:
        return any(outcome.course for outcome in self._history.of(name)[-2:])

    def base(self, name: str) -> int | None:
        """Return the revision that the rollout in progress began from; None without one."""
        return next((each.course.base for each in self._history.of(name)[-2:] if each.course), None)

    def rollout(self, name: str) -> dict[str, Any] | None:
        """Return the rollout in progress as JSON; None when there is none."""
        # a rollback is over only once the revision after it was sent to the replicas
        for outcome in self._history.of(name)[-2:]:
            if outcome.course is not None:
                return outcome.course.to_json(outcome.revision)
        return None

    def verdict(self, name: str) -> str:
        """Return the verdict on a deployment's last change; empty if it was not evaluated."""
        changes = (each for each in reversed(self._history.of(name)[-2:]) if each.restores is None)
        return next((outcome.text for outcome in changes), "")

    def last_good(self, name: str) -> int | None:
        """Return the revision to go back to; None when no other one has run without failing."""
        outcomes = self._history.of(name)
        return last_good(outcomes) if outcomes else None

    def history(self, name: str, days: float = 30.0) -> dict[str, Any]:
        """Return each revision's outcome and recent metrics; raise for an unknown name."""
        self._catalog.get(name)
        return self._history.to_json(name, days)

    def overview(self, days: float = 30.0) -> dict[str, Any]:
        """Return the revisions and metrics of all deployments for the last ``days``."""
        return self._history.overview(days)

    def health(self, name: str) -> dict[str, Any]:
        """Return a deployment's recent health according to its fitness functions."""
        checks = self._monitors[name].checks if name in self._monitors else []
        broken = [check.text for check in checks if check.verdict == "worse"]
        unsure = [check.text for check in checks if check.verdict not in ("worse", "passed")]
        if broken:
            state = "unhealthy"
        elif checks and not unsure:
            state = "healthy"
        else:
            state = "unknown"
        return {
            "state": state,
            "text": "; ".join(broken or unsure or (check.text for check in checks)),
            "checks": [check.model_dump() for check in checks],
        }

    def notice(self, name: str) -> None:
        """Record a deployment's status. Call it whenever that may have changed."""
        item, outcome = self._controller.machine.items.get(name), self.outcome(name)
        if item is None or outcome is None or name not in self._catalog:
            return
        if item.phase == "settling":  # it may have outlived the previous server
            return
        has_canary = self._catalog.get(name).split is not None
        copies = [copy for copy in item.wanted() if not (has_canary and is_canary(copy.id))]
        number = outcome.revision
        failed = self._failed_copy(copies, number)
        if failed is not None and outcome.course is None and not outcome.has_failed:
            outcome.verdict, outcome.ended = "failed", self._clock()
            outcome.text = f"Revision {number} failed: {failed.reason}"
            self._history.touch(outcome)
        self._record_availability(name, item, copies, has_failed=failed is not None)

    @staticmethod
    def _failed_copy(copies: Sequence[Copy], number: int) -> Copy | None:
        """Return a replica whose failure means that the revision has failed, if any."""
        # a revision that some device runs has not failed because another cannot
        runs_on_device = any(c.device and c.is_placed and c.refused != number for c in copies)
        for copy in copies:
            if copy.ordered != number or (copy.device and runs_on_device):
                continue
            if copy.phase == "failed" or copy.refused == number:
                return copy
        return None

    def _record_availability(
        self, name: str, item: ReplicaSet, copies: Sequence[Copy], *, has_failed: bool
    ) -> None:
        """Record whether each partition of a deployment has a working replica."""
        monitor = self._monitor(name)
        partitions = {partition_of(copy.id) for copy in copies}
        partitions.update(part.name for part in item.group_parts)
        running = [copy for copy in copies if copy.phase in ("running", "updating")]
        is_running = partitions <= {partition_of(copy.id) for copy in running}
        faults = {copy.id: without_backpressure(copy.faults) for copy in running}
        has_no_failure = partitions <= {
            partition_of(id) for id in faults if not failures(faults[id])
        }
        is_ready = partitions <= {partition_of(id) for id in faults if not faults[id]}
        if self.server_faults(name):
            is_ready = has_no_failure = False
        # while sources are starting, the status is unchanged: a new revision is not an outage
        is_up = is_ready or (has_no_failure and self._history.is_up(name))
        if not is_running:
            monitor.checks = []
        self._history.watch(
            name,
            is_wanted=self._catalog.get(name).row.desired == "running",
            is_up=is_up,
            is_degraded=is_running and not has_no_failure,
            has_failed=has_failed,
            is_healthy=all(check.verdict != "worse" for check in monitor.checks),
        )

    def _monitor(self, name: str) -> Monitor:
        if name not in self._monitors:
            self._monitors[name] = Monitor(Readings(self._controller, partial(self._count, name)))
        return self._monitors[name]

    def _count(self, name: str, revision: int, counts: Counts) -> None:
        outcomes = self._history.of(name)
        if 0 < revision <= len(outcomes) and counts.keys() & {"messages", "uncaught"}:
            outcomes[revision - 1].count(self._clock(), counts)
            self._history.touch(outcomes[revision - 1])

    async def update_counts(self, name: str) -> None:
        """Count the latest messages for the availability; a rollout does so every second."""
        if (outcome := self.outcome(name)) and not self.in_progress(name):
            spec, goals = self._catalog.get(name), await self._goals(name, outcome.revision)
            await self._monitor(name).readings.read(spec, goals, is_routine=True)

    async def _goals(self, name: str, number: int) -> tuple[Goal, ...]:
        monitor = self._monitor(name)
        if monitor.goals_of != number:
            revision = await asyncio.to_thread(self._store[DeploymentTable].revision, name, number)
            goals = await asyncio.to_thread(goals_of, revision.flow if revision else ())
            monitor.goals, monitor.goals_of, monitor.checks = goals, number, []
        return monitor.goals

    def _is_due(self, outcome: Outcome) -> bool:
        monitor = self._monitor(outcome.flow)
        is_plain = monitor.goals_of == outcome.revision and monitor.goals == _PLAIN_GOALS
        return time.monotonic() - monitor.looked_s >= (
            PLAIN_EVERY_S if is_plain else HEALTH_EVERY_S
        )

    async def _check_health(self, outcome: Outcome) -> None:
        """Check a deployment's health, and log when it changes."""
        name = outcome.flow
        monitor = self._monitor(name)
        monitor.looked_s = time.monotonic()
        goals = await self._goals(name, outcome.revision)
        if name not in self._catalog:
            return
        reading = await monitor.readings.read(self._catalog.get(name), goals, is_routine=True)
        if reading.stable is None or self.outcome(name) is not outcome:
            return
        before = self.health(name)["state"]
        monitor.checks = health(goals, monitor.readings.past(outcome.revision), reading.failures)
        now = self.health(name)
        if now["state"] != before and "unhealthy" in (before, now["state"]):
            level: LogLevel = "warn" if now["state"] == "unhealthy" else "info"
            self._note(name, f"Health is {now['state']}: {now['text']}.", level)

    def _note(self, name: str, text: str, level: LogLevel = "info") -> None:
        if journal := self._journals.get(name):
            journal.note(text, level=level)

    async def load(self) -> None:
        """Resume the stored rollouts. Call it before the catalog is loaded."""
        await self._history.load()
        self._resumed = {outcome.flow for outcome in self._history.newest() if outcome.course}
        for outcome in self._history.newest():
            self._update_catalog(outcome)

    async def run(self) -> None:
        """Monitor deployments and step their rollouts, until canceled."""
        tasks, written_s, polls = TaskSet("rollouts"), time.monotonic(), 0
        try:
            while True:
                await asyncio.sleep(POLL_S)
                is_sweep = (polls := polls + 1) % SWEEP_EVERY == 0
                for outcome in self._history.newest():
                    monitor = self._monitor(outcome.flow)
                    if is_sweep or outcome.course or not self._history.is_up(outcome.flow):
                        self.notice(outcome.flow)
                    if not monitor.is_busy and (outcome.course or self._is_due(outcome)):
                        monitor.is_busy = True
                        tasks.spawn(self._poll(outcome))
                if time.monotonic() - written_s > WRITE_TIMES_EVERY_S:
                    written_s = time.monotonic()
                    tasks.spawn(self.write())
        finally:
            await tasks.close()

    async def write(self) -> None:
        """Persist the unsaved history."""
        try:
            await self._history.write_all()
        except sqlite3.Error as error:
            logger.warning("Saving the deployment history was postponed: %s", error)

    # -- user requests -------------------------------------------------------------------------

    def changing(self, name: str) -> asyncio.Lock:
        """Return the lock that is held while a deployment is changed."""
        return self._monitor(name).lock

    def refuse_during(self, name: str) -> None:
        """Raise `DeploymentStateError` if a rollout is in progress."""
        if rollout := self.rollout(name):
            raise DeploymentStateError(
                f'"{name}" has a rollout in progress. {rollout["text"]} End it first with `vgd '
                f"rollout finish {name}` or `vgd rollout abort {name}`."
            )

    async def harms(self, draft: Revision, plan: RolloutPlan | None) -> list[Harm]:
        """Return the harm that a canary would do, if the plan has one; raises as `add` does."""
        if plan is None or not plan.splits or self.outcome(draft.deployment) is None:
            return []
        await self._plan_for(draft, plan)
        return (await self._divide(await self._base_of(draft, plan), draft, plan)).harms()

    async def add(
        self, draft: Revision, plan: RolloutPlan | None, *, may_take_all: bool = True, **facts: Any
    ) -> None:
        """Store a new revision with its rollout. The caller holds the lock and places replicas.

        Args:
            draft: The revision; its number and time are assigned here.
            plan: The rollout plan; None for waves on a group of devices, otherwise ``at-once``.
            may_take_all: See `RolloutState`.
            facts: Additional fields of its `Outcome`.
        """
        name, before = draft.deployment, self.outcome(draft.deployment)
        plan = await self._plan_for(draft, plan)
        revision = replace(
            draft, number=before.revision + 1 if before else 1, created=self._clock()
        )
        outcome = Outcome(
            flow=name,
            revision=revision.number,
            created=revision.created,
            owner=revision.owner,
            **{"stage": before.stage if before else "", **facts},
        )
        if plan.strategy != "at-once" and before is None:
            outcome.text = (
                "The first revision starts immediately, because there is nothing to compare it "
                "with."
            )
        elif plan.strategy == "waves" and not self._has_devices(name):
            outcome.text = "The revision starts on all devices, because none runs an earlier one."
        elif plan.strategy != "at-once":
            outcome.strategy, outcome.verdict = plan.strategy, "judging"
            outcome.course = await self._begin(revision, plan)
            outcome.course.may_take_all = may_take_all
        else:
            await self.update_counts(name)  # a deploy resets the replicas' counters
        if before is not None:
            await self._history.write([outcome])
        await asyncio.to_thread(
            self._store[DeploymentTable].put,
            name,
            flow=revision.flow,
            placement=revision.placement,
            environment=revision.environment,
            owner=revision.owner,
            now=revision.created,
            strict=revision.strict,
            origin=revision.origin,
            devices=revision.devices,
            models=revision.models,
        )
        self._history.append(outcome)
        self._update_catalog(outcome)
        monitor = self._monitor(name)
        monitor.checks, monitor.looked_s, monitor.readings.error = [], time.monotonic(), ""
        if before is None and (facts or outcome.text):
            await self._history.write([outcome])
        if outcome.course is not None and outcome.course.note:
            self._note(name, outcome.course.note, "warn")

    async def amend(
        self, name: str, by_revision: Mapping[int, DeviceValues], devices: Sequence[str]
    ) -> None:
        """Change device values in both revisions of a rollout, and restart those devices.

        Locking is as in `add`.

        Raises:
            DeploymentStateError: A device is offline or starting. It would miss the change, because
                its revision number stays the same.
        """

        def restartable(consequence: str) -> list[str]:
            item = self._controller.machine.items[name]
            copies = [copy for copy in item.wanted() if copy.device in devices]
            if busy := [copy.device for copy in copies if copy.phase not in ("running", "failed")]:
                raise DeploymentStateError(
                    f'Device "{busy[0]}" is offline or starting in a rollout, so {consequence}. '
                    "Set the values again when it is running, or after the rollout."
                )
            return [copy.id for copy in copies]

        restartable("nothing was changed")
        await asyncio.to_thread(
            self._store[DeploymentTable].replace_device_values, name, by_revision
        )
        ids = restartable("the values were saved but not applied")
        await asyncio.gather(*(self._controller.post(Restart(id)).wait() for id in ids))
        self._note(name, f"New values for {listed(devices)}, in both revisions of the rollout.")

    def _has_devices(self, name: str) -> bool:
        """Return whether any device of a group runs a deployment, even an offline one."""
        item = self._controller.machine.items.get(name)
        if not item:
            return False
        instances = (copy for copy in item.wanted() if copy.device)
        return any(copy.is_placed or copy.phase in ("missing", "settling") for copy in instances)

    async def _plan_for(self, draft: Revision, plan: RolloutPlan | None) -> RolloutPlan:
        is_group, had_group = (
            await asyncio.to_thread(has_group, draft),
            self._has_devices(draft.deployment),
        )
        if plan is None:
            return RolloutPlan(strategy="waves" if is_group and had_group else "at-once")
        if plan.strategy == "waves" and not is_group:
            raise FlowError(
                "Waves require a flow that runs on each device of a group. Deploy with --each, or "
                "choose another rollout strategy."
            )
        if plan.strategy not in ("waves", "at-once") and (is_group or had_group):
            raise FlowError(
                f'The "{plan.strategy}" rollout is not available on a group of devices. Use '
                '"waves" or "at-once".'
            )
        return plan

    async def roll_back(self, old: Revision, owner: str, reason: str) -> None:
        """Roll back to a revision. Locking is as in `add`.

        The replaced revision counts as failed, unless the restored one has failed itself.

        Raises:
            DeploymentStateError: A rollout is in progress that began from another revision.
        """
        outcome = self._history.of(old.deployment)[-1]
        reason = reason.rstrip(".") or f"{owner or 'a user'} rolled back to revision {old.number}"
        if outcome.course is not None and outcome.course.base == old.number:
            await self._decide(outcome, lambda rollout: rollout.roll_back(reason))
            return
        self.refuse_during(old.deployment)
        await self._restore(old, owner)
        has_failed = self._history.of(old.deployment)[old.number - 1].has_failed
        if old.number != outcome.revision and not has_failed:
            outcome.verdict, outcome.ended = "rolled back", self._clock()
            outcome.text = f"Revision {outcome.revision} was rolled back: {reason}."
            self._history.end_failed(outcome)
            await self._history.write([outcome])

    async def end(self, name: str, *, keep: bool, who: str) -> None:
        """Finish or abort a rollout; the caller holds the lock.

        Raises:
            DeploymentStateError: No rollout is in progress.
        """
        outcome = self.outcome(name)
        if outcome is None or outcome.course is None:
            raise DeploymentStateError(
                f'"{name}" has no rollout in progress. Its history shows how the last one ended. '
                "To undo a revision, roll back."
            )
        who = who or "somebody"
        await self._decide(
            outcome, lambda rollout: rollout.finish(who) if keep else rollout.abort(who)
        )

    def forget(self, name: str) -> None:
        self._history.forget(name)
        self._monitors.pop(name, None)
        self._resumed.discard(name)

    # -- stepping a rollout --------------------------------------------------------------------

    def _copies(self, name: str) -> list[Copy]:
        item = self._controller.machine.items.get(name)
        return list(item.wanted()) if item is not None else []

    async def _base_of(self, new: Revision, plan: RolloutPlan) -> Revision:
        """Return the revision that a rollout would begin from."""
        name = new.deployment
        spec, copies = self._catalog.get(name), self._copies(name)
        # the newest revision may have been refused, leaving an older one running
        base = min((c.runs for c in copies if c.phase == "running"), default=spec.row.revision)
        if plan.strategy == "waves":  # use the majority's revision, not a straggler's
            votes = Counter(c.startable(c.ordered) for c in copies if c.device and c.is_placed)
            base = max(sorted(votes, reverse=True), key=votes.__getitem__, default=base)
        old = await asyncio.to_thread(self._store[DeploymentTable].revision, name, base)
        assert old is not None, f"{name}: what runs is in the store"
        return old

    async def _divide(self, old: Revision, new: Revision, plan: RolloutPlan) -> SplitPlan:
        copies, when_alone = self._copies(new.deployment), self._controller.machine.when_alone
        if any(copy.phase in ("stopped", "failed") for copy in copies):
            return SplitPlan(note=f"Switched in place: revision {old.number} is not running.")
        pinned = {partition_of(copy.id) for copy in copies if when_alone(copy) == "here"}
        return await asyncio.to_thread(plan_split, old, new, plan.key, installed(), pinned)

    async def _begin(self, new: Revision, plan: RolloutPlan) -> RolloutState:
        """Create the rollout state for a revision that is about to be added."""
        name, old = new.deployment, await self._base_of(new, plan)
        spec, copies, base = self._catalog.get(name), self._copies(name), old.number
        former, goals = await asyncio.to_thread(lambda: (goals_of(old.flow), goals_of(new.flow)))
        readings = self._monitor(name).readings
        if plan.strategy == "waves":
            trial, central = Trial.begin(goals, former, ()), [c for c in copies if not c.device]
            rollout = await asyncio.to_thread(WaveRollout.begin, plan, old, new, trial)
            rollout.known_problems = tuple(id for copy in central for id in left_out(copy))
            rollout.devices = len({copy.device for copy in copies} - {""})
            rollout.take_baseline(await readings.ask(central, former))
            return rollout
        await readings.read(spec, former)
        division = await self._divide(old, new, plan) if plan.splits else SplitPlan()
        ends = await asyncio.to_thread(ends_of, old.flow, new.flow)
        if not division.sources and any(each.get("messages") for each in readings.past(base)):
            ids = [end.old for end in ends]
            await readings.read(spec, former, ids)
            await asyncio.sleep(BASELINE_S)
            await readings.read(spec, former, ids)
        if division.sources:
            for copy in copies:
                partition = canary_partition(new.number, partition_of(copy.id))
                twin = copy_id(name, partition, copy.replica)
                await asyncio.to_thread(self._store[OutcomeTable].seed_copy, twin, copy.id)
        return RolloutState(
            plan=plan.model_copy(update={"key": division.key}),
            base=base,
            sources=division.sources,
            note=division.note,
            known_problems=tuple(id for copy in copies for id in left_out(copy)),
            trial=Trial.begin(goals, former, readings.past(base)),
            behavior=Behavior.begin(ends, readings.past(base), is_in_place=not division.sources),
        )

    async def _poll(self, outcome: Outcome) -> None:
        monitor = self._monitor(outcome.flow)
        try:
            if outcome.course is None:
                await self._check_health(outcome)
                return
            if isinstance(outcome.course, WaveRollout):
                passed_s = time.monotonic() - monitor.looked_s
                delay_s = outcome.course.waves.delay_s(passed_s)
                if delay_s and passed_s + delay_s < MAX_STEP_S:
                    await asyncio.sleep(delay_s + TIMER_SLACK_S)
            async with monitor.lock:
                if self.outcome(outcome.flow) is outcome and outcome.course is not None:
                    await self._step(outcome, outcome.course)
        except sqlite3.Error as error:
            logger.warning("The rollout of %s is waiting for the store: %s", outcome.flow, error)
        finally:
            monitor.is_busy = False

    async def _step(self, outcome: Outcome, rollout: RolloutState) -> None:
        name = outcome.flow
        monitor, spec = self._monitor(name), self._catalog.get(name)
        now_s = time.monotonic()
        passed_s, monitor.looked_s = min(now_s - monitor.looked_s, MAX_STEP_S), now_s
        item = self._controller.machine.items.get(name)
        if item is None or spec.row.desired != "running" or rollout.phase == "over":
            await self._decide(outcome, lambda rollout: None)
            return
        if any(copy.progress and copy.address for copy in item.wanted()):
            passed_s = 0.0  # a build has its own timeout, and a slow link is not a failure
        goals = await self._goals(name, outcome.revision)
        if isinstance(rollout, WaveRollout):
            await self._step_waves(outcome, rollout, item, passed_s)
            return
        reading = await monitor.readings.read(spec, goals, rollout.timed_ends)
        if name in self._resumed and reading.stable is not None:
            self._resumed.remove(name)  # the previous server may have counted some of this
            reading = replace(reading, stable=None, canary=None)
        observation = observe(item, rollout, reading, passed_s)
        await self._decide(outcome, lambda rollout: rollout.step(observation, goals))

    async def _step_waves(
        self, outcome: Outcome, before: WaveRollout, item: ReplicaSet, passed_s: float
    ) -> None:
        if before.held_for:
            return
        monitor, rollout = self._monitor(item.name), before.draft()
        readings, goals = monitor.readings, monitor.goals
        due, current = rollout.due(item, passed_s), set(rollout.waves.current)
        timed, others = await asyncio.gather(
            readings.ask([c for c in due if c.device in current], goals, rollout.timed_ends),
            readings.ask([c for c in due if c.device not in current], goals),
        )
        rollout.advance(item, others | timed, goals, passed_s)
        if wave := rollout.waves.released - before.waves.released:
            copies = [copy for copy in item.wanted() if copy.device in wave]
            rollout.take_baseline(await readings.ask(copies, goals))
        await self._commit(outcome, before, rollout)

    async def _decide(self, outcome: Outcome, change: Callable[[RolloutState], None]) -> None:
        """Change a rollout's state, persist it, and then reconcile the deployment with it."""
        before = outcome.course
        assert before is not None, f"{outcome.flow}: a rollout is in progress"
        rollout = before.model_copy(deep=True)
        change(rollout)
        await self._commit(outcome, before, rollout)

    async def _commit(self, outcome: Outcome, before: RolloutState, rollout: RolloutState) -> None:
        name = outcome.flow
        is_stopped = self._catalog.get(name).row.desired != "running"
        if is_stopped and rollout.ruling != "judging":
            rollout.phase = "over"  # there are no messages to hand over
        fields: dict[str, Any] = {"course": rollout, "checks": rollout.checks}
        if rollout.ruling != before.ruling:
            text = rollout.verdict_text(outcome.revision)
            if rollout.ruling == "rolled back":
                text = f"{text} {self._monitor(name).readings.error}".rstrip()
            fields |= {"verdict": rollout.ruling, "text": text, "ended": self._clock()}
        split = split_of(rollout, outcome.revision)
        has_moved = split != self._catalog.splits.get(name)
        has_moved |= staging_of(rollout) != self._catalog.stagings.get(name)
        beats = (int(each.judged_s / WRITE_STATE_EVERY_S) for each in (before, rollout))
        is_news = (rollout.phase, rollout.ruling) != (before.phase, before.ruling)
        if is_news or has_moved or len(set(beats)) > 1:
            await self._history.write([outcome.model_copy(update=fields)])
        for key, value in fields.items():
            setattr(outcome, key, value)
        self._history.touch(outcome)
        self._log_change(outcome, before, rollout)
        if rollout.phase == "over":
            await self._conclude(outcome, rollout, is_stopped=is_stopped)
        elif has_moved:
            self._update_catalog(outcome)
            await self.arrange(name)
        self.show(name)

    def _log_change(self, outcome: Outcome, before: RolloutState, rollout: RolloutState) -> None:
        has_stepped = (rollout.phase, rollout.share) != (before.phase, before.share)
        if rollout.ruling != before.ruling:
            is_doubtful = outcome.has_failed or rollout.ruling == "too little traffic"
            self._note(outcome.flow, outcome.text, "warn" if is_doubtful else "info")
        elif rollout.note != before.note:
            self._note(outcome.flow, rollout.note, "warn")
        elif rollout.ruling == "judging" and has_stepped:
            level: LogLevel = "warn" if rollout.held_for else "info"
            self._note(outcome.flow, rollout.text(outcome.revision), level)

    async def _conclude(self, outcome: Outcome, rollout: RolloutState, *, is_stopped: bool) -> None:
        """Complete a rollout: make the surviving revision the newest, and remove the canary."""
        name = outcome.flow
        item = self._controller.machine.items.get(name)
        canaries = []
        if item and rollout.plan.splits:
            canaries = [id for id in item.copies if is_canary(id)]
        if rollout.goes_back:
            old = await asyncio.to_thread(self._store[DeploymentTable].revision, name, rollout.base)
            assert old is not None, f"{name}: revisions are never removed"
            await self._restore(old, outcome.owner)
            number = outcome.revision + 1
            outcome.text += f" Revision {old.number} is running again as revision {number}."
        if outcome.has_failed:
            self._history.end_failed(outcome)
        if rollout.note:
            outcome.text += f" {rollout.note}"
        self._catalog.splits.pop(name, None)
        self._catalog.stagings.pop(name, None)
        try:
            if rollout.goes_back and is_stopped:
                set_desired = self._store[DeploymentTable].set_desired
                await asyncio.to_thread(set_desired, name, "stopped", now=self._clock())
            await self.arrange(name)
            if rollout.goes_back and (holds := self.models.holds(name)):
                outcome.text += f" {holds}"
        finally:
            outcome.course = None
        await self._history.write([outcome])
        if canaries:
            await asyncio.to_thread(self._store[OutcomeTable].forget_copies, canaries)

    async def _restore(self, old: Revision, owner: str) -> None:
        text = f"Rollback to revision {old.number}."
        draft = replace(old, owner=owner, origin=old.origin.dated(old.created))
        if recorder := self.models.recorder_for(old.flow):
            name, read = old.deployment, self._store[DeploymentTable].revision
            left = await asyncio.to_thread(read, name, self._history.of(name)[-1].revision)
            draft = await recorder.restore(draft, left or old)
        await self.add(draft, RolloutPlan(), restores=old.number, text=text)

    def _update_catalog(self, outcome: Outcome) -> None:
        """Update the catalog with a deployment's canary split or wave staging."""
        if staging := staging_of(outcome.course):
            self._catalog.stagings[outcome.flow] = staging
        else:
            self._catalog.stagings.pop(outcome.flow, None)
        if split := split_of(outcome.course, outcome.revision):
            self._catalog.splits[outcome.flow] = split
        else:
            self._catalog.splits.pop(outcome.flow, None)
