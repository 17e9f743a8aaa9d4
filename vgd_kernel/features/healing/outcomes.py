"""Did a remedy help, or did the cause go away? Pure."""

from __future__ import annotations

from dataclasses import dataclass

from vgd_kernel.features.healing.incidents import Action, Kind, Outcome
from vgd_kernel.features.healing.readings import LastFailure

CONTAINING = frozenset({"open_circuit", "pause_source", "set_aside"})
"""Remedies that limit the harm without fixing the cause."""

SAME_LOAD = 0.8
"""With less of the traffic than this, the lower load explains a recovery."""

PROMPT_S = 10.0
"""Slowness that outlasts a remedy by more ended for another reason."""

_SETTLE_S = {"roll_back": 5.0}
"""Time from the end of an action until the replicas have followed it."""


@dataclass(frozen=True, slots=True)
class Baseline:
    """The state when an action started, for deciding whether it helped.

    Attributes:
        time: Seconds since 1970.
        was_present: The last round showed the symptom.
        traffic: Messages per second in the nodes of its subject.
    """

    time: float
    was_present: bool
    traffic: float


def outcome_of(
    kind: Kind,
    action: Action,
    before: Baseline | None,
    *,
    traffic: float,
    lasted_s: float,
    failure: LastFailure | None,
) -> tuple[Outcome, str]:
    """Return the outcome of an action whose symptom is gone, and why it is not *helped*.

    Args:
        kind: The symptom's kind.
        action: The finished action.
        before: None if another server applied it.
        traffic: The current traffic, as in `Baseline`.
        lasted_s: How long the symptom persisted after the action.
        failure: The node's last failure, for symptoms that are errors.
    """
    if action.step.remedy in CONTAINING:
        return "unknown", "" if kind == "poison" else "the problem resolved on its own"
    if before is None:
        return "unknown", ""
    if not before.was_present:
        return "unknown", "the problem was already resolving"
    if kind in ("errors", "regression"):
        return _of_errors(kind, action, before, failure)
    if kind in ("backlog", "slow", "crowded", "cpu") and traffic < SAME_LOAD * before.traffic:
        return "unknown", "the load dropped at the same time"
    if kind == "slow" and lasted_s > PROMPT_S:
        return "no_help", "the problem resolved on its own later"
    return "helped", ""


def _of_errors(
    kind: Kind, action: Action, before: Baseline, failure: LastFailure | None
) -> tuple[Outcome, str]:
    """A remedy helped if the errors continued until it started, and none came after it."""
    if failure is None:
        return "unknown", ""
    if failure.time > action.time + _SETTLE_S.get(action.step.remedy, 0.0):
        return "no_help", "the errors stopped on their own later"
    if failure.time < before.time - max(1.0, 3 * failure.interval_s):
        return "unknown", "the errors may have stopped before it"
    if kind == "errors" and failure.cause == "input":
        return "unknown", "the input may have recovered"
    return "helped", ""
