"""The daily watch over deployments: are they up, and do they keep their limits?"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.control.catalogue import Catalogue
from vgd_kernel.features.deployments.control.journals import JournalBook
from vgd_kernel.features.deployments.copies import is_canary, partition_of
from vgd_kernel.features.deployments.rollouts.goals import Goal, goals_of
from vgd_kernel.features.deployments.rollouts.history import History
from vgd_kernel.features.deployments.rollouts.judge import Check, health
from vgd_kernel.features.deployments.rollouts.outcomes import Outcome, last_good
from vgd_kernel.features.deployments.rollouts.readings import Readings
from vgd_kernel.model.events import LogLevel
from vgd_kernel.model.faults import Fault, failures
from vgd_kernel.services.store import Store

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.control.controller import Controller

HEALTH_EVERY_S = 10.0
"""How often a flow with fitness nodes is asked."""

PLAIN_EVERY_S = 20.0
"""And one without: only so that a later rollout has something to compare with."""


@dataclass(slots=True)
class Followed:
    """What is known of a deployment while this server runs.

    Attributes:
        readings: Its last minutes.
        goals: The fitness functions of its revision ``goals_of``.
        goals_of: See there.
        checks: What they said last of its health.
        looked_s: When it was last asked, in monotonic seconds.
        is_busy: It is being asked.
        lock: Held while it is changed.
    """

    readings: Readings
    goals: tuple[Goal, ...] = ()
    goals_of: int = 0
    checks: list[Check] = field(default_factory=list)
    looked_s: float = field(default_factory=time.monotonic)
    is_busy: bool = False
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)


class Watching:
    """The part of `Rollouts` that looks at deployments and changes none.

    Attributes:
        server_faults: Returns the faults of a deployment that no worker knows of: a taken URL.
    """

    def __init__(
        self,
        store: Store,
        catalogue: Catalogue,
        controller: Controller,
        journals: JournalBook,
        clock: Callable[[], float],
    ) -> None:
        """Work with the parts of `Deployments`; ``clock`` gives wall-clock seconds."""
        self._store = store
        self._catalogue = catalogue
        self._controller = controller
        self._journals = journals
        self._clock = clock
        self._history = History(store.outcomes, clock)
        self._followed: dict[str, Followed] = {}
        self.server_faults: Callable[[str], Sequence[Fault]] = lambda name: ()

    def outcome(self, name: str) -> Outcome | None:
        """Return the outcome of a deployment's newest revision; None when there is none."""
        return next(reversed(self._history.of(name)), None)

    def in_progress(self, name: str) -> bool:
        """Tell whether a deployment is in the middle of a rollout."""
        return any(outcome.course for outcome in self._history.of(name)[-2:])

    def rollout(self, name: str) -> dict[str, Any] | None:
        """Return the rollout in progress as JSON; None when there is none."""
        # one that goes back is over only when the copies were told of the revision after it
        for outcome in self._history.of(name)[-2:]:
            if outcome.course is not None:
                return outcome.course.to_json(outcome.revision)
        return None

    def verdict(self, name: str) -> str:
        """Return how the last change of a deployment ended, as a sentence; empty: not judged."""
        changes = (each for each in reversed(self._history.of(name)[-2:]) if each.restores is None)
        return next((outcome.text for outcome in changes), "")

    def last_good(self, name: str) -> int | None:
        """Return the revision to go back to; None when no other one has run without failing."""
        outcomes = self._history.of(name)
        return last_good(outcomes) if outcomes else None

    def history(self, name: str, days: float = 30.0) -> dict[str, Any]:
        """Return how each revision of a deployment did, and its figures of the last days.

        Raises:
            UnknownDeploymentError: There is none.
        """
        self._catalogue.get(name)
        return self._history.to_json(name, days)

    def overview(self, days: float = 30.0) -> dict[str, Any]:
        """Return the revisions and figures of all deployments in the last days."""
        return self._history.overview(days)

    def health(self, name: str) -> dict[str, Any]:
        """Return what the fitness functions of a deployment say of its last minutes."""
        checks = self._followed[name].checks if name in self._followed else []
        broken = [check.text for check in checks if check.verdict == "worse"]
        unsure = [check.text for check in checks if check.verdict not in ("worse", "passed")]
        state = "unhealthy" if broken else "healthy" if checks and not unsure else "unknown"
        return {
            "state": state,
            "text": "; ".join(broken or unsure or (check.text for check in checks)),
            "checks": [check.model_dump() for check in checks],
        }

    def notice(self, name: str) -> None:
        """Take note of how a deployment is; to be called whenever that may have changed."""
        item, outcome = self._controller.machine.items.get(name), self.outcome(name)
        if item is None or outcome is None or name not in self._catalogue:
            return
        has_canary = self._catalogue.get(name).split is not None
        copies = [copy for copy in item.wanted() if not (has_canary and is_canary(copy.id))]
        number = outcome.revision
        failed = next(
            (
                c
                for c in copies
                if c.ordered == number and (c.phase == "failed" or c.refused == number)
            ),
            None,
        )
        if failed is not None and outcome.course is None and not outcome.has_failed:
            outcome.verdict, outcome.ended = "failed", self._clock()
            outcome.text = f"Revision {number} failed: {failed.reason}"
            self._history.touch(outcome)
        followed = self._follow(name)
        partitions = {partition_of(copy.id) for copy in copies}
        running = [copy for copy in copies if copy.phase in ("running", "updating")]
        is_running = partitions <= {partition_of(copy.id) for copy in running}
        has_no_failure = partitions <= {
            partition_of(c.id) for c in running if not failures(c.faults)
        }
        is_ready = partitions <= {partition_of(copy.id) for copy in running if not copy.faults}
        if self.server_faults(name):
            is_ready = has_no_failure = False
        # while sources are starting, it stays as it was: a new revision is no outage
        is_up = is_ready or (has_no_failure and self._history.is_up(name))
        if not is_running:
            followed.checks = []
        self._history.watch(
            name,
            is_wanted=self._catalogue.get(name).row.desired == "running",
            is_up=is_up,
            is_degraded=is_running and not has_no_failure,
            has_failed=failed is not None,
            is_healthy=all(check.verdict != "worse" for check in followed.checks),
        )

    def _follow(self, name: str) -> Followed:
        if name not in self._followed:
            self._followed[name] = Followed(Readings(self._controller))
        return self._followed[name]

    async def _goals(self, name: str, number: int) -> tuple[Goal, ...]:
        followed = self._follow(name)
        if followed.goals_of != number:
            revision = await asyncio.to_thread(self._store.deployments.revision, name, number)
            goals = await asyncio.to_thread(goals_of, revision.flow if revision else ())
            followed.goals, followed.goals_of, followed.checks = goals, number, []
        return followed.goals

    def _is_due(self, outcome: Outcome) -> bool:
        followed = self._follow(outcome.flow)
        is_plain = followed.goals_of == outcome.revision and followed.goals == (Goal(),)
        return time.monotonic() - followed.looked_s >= (
            PLAIN_EVERY_S if is_plain else HEALTH_EVERY_S
        )

    async def _examine(self, outcome: Outcome) -> None:
        """Judge the health of a deployment, and write into its log when that changes."""
        name = outcome.flow
        followed = self._follow(name)
        followed.looked_s = time.monotonic()
        goals = await self._goals(name, outcome.revision)
        if name not in self._catalogue:
            return
        reading = await followed.readings.read(self._catalogue.get(name), goals)
        if reading.stable is None or self.outcome(name) is not outcome:
            return
        before = self.health(name)["state"]
        followed.checks = health(goals, followed.readings.past(outcome.revision), reading.failures)
        now = self.health(name)
        if now["state"] != before and "unhealthy" in (before, now["state"]):
            level: LogLevel = "warn" if now["state"] == "unhealthy" else "info"
            self._note(name, f"Health is {now['state']}: {now['text']}.", level)

    def _note(self, name: str, text: str, level: LogLevel = "info") -> None:
        if journal := self._journals.get(name):
            journal.note(text, level=level)


__all__ = ("HEALTH_EVERY_S", "PLAIN_EVERY_S", "Followed", "Watching")
