"""Decides which flows to stop when a resource limit is exceeded. No I/O.

- **Memory**: a job's runs or a deployment are stopped. If the space's total is over its limit, the
  flow that uses the most is stopped.
- **CPU**: processes are throttled (`Throttle`). A deployment on a shared or remote worker cannot be
  throttled alone, so it is stopped if it stays over its limit.
- **Disk**: runs are stopped, and nothing new starts. Deployments keep running until the space is
  well over its limit, since a stray file should not stop a plant.
- **Workers**, **concurrent jobs**: nothing more starts, and a deployment on too many is stopped.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain
from typing import Literal

from vgd_kernel.features.hub.usage.limits import Limits, amount_text

Kind = Literal["space", "deployment", "job"]

TOLERANCE = 1.2
"""A space's disk and a deployment's CPU may reach this share of the limit before flows stop."""

BUSY_S = 30.0
"""How long a deployment may be over its CPU limit: starting takes a core for some seconds."""

SETTLING_S = 5.0
"""The wait for memory to be released after stopping a flow, before another is stopped."""

_ADVICE = {
    "memory": "Process less data at a time",
    "cpu": "Reduce its load",
    "disk": "Delete files, old runs or stored messages",
    "workers": "Scale it down",
    "jobs_at_once": "Wait for a run to finish or cancel one",
}


@dataclass(slots=True)
class Use:
    """The current usage of a space, deployment or job, in the units of `Limits`.

    Attributes:
        limits: The effective limits.
        is_active: Whether it is running, and so can be stopped.
        is_changing: Whether a rollout is running two of its revisions.
        sharing: The names of all deployments on each of its workers, which share that memory.
    """

    kind: Kind
    name: str
    limits: Limits = field(default_factory=Limits)
    workers: int = 0
    memory: float = 0
    cpu: float = 0.0
    jobs_at_once: int = 0
    disk: float = 0
    is_active: bool = False
    is_changing: bool = False
    sharing: list[Iterable[str]] = field(default_factory=list)

    def is_over(self, resource: str, share: float = 1.0) -> bool:
        """Return whether the usage exceeds ``share`` times the limit."""
        limit = getattr(self.limits, resource)
        return limit is not None and getattr(self, resource) > limit * share

    def complaint(self, resource: str) -> str:
        """Return a sentence that names the use, the limit, and what to do."""
        use, limit = (amount_text(resource, getattr(of, resource)) for of in (self, self.limits))
        unit = {"memory": "of memory", "disk": "of disk", "cpu": "cores", "workers": "workers"}
        seen = f"uses {use} {unit[resource]}" if resource in unit else f"runs {use} at once"
        if resource == "memory" and (others := {*chain(*self.sharing)} - {self.name}):
            seen += f" (its share of a worker with {', '.join(sorted(others))})"
        who = f"the {self.kind} {self.name}" if self.name else "this server"
        return (
            f"{who} {seen}, and its limit is {limit}. {_ADVICE[resource]}, or ask for a higher "
            f"limit (vgd limit set --{resource.replace('_', '-')}). See `vgd usage` for details."
        )


@dataclass(frozen=True, slots=True)
class StopDecision:
    """A decision to stop a job's runs or a deployment; ``text`` explains it to the user."""

    flow: Use
    resource: str
    text: str


class LimitPolicy:
    """Applies the limits, and tracks how long each flow has exceeded them."""

    def __init__(self) -> None:
        self._busy_since: dict[str, float] = {}
        self._settled_s = -float("inf")

    def evaluate(self, space: Use, flows: Sequence[Use], now_s: float) -> list[StopDecision]:
        """Return the flows to stop now, with at most one decision for each."""
        active = [flow for flow in flows if flow.is_active]
        self._busy_since = {
            flow.name: self._busy_since.get(flow.name, now_s)
            for flow in active
            if flow.kind == "deployment" and flow.is_over("cpu", TOLERANCE)
        }
        rulings = {}
        for flow in active:
            for payer, resource in self._violations(space, flow, now_s):
                rulings[flow.kind, flow.name] = _decision(flow, payer, resource)
        is_open = now_s >= self._settled_s and not rulings
        if active and is_open and space.is_over("memory"):
            largest = max(active, key=lambda flow: (flow.memory, flow.cpu))
            rulings[largest.kind, largest.name] = _decision(largest, space, "memory")
        if any(ruling.resource == "memory" for ruling in rulings.values()):
            self._settled_s = now_s + SETTLING_S
        return list(rulings.values())

    def _violations(self, space: Use, flow: Use, now_s: float) -> Iterator[tuple[Use, str]]:
        """Yield the owner and resource of each violated limit; the last one is reported."""
        is_job = flow.kind == "job"
        if space.is_over("disk", 1.0 if is_job else TOLERANCE):
            yield space, "disk"
        if flow.is_over("disk"):
            yield flow, "disk"
        if flow.is_over("workers") and not flow.is_changing:
            yield flow, "workers"
        if not is_job and now_s - self._busy_since.get(flow.name, now_s) >= BUSY_S:
            yield flow, "cpu"
        if flow.is_over("memory") and (is_job or now_s >= self._settled_s):
            yield flow, "memory"


def _decision(flow: Use, payer: Use, resource: str) -> StopDecision:
    done = "ended" if flow.kind == "job" else "stopped"
    is_largest = payer is not flow and resource == "memory"
    why = f" as the largest, with {amount_text('memory', flow.memory)}" if is_largest else ""
    return StopDecision(flow, resource, f"{done} by a limit{why}: {payer.complaint(resource)}")
