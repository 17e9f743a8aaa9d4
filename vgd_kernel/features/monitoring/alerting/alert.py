"""The data model of alerts and silences, for the store and the REST API."""

import hashlib
import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

from vgd_kernel.model.errors import FlowError


class UnknownAlertError(FlowError):
    """There is no such alert or silence."""

    http_status = 404


@dataclass(slots=True)
class Alert:
    """A pending, firing or resolved alert. Times are wall-clock seconds.

    Attributes:
        labels: Its identity; ``alertname`` is its name.
        summary: One sentence.
        description: Details; may be empty.
        runbook: What to do.
        value: The value of its expression; None for a note, or if it is not finite.
        since: When its condition became true.
        state: It is pending until its condition has held for long enough.
        resolved: When it was resolved.
        acknowledged: ``by`` whom and ``at`` what time; this stops reminders.
        is_note: A part of the platform fired it, not a rule.
    """

    labels: dict[str, str]
    summary: str = ""
    description: str = ""
    runbook: str = ""
    value: float | None = None
    since: float = 0.0
    state: Literal["pending", "firing", "resolved"] = "pending"
    resolved: float | None = None
    acknowledged: dict[str, Any] | None = None
    is_note: bool = False

    @property
    def name(self) -> str:
        return self.labels["alertname"]

    @property
    def id(self) -> str:
        """A hash of the labels, which is the same in every process."""
        return alert_id(self.labels)

    def to_json(self, *, silenced: bool = False) -> dict[str, Any]:
        return {
            "id": self.id,
            "name": self.name,
            "state": self.state,
            "severity": self.labels.get("severity", "warning"),
            "labels": dict(self.labels),
            "summary": self.summary,
            "description": self.description,
            "runbook": self.runbook,
            "value": self.value,
            "since": self.since,
            "resolved": self.resolved,
            "silenced": silenced,
            "acknowledged": self.acknowledged,
        }


def alert_id(labels: Mapping[str, str]) -> str:
    return hashlib.blake2b(json.dumps(sorted(labels.items())).encode(), digest_size=5).hexdigest()


@dataclass(frozen=True, slots=True)
class Silence:
    """Mutes notifications for alerts that have all the labels of ``matchers``, ``until`` a time."""

    id: str
    until: float
    matchers: dict[str, str] = field(default_factory=dict)
    by: str = ""
    comment: str = ""

    def covers(self, alert: Alert) -> bool:
        return all(alert.labels.get(name, "") == text for name, text in self.matchers.items())
