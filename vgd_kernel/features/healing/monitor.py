"""The monitor phase: collects the readings of a round from a snapshot of the metrics.

Only replicas whose metrics suggest a problem are queried, so a healthy cluster costs no requests.
"""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Callable, Collection, Mapping
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.errors import DeploymentStateError
from vgd_kernel.features.deployments.uplink.heartbeat_intervals import METERED
from vgd_kernel.features.healing.analysis import FULL
from vgd_kernel.features.healing.incidents import Json
from vgd_kernel.features.healing.readings import (
    CircuitReading,
    FlowReading,
    LastFailure,
    NodeReading,
    Observation,
    ReplicaReading,
    TabReading,
    WorkerReading,
)
from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.telemetry.snapshot import Snapshot, quantile

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.replicas import Copy, ReplicaSet
    from vgd_kernel.features.deployments.service import Deployments

ANSWER_LIMIT_S = 3.0

MIN_TIMED = 20
"""Minimum messages in a round for a meaningful p99."""

PROVEN_S = 3600.0
"""After a revision has run this long, problems are unlikely to be caused by its changes."""

_NODE_COUNTS = ("vgd_node_messages_total", "vgd_node_errors_total")
_SETTLED = frozenset({"passed", "accepted"})

logger = logging.getLogger(__name__)


async def ask_replica(deployments: Deployments, id: str, question: str, **args: Any) -> Any:
    """Send a request to the run of one replica.

    Raises:
        DeploymentStateError: It does not run now.
        VgdError: What the question raises.
    """
    copy, links = deployments.controller.machine.copy(id), deployments.controller.links
    if copy is None or copy.phase not in ("running", "updating") or copy.address not in links:
        raise DeploymentStateError(
            f'Replica "{id}" is not running. Start it, or wait until it is running.'
        )
    return await links[copy.address].request("ask", name=id, question=question, args=args)


class Monitor:
    def __init__(
        self, deployments: Deployments, *, max_workers: int, clock: Callable[[], float] = time.time
    ) -> None:
        """Set up monitoring; the built-in cluster may grow to ``max_workers``."""
        self._clock = clock
        self._deployments = deployments
        self._max_workers = max_workers
        self._errors_before: dict[str, tuple[str, Json]] = {}
        self._grown: dict[tuple[str, str, str], float] = {}
        self._idle: dict[str, tuple[object, ReplicaReading]] = {}  # with what each depends on

    async def observe(self, snapshot: Snapshot, unwell: Collection[str]) -> Observation:
        """Return the readings. Replicas of ``unwell`` deployments are always queried."""
        machine = self._deployments.controller.machine
        suspects = {*unwell, *_with_errors_or_queues(snapshot)}
        copies = [
            copy.id
            for item in machine.items.values()
            if item.name in suspects
            for copy in item.wanted()
            if copy.phase == "running"
            and not self._is_metered(copy)
            and (item.name in unwell or _suggests_problem(snapshot, flow=item.name, copy=copy.id))
        ]
        answers = await asyncio.gather(*map(self._report, copies))
        reports = dict(zip(copies, answers, strict=True))
        self._grown = {
            (name, labels["copy"], labels["node"]): increase
            for name, labels, increase in snapshot.increases
            if name in _NODE_COUNTS
        }
        flows = {
            item.name: self._flow(item, snapshot, reports)
            for item in machine.items.values()
            if any(copy.phase != "stopped" for copy in item.wanted())
        }
        self._idle = {id: known for id, known in self._idle.items() if machine.copy(id)}
        self._errors_before = {
            **{id: before for id, before in self._errors_before.items() if machine.copy(id)},
            **{id: (report["run"], report["errors"]) for id, report in reports.items() if report},
        }
        workers = {
            card.name: WorkerReading(
                card.name, snapshot.total("vgd_worker_cpu_cores", worker=card.name), card.embedded
            )
            for card in machine.workers.values()
            if card.address not in machine.draining
        }
        own = sum(worker.is_own for worker in workers.values())
        return Observation(flows, workers, may_grow=0 < own < self._max_workers)

    def _is_metered(self, copy: Copy) -> bool:
        """Return whether a replica's metrics arrive too rarely to judge its nodes."""
        card = self._deployments.controller.machine.workers.get(copy.address)
        return card is not None and card.uplink == METERED

    async def _report(self, copy: str) -> Json | None:
        try:
            async with asyncio.timeout(ANSWER_LIMIT_S):
                report = await ask_replica(self._deployments, copy, "heal.report")
                return {**report, "time": self._clock()}
        except (VgdError, TimeoutError) as error:
            logger.debug("%s did not report: %r", copy, error)
            return None

    def _flow(
        self, item: ReplicaSet, snapshot: Snapshot, reports: Mapping[str, Json | None]
    ) -> FlowReading:
        name, rollouts, copies = item.name, self._deployments.rollouts, list(item.wanted())
        is_unwell = any(copy.id in reports or copy.phase == "failed" for copy in copies)
        outcome = rollouts.outcome(name)
        is_settled = outcome is not None and bool(
            outcome.restores or outcome.verdict in _SETTLED or outcome.watched_s > PROVEN_S
        )
        return FlowReading(
            name,
            item.revision,
            [self._copy(item, copy, snapshot, reports) for copy in copies],
            last_good=rollouts.last_good(name) if is_unwell else None,
            is_settled=is_settled,
            is_rolling=rollouts.in_progress(name),
            ends_workers=any(copy.ends_workers for copy in item.planned),
        )

    def _copy(
        self, item: ReplicaSet, copy: Copy, snapshot: Snapshot, reports: Mapping[str, Json | None]
    ) -> ReplicaReading:
        """Return a replica's reading, which is the last one while its flow stays idle."""
        if item.name not in snapshot.idle or copy.id in reports:
            return self._read(item, copy, snapshot, reports)
        inputs = snapshot.idle[item.name], item.revision, copy.phase, copy.address, copy.part
        if copy.id not in self._idle or self._idle[copy.id][0] != inputs:
            self._idle[copy.id] = inputs, self._read(item, copy, snapshot, reports)
        return self._idle[copy.id][1]

    def _read(
        self, item: ReplicaSet, copy: Copy, snapshot: Snapshot, reports: Mapping[str, Json | None]
    ) -> ReplicaReading:
        card = self._deployments.controller.machine.workers.get(copy.address)
        labels = {"flow": item.name, "copy": copy.id, "revision": str(item.revision)}
        report = reports.get(copy.id) or {}
        is_measured = snapshot.total("vgd_flow_messages_total", **labels) is not None
        is_silent = (copy.id in reports and not report) or self._is_metered(copy)
        buckets = snapshot.buckets("vgd_flow_latency_seconds", **labels)
        is_timed = max(buckets.values(), default=0) >= MIN_TIMED
        nodes = None
        if is_measured and not is_silent:
            nodes = _nodes(snapshot, labels, self._grown, self._uncaught(copy.id, report))
        return ReplicaReading(
            copy.id,
            worker=card.name if card else "",
            has_failed=copy.phase == "failed",
            device=copy.device,
            replicas=copy.part.placement.replicas if copy.part else 1,
            nodes=nodes,
            fullness=_fullness(snapshot, labels),
            p99_s=quantile(0.99, buckets) if is_timed else None,
            busy_cores=snapshot.rate("vgd_flow_busy_seconds_total", **labels),
            tabs=[TabReading(**tab) for tab in report.get("tabs", ())],
            circuits=[CircuitReading(**circuit) for circuit in report.get("circuits", ())],
            poison=report.get("poison"),
        )

    def _uncaught(self, copy: str, report: Json) -> dict[str, tuple[float, Json]]:
        """Return, by node, the uncaught share of its recent errors, and the last one."""
        run, before = self._errors_before.get(copy, ("", {}))
        shares = {}
        for node, now in report.get("errors", {}).items():
            then = before.get(node) if run == report["run"] else None
            if then is None or then["all"] == now["all"]:
                then = {"all": 0, "uncaught": 0}
            share = (now["uncaught"] - then["uncaught"]) / (now["all"] - then["all"])
            shares[node] = share, now | {"time": report["time"] - now.get("age_s", 0.0)}
        return shares


def _with_errors_or_queues(snapshot: Snapshot) -> set[str]:
    """Return the only flows for which `_suggests_problem` can be true."""
    samples = [it for it in snapshot.increases if it.name == "vgd_flow_errors_total"]
    samples += snapshot.select("vgd_flow_queued")
    return {sample.labels.get("flow", "") for sample in samples if sample.value}


def _suggests_problem(snapshot: Snapshot, **labels: str) -> bool:
    has_errors = snapshot.increase("vgd_flow_errors_total", **labels) > 0
    return has_errors or (_fullness(snapshot, labels) or 0.0) >= FULL


def _fullness(snapshot: Snapshot, labels: Mapping[str, str]) -> float | None:
    queued = snapshot.total("vgd_flow_queued", **labels)
    limit = snapshot.total("vgd_flow_queue_limit", **labels)
    return queued / limit if queued is not None and limit else None


def _nodes(
    snapshot: Snapshot,
    labels: Mapping[str, str],
    grown: Mapping[tuple[str, str, str], float],
    uncaught: Mapping[str, tuple[float, Json]],
) -> dict[str, NodeReading]:
    nodes = {}
    for info in snapshot.select("vgd_node_info", **labels):
        id = info.labels["node"]
        share, error = uncaught.get(id, (0.0, {}))
        messages, errors = (grown.get((name, labels["copy"], id), 0.0) for name in _NODE_COUNTS)
        failures = min(messages, share * errors)
        last = None
        if failures and "cause" in error:
            last = LastFailure(error["time"], snapshot.elapsed_s / failures, error["cause"])
        label = info.labels["label"]
        nodes[id] = NodeReading(label, messages, failures, error.get("text", ""), last)
    return nodes
