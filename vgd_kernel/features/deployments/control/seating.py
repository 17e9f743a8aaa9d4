"""Pure helpers of the placement machine: free capacity, eligibility, and reasons for waiting."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping

from vgd_kernel.features.deployments.control.machine_events import Rejected
from vgd_kernel.features.deployments.copies import Copy, machine_of
from vgd_kernel.features.deployments.planner import WORKER_LABEL, Candidate, missing_modules
from vgd_kernel.services.cluster.card import WorkerCard

LAST_RESORT_LOAD = 1_000_000


def free_capacity(
    workers: Mapping[str, WorkerCard],
    modules: Mapping[str, frozenset[str]],
    draining: Collection[str],
    others: Iterable[Copy],
    last_resort: Collection[str] = (),
) -> list[Candidate]:
    """Return the workers with the capacity that other replicas leave free.

    Args:
        workers: The workers, by address.
        modules: The installed Python modules, by address.
        draining: The addresses of draining workers.
        others: The replicas that stay where they are.
        last_resort: The addresses of workers that get a replica only if no other one fits.
    """
    load = Counter(dict.fromkeys(last_resort, LAST_RESORT_LOAD))
    taken: defaultdict[tuple[str, str], float] = defaultdict(float)
    for copy in others:
        if copy.address and copy.part is not None:
            load[copy.address] += 1
            for key, amount in copy.part.placement.resources.items():
                taken[copy.address, key] += amount
    return [
        Candidate(
            card.address,
            card.name,
            card.labels,
            {key: amount - taken[card.address, key] for key, amount in card.resources.items()},
            load[card.address],
            modules[card.address],
            leaving=card.address in draining,
            is_own=card.embedded,
            is_reserved=card.reserved,
            machine=machine_of(card),
        )
        for card in workers.values()
    ]


def may_stay(copy: Copy, card: WorkerCard | None, draining: Collection[str]) -> bool:
    """Return whether a replica may stay on its draining worker when no other one fits."""
    return (
        card is not None
        and card.address in draining
        and copy.part is not None
        and card.matches(copy.part.placement.labels)
    )


def awaits_image(copy: Copy, card: WorkerCard | None, why: str) -> bool:
    """Return whether a replica keeps its revision because its pod cannot run the next one."""
    return (
        card is not None
        and WORKER_LABEL in card.labels
        and copy.phase == "running"
        and bool(missing_modules(why))
    )


def why_missing(worker: str, rejected: Mapping[str, Rejected]) -> str:
    """Return why a replica waits for a worker that may still run it from before startup."""
    state = "was rejected" if worker in rejected else "is unreachable"
    reason = f". {rejected[worker].why}" if worker in rejected else ""
    return (
        f"worker {worker} {state} and may still be running it from before the server started; it "
        "resumes when that worker reconnects or exits. If that never happens, stop and start the "
        f"deployment to run it elsewhere{reason}"
    )


def why_busy(worker: str, active: Collection[str], limit_s: float) -> str:
    """Return why a worker's flows are blocked; ``active`` are the executing replicas."""
    where = " in " + " or ".join(f'"{id}"' for id in sorted(active)) if active else ""
    return (
        f"worker {worker} is busy with a long call{where}; its flows continue when the call "
        f"returns, and it is terminated after {limit_s:g} s. Run slow nodes in a process"
    )


def why_refused(copy: Copy, rejected: Mapping[str, Rejected]) -> str:
    """Return a sentence about a rejected worker that would fit a replica, if there is one."""
    labels = copy.part.placement.labels if copy.part else {}
    reasons = (each.why for each in rejected.values() if each.card.matches(labels))
    return next((f". A suitable worker was rejected: {reason}" for reason in reasons), "")
