"""The alert service: evaluates rules on each snapshot, stores changes, and notifies."""

import asyncio
import hashlib
import json
import logging
import secrets
import sqlite3
import time
from collections.abc import Callable, Iterable, Mapping
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.apprise_urls import is_apprise_receiver
from vgd_kernel.features.jobs.delivery import Notification, NotificationSender
from vgd_kernel.features.monitoring.alerting.alert import (
    Alert,
    Silence,
    UnknownAlertError,
    alert_id,
)
from vgd_kernel.features.monitoring.alerting.grouping import AlertGrouper
from vgd_kernel.features.monitoring.alerting.state import AlertState
from vgd_kernel.features.monitoring.rule_files import BUILTIN, RuleFiles
from vgd_kernel.model.errors import FlowError, PlatformError
from vgd_kernel.services.telemetry.config import TelemetrySettings
from vgd_kernel.services.telemetry.snapshot import Snapshot
from vgd_kernel.system.sqlite import Database
from vgd_kernel.system.tasks import TaskSet

Json = dict[str, Any]

MAX_SILENCES = 200

MAX_QUEUED = 20
"""Queued notifications per unreachable receiver; a new one displaces the oldest."""

_BROKEN_RULES = "VgdAlertRulesBroken"

logger = logging.getLogger(__name__)


class AlertTable:
    """Reads and writes the JSON document with the state of alerts."""

    def __init__(self, database: Database) -> None:
        self._database = database

    def read(self) -> dict[str, Any] | None:
        """Return the document, None when none was written yet."""
        rows = self._database.read("SELECT body FROM alerting")
        return dict(json.loads(rows[0][0])) if rows else None

    def write(self, document: dict[str, Any]) -> None:
        with self._database.transaction() as connection:
            connection.execute("REPLACE INTO alerting VALUES (1, ?)", (json.dumps(document),))


class Alerts:
    """Manages alerts, silences and their notifications. Use it on the platform's event loop."""

    def __init__(
        self,
        table: AlertTable,
        settings: TelemetrySettings,
        root: Path,
        sender: NotificationSender,
        *,
        clock: Callable[[], float] = time.time,
    ) -> None:
        """Set up the service; the paths of rule files are relative to ``root``."""
        self._table = table
        self._sender = sender
        self._clock = clock
        own = [root / path.expanduser() for path in settings.alert_rules]
        self._files = RuleFiles([BUILTIN, *own] if settings.builtin_alerts else own)
        self._state = AlertState()
        self._grouper = AlertGrouper(settings.alert_wait_s, settings.alert_repeat_s)
        addresses = ["log", *(each.get_secret_value() for each in settings.alert_to)]
        # the address of a hook is a secret, and stays out of the store
        self._receivers = {hashlib.sha256(to.encode()).hexdigest()[:16]: to for to in addresses}
        self._outbox: dict[str, list[Json]] = {}
        self._undelivered: dict[str, str] = {}
        self._subscribers: list[Callable[[Json], object]] = []
        self._is_stored = True
        self._storing = asyncio.Lock()
        self._tasks = TaskSet("alerts")

    async def start(self) -> None:
        """Restore the stored state, and retry undelivered notifications."""
        stored = await asyncio.to_thread(self._table.read)
        if stored is not None:
            self._state.restore(stored)
            self._grouper.restore(stored["announced"])
            for receiver in self._receivers.keys() & stored["letters"].keys():
                for body in stored["letters"][receiver]:
                    self._post(receiver, body)
        await self._read_rules()

    async def close(self) -> None:
        """Stop; the next server sends the remaining notifications."""
        await self._tasks.close()
        await self._store_or_log()

    async def observe(self, snapshot: Snapshot) -> None:
        """Evaluate the rules on a snapshot, and send the notifications that are due."""
        await self._read_rules()
        evaluation = await asyncio.to_thread(self._state.evaluate, snapshot)  # 0.2 s for 500 flows
        self._changed(self._state.enter(evaluation, snapshot.time_s))
        if problems := [*self._files.problems, *self._state.problems]:
            summary = "Some alerting rules are not being evaluated."
            self.note(_BROKEN_RULES, summary, description=" ".join(problems[:3]))
        else:
            self.resolve(_BROKEN_RULES)
        group = self._grouper.due(self._state, snapshot.time_s)
        if group is not None:
            for receiver in self._receivers:
                self._post(receiver, group.to_json())
        await self._store_or_log()

    async def _read_rules(self) -> None:
        if await asyncio.to_thread(self._files.refresh):
            self._state.use(self._files.rules)

    # -- for other parts of the platform ---------------------------------------------------------

    def subscribe(self, subscriber: Callable[[Json], object]) -> Callable[[], None]:
        """Call back for each alert that fires or resolves; return a function to unsubscribe."""
        self._subscribers.append(subscriber)
        return lambda: self._subscribers.remove(subscriber)

    def note(
        self,
        name: str,
        summary: str,
        *,
        flow: str = "",
        severity: str = "warning",
        description: str = "",
        labels: Mapping[str, str] | None = None,
    ) -> None:
        """Fire an alert without a rule, until `resolve` or a day after the last such call.

        Name, flow and labels identify it. It is reported, silenced and acknowledged like any other.
        """
        identity = _identity(name, flow, labels)
        if alert_id({**identity, "severity": severity}) not in self._state.alerts:
            self.resolve(name, flow=flow, labels=labels)  # it may be there with another severity
        alert = Alert({**identity, "severity": severity}, summary, description, since=self._clock())
        self._changed(self._state.note(alert))

    def resolve(
        self, name: str, *, flow: str = "", labels: Mapping[str, str] | None = None
    ) -> None:
        """Resolve an alert that `note` fired, if there is one."""
        identity = _identity(name, flow, labels)
        for id, alert in tuple(self._state.alerts.items()):
            if alert.is_note and alert.labels == {**identity, "severity": alert.labels["severity"]}:
                self._changed(self._state.end(id, self._clock()))

    def _changed(self, alerts: Iterable[Alert]) -> None:
        for alert in alerts:
            self._is_stored = False
            for subscriber in tuple(self._subscribers):
                subscriber(self._describe(alert))

    # -- for users -------------------------------------------------------------------------------

    def overview(self, since_s: float = 0.0) -> Json:
        """Return current alerts, those resolved since a time, silences and problems."""
        state = self._state
        alerts = sorted(state.alerts.values(), key=lambda alert: (alert.state, -alert.since))
        resolved = (each for each in reversed(state.resolved) if (each.resolved or 0) >= since_s)
        return {
            "alerts": [self._describe(alert) for alert in alerts],
            "resolved": [self._describe(alert) for alert in resolved],
            "silences": [asdict(silence) for silence in state.silences.values()],
            "problems": [*self._files.problems, *state.problems, *self._undelivered.values()],
        }

    def rules(self) -> list[Json]:
        return [rule.to_json() for rule in self._state.rules if not rule.is_recording]

    async def acknowledge(self, id: str, *, by: str) -> Json:
        """Acknowledge an alert. Reminders stop, but its resolution is still reported.

        Raises:
            UnknownAlertError: There is none.
            PlatformError: The store cannot be written.
        """
        alert = self._state.get(id)
        alert.acknowledged = {"by": by, "at": self._clock()}
        await self._store_change()
        return self._describe(alert)

    async def silence(
        self, matchers: Mapping[str, str], duration_s: float, *, by: str, comment: str = ""
    ) -> Json:
        """Temporarily mute the alerts that have all of these labels.

        Raises:
            FlowError: There are `MAX_SILENCES` already.
            PlatformError: The store cannot be written.
        """
        if len(self._state.silences) >= MAX_SILENCES:
            raise FlowError(
                f"The limit of {MAX_SILENCES} silences has been reached. Expire some, or silence "
                "several alerts at once by a shared label."
            )
        silence = Silence(
            secrets.token_hex(5), self._clock() + duration_s, {**matchers}, by, comment
        )
        self._state.silences[silence.id] = silence
        await self._store_change()
        return asdict(silence)

    async def unsilence(self, id: str) -> None:
        """End a silence.

        Raises:
            UnknownAlertError: There is none.
            PlatformError: The store cannot be written.
        """
        if self._state.silences.pop(id, None) is None:
            raise UnknownAlertError(
                f'Silence "{id}" was not found. It may have expired. See `vgd alerts`.'
            )
        await self._store_change()

    def _describe(self, alert: Alert) -> Json:
        return alert.to_json(silenced=self._state.is_silenced(alert))

    # -- notifications and the store -------------------------------------------------------------

    def _post(self, receiver: str, body: Json) -> None:
        self._is_stored = False
        if receiver not in self._outbox:
            self._outbox[receiver] = []
            self._tasks.spawn(self._deliver(receiver))
        waiting = self._outbox[receiver]
        waiting.append(body)
        del waiting[1 : 1 + max(0, len(waiting) - MAX_QUEUED)]  # the first is on its way

    async def _deliver(self, receiver: str) -> None:
        """Deliver one receiver's notifications in order, so no recovery overtakes its alert."""
        to, waiting = self._receivers[receiver], self._outbox[receiver]
        while waiting:
            body = waiting[0]
            level = logging.WARNING if body["status"] == "firing" else logging.INFO
            topic = f"alerts/{body['status']}"
            message = Notification(
                to, body["subject"], body["text"], topic, body, level, _shown(to)
            )
            if await self._sender.deliver(
                message, partial(self._undelivered.__setitem__, receiver)
            ):
                self._undelivered.pop(receiver, None)
            del waiting[0]
            self._is_stored = False
        del self._outbox[receiver]

    async def _store_change(self) -> None:
        self._is_stored = False
        try:
            await self._store()
        except sqlite3.Error as error:
            raise PlatformError(
                f"Cannot write to the store: {error}. The change is in effect, but will be lost "
                "if the server stops before the store recovers."
            ) from None

    async def _store_or_log(self) -> None:
        try:
            await self._store()
        except sqlite3.Error as error:  # a full disk must not stop the alerts that report it
            logger.warning("Cannot store the alerts: %s", error)

    async def _store(self) -> None:
        async with self._storing:
            if self._is_stored:
                return
            letters = {receiver: [*bodies] for receiver, bodies in self._outbox.items()}
            outgoing = {"announced": self._grouper.to_json(), "letters": letters}
            self._is_stored = True
            try:
                await asyncio.to_thread(self._table.write, self._state.to_json() | outgoing)
            except BaseException:
                self._is_stored = False
                raise


def _identity(name: str, flow: str, labels: Mapping[str, str] | None) -> dict[str, str]:
    pairs = {**(labels or {}), "flow": flow, "alertname": name}.items()
    return {label: text for label, text in pairs if text}


def _shown(to: str) -> str:
    """Return a receiver without the path and password of its URL."""
    if is_apprise_receiver(to):
        return f"{to.partition('://')[0]}://…"
    url = to.removeprefix("slack:")
    if not url.startswith("http"):
        return to
    return f"the webhook at {url.split('/')[2].partition('?')[0].rpartition('@')[2]}"
