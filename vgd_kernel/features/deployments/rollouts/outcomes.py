"""The outcome of each revision, and the DORA metrics derived from them. No I/O, no clock.

A *deployment* is a revision that is not a rollback; it has *failed* if it could not run or was
rolled back. An *incident* is an outage of a flow that had been running, or the life of a failed
revision; MTTR is their mean length. *Availability* is the share of the monitored time in which
every partition had a running replica that was not degraded, times the share of messages that did
not fail. Time does not count while a flow is stopped. Time without a server is an outage, unless
the next server finds the flow still running.

`last_good` finds the newest earlier revision that worked.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any, Literal

from pydantic import BaseModel, Field

from vgd_kernel.features.deployments.rollouts.judge import Check
from vgd_kernel.features.deployments.rollouts.model import Strategy
from vgd_kernel.features.deployments.rollouts.state import RolloutState, Ruling
from vgd_kernel.features.deployments.rollouts.wave_rollout import WaveRollout

DAY_S = 86_400

MAX_DAYS = 400
"""The days of uptime data that a revision retains, the same as for time series."""

MAX_INCIDENTS = 1000
"""The limit per revision; the oldest are dropped."""


class Day(BaseModel):
    """Seconds of one day (UTC) in which a revision was watched, was down, and broke a limit.

    ``degraded_s`` is the part of ``down_s`` in which it ran with nodes that did not work.
    ``failed`` counts those of its ``messages`` that had an unhandled error or a 5xx response.
    """

    watched_s: float = 0.0
    down_s: float = 0.0
    degraded_s: float = 0.0
    unhealthy_s: float = 0.0
    messages: float = 0.0
    failed: float = 0.0


class Outcome(BaseModel):
    """The history record of one revision.

    Attributes:
        flow: The deployment's name.
        revision: The revision's number.
        created: Seconds since the epoch.
        owner: The user who deployed it.
        strategy: Its rollout strategy.
        verdict: The result of its rollout.
        text: The explanation for users.
        ended: The time of the verdict; None until then.
        checks: The last results of the fitness functions.
        restores: The revision that it restores; None if it is not a rollback.
        stage: The stage that it was promoted to, if any.
        promoted_from: The deployment and revision that it came from, as ``plant@3``.
        days: Its uptime data, by day number.
        seen: When its uptime data was last added to; 0 while it is stopped.
        incidents: The end time and the duration in seconds of each incident.
        course: Its rollout, while that is in progress.
    """

    flow: str
    revision: int
    created: float
    owner: str = ""
    strategy: Strategy = "at-once"
    verdict: Ruling | Literal["not judged", "failed"] = "not judged"
    text: str = ""
    ended: float | None = None
    checks: list[Check] = Field(default_factory=list)
    restores: int | None = None
    stage: str = ""
    promoted_from: str = ""
    days: dict[int, Day] = Field(default_factory=dict)
    seen: float = 0.0
    incidents: list[tuple[float, float]] = Field(default_factory=list)
    course: WaveRollout | RolloutState | None = Field(default=None, union_mode="left_to_right")

    @property
    def has_failed(self) -> bool:
        return self.verdict in ("rolled back", "failed")

    @property
    def watched_s(self) -> float:
        """How long it was the newest revision and was supposed to run."""
        return sum(day.watched_s for day in self.days.values())

    def spend(
        self,
        now: float,
        seconds: float,
        *,
        is_up: bool,
        is_healthy: bool,
        is_degraded: bool = False,
    ) -> None:
        """Add time during which it was supposed to run."""
        self.seen = now
        day = self.days.setdefault(int(now // DAY_S), Day())
        day.watched_s += seconds
        day.down_s += 0.0 if is_up else seconds
        day.degraded_s += seconds if is_degraded else 0.0
        day.unhealthy_s += 0.0 if is_healthy else seconds
        if len(self.days) > MAX_DAYS:
            del self.days[min(self.days)]

    def count(self, now: float, counts: Mapping[str, float]) -> None:
        """Add the messages of a slice; see `deployments.questions`."""
        day = self.days.setdefault(int(now // DAY_S), Day())
        day.messages += counts.get("messages", 0)
        day.failed += max(counts.get("uncaught", 0), counts.get("status_5xx", 0))

    def recover(self, now: float, seconds: float) -> None:
        """Count an incident that has ended."""
        self.incidents = [*self.incidents[1 - MAX_INCIDENTS :], (now, seconds)]

    def to_json(self) -> dict[str, Any]:
        days, watched_s = self.days.values(), self.watched_s
        return {
            **self.model_dump(exclude={"days", "seen", "incidents", "course"}),
            "failed": self.has_failed,
            "availability": _availability(days),
            "healthy": _rest(sum(day.unhealthy_s for day in days), watched_s),
        }


def _rest(part_s: float, whole_s: float) -> float | None:
    return 1 - part_s / whole_s if whole_s else None


def _availability(days: Collection[Day]) -> float | None:
    uptime = _rest(sum(day.down_s for day in days), sum(day.watched_s for day in days))
    successes = _rest(sum(day.failed for day in days), sum(day.messages for day in days))
    if uptime is None or successes is None:
        return uptime
    return uptime * max(0.0, successes)  # the parts of one message may fail separately


def figures(outcomes: Iterable[Outcome], now: float, days: float) -> dict[str, Any]:
    """Return the metrics of the last ``days``; a metric without data is None."""
    listed = list(outcomes)
    since = now - days * DAY_S
    changes = [o for o in listed if o.created >= since and o.restores is None]
    failed = sum(outcome.has_failed for outcome in changes)
    repairs = [seconds for o in listed for ended, seconds in o.incidents if ended >= since]
    times = [day for o in listed for number, day in o.days.items() if number >= since // DAY_S]
    # a new flow's frequency is based on its age, not on the full period
    age_days = (now - min((outcome.created for outcome in listed), default=now)) / DAY_S
    watched_s = sum(day.watched_s for day in times)
    return {
        "days": days,
        "deployments": len(changes),
        "deployments_per_day": len(changes) / min(days, max(1.0, age_days)),
        "failed": failed,
        "change_failure_rate": failed / len(changes) if changes else None,
        "incidents": len(repairs),
        "mttr_s": sum(repairs) / len(repairs) if repairs else None,
        "availability": _availability(times),
        "healthy": _rest(sum(day.unhealthy_s for day in times), watched_s),
    }


def last_good(outcomes: Sequence[Outcome]) -> int | None:
    """Return the newest earlier revision that ran, did not fail, and differs from the newest.

    One that was degraded all the time is taken only when there is no other.
    """

    def origin(outcome: Outcome) -> int:
        while outcome.restores is not None:
            outcome = outcomes[outcome.restores - 1]
        return outcome.revision

    shunned = {origin(o) for o in outcomes if o.has_failed or o.verdict == "aborted"}
    shunned.add(origin(outcomes[-1]))
    earlier = [outcome for outcome in reversed(outcomes) if origin(outcome) not in shunned]
    up = (o for o in earlier if any(day.watched_s > day.down_s for day in o.days.values()))
    degraded = (o for o in earlier if any(day.degraded_s for day in o.days.values()))
    return next((outcome.revision for outcome in (*up, *degraded)), None)
