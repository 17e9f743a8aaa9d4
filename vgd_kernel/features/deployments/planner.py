"""The planner, which assigns replicas to workers. It is deterministic and does no I/O.

The rules, in order of precedence:

1. The worker has all labels that a replica requires, and enough free resources. Replicas that must
   be near each other go to the same worker; those that must be apart do not.
2. A replica that may stay on its worker is not moved, neither to make room nor to balance load. It
   moves when its worker is gone, is being drained, or no longer fits.
3. A replica that requires neither labels nor resources runs on the server's own workers, if there
   are any. It uses another worker only if it ran there last, or if they lack its modules or run a
   partition that it must be apart from; in that case, it first waits for those that are starting.
   A reserved worker takes only replicas that require labels.
4. Among the workers that fit, those without a replica of the same partition come first, then those
   with the fewest replicas, then by name.

Replicas with more requirements are placed first, because they have fewer options. `Plan.waiting`
explains each replica that could not be placed.
"""

import heapq
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from vgd_kernel.services.cluster.card import describe_labels

Labels = Mapping[str, str]
Resources = Mapping[str, float]

IN_FOLDER = " (from the flow's folder)"
"""The suffix of a module in the flow's folder. Workers that see the server's folders list it alone.
"""

WORKER_LABEL = "kubernetes-flow"
"""Marks a worker as a Kubernetes pod; its value is the flow that the pod belongs to."""

REPLICA_LABEL = "vgd-replica"
"""A worker with this label takes only that replica number of a main part that requires labels."""

DASK = "a Dask cluster"
"""Listed among the modules of a worker whose nodes can run Dask tasks."""

NAMED_WORKERS = 8
"""The most workers that a reason names, to keep it readable."""

WORKERS_START = "the platform's workers are starting"
"""The reason for waiting while the server starts its workers; no action is needed."""

NO_WORKERS = "no workers are available. It starts when one joins: vgd worker"

ISOLATED = (
    "it may have crashed a worker, so it is waiting for a dedicated one. If none joins, it starts "
    "alongside other deployments once no more workers are being lost"
)

TOLERANCE = 1e-9
"""Allows for floating-point error in sums of resources: three times 0.1 fits into 0.3."""


@dataclass(frozen=True, slots=True)
class Candidate:
    """A worker that replicas can be placed on.

    Attributes:
        id: The address of its flow host.
        resources: The amounts that are free for the requested replicas, by name.
        load: The number of other replicas on it.
        leaving: It is being drained: it gets nothing new, and its replicas move.
        is_own: It is one of the server's embedded workers.
        is_reserved: It takes only replicas that require labels.
        machine: An ID that survives restarts of the worker; see `Requirements.last_machine`.
    """

    id: str
    name: str
    labels: Labels = field(default_factory=dict)
    resources: Resources = field(default_factory=dict)
    load: int = 0
    modules: frozenset[str] = frozenset()
    leaving: bool = False
    is_own: bool = False
    is_reserved: bool = False
    machine: str = ""


@dataclass(frozen=True, slots=True)
class Requirements:
    """The placement requirements of one replica.

    Attributes:
        partition: Its partition, whose replicas are spread across workers where possible.
        labels: The labels that its worker must have.
        resources: The resources that it reserves.
        near: The ID of the replica whose worker it shares; ignored if that is not requested.
        apart: The name of the partition whose workers it must not share; may be empty.
        modules: The Python modules that its nodes need.
        avoid: The IDs of workers that it must not start on.
        last_machine: The machine where it last ran, which has its files.
    """

    id: str
    partition: str
    labels: Labels = field(default_factory=dict)
    resources: Resources = field(default_factory=dict)
    near: str = ""
    apart: str = ""
    modules: frozenset[str] = frozenset()
    avoid: frozenset[str] = frozenset()
    last_machine: str = ""


@dataclass(frozen=True, slots=True)
class Plan:
    """The planner's result.

    Attributes:
        places: The worker ID for each placed replica, by replica ID.
        waiting: Why each remaining replica has no worker, by replica ID.
    """

    places: Mapping[str, str]
    waiting: Mapping[str, str]


def plan(
    asks: Iterable[Requirements],
    workers: Iterable[Candidate],
    present: Mapping[str, str],
    *,
    more_come: bool = False,
    awaits_own: bool = False,
) -> Plan:
    """Place replicas on workers.

    Args:
        asks: The replicas to place, including running ones. Others count only as used capacity.
        present: The worker ID of each running replica, by replica ID.
        more_come: The server has embedded workers, even if none is among ``workers`` now.
        awaits_own: Some of them are starting, and are worth waiting for.
    """
    bundles = sorted(_bundles(asks), key=lambda bundle: bundle.order)
    room = _Capacity(workers, bundles, more_come=more_come)
    placed, left = {}, []
    for bundle in bundles:
        places = [present[id] for id in bundle.ids if id in present]
        places += room.former_places(bundle)
        here = next((place for place in places if room.fits(bundle, place)), "")
        if here:
            room.take(bundle, here)
            placed.update(dict.fromkeys(bundle.ids, here))
        else:
            left.append(bundle)
    waiting = {}
    for bundle in left:
        if awaits_own and room.needs_another_own(bundle):
            waiting.update(dict.fromkeys(bundle.ids, WORKERS_START))
        elif worker := room.choose(bundle):
            room.take(bundle, worker)
            placed.update(dict.fromkeys(bundle.ids, worker))
        else:
            waiting.update(dict.fromkeys(bundle.ids, room.why_not(bundle)))
    return Plan(placed, waiting)


class _Bundle:
    """Replicas that must share a worker because of ``near``; usually just one.

    Attributes:
        apart: The partitions that none of them may share a worker with.
        labels: Their combined required labels.
        modules: The Python modules that they need.
        resources: Their combined resources.
        avoid: The workers that they must not start on.
        last_machines: The machines where they last ran.
        conflict: Why no worker can ever fit; empty if one could.
        key: Equal for bundles with the same requirements.
        order: The sort key, which puts bundles with more requirements first.
    """

    def __init__(self, asks: Sequence[Requirements]) -> None:
        self.ids = [ask.id for ask in asks]
        main = (ask.id for ask in asks if ask.labels and "/" not in ask.id)
        self.replica = next((id.partition("#")[2] or "0" for id in main), "")
        self.partitions = {ask.partition for ask in asks}
        self.apart = {ask.apart for ask in asks if ask.apart}
        self.labels: Labels = asks[0].labels
        self.resources: Resources = {k: v for k, v in asks[0].resources.items() if v}
        self.modules = asks[0].modules.union(*(ask.modules for ask in asks[1:]))
        self.avoid = asks[0].avoid.union(*(ask.avoid for ask in asks[1:]))
        self.last_machines = {ask.last_machine for ask in asks if ask.last_machine}
        self.conflict = ""
        if len(asks) > 1:
            self._merge(asks)
        if both := sorted(self.partitions & self.apart):
            self.conflict = f"a worker with {both[0]} and one without it"
        self.key = frozenset(self.labels.items()), frozenset(self.resources.items()), self.modules
        self.order = (
            -len(self.resources), -sum(self.resources.values()), -len(self.labels), self.ids[0]
        )  # fmt: skip

    def _merge(self, asks: Sequence[Requirements]) -> None:
        labels: dict[str, str] = {}
        resources: dict[str, float] = {}
        for ask in asks:
            for key, value in ask.labels.items():
                if labels.setdefault(key, value) != value:
                    self.conflict = f"{key}={labels[key]} and {key}={value}"
            for key, amount in ask.resources.items():
                resources[key] = resources.get(key, 0.0) + amount
        self.labels, self.resources = labels, {k: v for k, v in resources.items() if v}


def _bundles(asks: Iterable[Requirements]) -> Iterator[_Bundle]:
    """Group the requests into bundles by their ``near`` constraints."""
    by_id = {ask.id: ask for ask in asks}
    joined: dict[str, list[str]] = {}
    for ask in by_id.values():
        if ask.near in by_id and ask.near != ask.id:
            group, other_group = joined.get(ask.id, [ask.id]), joined.get(ask.near, [ask.near])
            if group is not other_group:
                both = sorted({*group, *other_group})
                joined.update(dict.fromkeys(both, both))
    for ask in by_id.values():
        members = joined.get(ask.id, [ask.id])
        if members[0] == ask.id:
            yield _Bundle([by_id[id] for id in members])


class _Capacity:
    """The workers' remaining capacity while a plan is built."""

    def __init__(
        self, workers: Iterable[Candidate], bundles: Iterable[_Bundle], *, more_come: bool
    ) -> None:
        in_order = sorted(workers, key=lambda worker: (worker.name, worker.id))
        self.workers = {worker.id: worker for worker in in_order}
        self._own = [worker for worker in in_order if worker.is_own]
        self._has_own = more_come or bool(self._own)
        self._free = {worker.id: dict(worker.resources) for worker in in_order}
        self._load = {worker.id: worker.load for worker in in_order}
        self._hosts: defaultdict[str, set[str]] = defaultdict(set)  # partition to workers
        self._apart: defaultdict[str, set[str]] = defaultdict(set)  # partition to partitions
        for bundle in bundles:
            for other in bundle.apart:
                self._apart[other] |= bundle.partitions
                for own in bundle.partitions:
                    self._apart[own].add(other)
        self._heaps: dict[object, list[tuple[int, int, str]]] = {}

    def _is_central(self, bundle: _Bundle) -> bool:
        """Return whether a bundle belongs on the server's own workers."""
        if bundle.labels or bundle.resources or not self._has_own:
            return False
        return not self._own or any(
            not _missing(bundle, worker) and self._is_apart(bundle, worker.id)
            for worker in self._own
        )

    def needs_another_own(self, bundle: _Bundle) -> bool:
        """Return whether only ``apart`` keeps a bundle off the server's own workers."""
        if bundle.labels or bundle.resources or bundle.conflict or self._is_central(bundle):
            return False
        return any(not _missing(bundle, worker) for worker in self._own)

    def former_places(self, bundle: _Bundle) -> list[str]:
        """Return the remote workers on which a central bundle last ran, which have its files."""
        if not bundle.last_machines or not self._is_central(bundle):
            return []
        workers = (
            worker for worker in self.workers.values() if worker.machine in bundle.last_machines
        )
        return [worker.id for worker in workers if worker.id not in bundle.avoid]

    def fits(self, bundle: _Bundle, id: str) -> bool:
        """Return whether all rules let a bundle run on a worker."""
        return (
            id in self.workers
            and not bundle.conflict
            and _suits(bundle, worker := self.workers[id])
            and (
                worker.is_own
                or worker.machine in bundle.last_machines
                or not self._is_central(bundle)
            )
            and self._has_free(bundle, id)
            and self._is_apart(bundle, id)
            and _takes_replica(bundle, self.workers[id])
        )

    def _has_free(self, bundle: _Bundle, id: str) -> bool:
        free = self._free[id]
        return all(free.get(k, 0.0) >= v - TOLERANCE for k, v in bundle.resources.items())

    def _is_apart(self, bundle: _Bundle, id: str) -> bool:
        return not any(id in self._hosts[other] for other in self._others(bundle))

    def _others(self, bundle: _Bundle) -> set[str]:
        """Return the partitions that a bundle must not share a worker with."""
        return set().union(*(self._apart.get(own, ()) for own in bundle.partitions))

    def take(self, bundle: _Bundle, id: str) -> None:
        free = self._free[id]
        for key, amount in bundle.resources.items():
            free[key] -= amount
        self._load[id] += len(bundle.ids)
        for partition in bundle.partitions:
            self._hosts[partition].add(id)

    def choose(self, bundle: _Bundle) -> str:
        """Return the best worker for a bundle; empty if none fits.

        Bundles with the same requirements share a heap of workers ordered by load. During planning,
        loads only grow and free resources only shrink, so a stale entry is pushed back, and a
        worker without enough resources is dropped permanently.
        """
        is_central = self._is_central(bundle)
        heap = self._heaps.get((bundle.key, is_central))
        if heap is None:
            heap = self._heaps[bundle.key, is_central] = [
                (self._load[id], rank, id)
                for rank, (id, worker) in enumerate(self.workers.items())
                if _suits(bundle, worker) and (worker.is_own or not is_central)
            ]
            heapq.heapify(heap)
        passed, second, best = [], "", ""
        while heap and not best and not bundle.conflict:
            load, rank, id = heapq.heappop(heap)
            if load != self._load[id]:
                heapq.heappush(heap, (self._load[id], rank, id))
            elif self._has_free(bundle, id):
                passed.append((load, rank, id))
                if not _takes_replica(bundle, self.workers[id]):
                    continue
                if id in bundle.avoid or not self._is_apart(bundle, id):
                    continue
                if any(id in self._hosts[own] for own in bundle.partitions):
                    second = second or id
                else:
                    best = id
        for item in passed:
            heapq.heappush(heap, item)
        return best or second

    def why_not(self, bundle: _Bundle) -> str:
        if bundle.conflict:
            return (
                f"parts that must share a worker require {bundle.conflict}, which is impossible. "
                "Change the placement of one of them."
            )
        is_central = self._is_central(bundle)
        if self._has_own and not (self._own if is_central else self.workers):
            return WORKERS_START
        if not self.workers:
            return NO_WORKERS
        suiting = [worker for worker in self.workers.values() if _suits(bundle, worker)]
        if not suiting:
            return self._no_modules(bundle) or self._no_labels(bundle)
        if is_central and not any(worker.is_own for worker in suiting):
            return (
                f"the server's workers are being drained ({_names(self._own)}). To run it on "
                "another machine, require one of that machine's labels"
            )
        if not any(_takes_replica(bundle, worker) for worker in suiting):
            return f"it starts when its own worker ({REPLICA_LABEL}={bundle.replica}) joins"
        free = [worker for worker in suiting if self._has_free(bundle, worker.id)]
        options = _options("label", bundle.labels) + _options("resources", bundle.resources)
        if not free:
            amounts = ", ".join(f"{amount:g} {key}" for key, amount in bundle.resources.items())
            available = "; ".join(
                self._free_on(worker, bundle) for worker in suiting[:NAMED_WORKERS]
            )
            return (
                f"no worker has {amounts} free: {available}. It starts when resources are freed or "
                f"another worker joins: vgd worker{options}"
            )
        if any(self._is_apart(bundle, worker.id) for worker in free):
            return ISOLATED
        return (
            f"it must not share a worker with {', '.join(sorted(self._others(bundle)))}, and only "
            f"{_names(free)} can run it. It starts when another worker joins: vgd worker{options}"
        )

    def _no_modules(self, bundle: _Bundle) -> str:
        """Return which modules are missing where the labels are right; empty when none are."""
        workers = [worker for worker in self.workers.values() if _accepts(bundle, worker)]
        clauses = [f"{s.name} lacks {', '.join(_missing(bundle, s))}" for s in workers]
        if not clauses:
            return ""
        missing = "; ".join(clauses[:NAMED_WORKERS])
        if all(DASK in _missing(bundle, worker) for worker in workers):
            return (
                "one of its nodes runs on Dask, which is unavailable on workers that only dial out "
                f"({_names(workers)}). Run the node in a process, or place it on another worker."
            )
        if "npm package" in missing:
            text = (
                f"no eligible worker has everything that its nodes need: {missing}. Install the "
                "packages there (vgd palette add NAME), or deploy with --bring-packages."
            )
            if IN_FOLDER in missing:
                text += (
                    " Copy nodes that are not on npm into nodes or node_modules in the worker's "
                    "palette folder (VGD_PALETTE_DIR)."
                )
            return text
        what = "all" if "Node.js" in missing else "all Python modules"
        return (
            f"no eligible worker has {what} that its nodes need: {missing}. Install them there "
            "and restart the worker."
        )

    def _no_labels(self, bundle: _Bundle) -> str:
        reserved = [worker for worker in self.workers.values() if worker.is_reserved]
        if reserved and not bundle.labels:
            return (
                f"the available workers ({_names(reserved)}) are reserved for flows that require "
                "their labels. Deploy with --on KEY=VALUE, or start another worker: vgd worker"
            )
        if not bundle.labels:
            names = _names(self.workers.values())
            return f"all workers are being drained ({names}). It starts when one joins: vgd worker"
        listing = "; ".join(
            f"{worker.name} ({describe_labels(worker.labels) or 'no labels'}"
            f"{', being drained' if worker.leaving else ''})"
            for worker in list(self.workers.values())[:NAMED_WORKERS]
        )
        return (
            f"no worker has {describe_labels(bundle.labels)}; workers: {listing}. "
            f"It starts when one joins: vgd worker{_options('label', bundle.labels)}"
        )

    def _free_on(self, worker: Candidate, bundle: _Bundle) -> str:
        free = self._free[worker.id]
        amounts = (f"{max(free.get(key, 0.0), 0.0):g} {key}" for key in bundle.resources)
        return f"{worker.name} has {', '.join(amounts)}"


def _suits(bundle: _Bundle, worker: Candidate) -> bool:
    """Return whether a worker meets a bundle's requirements, ignoring its load."""
    return _accepts(bundle, worker) and (
        bundle.modules <= worker.modules or not _missing(bundle, worker)
    )


def _accepts(bundle: _Bundle, worker: Candidate) -> bool:
    labels = worker.labels
    return (
        not worker.leaving
        and all(labels.get(key) == value for key, value in bundle.labels.items())
        and (bool(bundle.labels) or not worker.is_reserved)
    )


def _takes_replica(bundle: _Bundle, worker: Candidate) -> bool:
    number = worker.labels.get(REPLICA_LABEL)
    return not number or bundle.replica in ("", number)


def missing_modules(reason: str) -> str:
    """Return which workers lack which modules, if that is the reason why a replica waits."""
    match = re.search(r"that its nodes need: (.*?)\. Install", reason)
    return match[1] if match else ""


def _missing(bundle: _Bundle, worker: Candidate) -> list[str]:
    return sorted(
        name
        for name in bundle.modules
        if name.removesuffix(IN_FOLDER) not in worker.modules
        and not (name.endswith(IN_FOLDER) and IN_FOLDER in worker.modules)
    )


def _names(workers: Iterable[Candidate]) -> str:
    return ", ".join([worker.name for worker in workers][:NAMED_WORKERS])


def _options(option: str, values: Mapping[str, str] | Mapping[str, float]) -> str:
    """Return the ``vgd worker`` options that provide these labels or resources."""
    return "".join(
        f" --{option} {key}={value if isinstance(value, str) else format(value, 'g')}"
        for key, value in sorted(values.items())
    )
