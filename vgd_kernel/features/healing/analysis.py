"""The analyze phase: turns each round's readings into symptoms with possible remedies. No I/O.

A symptom must persist, in rounds and in seconds, so a burst does not count. Anything unmeasured is
neither present nor absent: a metric that vanishes neither opens nor closes an incident.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field

from vgd_kernel.features.healing import steps
from vgd_kernel.features.healing.error_rates import FAILS, ErrorRates, Failing
from vgd_kernel.features.healing.incidents import Key, Kind, Step, Subject, Symptom
from vgd_kernel.features.healing.readings import (
    FlowReading,
    LastFailure,
    Observation,
    ReplicaReading,
)

ROUNDS = 3

FULL, FULL_S = 0.8, 30.0
"""A queue this near its limit for this long does not keep up."""

SLOW_S, SLOW_FACTOR, SLOW_FOR_S = 0.25, 3.0, 180.0
"""The minimum p99, its minimum ratio to the usual one, and the minimum duration."""

USUAL_S, KNOWN_S = 86400.0, 600.0
"""Time over which the usual p99 is averaged, and how much of it must have been seen."""

CROWDED, CROWDED_S = 0.9, 60.0
"""Busy cores at which a worker's replicas compete for it, and the minimum duration."""

FAILED_CALLS, PILED_CALLS = 20, 10
"""Consecutive unanswered calls; a quarter as many suffice while `PILED_CALLS` wait."""


@dataclass(slots=True)
class Findings:
    """The result of analyzing one round.

    Attributes:
        unmeasured: Symptoms and subjects for which the round has no data.
        flows: The deployments that should be running.
        traffic: Messages per second in the nodes of each deployment.
        failures: The last one of each node that failed in this round, by deployment and node.
    """

    symptoms: dict[Key, Symptom] = field(default_factory=dict)
    unmeasured: set[Key | Subject] = field(default_factory=set)
    flows: frozenset[str] = frozenset()
    traffic: dict[str, float] = field(default_factory=dict)
    failures: dict[tuple[str, str], LastFailure] = field(default_factory=dict)


@dataclass(slots=True)
class _Memory:
    """The state that the analysis tracks for a deployment across rounds."""

    revision: int
    errors: ErrorRates = field(default_factory=ErrorRates)
    usual_p99_s: float = 0.0
    timed_s: float = 0.0
    shown: dict[str, set[Key]] = field(default_factory=dict)
    at_rest: tuple[FlowReading, Findings] | None = None  # the last round, if nothing happened


class Analysis:
    def __init__(self) -> None:
        self._memories: dict[str, _Memory] = {}
        self._lasted: dict[Key, tuple[int, float]] = {}
        self._lasting: dict[Key, tuple[int, float]] = {}
        self._elapsed_s = 0.0
        self._findings = Findings()

    def analyze(self, seen: Observation, elapsed_s: float) -> Findings:
        """Analyze a round that came ``elapsed_s`` after the previous one."""
        findings = Findings(flows=frozenset(seen.flows))
        self._lasted, self._lasting, self._elapsed_s = self._lasting, {}, elapsed_s
        self._memories = {n: m for n, m in self._memories.items() if n in seen.flows}
        for flow in seen.flows.values():
            if flow.is_rolling:
                findings.unmeasured.add(Subject(flow.name))
                continue
            own = self._findings_of(flow, seen)
            findings.symptoms |= own.symptoms
            findings.unmeasured |= own.unmeasured
            findings.traffic |= own.traffic
            findings.failures |= own.failures
        self._findings = findings
        findings.symptoms.update((symptom.key, symptom) for symptom in self._crowded(seen))
        return findings

    def _findings_of(self, flow: FlowReading, seen: Observation) -> Findings:
        """Analyze a deployment, unless it is at rest and its reading has not changed."""
        if flow.name not in self._memories:
            self._memories[flow.name] = _Memory(flow.revision)
        memory = self._memories[flow.name]
        if memory.at_rest is not None and memory.at_rest[0] == flow:
            return memory.at_rest[1]
        self._findings = findings = Findings()
        timers = len(self._lasting)
        for symptom in self._of_flow(flow, seen, memory):
            findings.symptoms.setdefault(symptom.key, symptom)
        # an equal round still matters if a condition is being timed, or a baseline learns from it
        is_suspect = bool(findings.symptoms) or len(self._lasting) > timers
        has_traffic = any(findings.traffic.values())
        has_latency = any(copy.p99_s is not None for copy in flow.copies)
        memory.at_rest = None if is_suspect or has_traffic or has_latency else (flow, findings)
        return findings

    def _lasts(self, key: Key, seconds: float) -> bool:
        """Record a condition in this round; return whether it has lasted long enough."""
        rounds, lasted_s = self._lasted.get(key, (0, -self._elapsed_s))
        rounds, lasted_s = self._lasting[key] = rounds + 1, lasted_s + self._elapsed_s
        lasts = rounds >= ROUNDS and lasted_s >= seconds
        if not lasts:  # it is not over either
            self._findings.unmeasured.add(key)
        return lasts

    def _of_flow(self, flow: FlowReading, seen: Observation, memory: _Memory) -> Iterator[Symptom]:
        if memory.revision != flow.revision:
            memory.revision = flow.revision
            memory.errors.begin_revision()
        silent = [copy for copy in flow.copies if copy.nodes is None]
        # some devices of a group are always offline or metered; they hide only their own symptoms
        is_group_online = any(copy.device and copy.nodes is not None for copy in flow.copies)
        if any(not (copy.device and is_group_online) for copy in silent):
            self._findings.unmeasured.add(Subject(flow.name))
        memory.shown = {copy.id: memory.shown.get(copy.id, set()) for copy in silent}
        self._findings.unmeasured.update(*(memory.shown[c.id] for c in silent if c.device))
        for copy in flow.copies:
            for symptom in self._of_replica(flow, copy, seen, memory):
                memory.shown.setdefault(copy.id, set()).add(symptom.key)
                yield symptom

    def _of_replica(
        self, flow: FlowReading, copy: ReplicaReading, seen: Observation, memory: _Memory
    ) -> Iterator[Symptom]:
        if copy.has_failed:
            yield _failed(flow, copy)
        if copy.nodes is None:
            return
        yield from self._connections(flow, copy)
        yield from self._errors(flow, copy, memory.errors)
        yield from self._backlog(flow, copy, seen)
        yield from self._slow(flow, copy, seen, memory)
        if copy.poison:
            node, error = copy.poison
            label = copy.nodes[node].label if node in copy.nodes else node
            clause = f'node "{label}" failed ({error})'
            yield Symptom(_key(flow, "poison"), clause, (steps.set_aside(),))

    def _errors(
        self, flow: FlowReading, copy: ReplicaReading, rates: ErrorRates
    ) -> Iterator[Symptom]:
        callers = {circuit.node for circuit in copy.circuits if circuit.failures or circuit.is_open}
        # a config node's connection fails in the nodes that use it, whichever these are
        is_shared = any(node not in (copy.nodes or {}) or _is_idle(copy, node) for node in callers)
        traffic, failures = self._findings.traffic, self._findings.failures
        for id, node in (copy.nodes or {}).items():
            traffic[flow.name] = traffic.get(flow.name, 0.0) + node.messages / max(
                self._elapsed_s, 1e-9
            )
            if node.last is not None:
                known = failures.get((flow.name, id), node.last)
                failures[flow.name, id] = max(known, node.last, key=lambda each: each.time)
            # failures show no recovery, even if a restarted server takes them for normal
            if node.failures >= FAILS * node.messages:
                self._findings.unmeasured |= {_key(flow, k, id) for k in ("errors", "regression")}
            if not node.messages:
                continue
            failing = rates.add_round(copy.id, id, node)
            if failing is not None and failing.is_since_revision:
                yield _regression(flow, copy, id, failing)
            elif failing is not None and id not in callers and not is_shared:
                yield _error_symptom(flow, copy, id, failing)

    def _connections(self, flow: FlowReading, copy: ReplicaReading) -> Iterator[Symptom]:
        for circuit in copy.circuits:
            is_piling = circuit.failures >= FAILED_CALLS / 4 and circuit.waiting >= PILED_CALLS
            if not (circuit.is_open or is_piling or circuit.failures >= FAILED_CALLS):
                continue
            key = _key(flow, "connection", circuit.target)
            if not circuit.has_answered or not self._lasts(key, 0.0):
                continue
            opening = steps.open_circuit(copy, circuit)
            yield Symptom(
                key,
                f"the service at {circuit.target} has not responded to "
                f"{circuit.failures:,} consecutive calls",
                steps.applicable(None if circuit.is_open else opening, steps.pause_source(copy)),
            )

    def _backlog(
        self, flow: FlowReading, copy: ReplicaReading, seen: Observation
    ) -> Iterator[Symptom]:
        key = _key(flow, "backlog", copy.id)
        if copy.fullness is None:
            self._findings.unmeasured.add(key)
        elif copy.fullness >= FULL and self._lasts(key, FULL_S):
            share = _percent(min(1.0, copy.fullness))
            yield Symptom(
                key,
                f'the queue of "{copy.id}" remains at {share} of its limit',
                steps.applicable(
                    steps.scale(copy, seen),
                    _move_if_crowded(copy, seen),
                    steps.raise_limit(copy),
                    steps.pause_source(copy),
                ),
            )

    def _slow(
        self, flow: FlowReading, copy: ReplicaReading, seen: Observation, memory: _Memory
    ) -> Iterator[Symptom]:
        key, p99_s = _key(flow, "slow", copy.id), copy.p99_s
        if p99_s is None:
            self._findings.unmeasured.add(key)
            return
        is_known = memory.timed_s >= KNOWN_S
        is_slow = is_known and p99_s > max(SLOW_S, SLOW_FACTOR * memory.usual_p99_s)
        memory.timed_s = min(USUAL_S, memory.timed_s + self._elapsed_s)
        # latency that stays high for days becomes the baseline
        weight = self._elapsed_s / max(memory.timed_s, 1e-9) / (10 if is_slow else 1)
        usual_s = memory.usual_p99_s
        memory.usual_p99_s += (p99_s - usual_s) * min(1.0, weight)
        if is_slow and self._lasts(key, SLOW_FOR_S):
            yield Symptom(
                key,
                f'the slowest messages of "{copy.id}" take {p99_s * 1000:,.0f} ms in a node '
                f"instead of {usual_s * 1000:,.0f} ms",
                steps.applicable(_move_if_crowded(copy, seen), steps.restart_copy(copy)),
            )

    def _crowded(self, seen: Observation) -> Iterator[Symptom]:
        for worker in seen.workers.values():
            if (worker.load or 0.0) < CROWDED:
                continue
            hosted = seen.copies_on(worker.name)
            if len(hosted) < 2:
                continue
            flow, copy = hosted[1]  # the busiest would fill any other worker, too
            key = _key(flow, "crowded", copy.id)
            if not flow.is_rolling and self._lasts(key, CROWDED_S):
                clause = (
                    f'"{copy.id}" shares {worker.name} with "{hosted[0][1].id}", which saturates it'
                )
                moves = steps.move_copy(copy, seen)
                yield Symptom(key, clause, (moves,) if moves else _scale_out(worker.name, seen))


def _scale_out(worker: str, seen: Observation) -> tuple[Step, ...]:
    """Propose another worker, unless the cluster's autoscaler may add one."""
    step = None if seen.may_grow else steps.add_worker(seen.workers[worker], seen)
    return steps.applicable(step)


def _move_if_crowded(copy: ReplicaReading, seen: Observation) -> Step | None:
    worker = seen.workers.get(copy.worker)
    is_crowded = worker is not None and (worker.load or 0.0) - copy.busy_cores >= CROWDED / 2
    return steps.move_copy(copy, seen) if is_crowded else None


def _is_idle(copy: ReplicaReading, node: str) -> bool:
    return copy.nodes is not None and not copy.nodes[node].messages


def _failed(flow: FlowReading, copy: ReplicaReading) -> Symptom:
    # another start would crash more workers, with everything else that runs there
    what = "kept crashing its workers" if flow.ends_workers else "failed to start"
    if copy.device:
        others = {each.device for each in flow.copies if each.has_failed} - {"", copy.device}
        what += f" on device {copy.device}" + (f" and {len(others)} more" if others else "")
    return Symptom(
        _key(flow, "failed"),
        f"revision {flow.revision} {what}",
        steps.applicable(
            steps.roll_back(flow, is_safe=flow.ends_workers), steps.restart_copy(copy)
        ),
    )


def _regression(flow: FlowReading, copy: ReplicaReading, node: str, failing: Failing) -> Symptom:
    return Symptom(
        _key(flow, "regression", node),
        f"since revision {flow.revision}, {_fails(copy, node, failing)}",
        steps.applicable(steps.roll_back(flow, is_safe=True)),
    )


def _error_symptom(flow: FlowReading, copy: ReplicaReading, node: str, failing: Failing) -> Symptom:
    """Return a node's symptom; restarts are safe only if a broken resource fails every message."""
    assert copy.nodes is not None, "only measured nodes fail"
    key, cause = _key(flow, "errors", node), copy.nodes[node].cause
    if cause == "input":
        clause = f"{_fails(copy, node, failing)}; the error points to bad input, not to the node"
        return Symptom(key, clause, advice="no remedy can fix bad input; check the sender")
    is_sick = failing.is_total and cause == "node"
    return Symptom(
        key,
        _fails(copy, node, failing),
        steps.applicable(
            steps.restart_node(copy, node, is_safe=is_sick),
            steps.restart_copy(copy, is_safe=is_sick),
            steps.reset_node(copy, node),
            steps.roll_back(flow),
        ),
    )


def _fails(copy: ReplicaReading, node: str, failing: Failing) -> str:
    assert copy.nodes is not None, "only measured nodes fail"
    reading = copy.nodes[node]
    error = f" ({reading.error})" if reading.error else ""
    share = "all" if failing.is_total else _percent(failing.share)
    where = f" on device {copy.device}" if copy.device else ""
    return (
        f'node "{reading.label}"{where} fails on {share} of its messages{error}, up from '
        f"{_percent(failing.share_before)}"
    )


def _key(flow: FlowReading, kind: Kind, target: str = "") -> Key:
    return Key(Subject(flow.name), kind, target)


def _percent(share: float) -> str:
    return f"{share * 100:.0f} %"
