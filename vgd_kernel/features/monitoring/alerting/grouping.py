"""Groups alert changes into notifications, and formats them.

All changes go into one notification, `wait_s` after the first, so a storm is one message. An alert
name that was just reported waits ten times as long, so flapping causes no flood. These are
Alertmanager's ``group_wait`` and ``group_interval``. An alert that fires for less than `wait_s`
is never reported; one that resolves during the longer wait is reported as resolved.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, replace
from itertools import groupby
from typing import Any

from vgd_kernel.features.monitoring.alerting.alert import Alert
from vgd_kernel.features.monitoring.alerting.state import AlertState

LISTED = 10
"""Maximum alerts of one name that a text lists; the rest are counted."""

_GAP = 10
_SEVERITIES = {"critical": 0, "warning": 1, "info": 2}


@dataclass(frozen=True, slots=True)
class AlertGroup:
    """One notification about a group of alerts."""

    firing: Sequence[Alert]
    resolved: Sequence[Alert]

    @property
    def subject(self) -> str:
        states = (("Firing", self.firing), ("Resolved", self.resolved))
        return "; ".join(f"{word}: {_headline(alerts)}" for word, alerts in states if alerts)

    @property
    def text(self) -> str:
        return "\n\n".join([self.subject, *_paragraphs(self.firing), *_paragraphs(self.resolved)])

    def to_json(self) -> dict[str, Any]:
        """Return the JSON body for webhooks and flows."""
        return {
            "status": "firing" if self.firing else "resolved",
            "subject": self.subject,
            "text": self.text,
            "alerts": [alert.to_json() for alert in (*self.firing, *self.resolved)],
        }


def _by_name(alerts: Sequence[Alert]) -> list[list[Alert]]:
    def order(alert: Alert) -> tuple[str, str]:
        return alert.name, alert.summary

    groups = [list(same) for _, same in groupby(sorted(alerts, key=order), lambda a: a.name)]
    return sorted(groups, key=lambda same: _SEVERITIES.get(same[0].labels.get("severity", ""), 1))


def _headline(alerts: Sequence[Alert]) -> str:
    if len(alerts) == 1:
        return " ".join(alerts[0].summary.split())[:200].rstrip(".")
    names = [f"{same[0].name} ({len(same)})" for same in _by_name(alerts)]
    return ", ".join(names[:3]) + (" and others" if names[3:] else "")


def _paragraphs(alerts: Sequence[Alert]) -> Iterator[str]:
    for same in _by_name(alerts):
        first = same[0]
        lines = [f"{first.name} ({first.labels.get('severity', 'warning')}, {first.state})"]
        lines += [f"- {a.summary} {a.description}".rstrip() + f" [{a.id}]" for a in same[:LISTED]]
        if len(same) > LISTED:
            lines.append(f"- and {len(same) - LISTED} more; see `vgd alerts`")
        if first.runbook and first.state == "firing":
            lines.append(f"What to do: {first.runbook}")
        yield "\n".join(lines)


class AlertGrouper:
    """Tracks which alerts were reported, and decides when the next notification is due."""

    def __init__(self, wait_s: float, repeat_s: float) -> None:
        """Group changes for ``wait_s``; repeat unacknowledged alerts after ``repeat_s``."""
        self._wait_s = wait_s
        self._repeat_s = repeat_s
        self._announced: dict[str, tuple[Alert, float]] = {}
        self._changed_s: dict[str, float] = {}
        self._seen_s: dict[str, float] = {}
        self._last_s: dict[str, float] = {}

    def due(self, state: AlertState, time_s: float) -> AlertGroup | None:
        """Return the notification that is due now, if any, and mark it as sent."""
        now_s, announced = state.now_s, self._announced
        firing = {id: alert for id, alert in state.alerts.items() if alert.state == "firing"}
        unmuted = {id: alert for id, alert in firing.items() if not state.is_silenced(alert)}
        for id in [id for id in announced if id not in firing]:
            if state.is_silenced(announced[id][0]):
                del announced[id]
        ended = {id: alert for id, (alert, _) in announced.items() if id not in firing}
        changes = {
            id: alert
            for id, alert in unmuted.items()
            if not alert.acknowledged
            and (id not in announced or now_s - announced[id][1] >= self._repeat_s)
        }
        self._seen_s = {id: self._seen_s.get(id, now_s) for id in changes}
        for id, alert in changes.items():
            if now_s - self._seen_s[id] >= self._wait_s:  # still due, and so is its resolution
                announced.setdefault(id, (alert, -math.inf))
        names = {alert.name for alert in (*changes.values(), *ended.values())}
        self._changed_s = {name: self._changed_s.get(name, now_s) for name in names}
        if not any(self._has_waited(name, now_s) for name in names):
            return None
        self._changed_s = {}
        self._last_s |= dict.fromkeys(names, now_s)
        self._announced = {id: entry for id, entry in announced.items() if id not in ended}
        self._announced |= {id: (alert, now_s) for id, alert in changes.items()}
        resolved = [
            replace(a, state="resolved", resolved=a.resolved or time_s) for a in ended.values()
        ]
        return AlertGroup([replace(alert) for alert in changes.values()], resolved)

    def _has_waited(self, name: str, now_s: float) -> bool:
        is_recent = name in self._last_s and now_s - self._last_s[name] < _GAP * self._wait_s
        return not is_recent and now_s - self._changed_s[name] >= self._wait_s

    def to_json(self) -> list[dict[str, Any]]:
        """Return the reported alerts whose resolution has not been reported yet."""
        return [asdict(alert) for alert, at_s in self._announced.values() if at_s >= 0]

    def restore(self, stored: list[dict[str, Any]]) -> None:
        alerts = (Alert(**fields) for fields in stored)
        self._announced = {alert.id: (alert, 0.0) for alert in alerts}
