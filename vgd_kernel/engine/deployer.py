"""The documents that a run takes one after the other: planned first, then done."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace

from vgd_kernel.engine.collector import without_collector
from vgd_kernel.engine.deployment import Change, Deployed, deploy, plan_change, with_known
from vgd_kernel.engine.differences import DeployKind, differences
from vgd_kernel.engine.references import Entries, References
from vgd_kernel.engine.scheduler import Scheduler
from vgd_kernel.engine.starting import Starter
from vgd_kernel.engine.world import World
from vgd_kernel.model.errors import Problem
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.graph import refuse
from vgd_kernel.model.registry import Registry


@dataclass(frozen=True, slots=True)
class PlannedDeployment:
    """A deployment that is planned and ready to apply.

    Attributes:
        entries: The new document's entries, by ID.
        references: The new document's references.
        change: The change to apply.
    """

    entries: Entries
    references: References
    change: Change


class Deployer:
    """Plans and applies new documents to a run.

    Attributes:
        lock: Held during a deployment.
    """

    def __init__(
        self,
        entries: Entries,
        registry: Registry,
        environment: Mapping[str, str],
        world: World,
        starter: Starter,
        scheduler: Scheduler,
    ) -> None:
        """``entries`` are those of the first document, by ID, and must no longer be modified."""
        self.lock = asyncio.Lock()
        self._entries = entries
        self._references: References | None = None
        self._registry = registry
        self._environment = environment
        self._world = world
        self._starter = starter
        self._scheduler = scheduler

    def plan(self, document: FlowDocument, kind: DeployKind, *, strict: bool) -> PlannedDeployment:
        """Return what a deployment would do, without changing the run."""
        document = with_known(document, self._entries)
        entries, before = document.by_id(), self._world.plan
        references = self._references or References(self._entries)
        self._references = None  # until the document is accepted
        with without_collector():
            change = plan_change(
                before,
                document,
                differences(self._entries, entries, references, kind),
                self._to_retry(),
                self._registry,
                self._environment,
            )
            change = self._with_moved(change)
            if strict:
                refuse(change.plan.problems, strict=True)
        return PlannedDeployment(entries, references, change)

    def _with_moved(self, change: Change) -> Change:
        """Also restart the nodes that move between Python and Node-RED."""
        hosts = self._starter.hosts
        moved = hosts.islands.hosted ^ hosts.islands_of(change.plan).hosted
        moved = frozenset(id for id in moved - change.stopped if id in self._world.nodes)
        if not moved:
            return change
        stopped, touched = change.stopped | moved, change.plan.nodes.keys()
        return replace(change, stopped=stopped, touched=touched, listeners=True, moved=moved)

    def _to_retry(self) -> set[str]:
        """Return the nodes that did not start, and those that use such a config node."""
        nodes, faults = self._world.nodes, self._world.commons.readiness.faults
        failed = {each.node for each in faults(nodes) if each.kind == "not-started"}
        failed |= self._starter.left_out.keys()
        configs = [id for id in failed if (config := nodes[id].plan.config) and config.spec.config]
        return failed | {
            id
            for config_id in configs
            for id, node in nodes.items()
            if config_id in node.plan.entry.values()
        }

    async def deploy(self, planned: PlannedDeployment) -> Deployed:
        """Apply a planned deployment."""
        known = set(self._world.plan.problems)
        deployed = await deploy(self._world, planned.change, self._starter, self._scheduler)
        self._entries, self._references = planned.entries, planned.references
        self.report_bad_configs(known)
        return deployed

    def report_bad_configs(self, known: Collection[Problem] = ()) -> None:
        """Report the nodes left out because of an invalid config, except for known problems."""
        world = self._world
        for problem in world.plan.problems:
            left_out = problem.code == "config" and problem.node not in world.nodes
            if left_out and problem.severity == "error" and problem not in known:
                world.reports.problem(problem)
