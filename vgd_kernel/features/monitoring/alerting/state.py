"""The alert state machine: evaluates rules on snapshots, and returns the alerts that changed.

An alert is *pending* from the first snapshot in which its rule yields its series, *firing* once
that has lasted the rule's ``for``, and *resolved* with the first snapshot without it (or
``keep_firing_for`` later), as in Prometheus. Durations and ranges use elapsed time, so a jump of
the wall clock neither fires nor resolves anything. A rule that cannot be evaluated leaves its
alerts unchanged.
"""

import math
from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, field
from itertools import chain
from typing import Any

from vgd_kernel.features.monitoring.alerting.alert import Alert, Silence, UnknownAlertError
from vgd_kernel.features.monitoring.alerting.rules import Rule, render, runbook_of
from vgd_kernel.features.monitoring.promql.evaluation import MAX_POINTS, History, Vector, evaluate
from vgd_kernel.features.monitoring.promql.syntax import PromqlError, selectors
from vgd_kernel.services.telemetry.snapshot import Sample, Snapshot

MAX_PER_RULE = 2000
"""A rule that yields more series is refused; it probably lacks an aggregation."""

MAX_RESOLVED = 1000

NOTE_LIFE_S = 86_400.0
"""A note that is not renewed resolves automatically after this time."""

WARM_UP_S = 120.0
"""After a restart, a firing alert survives this long without its series, while ranges refill."""


@dataclass(slots=True)
class Evaluation:
    """The result of evaluating the rules on one snapshot.

    Attributes:
        holding: Id, alert and rule of each condition that holds.
        failed: Names of the rules that could not be evaluated.
        problems: Why not.
    """

    holding: list[tuple[str, Alert, Rule]] = field(default_factory=list)
    failed: set[str] = field(default_factory=set)
    problems: list[str] = field(default_factory=list)


class AlertState:
    """The alerts and silences of one platform.

    Attributes:
        rules: In the order of evaluation.
        alerts: Those that are pending or firing, by id.
        resolved: Those that ended last, oldest first.
        problems: Why rules could not be evaluated on the last snapshot.
    """

    def __init__(self) -> None:
        self.rules: Sequence[Rule] = ()
        self.alerts: dict[str, Alert] = {}
        self.resolved: deque[Alert] = deque(maxlen=MAX_RESOLVED)
        self.silences: dict[str, Silence] = {}
        self.problems: list[str] = []
        self._history = History()
        self._began_s: dict[str, float] = {}
        self._expires_s: dict[str, float] = {}
        self._keep_firing_s: dict[str, float] = {}

    @property
    def now_s(self) -> float:
        """Seconds that have elapsed over all snapshots."""
        return self._history.now_s

    def use(self, rules: Sequence[Rule]) -> None:
        self.rules = rules
        self._history.serve(each for rule in rules for each in selectors(rule.expression))

    def observe(self, snapshot: Snapshot) -> list[Alert]:
        """Evaluate the rules; return the alerts that began to fire or were resolved."""
        return self.enter(self.evaluate(snapshot), snapshot.time_s)

    def evaluate(self, snapshot: Snapshot) -> Evaluation:
        """Evaluate the rules, the slow half of `observe`.

        It changes no alert, so a thread may do it.
        """
        history, evaluation = self._history, Evaluation()
        samples = chain.from_iterable(map(snapshot.select, history.names))
        history.advance(self.now_s + snapshot.elapsed_s, snapshot.time_s, samples)
        evaluation.problems += [_CUT] if history.is_cut else []
        for rule in self.rules:
            try:
                vector = self._vector(rule)
            except PromqlError as error:
                evaluation.problems.append(f"{rule.file}, rule {rule.name}: {error}")
                evaluation.failed.add(rule.name)
                continue
            if rule.is_recording:
                history.add(
                    Sample(rule.name, {**dict(k), **rule.labels}, vector[k]) for k in vector
                )
                continue
            evaluation.holding += ((a.id, a, rule) for a in _alerts(rule, vector, snapshot.time_s))
        return evaluation

    def enter(self, evaluation: Evaluation, time_s: float) -> list[Alert]:
        """Apply an evaluation; return the alerts that began to fire or were resolved."""
        self.silences = {id: each for id, each in self.silences.items() if each.until > time_s}
        self.problems = evaluation.problems
        changed = [alert for each in evaluation.holding for alert in self._hold(*each)]
        present, failed = {id for id, _, _ in evaluation.holding}, evaluation.failed
        for id, alert in tuple(self.alerts.items()):
            if id not in present and alert.name not in failed and self._is_over(id, alert):
                changed += self.end(id, time_s)
        return changed

    def _vector(self, rule: Rule) -> Vector:
        vector = evaluate(rule.expression, self._history)
        if len(vector) > MAX_PER_RULE and not rule.is_recording:
            raise PromqlError(
                f"it produces {len(vector):,} alerts, which exceeds the limit of "
                f"{MAX_PER_RULE:,}. Aggregate them, for example with sum by (flow) (…)."
            )
        return vector

    def _hold(self, id: str, latest: Alert, rule: Rule) -> list[Alert]:
        """Record that an alert's condition holds; return the alert if it begins to fire."""
        alert = self.alerts.setdefault(id, latest)
        alert.summary, alert.description = latest.summary, latest.description
        alert.runbook, alert.value = latest.runbook, latest.value
        self._expires_s.pop(id, None)
        self._keep_firing_s[id] = rule.keep_firing_s
        began_s = self._began_s.setdefault(id, self.now_s)
        if alert.state == "pending" and self.now_s - began_s >= rule.for_s:
            alert.state = "firing"
            return [alert]
        return []

    def _is_over(self, id: str, alert: Alert) -> bool:
        grace_s = self._keep_firing_s.get(id, 0.0) if alert.state == "firing" else 0.0
        return self.now_s >= self._expires_s.setdefault(id, self.now_s + grace_s)

    def note(self, latest: Alert) -> list[Alert]:
        """Fire an alert that no rule raises, or renew it; return it when it is new."""
        id = latest.id
        alert = self.alerts.setdefault(id, latest)
        alert.summary, alert.description = latest.summary, latest.description
        alert.state, alert.is_note = "firing", True
        self._expires_s[id] = self.now_s + NOTE_LIFE_S
        return [alert] if alert is latest else []

    def end(self, id: str, time_s: float) -> list[Alert]:
        """End an alert; return it when it was firing."""
        alert = self.alerts.pop(id)
        for times in (self._began_s, self._expires_s, self._keep_firing_s):
            times.pop(id, None)
        if alert.state != "firing":
            return []
        alert.state, alert.resolved = "resolved", max(time_s, alert.since)
        self.resolved.append(alert)
        return [alert]

    def get(self, id: str) -> Alert:
        """Return an alert that is pending or firing.

        Raises:
            UnknownAlertError: There is none.
        """
        if id not in self.alerts:
            raise UnknownAlertError(
                f'No alert "{id}" is pending or firing. It may have been resolved. See `vgd '
                "alerts`."
            )
        return self.alerts[id]

    def is_silenced(self, alert: Alert) -> bool:
        return any(silence.covers(alert) for silence in self.silences.values())

    def to_json(self) -> dict[str, Any]:
        """Return the state that survives a restart."""
        return {
            "firing": [asdict(alert) for alert in self.alerts.values() if alert.state == "firing"],
            "resolved": [asdict(alert) for alert in self.resolved],
            "silences": [asdict(silence) for silence in self.silences.values()],
        }

    def restore(self, stored: dict[str, Any]) -> None:
        for alert in (Alert(**fields) for fields in stored["firing"]):
            self.alerts[alert.id] = alert
            self._expires_s[alert.id] = self.now_s + (NOTE_LIFE_S if alert.is_note else WARM_UP_S)
        self.resolved.extend(Alert(**fields) for fields in stored["resolved"])
        self.silences = {fields["id"]: Silence(**fields) for fields in stored["silences"]}


_CUT = (
    f"the rules' ranges need more than {MAX_POINTS:,} points, so the oldest are dropped. Shorten "
    "the ranges, or use recording rules that aggregate."
)


def _alerts(rule: Rule, vector: Vector, time_s: float) -> Iterator[Alert]:
    for key, value in vector.items():
        series = dict(sorted(key))
        labels = series | {name: render(text, series, value) for name, text in rule.labels.items()}
        texts = {name: render(text, series, value) for name, text in rule.annotations.items()}
        about = ", ".join(f"{name} {text}" for name, text in series.items())
        yield Alert(
            labels={name: text for name, text in labels.items() if text} | {"alertname": rule.name},
            summary=texts.get("summary", "").strip() or f"{rule.name}{about and ': '}{about}",
            description=texts.get("description", "").strip(),
            runbook=runbook_of(texts),
            value=float(value) if math.isfinite(value) else None,
            since=time_s,
        )
