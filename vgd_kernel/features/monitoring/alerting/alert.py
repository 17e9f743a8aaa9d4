"""An alert and a silence, as they are stored and as the API tells them."""

from __future__ import annotations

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
    """Something that is wrong. Times are those of the wall clock.

    Attributes:
        labels: Tell it from all others; ``alertname`` is its name.
        summary: One sentence.
        description: More about it, may be empty.
        runbook: What to do.
        value: Of its expression; None for a note, and where it is no finite number.
        since: When its condition began to hold.
        state: It is pending until its condition has held for long enough.
        resolved: When it ended.
        acknowledged: ``by`` whom and ``at`` what time; then nobody is reminded of it.
        is_note: A part of the platform raised it, and no rule.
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
        """That of its rule."""
        return self.labels["alertname"]

    @property
    def id(self) -> str:
        """The same for the same labels, in every process."""
        return alert_id(self.labels)

    def to_json(self, *, silenced: bool = False) -> dict[str, Any]:
        """Return it as the API tells it."""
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
    """Return the id of the alert with these labels."""
    return hashlib.blake2b(json.dumps(sorted(labels.items())).encode(), digest_size=5).hexdigest()


@dataclass(frozen=True, slots=True)
class Silence:
    """Nobody is told of alerts that have all the labels of ``matchers``, ``until`` a time."""

    id: str
    until: float
    matchers: dict[str, str] = field(default_factory=dict)
    by: str = ""
    comment: str = ""

    def covers(self, alert: Alert) -> bool:
        """Tell whether it is about an alert."""
        return all(alert.labels.get(name, "") == text for name, text in self.matchers.items())
