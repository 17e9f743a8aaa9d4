"""Infers the faults of flows on a 0.2.0 worker, which does not report any.

Such a worker lists the nodes that it skipped, and returns counters and statuses on request. The
server polls these and evaluates the built-in sources itself. A fault that shows in neither, such as
a failed On Start, goes unnoticed.
"""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.deployments.control.placement_events import Reported
from vgd_kernel.features.deployments.link import Link
from vgd_kernel.features.deployments.replicas import Copy, deployment_of
from vgd_kernel.features.deployments.store.deployments import DeploymentTable
from vgd_kernel.model.errors import Problem, VgdError
from vgd_kernel.model.registry import has_type
from vgd_kernel.services.store import Store
from vgd_kernel.toolkit.telemetry.faults import Fault

if TYPE_CHECKING:
    from vgd_kernel.features.deployments.control.controller import Controller

Json = Mapping[str, Any]

POLL_S = 1.0

CONNECT_S = 5.0
"""Its MQTT nodes show "connecting" also after a refusal; after this time that is a fault."""

_SOURCES = frozenset(
    {"chat in", "http in", "mqtt in", "read table", "tcp in", "udp in", "watch", "websocket in"}
    | {"websocket-listener"}
)

_UNCHECKED = Fault("", "", "", "starting", "The server has not checked its sources yet")
"""The placeholder fault between a replica's start and the first poll."""

logger = logging.getLogger(__name__)


def with_faults(report: Json) -> Json:
    """Return a worker's report on a replica, adding ``faults`` if the worker is too old."""
    if "faults" in report:
        return report
    faults = (*left_out(report.get("problems", ())), _UNCHECKED)
    return {**report, "faults": [fault.to_json() for fault in faults]}


def left_out(problems: Iterable[Json]) -> tuple[Fault, ...]:
    """Return one fault for each node that has an error among the problems of a replica."""
    by_node: dict[str, Fault] = {}
    for data in problems:
        if data.get("severity") == "error":
            fields: dict[str, Any] = {key: data.get(key, "") for key in Problem.__match_args__}
            # an older worker sends nothing but the text
            fields["start_error"] = fields["seen"].partition("Failed to start: ")[2]
            by_node.setdefault(data["node"], Fault.of_problem(Problem(**fields)))
    return tuple(by_node.values())


def judge(sources: Iterable[Json], nodes: Json, *, is_new: bool) -> Iterator[Fault]:
    """Yield the faults of sources, given their entries and the ``nodes`` of a live frame."""
    for entry in sources:
        if (node := nodes.get(entry["id"])) is None:
            continue
        status, name = node["status"] or {}, str(entry.get("name") or "")
        about = entry["id"], entry["type"], name
        is_listener = entry["type"] == "websocket in" and not entry.get("client")
        if status.get("text") == "connecting":
            yield Fault(*about, "starting" if is_new else "not-started", "it is not connected")
        elif status.get("fill") == "red" and not is_listener:  # that is red without clients
            yield Fault(*about, "not-started", status["text"] or "its status is red")
        elif node["errors"] and not any(node["sent"]) and status.get("fill") != "green":
            yield Fault(*about, "not-started", "it reported an error; see the deployment's log")


async def watch_legacy(link: Link, controller: Controller, store: Store) -> None:
    """Poll and report the faults of the replicas on a worker, until canceled."""
    cache: dict[tuple[str, int], tuple[float, list[Json]]] = {}

    async def check(copy: Copy) -> None:
        key = copy.id, copy.epoch
        if key not in cache:  # skip the first poll: some sources fail a moment later
            name = deployment_of(copy.id)
            revision = await asyncio.to_thread(store[DeploymentTable].revision, name, copy.runs)
            flow = revision.flow if revision is not None else ()
            cache[key] = time.monotonic(), [entry for entry in flow if has_type(entry, *_SOURCES)]
            if cache[key][1]:
                return
        since_s, sources = cache[key]
        nodes = (await link.request("status", name=copy.id))["nodes"] if sources else {}
        failed = judge(sources, nodes, is_new=time.monotonic() - since_s < CONNECT_S)
        faults = (*left_out(copy.problems), *failed)
        if faults != copy.faults:
            controller.post(Reported(*key, faults))

    while True:
        copies = list(controller.machine.copies_on(link.card.address))
        for key in cache.keys() - {(copy.id, copy.epoch) for copy in copies}:
            del cache[key]
        for copy in copies:
            try:
                if copy.phase == "running":
                    await check(copy)
            except VgdError as error:  # it has stopped meanwhile, or the worker is busy
                logger.debug("the status of %s: %s", copy.id, error)
        await asyncio.sleep(POLL_S)
