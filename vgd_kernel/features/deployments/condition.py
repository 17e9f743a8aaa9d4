"""Computes a deployment's condition, the health status that every interface shows. No I/O.

``state`` says whether workers run the flow; the condition also says whether it works. The two
differ only for a running flow, which is ``degraded`` while a node is skipped or a source is
failing, ``starting`` until every source has connected or failed, and ``busy`` while a long call
blocks one of its workers.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from vgd_kernel.features.deployments.replicas import Copy, ReplicaSet
from vgd_kernel.toolkit.telemetry.faults import Fault, failures, summarize

Json = dict[str, Any]


def condition_of(
    state: str,
    reason: str,
    copies: Sequence[Copy],
    item: ReplicaSet | None = None,
    others: Iterable[Fault] = (),
    busy: Mapping[str, str] | None = None,
) -> Json:
    """Return the condition of a set of replicas.

    Args:
        state: As in the deployment's JSON.
        reason: Why they are in that state; may be empty.
        item: Their deployment, used to name the replica that has a fault.
        others: The deployment's faults that belong to no replica.
        busy: Why workers are busy, by address.
    """
    running = [copy for copy in copies if copy.phase in ("running", "updating")]
    faults = list(dict.fromkeys(fault for copy in running for fault in copy.faults))
    faults += others
    shown = failures(faults) or faults
    if state == "running" and shown:
        state = "degraded" if failures(faults) else "starting"
        text = summarize(shown)
        affected = [copy for copy in running if shown[0] in copy.faults]
        if item is not None and 0 < len(affected) < len(running):
            text = item.about(affected[0], text)
        reason = f"{reason.rstrip('.')}. {text}" if reason else text
    if building := [copy.progress for copy in copies if copy.progress and copy.address]:
        state = "starting" if state == "running" else state
        text = building[0] + (f" (and {len(building) - 1} more)" if building[1:] else "")
        reason = f"{reason.rstrip('.')}; {text}" if reason else text
    if text := next((busy[copy.address] for copy in copies if busy and copy.address in busy), ""):
        state = "busy" if state == "running" else state
        reason = f"{reason.rstrip('.')}; {text}" if reason else text
    return {"state": state, "reason": reason, "faults": [fault.to_json() for fault in faults]}


def faults_of(report: Mapping[str, Any]) -> tuple[Fault, ...]:
    """Return the faults in a worker's report on a replica; see ``HostedFlow.to_json``."""
    return tuple(map(Fault.from_json, report.get("faults", ())))
