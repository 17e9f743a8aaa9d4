"""The healing state machine: decides what to do about symptoms. No I/O, no clock.

An incident opens with a symptom and closes once that has been absent for a while. Its steps are
tried one at a time, starting with those that have helped before (`guards.in_order`):

    proposed    a rule or a guard requires approval         -> running      `Apply`
    rehearsed   a dry run                                   -> running      `Apply`
    planned     it waits for a quiet time                   -> running | cancelled
    running     it is being applied                         -> done | failed    `Finished`
    done        no help if the symptom stays; see `outcome_of` if it goes   -> undone   `Undone`

While an action on a subject runs or its effect is watched, no other one starts there. A round
without measurements decides nothing. Durations are sums of the rounds' lengths, so a jump of the
wall clock changes only the displayed times. A deployment with a rollout in progress is left alone.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import assert_never

from vgd_kernel.features.healing.analysis import Findings
from vgd_kernel.features.healing.guards import History, Mode, in_order, mode_of, objection
from vgd_kernel.features.healing.incidents import (
    LOOP,
    Action,
    Incident,
    Json,
    Key,
    Kind,
    Outcome,
    State,
    Step,
    Subject,
    Symptom,
    losses_text,
)
from vgd_kernel.features.healing.readings import LastFailure
from vgd_kernel.features.healing.settings import HealingSettings

WATCH_S = 30.0
"""Time that a remedy has to show its effect; two rounds of evidence and a restart fit in."""

GONE_S = 15.0
"""A symptom that is absent this long is resolved."""

SLOW_KINDS: dict[Kind, float] = {"poison": 600.0, "memory": 1800.0, "disk": 1800.0, "cpu": 1800.0}
"""Replaces `WATCH_S` and `GONE_S` for symptoms that change slowly."""

UNMEASURED_S = 3600.0
"""An incident without measurements for this long is closed without an outcome."""

MAX_INCIDENTS = 2000


@dataclass(frozen=True, slots=True)
class Round:
    """The findings of a round, with its timestamp and the time since the previous round."""

    findings: Findings
    time: float
    elapsed_s: float


@dataclass(frozen=True, slots=True)
class Request:
    """A user requests a step without an incident."""

    subject: Subject
    step: Step
    by: str
    time: float


@dataclass(frozen=True, slots=True)
class Apply:
    """A user approves a pending action."""

    action: str
    by: str
    time: float


@dataclass(frozen=True, slots=True)
class Finished:
    """An action has finished, with the data to ``undo`` it or an ``error``."""

    action: str
    time: float
    undo: Json = field(default_factory=dict)
    error: str = ""


@dataclass(frozen=True, slots=True)
class Undone:
    """A user undid an action, which caused ``losses``, or canceled a planned one."""

    action: str
    by: str
    time: float
    losses: Sequence[str] = ()


Event = Round | Request | Apply | Finished | Undone


@dataclass(frozen=True, slots=True)
class Changed:
    """Store an incident, and log ``note`` unless it is empty."""

    incident: Incident
    note: str = ""


@dataclass(frozen=True, slots=True)
class CarryOut:
    """Apply an action, then send `Finished`."""

    incident: Incident
    action: Action


Effect = Changed | CarryOut


class Healer:
    """Turns events into effects.

    Attributes:
        incidents: By id, oldest first.
        open: The unresolved incidents.
        rules: The modes that users have set.
    """

    def __init__(self, settings: HealingSettings) -> None:
        self._settings = settings
        self.incidents: dict[int, Incident] = {}
        self.open: dict[Key, Incident] = {}
        self.rules: dict[tuple[str, str], Mode] = {}
        self._now_s = self._time = 0.0
        self._gone_s: dict[Key, float] = {}
        self._unmeasured_s: dict[Key, float] = {}
        self._history: list[tuple[Incident, Action]] = []
        self._findings = Findings()
        self._seen_s: dict[Key, float] = {}
        self._failures: dict[Key, LastFailure] = {}
        self._baselines: dict[str, Baseline] = {}

    def load(self, incidents: Iterable[Incident], time: float) -> None:
        """Restore stored incidents, oldest first."""
        for incident in incidents:
            self.incidents[incident.id] = incident
            if incident.closed is None:
                self.open[incident.key] = incident
            for action in incident.actions:
                action.steady_s = self._now_s - max(0.0, time - action.time)
                if action.state == "running":
                    action.state, action.remark = "failed", "the server stopped in the meantime"
                if not action.is_pending and (action.state, action.by) != ("cancelled", LOOP):
                    self._history.append((incident, action))

    def find(self, id: str) -> tuple[Incident, Action] | None:
        number = id.partition(".")[0]
        is_number = number.isdecimal() and len(number) < 19
        incident = self.incidents.get(int(number)) if is_number else None
        actions = incident.actions if incident is not None else ()
        return next(((incident, a) for a in actions if incident and a.id == id), None)

    def handle(self, event: Event) -> list[Effect]:
        """Handle an event, and return its effects in order."""
        self._time = event.time
        match event:
            case Round():
                self._now_s += event.elapsed_s
                return list(self._round(event.findings, event.elapsed_s))
            case Request(subject, step, by):
                incident = self._begin(Key(subject, "manual", step.target), asked_by(by))
                incident.closed = event.time
                return list(self._run(incident, self._add(incident, step), by))
        pair = self.find(event.action)
        if pair is None:
            return []
        incident, action = pair
        match event:
            case Apply():
                return list(self._run(incident, action, event.by))
            case Finished():
                action.undo, action.remark = event.undo, event.error
                return [self._enter(incident, action, "failed" if event.error else "done")]
            case Undone():
                return [self._undo(incident, action, event.by, event.losses)]
            case _:
                assert_never(event)

    def _undo(self, incident: Incident, action: Action, by: str, losses: Sequence[str]) -> Changed:
        if action.is_pending:
            self._history.append((incident, action))
            action.by, action.remark = by, f"{by} canceled it"
            return self._enter(incident, action, "cancelled")
        action.remark, action.outcome = f"{by} undid this", ""
        if losses:
            action.remark += f", which loses {losses_text(losses)}"
        if action.step.remedy in ("restart_node", "restart_copy", "restart_worker"):
            action.remark = f"there was nothing to undo, but {by} has blocked it for a day"
        return self._enter(incident, action, "undone")

    def _round(self, findings: Findings, elapsed_s: float) -> Iterator[Effect]:
        self._findings = findings
        for key in (*self.open, *findings.symptoms):
            if failure := findings.failures.get((key.subject.flow, key.target)):
                self._failures[key] = failure
        for key, incident in tuple(self.open.items()):
            if key not in findings.symptoms:
                yield from self._close_if_gone(incident, findings, elapsed_s)
        for key, symptom in findings.symptoms.items():
            self._gone_s.pop(key, None)
            self._unmeasured_s.pop(key, None)
            self._seen_s[key] = self._now_s
            if key not in self.open:
                self.open[key] = self._begin(key, symptom.clause)
                yield Changed(self.open[key], self.open[key].sentence)
            self.open[key].clause = symptom.clause
            yield from self._plan_remedies(self.open[key], symptom, findings)

    def _begin(self, key: Key, clause: str) -> Incident:
        incident = Incident(next(reversed(self.incidents), 0) + 1, key, clause, self._time)
        self.incidents[incident.id] = incident
        if len(self.incidents) > MAX_INCIDENTS:
            oldest = next((i for i in self.incidents.values() if i.closed is not None), None)
            if oldest is not None:
                del self.incidents[oldest.id]
                self._history = [pair for pair in self._history if pair[0] is not oldest]
        return incident

    def _close_if_gone(
        self, incident: Incident, findings: Findings, elapsed_s: float
    ) -> Iterator[Effect]:
        """Close an incident whose symptom has been gone, or unmeasured, for long enough."""
        key = incident.key
        is_measured = findings.unmeasured.isdisjoint((key, key.subject))
        spans = self._gone_s if is_measured else self._unmeasured_s
        spans[key] = spans.get(key, 0.0) + elapsed_s
        is_stopped = key.subject.flow not in ("", *findings.flows)
        limit_s = SLOW_KINDS.get(key.kind, GONE_S) if is_measured else UNMEASURED_S
        limit_s = GONE_S if is_stopped else limit_s
        if spans[key] < limit_s or any(a.state == "running" for a in incident.actions):
            return
        del self.open[key]
        self._gone_s.pop(key, None)
        self._unmeasured_s.pop(key, None)
        incident.closed, incident.needs_person = max(self._time, incident.opened), ""
        seen_s, failure = self._seen_s.pop(key, 0.0), self._failures.pop(key, None)
        for action in incident.actions:
            before = self._baselines.pop(action.id, None)
            if action.state == "planned":
                action.state, action.remark = "cancelled", "it was no longer needed"
            elif action.state == "done" and not action.outcome:
                action.outcome = "unknown"
                if is_measured and not is_stopped:
                    action.outcome, action.remark = outcome_of(
                        key.kind, action, before, traffic=self._traffic(key.subject),
                        lasted_s=seen_s - action.steady_s, failure=failure,
                    )  # fmt: skip
        end = "Resolved" if is_measured else "No longer measured"
        yield Changed(incident, f"{end}: {incident.clause}.")

    def _traffic(self, subject: Subject) -> float:
        """Return the messages per second of a deployment; for a worker, those of all."""
        traffic = self._findings.traffic
        return traffic.get(subject.flow, 0.0) if subject.flow else sum(traffic.values())

    def _plan_remedies(
        self, incident: Incident, symptom: Symptom, findings: Findings
    ) -> Iterator[Effect]:
        key = incident.key
        for done in incident.actions:
            if done.state == "done" and not done.outcome and not self._is_watched(key, done):
                done.outcome = "unknown" if done.step.remedy in CONTAINING else "no_help"
                yield Changed(incident)
        if key.kind != "poison" and self._is_busy(key.subject):
            return
        taken = {a.step.remedy for a in incident.actions if not a.is_pending}
        waits_for = ""
        for step in in_order(
            (s for s in symptom.steps if s.remedy not in taken), key, self.history
        ):
            mode = self.mode_of(key.subject.flow, step)
            if mode == "forbid":
                continue
            why = "" if mode == "ask" else self._objection(step, key, findings)
            action = next((a for a in incident.actions if a.step.remedy == step.remedy), None)
            if mode != "ask" and not why:
                yield from self._take(incident, step, action, mode)
                yield from self._set_attention(incident, "")
                return
            waits_for = waits_for or why or "a remedy is waiting for approval"
            if action is None or action.state != "proposed":
                action = action or self._add(incident, step)
                action.step, action.remark = step, why
                yield self._enter(incident, action, "proposed")
            action.step = step  # a revision or a worker may have changed since
        is_contained = bool(taken & CONTAINING) and key.kind == "poison"
        why = waits_for or symptom.advice or "no remedies are left"
        yield from self._set_attention(incident, "" if is_contained else why)

    def mode_of(self, flow: str, step: Step) -> Mode:
        """Return the mode that the healing rules set for a step."""
        return mode_of(self.rules, flow, step)

    def _objection(self, step: Step, key: Key, findings: Findings) -> str:
        flows, now_s = len(findings.flows), self._now_s
        return objection(step, key, self.history, self._settings, flows=flows, now_s=now_s)

    def _take(
        self, incident: Incident, step: Step, action: Action | None, mode: Mode
    ) -> Iterator[Effect]:
        """Dry-run, start or plan a step; replan it if it has become much more urgent."""
        state = action.state if action is not None else None
        action = action or self._add(incident, step)
        left_s = action.steady_s + action.step.delay_s - self._now_s  # of one that is planned
        if mode == "rehearse" or self._settings.healing == "dry-run":
            action.step, action.remark = step, ""
            if state != "rehearsed":
                yield self._enter(incident, action, "rehearsed")
        elif step.delay_s > 0 and (state != "planned" or left_s > 2 * step.delay_s + WATCH_S):
            action.step, action.remark, action.due = step, "", self._time + step.delay_s
            yield self._enter(incident, action, "planned")
        elif step.delay_s <= 0 or left_s <= 0:
            action.step, action.reason = step, incident.clause
            yield from self._run(incident, action, LOOP)

    def _set_attention(self, incident: Incident, why: str) -> Iterator[Effect]:
        if incident.needs_person != why:
            incident.needs_person = why
            yield Changed(incident)

    @property
    def history(self) -> History:
        """The actions that were started or canceled, oldest first."""
        return self._history

    def _is_watched(self, key: Key, action: Action) -> bool:
        return self._now_s - action.steady_s < SLOW_KINDS.get(key.kind, WATCH_S)

    def _is_busy(self, subject: Subject) -> bool:
        """Return whether an action on a subject is running or still being watched."""
        return any(
            action.state == "running"
            or (action.state == "done" and self._is_watched(incident.key, action))
            for incident, action in self._history
            if incident.key.subject == subject
            and action.step.remedy != "set_aside"
            and action.outcome != "helped"
        )

    def _add(self, incident: Incident, step: Step) -> Action:
        id = f"{incident.id}.{len(incident.actions) + 1}"
        incident.actions.append(Action(id, step, incident.clause, "proposed", self._time))
        return incident.actions[-1]

    def _enter(self, incident: Incident, action: Action, state: State) -> Changed:
        action.state, action.time, action.steady_s = state, self._time, self._now_s
        return Changed(incident, "" if state == "running" else action.sentence)

    def _run(self, incident: Incident, action: Action, by: str) -> Iterator[Effect]:
        action.by, action.remark = by, ""
        self._history.append((incident, action))
        if incident.closed is None:
            key = incident.key
            is_present = key in self._findings.symptoms
            self._baselines[action.id] = Baseline(
                self._time, is_present, self._traffic(key.subject)
            )
        yield self._enter(incident, action, "running")
        yield CarryOut(incident, action)


def asked_by(user: str) -> str:
    """Return the reason for an action that a user requested."""
    return f"{user} requested it"


CONTAINING = frozenset({"open_circuit", "pause_source", "set_aside"})
"""Remedies that limit the harm without fixing the cause."""

SAME_LOAD = 0.8
"""With less of the traffic than this, the lower load explains a recovery."""

PROMPT_S = 10.0
"""Slowness that outlasts a remedy by more ended for another reason."""

_SETTLE_S = {"roll_back": 5.0}
"""Time from the end of an action until the replicas have followed it."""


@dataclass(frozen=True, slots=True)
class Baseline:
    """The state when an action started, for deciding whether it helped.

    Attributes:
        time: Seconds since 1970.
        was_present: The last round showed the symptom.
        traffic: Messages per second in the nodes of its subject.
    """

    time: float
    was_present: bool
    traffic: float


def outcome_of(
    kind: Kind,
    action: Action,
    before: Baseline | None,
    *,
    traffic: float,
    lasted_s: float,
    failure: LastFailure | None,
) -> tuple[Outcome, str]:
    """Return the outcome of an action whose symptom is gone, and why it is not *helped*.

    Args:
        before: None if another server applied it.
        traffic: The current traffic, as in `Baseline`.
        lasted_s: How long the symptom persisted after the action.
        failure: The node's last failure, for symptoms that are errors.
    """
    if action.step.remedy in CONTAINING:
        return "unknown", "" if kind == "poison" else "the problem resolved on its own"
    if before is None:
        return "unknown", ""
    if not before.was_present:
        return "unknown", "the problem was already resolving"
    if kind in ("errors", "regression"):
        return _outcome_for_errors(kind, action, before, failure)
    if kind in ("backlog", "slow", "crowded", "cpu") and traffic < SAME_LOAD * before.traffic:
        return "unknown", "the load dropped at the same time"
    if kind == "slow" and lasted_s > PROMPT_S:
        return "no_help", "the problem resolved on its own later"
    return "helped", ""


def _outcome_for_errors(
    kind: Kind, action: Action, before: Baseline, failure: LastFailure | None
) -> tuple[Outcome, str]:
    """A remedy helped if the errors continued until it started, and none came after it."""
    if failure is None:
        return "unknown", ""
    if failure.time > action.time + _SETTLE_S.get(action.step.remedy, 0.0):
        return "no_help", "the errors stopped on their own later"
    if failure.time < before.time - max(1.0, 3 * failure.interval_s):
        return "unknown", "the errors may have stopped before it"
    if kind == "errors" and failure.cause == "input":
        return "unknown", "the input may have recovered"
    return "helped", ""
