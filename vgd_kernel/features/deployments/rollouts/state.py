"""The state machine of one rollout. It does no I/O, and gets an observation about once a second.

    starting      the new revision starts, beside the old one or in its place
    judging       it gets a growing share of the messages, and is compared
    waiting       time is up without a verdict, so evaluation continues. Or it is *held*: it
                  behaves differently, and gets no messages until a user decides
    handing over  it has won and gets all messages; the old replicas finish theirs
    updating      the old replicas, now idle, apply the new revision in place
    returning     the messages go back to these replicas; the canary finishes its own
    over

A revision that loses goes to *returning* from any phase. One that was switched in place is *over*
as soon as it has a verdict; it cannot be held, and is rolled back instead. Time is the sum of the
steps that the driver reports, so a clock jump, a stopped deployment or a server outage neither
shortens nor ends a rollout.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

from pydantic import BaseModel, Field

from vgd_kernel.features.deployments.rollouts.behavior import SERVER_ERRORS, Behavior
from vgd_kernel.features.deployments.rollouts.goals import Counts, Goal
from vgd_kernel.features.deployments.rollouts.judge import Check, Trial
from vgd_kernel.features.deployments.rollouts.measures import MIN_MESSAGES
from vgd_kernel.features.deployments.rollouts.model import RolloutPlan, span_text

START_LIMIT_S = 120.0
"""A revision that is not running by then is assumed to have no worker."""

RECALL_AFTER_S = 45.0
"""A canary that has not handled its messages by then hangs: longer than a handler may take."""

DRAIN_LIMIT_S = 600.0
"""Longest wait for the messages that a canary's nodes hold for a time, as *delay* does."""

MORE_ERRORS = 10.0
"""A canary whose error rate is this many percentage points higher gets no larger share."""

MAX_OVERTIME = 5
"""A revision in place that seems to lose messages is evaluated up to this many times as long."""

NO_KEY_AFTER = 100
"""A canary that got none of this many messages has no key, and needs a larger share to get one."""

Phase = Literal["starting", "judging", "waiting", "handing over", "updating", "returning", "over"]

Ruling = Literal["judging", "passed", "too little traffic", "accepted", "aborted", "rolled back"]


@dataclass(frozen=True, slots=True)
class Observation:
    """One observation of a deployment during a rollout.

    Attributes:
        passed_s: The time since the last observation.
        is_ready: Every replica runs its target revision.
        obstacle: Why not, if that is known.
        trouble: A failure of the new revision, other than its metrics.
        old: The old revision's counts for the interval; None if it is not running.
        new: The new revision's counts; None if a replica did not respond.
        failures: Why expressions of the new revision fail, by goal.
        is_shifted: All slots have reached their target revision.
        is_drained: The canary holds no messages.
    """

    passed_s: float
    is_ready: bool = True
    obstacle: str = ""
    trouble: str = ""
    old: Counts | None = None
    new: Counts | None = None
    failures: Mapping[str, str] = field(default_factory=dict)
    is_shifted: bool = False
    is_drained: bool = False


class RolloutState(BaseModel):
    """The persisted state of a rollout in progress.

    Attributes:
        plan: The requested plan, with the key that is in effect.
        base: The revision that ran before.
        sources: The IDs of the nodes after which traffic is split; empty if switched in place.
        note: Why traffic is not split, or a caveat of splitting it.
        may_take_all: The user has confirmed that a canary that cannot start replaces the old one.
        known_problems: The nodes that the old revision also had to skip.
        phase: See the module.
        phase_s: The time in this phase.
        trial: The evidence for the fitness functions.
        behavior: The evidence on statuses, outputs and latency, if any was collected.
        checks: The latest results of both.
        stage: The index of the share that the canary has reached.
        held_for: The changes for which it is held; empty if it is not.
        ruling: The verdict.
        reason: The reason for the verdict, as a clause.
        obstacle: What the current phase is waiting for.
        is_recalled: Messages that the canary has not acknowledged go to the other replicas.
        calm_looks: Consecutive observations in which the canary held no messages.
    """

    plan: RolloutPlan
    base: int
    sources: tuple[str, ...] = ()
    note: str = ""
    may_take_all: bool = True
    known_problems: tuple[str, ...] = ()
    phase: Phase = "starting"
    phase_s: float = 0.0
    trial: Trial = Field(default_factory=Trial)
    behavior: Behavior | None = None
    checks: list[Check] = Field(default_factory=list)
    stage: int = 0
    held_for: str = ""
    ruling: Ruling = "judging"
    reason: str = ""
    obstacle: str = ""
    is_recalled: bool = False
    calm_looks: int = 0

    @property
    def judged_s(self) -> float:
        """Time for which the new revision was compared."""
        return self.trial.judged_s

    @property
    def goes_back(self) -> bool:
        """Whether the rollout ends with the old revision."""
        return self.ruling in ("aborted", "rolled back")

    @property
    def is_updated(self) -> bool:
        """Whether the replicas that had the old revision should run the new one now."""
        return self.phase in ("updating", "returning") and not self.goes_back

    @property
    def progress(self) -> float:
        """The fraction of the evaluation time that has elapsed, from 0 to 1."""
        if self.ruling != "judging" or self.judged_s >= self.plan.duration_s:
            return 1.0
        return self.judged_s / self.plan.duration_s

    @property
    def share(self) -> int:
        """The canary's target percentage of the messages."""
        if not self.sources or self.phase in ("starting", "returning", "over"):
            return 0
        if self.phase in ("handing over", "updating"):
            return 100
        return 0 if self.held_for else self.plan.shares[self.stage]

    @property
    def timed_ends(self) -> list[str] | None:
        """The IDs of the nodes at which to measure latency; None if nothing is evaluated."""
        if self.behavior is None or self.ruling != "judging" or self.held_for:
            return None
        return sorted({id for end in self.behavior.ends for id in (end.old, end.new) if id})

    def step(self, observation: Observation, goals: Sequence[Goal]) -> None:
        self.phase_s += observation.passed_s
        self.obstacle = "" if observation.is_ready else observation.obstacle
        if self.phase == "returning":
            self._return(observation)
        elif observation.trouble:
            self.is_recalled = True
            self._rule("rolled back", observation.trouble)
        elif self.phase == "starting":
            self._start(observation)
            if observation.is_ready and not self.sources:  # it has had messages since it started
                self._judge(observation, goals)
        elif self.phase in ("judging", "waiting"):
            self._judge(observation, goals)
        elif self.phase == "handing over" and observation.is_shifted:
            self._enter("updating")
        elif self.phase == "updating" and observation.is_ready:
            self._enter("returning")

    def finish(self, who: str) -> None:
        """Keep the new revision at a user's request. A repeated call skips the draining."""
        if self.ruling == "judging":
            if self.phase == "starting":
                self.sources = ()  # there is no canary to hand over to
            what = f"accepted the changes ({self.held_for})" if self.held_for else ""
            self._rule("accepted", f"{who} {what or 'finished the rollout'}")
        elif self.phase == "returning":
            self.phase_s = DRAIN_LIMIT_S

    def abort(self, who: str) -> None:
        """Roll back at a user's request. A repeated call skips the draining."""
        if self.goes_back:
            self.phase_s = DRAIN_LIMIT_S
        else:
            self._rule("aborted", f"{who} aborted the rollout")

    def roll_back(self, reason: str) -> None:
        """Go back as in `abort`, but count the new revision as failed."""
        if not self.goes_back:
            self._rule("rolled back", reason)

    def _start(self, observation: Observation) -> None:
        why = observation.obstacle or "it did not start"
        if observation.is_ready:
            self._enter("judging")
        elif self.phase_s > START_LIMIT_S and self.sources and not self.may_take_all:
            self._rule("aborted", f"no worker could run the canary ({why})")
        elif self.phase_s > START_LIMIT_S and self.sources:
            self.sources, self.note = (
                (),
                f"Switched in place: no worker could run the canary ({why}).",
            )
            self._enter("starting")
        elif self.phase_s > START_LIMIT_S:
            self._rule("rolled back", f"it did not start within {START_LIMIT_S:g} s ({why})")

    def _judge(self, observation: Observation, goals: Sequence[Goal]) -> None:
        if observation.new is None or self.held_for:
            return
        self.trial.failures = dict(observation.failures)
        self.trial.add(goals, observation.old, observation.new, observation.passed_s)
        is_over = self.judged_s >= self.plan.duration_s
        is_keyed = bool(self.sources and self.plan.key)
        self.checks = self.trial.checks(goals, is_keyed=is_keyed, is_over=is_over)
        worse = self._texts("worse")
        behavior = self._behavior_checks(observation, is_keyed=is_keyed, is_over=is_over)
        self.checks += behavior
        changed = [check for check in behavior if check.verdict == "worse"]
        open_checks = self._texts("too little traffic", "no data")
        is_test = self.plan.strategy == "ab" and bool(self.sources)
        if worse or any(check.name == SERVER_ERRORS or not self.sources for check in changed):
            options = " ".join(f"--accept {check.measure}" for check in changed)
            advice = "" if worse else f". If that is intended, deploy again with {options}"
            self._rule("rolled back", self._texts("worse") + advice)
        elif changed:
            self.held_for = self._texts("worse")
            self._enter("waiting")
        elif is_test and not open_checks and (better := self._texts("better")):
            self._rule("passed", better)
        elif is_over and not open_checks and not is_test:
            self._rule("passed", self._texts("passed", "better"))
        elif is_over and not self.sources and not self._may_lose_messages(behavior):
            self._rule("too little traffic", open_checks)
        elif is_over and self.phase == "judging":
            self._enter("waiting")
        if self.stage + 1 < len(self.plan.shares) and self._has_earned_more(behavior):
            self.stage += self.progress * len(self.plan.shares) >= self.stage + 1

    def _may_lose_messages(self, behavior: Sequence[Check]) -> bool:
        """Return whether a third of the messages seem to miss an end, and there is time left."""
        return self.judged_s < MAX_OVERTIME * self.plan.duration_s and any(
            check.measure == "outputs" and (check.new or 0) < 2 / 3 * (check.old or 0)
            for check in behavior
            if check.verdict == "too little traffic"
        )

    def _behavior_checks(
        self, observation: Observation, *, is_keyed: bool, is_over: bool
    ) -> list[Check]:
        if self.behavior is None or observation.new is None:
            return []
        self.behavior.add(observation.old, observation.new, observation.passed_s)
        return self.behavior.checks(self.plan.accept, is_keyed=is_keyed, is_over=is_over)

    def _has_earned_more(self, behavior: Sequence[Check]) -> bool:
        """Return whether the canary has handled enough messages without a warning sign."""
        if not self.trial.new_messages:
            return bool(self.plan.key) and self.trial.old_messages >= NO_KEY_AFTER
        errors = (check for check in self.checks if check.measure == "errors")
        return (
            self.trial.new_messages >= MIN_MESSAGES
            and all((check.new or 0) < (check.old or 0) + MORE_ERRORS for check in errors)
            and all(check.verdict == "passed" for check in behavior)
        )

    def _return(self, observation: Observation) -> None:
        if observation.trouble or (self.phase_s > RECALL_AFTER_S and not observation.is_shifted):
            self.is_recalled = True
        self.calm_looks = (
            self.calm_looks + 1 if observation.is_shifted and observation.is_drained else 0
        )
        # twice: between two partitions a message is in neither
        is_late = self.phase_s > DRAIN_LIMIT_S
        if self.calm_looks >= 2 or (
            is_late and (observation.is_shifted or not observation.is_ready)
        ):
            self._enter("over")

    def _texts(self, *verdicts: str) -> str:
        return "; ".join(check.text for check in self.checks if check.verdict in verdicts)

    def _rule(self, ruling: Ruling, reason: str) -> None:
        self.ruling, self.reason = ruling, reason
        if not self.sources:
            self._enter("over")
        else:
            self._enter("returning" if self.goes_back else "handing over")

    def _enter(self, phase: Phase) -> None:
        self.phase, self.phase_s, self.calm_looks = phase, 0.0, 0

    def verdict_text(self, revision: int) -> str:
        messages = f"{self.trial.new_messages:,.0f} messages"
        after = f"after {span_text(self.judged_s)} and {messages}"
        match self.ruling:
            case "rolled back":
                return f"Revision {revision} was rolled back {after}: {self.reason}."
            case "passed":
                return f"Revision {revision} passed {after}: {self.reason}."
            case "too little traffic":
                return (
                    f"Revision {revision} stays, but {messages} in {span_text(self.judged_s)} was "
                    f"too little traffic to evaluate it: {self.reason}."
                )
            case _:
                return f"Revision {revision}: {self.reason} {after}."

    def text(self, revision: int) -> str:
        share = f"{self.share} % of messages" if self.sources else "all messages"
        match self.phase:
            case "starting":
                text = f"Revision {revision} is starting."
            case "judging":
                left = span_text(max(0.0, self.plan.duration_s - self.judged_s))
                text = (
                    f"Revision {revision} is receiving {share} and will be evaluated for {left} "
                    "more."
                )
            case "waiting" if self.held_for:
                text = (
                    f"Revision {revision} is on hold and receives no messages, because it behaves "
                    f"differently: {self.held_for}. Finish the rollout to accept the change, or "
                    "abort it."
                )
            case "waiting":
                why = self._texts("no data") or (
                    f"too little traffic ({unsure})"
                    if (unsure := self._texts("too little traffic"))
                    else "neither is better"
                )
                text = (
                    f"Revision {revision} is receiving {share}, and the result is inconclusive so "
                    f"far: {why}. Wait, or finish or abort the rollout."
                )
            case "handing over" | "updating":
                text = f"Revision {revision} is taking over."
            case "returning":
                text = f"{self.verdict_text(revision)} The canary is finishing its messages."
            case "over":
                text = self.verdict_text(revision)
        return f"{text} Waiting: {self.obstacle}" if self.obstacle else text

    def to_json(self, revision: int) -> dict[str, Any]:
        return {
            "revision": revision,
            "base": self.base,
            "strategy": self.plan.strategy,
            "phase": self.phase,
            "share": self.share if self.sources else 100,
            "progress": self.progress,
            "is_held": bool(self.held_for) and self.phase == "waiting",
            "text": self.text(revision),
            "note": self.note,
            "checks": [check.model_dump() for check in self.checks],
        }
