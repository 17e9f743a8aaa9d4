"""Builds a rollout's `Observation` from the deployment's replicas and their metrics. No I/O."""

from vgd_kernel.features.deployments.canary import SLOTS, Split
from vgd_kernel.features.deployments.replicas import Copy, ReplicaSet, is_canary
from vgd_kernel.features.deployments.rollouts.readings import Reading
from vgd_kernel.features.deployments.rollouts.state import Observation, RolloutState

LOSSES_IN_PLACE = 2
"""Lost workers before a revision is blamed; a canary is abandoned after the first."""


def split_of(rollout: RolloutState | None, revision: int) -> Split | None:
    """Return the current traffic split; None without a canary."""
    if rollout is None or not rollout.sources or rollout.phase == "over":
        return None
    return Split(
        revision if rollout.is_updated else rollout.base,
        rollout.sources,
        rollout.plan.key,
        round(rollout.share * SLOTS / 100),
        rollout.is_recalled,
    )


def left_out(copy: Copy) -> dict[str, str]:
    """Return why nodes of a replica do not run, by their IDs."""
    failed = {
        fault.node: str(fault).rstrip(".")
        for fault in copy.faults
        if fault.kind in ("left-out", "not-started")
    }
    return failed | {
        str(problem["node"]): f"a node is not running: {problem['text']}"
        for problem in copy.problems
        if problem["severity"] == "error"
    }


def observe(
    item: ReplicaSet, rollout: RolloutState, reading: Reading, passed_s: float
) -> Observation:
    copies, split = list(item.wanted()), split_of(rollout, item.revision)
    # on the way back only the canary matters: the other replicas are the ones that stay
    on_trial = [
        copy
        for copy in copies
        if item.revision_of(copy) == item.revision
        and (rollout.phase != "returning" or is_canary(copy.id))
    ]
    troubles = (_failure_reason(copy, rollout, item.revision) for copy in on_trial)
    slots = split.slots if split else 0
    # a canary gets its first message only after all replicas have begun to measure
    is_measured = split is None or rollout.phase != "starting" or reading.stable is not None
    return Observation(
        passed_s,
        is_ready=is_measured
        and all(c.phase == "running" and c.runs == item.revision_of(c) for c in copies),
        obstacle=item.reason,
        trouble=next(filter(None, troubles), ""),
        old=reading.stable if split else None,
        new=reading.canary if split else reading.stable,
        failures=reading.failures,
        is_shifted=reading.shifts is not None
        and all(shift["slots"] == slots and not shift["is_moving"] for shift in reading.shifts),
        is_drained=reading.is_drained,
    )


def _failure_reason(copy: Copy, rollout: RolloutState, revision: int) -> str:
    if copy.phase == "failed" or copy.refused == revision:
        return f"it cannot run: {copy.reason}".rstrip(".")
    if rollout.sources and is_canary(copy.id) and (copy.was_lost or copy.phase == "missing"):
        return "the canary's worker was lost"
    if len(copy.losses) >= LOSSES_IN_PLACE:
        return f"{len(copy.losses)} workers were lost while running it"
    problems = left_out(copy) if copy.runs == revision else {}
    return next((text for id, text in problems.items() if id not in rollout.known_problems), "")
