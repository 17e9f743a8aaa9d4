"""Reports incidents in a deployment's log and description, and as alerts."""

from __future__ import annotations

import contextlib
import logging
from collections import defaultdict
from collections.abc import Callable
from typing import TYPE_CHECKING

from vgd_kernel.features.deployments.errors import UnknownDeploymentError
from vgd_kernel.features.healing.incidents import Incident, Json

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.service import Deployments
    from vgd_kernel.features.healing.dead_letters import DeadLetterQueues
    from vgd_kernel.features.monitoring.alerts import Alerts

RECENT_S = 3600.0
"""How long a deployment's description mentions its last action."""

_QUEUE_ALERT = "VgdDeadLetterQueueFilling"
_PREDICTED = frozenset({"memory", "disk", "cpu"})
_MILD = frozenset({"backlog", "crowded", "slow", "poison"})

logger = logging.getLogger(__name__)


class IncidentReporter:
    """Logs every change of an incident, and fires and resolves its alert."""

    def __init__(
        self,
        deployments: Deployments,
        alerts: Alerts,
        quarantine: DeadLetterQueues,
        clock: Callable[[], float],
    ) -> None:
        self._deployments = deployments
        self._alerts = alerts
        self._quarantine = quarantine
        self._clock = clock
        self._open: defaultdict[str, dict[int, Incident]] = defaultdict(dict)
        self._treated: dict[str, Incident] = {}
        self._alerted: set[int] = set()
        self._filling: set[str] = set()  # the deployments whose queue may have an alert

    def report(self, incident: Incident, note: str = "") -> None:
        """Report the current state of an incident; ``note`` is a sentence for the logs."""
        flow = incident.key.subject.flow
        if incident.closed is None:
            self._open[flow][incident.id] = incident
        else:
            self._open[flow].pop(incident.id, None)
        if any(not action.is_pending for action in incident.actions):
            self._treated[flow] = incident
        if note:
            logger.info("%s: %s", flow or incident.key.subject.worker, note)
            for name in [flow] if flow else self._hosted(incident.key.subject.worker):
                with contextlib.suppress(UnknownDeploymentError):  # it was removed
                    self._deployments.journal(name).note(note)
        self._alert(incident)

    def _hosted(self, worker: str) -> list[str]:
        machine = self._deployments.controller.machine
        addresses = {card.address for card in machine.workers.values() if card.name == worker}
        items = machine.items.values()
        return [i.name for i in items if any(copy.address in addresses for copy in i.wanted())]

    def _alert(self, incident: Incident) -> None:
        """Alert on every forecast, and on other incidents when they need attention."""
        (flow, worker), kind, _ = incident.key
        name = "LimitAhead" if kind in _PREDICTED else "HealingNeedsPerson"
        labels = {"kind": kind, "incident": str(incident.id)} | (
            {"worker": worker} if worker else {}
        )
        if incident.closed is None and (incident.needs_person or kind in _PREDICTED):
            self._alerted.add(incident.id)
            lines = [f"{action.id}: {action.sentence}" for action in incident.actions]
            if incident.needs_person:
                lines.append(
                    f"This needs attention, because {incident.needs_person}. See `vgd heal`."
                )
            self._alerts.note(
                name,
                incident.sentence,
                flow=flow,
                severity="info" if kind in _MILD else "warning",
                description="\n".join(lines),
                labels=labels,
            )
        elif incident.id in self._alerted:
            self._alerted.remove(incident.id)
            self._alerts.resolve(name, flow=flow, labels=labels)

    def report_queues(self) -> None:
        """Alert on each dead-letter queue that is at least half full."""
        usage = self._quarantine.usage
        for flow in self._filling | usage.keys():
            if (share := usage.get(flow, 0)) < 0.5:
                self._alerts.resolve(_QUEUE_ALERT, flow=flow)
                continue
            self._alerts.note(
                _QUEUE_ALERT,
                f"The dead-letter queue of {flow} is {'full' if share >= 1 else 'over half full'}.",
                flow=flow,
                severity="critical" if share >= 1 else "warning",
                description=(
                    f"`vgd heal messages {flow}` shows why its messages fail. Fix the cause, then "
                    "resend or drop them. A full queue holds back the flow's sources."
                ),
            )
        self._filling = set(usage)

    def remark(self, flow: str) -> Json:
        """Return the ``healing`` field of a deployment's description."""
        incidents = [each for each in self._open.get(flow, {}).values() if not self._is_moot(each)]
        ongoing = [each for each in incidents if not _is_set_aside(each)]
        newest = next(reversed(ongoing or incidents), None)
        sentence = newest.sentence if newest is not None else ""
        shown = newest or self._treated.get(flow)
        if shown is not None and shown.actions and not self._is_moot(shown):
            action = max(shown.actions, key=lambda action: (not action.is_pending, action.time))
            if newest is not None or self._clock() - action.time < RECENT_S:
                sentence = action.sentence
        set_aside = self._quarantine.counts.get(flow, 0)
        remark = {"sentence": sentence, "incidents": len(incidents), "set_aside": set_aside}
        return remark | ({"is_contained": True} if incidents and not ongoing else {})

    def _is_moot(self, incident: Incident) -> bool:
        """Return whether an incident is about dead letters that have all left the queue."""
        flow = incident.key.subject.flow
        return _is_set_aside(incident) and not self._quarantine.counts.get(flow)


def _is_set_aside(incident: Incident) -> bool:
    """Return whether an incident is about failed messages that went to the dead-letter queue."""
    return incident.key.kind == "poison" and any(each.state == "done" for each in incident.actions)
