"""The healing service: drives the `Healer` state machine, and handles requests from users.

Each snapshot of the metrics is one round of MAPE-K: `monitor` reads, `analysis` and `outlook` find
symptoms, `state_machine` and `guards` plan, `remedies` execute, and the stored incidents are the
knowledge.
"""

from __future__ import annotations

import asyncio
import logging
import math
import sqlite3
import time
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING

from vgd_kernel.features.deployments.errors import DeploymentStateError, UnknownDeploymentError
from vgd_kernel.features.healing import state_machine, steps
from vgd_kernel.features.healing.analysis import Analysis
from vgd_kernel.features.healing.assessment import Assessment
from vgd_kernel.features.healing.dead_letters import DeadLetterQueues
from vgd_kernel.features.healing.guards import ANY, Mode
from vgd_kernel.features.healing.incidents import Action, Incident, Json, Remedy, Subject
from vgd_kernel.features.healing.losses import assessed, losses_of
from vgd_kernel.features.healing.monitor import Monitor
from vgd_kernel.features.healing.outlook import SERIES, Outlook, add_predictions, look_ahead
from vgd_kernel.features.healing.readings import Observation
from vgd_kernel.features.healing.remedies import Remedies
from vgd_kernel.features.healing.reporter import IncidentReporter
from vgd_kernel.features.healing.settings import HealingSettings
from vgd_kernel.features.healing.steps import choose
from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.telemetry.snapshot import Snapshot
from vgd_kernel.system.tasks import TaskSet

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.service import Deployments
    from vgd_kernel.features.deployments.store.state import StateTable
    from vgd_kernel.features.healing.store import HealingTables
    from vgd_kernel.features.monitoring.alerts import Alerts
    from vgd_kernel.features.monitoring.collector import Collector
    from vgd_kernel.features.monitoring.series.store import SeriesStore

LOOK_AHEAD_EVERY_S = 60.0

JUMP_S = 60.0
"""The wall clock has jumped when it differs by more from the time that has passed."""

logger = logging.getLogger(__name__)


class Healing:
    """Keeps the deployments of a server healthy. Use it on the server's event loop.

    Attributes:
        quarantine: The dead-letter queues.
    """

    def __init__(
        self,
        deployments: Deployments,
        tables: HealingTables,
        settings: HealingSettings,
        *,
        states: StateTable,
        collector: Collector,
        series: SeriesStore,
        alerts: Alerts,
        max_workers: int = 0,
        clock: Callable[[], float] = time.time,
    ) -> None:
        """Set up the loop; the built-in cluster may grow to ``max_workers``."""
        self._deployments = deployments
        self._tables = tables
        self._settings = settings
        self._states = states
        self._collector = collector
        self._series = series
        self._clock = clock
        self._monitor = Monitor(deployments, max_workers=max_workers, clock=clock)
        self._analysis = Analysis()
        self._healer = state_machine.Healer(settings)
        self.quarantine = DeadLetterQueues(deployments, tables, states)
        self._remedies = Remedies(deployments, self.quarantine)
        self._reporter = IncidentReporter(deployments, alerts, self.quarantine, clock)
        self._tasks = TaskSet("healing")
        self._rules: list[Json] = []
        self._unsaved: dict[int, Incident] = {}
        self._saving, self._undoing = asyncio.Lock(), asyncio.Lock()
        self._outlook = Outlook()
        self._outlook_age_s = math.inf
        self._last_time: float | None = None
        self._steady_since = 0.0

    async def start(self) -> None:
        """Load incidents and rules, and subscribe to the collector's snapshots."""
        rows = await asyncio.to_thread(self._tables.incidents)
        self._healer.load(map(Incident.from_row, rows), self._clock())
        await self._read_rules()
        await self.quarantine.count()
        for incident in self._healer.incidents.values():
            self._reporter.report(incident)
        self._deployments.remarks["healing"] = self._reporter.remark
        if self._settings.healing != "off":
            self._collector.subscribe(self.run_round)
        else:
            self._collector.subscribe(self._collect_dead_letters)

    async def close(self) -> None:
        """Cancel running remedies and save. Call it after the collector has stopped."""
        await self._tasks.close()
        await self._save()

    # -- the loop ------------------------------------------------------------------------------

    async def run_round(self, snapshot: Snapshot) -> None:
        """Run one round. Remedies continue in the background."""
        unwell = {key.subject.flow for key in self._healer.open}
        seen = await self._monitor.observe(snapshot, unwell)
        findings = self._analysis.analyze(seen, snapshot.elapsed_s)
        await self._look_ahead(snapshot)
        add_predictions(findings, self._outlook, seen)
        await Assessment(self._deployments, self._states, seen).complete(findings)
        self._post(state_machine.Round(findings, snapshot.time_s, snapshot.elapsed_s))
        await self._save()
        await self._collect_dead_letters(snapshot)

    async def _look_ahead(self, snapshot: Snapshot) -> None:
        now, last, self._last_time = snapshot.time_s, self._last_time, snapshot.time_s
        if last is not None and abs(now - last - snapshot.elapsed_s) > JUMP_S:
            self._steady_since, self._outlook_age_s = now, math.inf
        self._outlook_age_s += snapshot.elapsed_s
        cards = self._deployments.controller.machine.workers.values()
        is_new = bool(cards) and self._outlook.capacity["factor"] is None
        if self._outlook_age_s >= LOOK_AHEAD_EVERY_S or is_new:
            self._outlook_age_s, hosts = 0.0, {card.name: card.host for card in cards}
            try:
                self._outlook = await asyncio.to_thread(
                    look_ahead, self._series, snapshot, hosts, since=self._steady_since
                )
            except (sqlite3.Error, VgdError) as error:
                logger.warning("No forecasts, because the time series cannot be read: %s", error)

    async def _collect_dead_letters(self, snapshot: Snapshot) -> None:
        """Fetch the dead letters of all deployments, unless a rule disables that."""

        async def collect(flow: str) -> None:
            try:
                if self._healer.mode_of(flow, steps.set_aside()) == "forbid":
                    await self.quarantine.disable(flow)
                else:
                    await self.quarantine.collect(flow, is_periodic=True)
            except (sqlite3.Error, VgdError) as error:
                logger.warning("Cannot store the dead letters of %s: %s", flow, error)

        await asyncio.gather(*map(collect, self._deployments.controller.machine.items))
        if not self.quarantine.counts.keys() <= self._deployments.controller.machine.items.keys():
            await self.quarantine.count()  # a deployment was removed, and its list with it
        self._reporter.report_queues()

    def _post(self, event: state_machine.Event) -> list[tuple[Action, asyncio.Task[None]]]:
        """Pass an event to the healer; return the actions that it started."""
        begun = []
        for effect in self._healer.handle(event):
            if isinstance(effect, state_machine.Changed):
                self._unsaved[effect.incident.id] = effect.incident
                self._reporter.report(effect.incident, effect.note)
            else:
                work = self._carry_out(effect.incident.key.subject.flow, effect.action)
                begun.append((effect.action, self._tasks.spawn(work)))
        return begun

    async def _carry_out(self, flow: str, action: Action) -> None:
        await self._save()  # so that the guards of the next server count it
        undo, failure = {}, ""
        try:
            undo = await self._remedies.carry_out(flow, action)
        except Exception as error:  # boundary: an action that never ends would block its subject
            failure = str(error) or type(error).__name__
            if not isinstance(error, VgdError):
                logger.exception("The remedy %s failed", action.step.remedy)
        self._post(state_machine.Finished(action.id, self._clock(), undo, failure))
        await self._save()

    async def _save(self) -> None:
        async with self._saving:
            unsaved, self._unsaved = self._unsaved, {}
            if not unsaved:
                return
            rows = [incident.to_row() for incident in unsaved.values()]
            try:
                await asyncio.to_thread(
                    self._tables.put_incidents, rows, most=state_machine.MAX_INCIDENTS
                )
            except sqlite3.Error as error:
                logger.warning("Cannot store incidents: %s", error)
                self._unsaved = unsaved | self._unsaved

    # -- users ---------------------------------------------------------------------------------

    def overview(self, *, since: float = 0.0, flow: str = "") -> Json:
        """Return open incidents and those that ended after a time, rules and the outlook."""
        incidents: Iterable[Incident] = reversed(self._healer.incidents.values())
        return {
            "mode": self._settings.healing,
            "incidents": [
                incident.to_json()
                for incident in incidents
                if flow in ("", incident.key.subject.flow)
                and (incident.closed is None or incident.closed >= since)
            ],
            "rules": [rule for rule in self._rules if not flow or rule["flow"] in (ANY, flow)],
            "forecasts": [f.to_json(SERIES[f.resource]) for f in self._outlook.forecasts],
            "capacity": self._outlook.capacity,
            "set_aside": {n: c for n, c in self.quarantine.counts.items() if flow in ("", n)},
        }

    async def request(
        self, flow: str, remedy: Remedy, target: str = "", *, by: str, dry_run: bool = False
    ) -> Json:
        """Apply a remedy for a user, ignoring rules and guards; return the action.

        Raises:
            UnknownDeploymentError: There is no such deployment.
            DeploymentStateError: It is stopped.
            FlowError: The remedy does not apply, or the target is not clear.
        """
        self._deployments.describe(flow)
        seen = await self._observe(flow)
        if flow not in seen.flows:
            raise DeploymentStateError(f'"{flow}" is stopped. Start it first.')
        step = choose(seen, seen.flows[flow], remedy, target)
        step = assessed(
            step, await Assessment(self._deployments, self._states, seen).facts(flow, step)
        )
        if dry_run:
            action = Action("", step, state_machine.asked_by(by), "rehearsed", self._clock(), by)
            return action.to_json(is_open=False)
        return await self._await(state_machine.Request(Subject(flow), step, by, self._clock()))

    async def _observe(self, flow: str) -> Observation:
        monitor = Monitor(self._deployments, max_workers=0)  # the loop's counts are left alone
        return await monitor.observe(
            Snapshot(self._clock(), await self._collector.samples()), {flow}
        )

    async def apply(self, id: str, *, by: str) -> Json:
        """Apply a proposed, dry-run or planned action now, and return it.

        Raises:
            UnknownDeploymentError: There is no such action.
            DeploymentStateError: It is not pending, or its incident is over.
        """
        self._require_action(id, "can_apply", "a pending action of an open incident")
        return await self._await(state_machine.Apply(id, by, self._clock()))

    async def _await(self, event: state_machine.Event) -> Json:
        ((action, task),) = self._post(event)
        await asyncio.shield(task)
        return action.to_json(is_open=False)

    async def undo(self, id: str, *, by: str) -> Json:
        """Undo an action or cancel a planned one; the loop does not repeat it for a day.

        Raises:
            UnknownDeploymentError: There is no such action.
            DeploymentStateError: It was not done, or what it changed has changed again.
        """
        async with self._undoing:
            incident, action = self._require_action(id, "can_undo", "a completed or planned action")
            flow = incident.key.subject.flow
            losses: tuple[str, ...] = ()
            if action.state == "done":
                assessment = Assessment(self._deployments, self._states, await self._observe(flow))
                facts = await assessment.facts(flow, action.step)
                losses = losses_of(action.step, facts, is_undo=True)
                await self._remedies.undo(flow, action, by)
            self._post(state_machine.Undone(id, by, self._clock(), losses))
        await self._save()
        return action.to_json(is_open=False)

    def remedy_of(self, id: str) -> str:
        """Return the remedy of an action; empty when there is no such action."""
        pair = self._healer.find(id)
        return pair[1].step.remedy if pair is not None else ""

    def _require_action(self, id: str, ability: str, expected: str) -> tuple[Incident, Action]:
        pair = self._healer.find(id)
        if pair is None:
            raise UnknownDeploymentError(
                f"Action {id!r:.40} was not found. Use an ID such as 12.1 from `vgd heal`."
            )
        incident, action = pair
        if not action.to_json(is_open=incident.closed is None)[ability]:
            over = ", and its incident is resolved" if action.is_pending else ""
            raise DeploymentStateError(
                f"Action {id} is {action.state}{over}. This requires {expected}."
            )
        return pair

    async def set_rule(self, flow: str, remedy: str, mode: Mode | None, *, by: str) -> list[Json]:
        """Set the mode for a deployment and a remedy (``*`` for all); return all rules.

        None as the mode removes a rule.

        Raises:
            UnknownDeploymentError: There is no such deployment.
        """
        if flow != ANY and mode is not None:
            self._deployments.describe(flow)
        await asyncio.to_thread(self._tables.put_rule, flow, remedy, mode, by)
        await self._read_rules()
        return self._rules

    async def _read_rules(self) -> None:
        self._rules = await asyncio.to_thread(self._tables.rules)
        self._healer.rules = {(rule["flow"], rule["remedy"]): rule["mode"] for rule in self._rules}
