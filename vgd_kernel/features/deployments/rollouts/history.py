"""Tracks and persists each revision's outcome and uptime, and serves them as a history."""

import asyncio
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any

from vgd_kernel.features.deployments.rollouts.outcomes import DAY_S, Outcome, figures
from vgd_kernel.features.deployments.store.outcomes import OutcomeTable


@dataclass(slots=True)
class _Watch:
    """A deployment's status since ``at_s`` (monotonic); ``down_s`` times the open incident."""

    at_s: float
    counts: bool = False
    is_up: bool = False
    is_degraded: bool = False
    is_healthy: bool = True
    down_s: float = 0.0


class OutcomeHistory:
    """The outcomes of all revisions. Use it on one loop."""

    def __init__(self, table: OutcomeTable, clock: Callable[[], float]) -> None:
        """``clock`` returns wall-clock seconds, which are used only for timestamps."""
        self._table = table
        self._clock = clock
        self._outcomes: dict[str, list[Outcome]] = {}
        self._watches: dict[str, _Watch] = {}
        self._unseen_since: dict[str, float] = {}  # when the previous server last saw each flow
        self._unwritten: dict[tuple[str, int], Outcome] = {}
        self._writing = asyncio.Lock()

    async def load(self) -> None:
        self._outcomes = await asyncio.to_thread(self._read)
        self._unseen_since = {each.flow: each.seen for each in self.newest() if each.seen}

    def _read(self) -> dict[str, list[Outcome]]:
        outcomes: dict[str, list[Outcome]] = {}
        for name, number, owner, created, body in self._table.all():
            plain = Outcome(flow=name, revision=number, created=created, owner=owner)
            earlier = outcomes.setdefault(name, [])
            if earlier:  # the server may have exited before it recorded a rollback
                earlier[-1].course = None
            earlier.append(Outcome.model_validate_json(body) if body else plain)
        return outcomes

    def of(self, name: str) -> list[Outcome]:
        """Return a deployment's outcomes, oldest first; empty for an unknown deployment."""
        return self._outcomes.get(name, [])

    def newest(self) -> list[Outcome]:
        return [outcomes[-1] for outcomes in self._outcomes.values()]

    def append(self, outcome: Outcome) -> None:
        self._spend(outcome.flow)
        self._outcomes.setdefault(outcome.flow, []).append(outcome)

    def forget(self, name: str) -> None:
        self._outcomes.pop(name, None)
        self._watches.pop(name, None)
        self._unseen_since.pop(name, None)
        self._unwritten = {key: o for key, o in self._unwritten.items() if key[0] != name}

    def watch(
        self,
        name: str,
        *,
        is_wanted: bool,
        is_up: bool,
        has_failed: bool,
        is_healthy: bool,
        is_degraded: bool = False,
    ) -> None:
        """Record a deployment's current status; the time until now counts as the previous one."""
        watch, now = self._spend(name), self._clock()
        since = self._unseen_since.pop(name, now)
        if since < now and is_wanted and not (is_up or is_degraded):  # it ended with its server
            watch.counts, watch.down_s = True, now - since
            while since < now:
                end = min(now, since - since % DAY_S + DAY_S)
                self.of(name)[-1].spend(since, end - since, is_up=False, is_healthy=True)
                since = end
        if watch.down_s and (is_up or not is_wanted):
            if is_up:  # a flow that is stopped instead has not recovered
                self.of(name)[-1].recover(self._clock(), watch.down_s)
            watch.down_s = 0.0
        if not is_wanted:
            self.of(name)[-1].seen = 0.0
        # startup time is not an outage
        watch.counts = is_wanted and (watch.counts or is_up or is_degraded or has_failed)
        watch.is_up, watch.is_degraded, watch.is_healthy = is_up, is_degraded, is_healthy

    def is_up(self, name: str) -> bool:
        """Return whether a deployment was up at the last `watch`."""
        return name in self._watches and self._watches[name].is_up

    def end_failed(self, outcome: Outcome) -> None:
        """Count a failed revision's lifetime as an incident, unless it already had an outage."""
        if not self._spend(outcome.flow).down_s and not outcome.incidents:
            outcome.recover(self._clock(), outcome.watched_s)
        self.touch(outcome)

    def _spend(self, name: str) -> _Watch:
        now_s = time.monotonic()
        watch = self._watches.setdefault(name, _Watch(now_s))
        seconds, watch.at_s = now_s - watch.at_s, now_s
        if watch.counts:
            outcome = self.of(name)[-1]
            outcome.spend(
                self._clock(),
                seconds,
                is_up=watch.is_up,
                is_healthy=watch.is_healthy,
                is_degraded=watch.is_degraded,
            )
            watch.down_s += 0.0 if watch.is_up else seconds
            self.touch(outcome)
        return watch

    def touch(self, outcome: Outcome) -> None:
        """Mark an outcome for the next `write_all`."""
        self._unwritten[outcome.flow, outcome.revision] = outcome

    async def write(self, outcomes: Iterable[Outcome]) -> None:
        """Write outcomes now.

        Raises:
            UnwritableError: The store cannot be written.
        """
        async with self._writing:
            bodies = [(o.flow, o.revision, o.model_dump_json()) for o in outcomes]
            if bodies:
                await asyncio.to_thread(self._table.put, bodies)

    async def write_all(self) -> None:
        """Write all that has changed, in one transaction; raises as `write` does."""
        for name in self._watches:
            self._spend(name)
        unwritten, self._unwritten = self._unwritten, {}
        try:
            await self.write(unwritten.values())
        except BaseException:
            self._unwritten = unwritten | self._unwritten
            raise

    def to_json(self, name: str, days: float) -> dict[str, Any]:
        """Return all revisions of a deployment, and its metrics for the last ``days``."""
        self._spend(name)
        return {
            "revisions": [outcome.to_json() for outcome in self.of(name)],
            "figures": figures(self.of(name), self._clock(), days),
        }

    def overview(self, days: float) -> dict[str, Any]:
        """Return the revisions and metrics of all deployments for the last ``days``."""
        now = self._clock()
        everything = [outcome for outcomes in self._outcomes.values() for outcome in outcomes]
        recent = [o for o in everything if max(o.created, o.ended or 0) >= now - days * DAY_S]
        return {
            "revisions": [o.to_json() for o in sorted(recent, key=lambda o: o.created)],
            "figures": figures(everything, now, days),
            "flows": {name: figures(self.of(name), now, days) for name in sorted(self._outcomes)},
        }
