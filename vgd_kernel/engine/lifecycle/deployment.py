"""Deploys a new document into a run, restarting only the nodes that changed.

The other nodes keep their inboxes, so no queued message is lost, and their ports, which are rewired
if necessary. Flow and global contexts are preserved.
"""

import asyncio
import re
from collections.abc import Collection, Iterable, Mapping
from dataclasses import field, replace
from typing import cast

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.engine.delivery.links import LINK_IN
from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.engine.execution.run_components import RunComponents
from vgd_kernel.engine.lifecycle.starter import Starter
from vgd_kernel.engine.planning.compile import (
    NodePlan,
    Plan,
    Readers,
    compile_flow,
    flow_policy,
    is_stale,
    patch_plan,
)
from vgd_kernel.engine.planning.differences import (
    DeployKind,
    Differences,
    Entries,
    References,
    differences,
    other_entries,
)
from vgd_kernel.engine.planning.switch_shortcuts import OrderAnalysis
from vgd_kernel.engine.reporting.routing import Routing
from vgd_kernel.engine.scheduling.scheduler import Scheduler
from vgd_kernel.model.checks.validation import refuse
from vgd_kernel.model.errors import Problem
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.registry import Registry
from vgd_kernel.toolkit.python.garbage import without_collector

_MOVE_MATTERS = re.compile(r"function|switch|inject|exec|link call|http req|mqtt|tcp|udp|websocket")
"""The types that lose something when they restart."""


@dataclass(frozen=True, slots=True)
class Deployed:
    """The result of a deployment, as node IDs (including nodes inside subflow instances).

    Attributes:
        stopped: The stopped nodes, most of which were restarted.
        rewired: The nodes that kept running with different wires.
        warning: What unmodified nodes have lost, if anything.
    """

    stopped: tuple[str, ...]
    started: tuple[str, ...]
    rewired: tuple[str, ...]
    warning: str = ""


def with_known(document: FlowDocument, known: Entries) -> FlowDocument:
    """Return an equal document that reuses the ``known`` objects for unchanged entries."""
    entries = document.by_id()
    for id in other_entries(entries, known):
        old = known.get(id)
        if old == entries[id]:
            entries[id] = cast("Entry", old)
    return FlowDocument.adopt(entries)


@dataclass(frozen=True, slots=True)
class Change:
    """The effect of a deployment on the running nodes.

    Attributes:
        plan: The new plan.
        stopped: IDs of the running nodes to stop.
        touched: IDs of the nodes that may have changed, in start order.
        listeners: They may include catch, status, complete or link in nodes.
        closing: See `Differences`.
        keeps_data: The stopped nodes restart with their contexts, states and held messages.
        moved: Stopped nodes that only change their engine, and so keep their contexts.
        resets: The stopped nodes lose even what outlasts a deploy: their unfinished messages in a
            run with custody, and their contexts in configured stores.
    """

    plan: Plan
    stopped: frozenset[str]
    touched: Collection[str]
    listeners: bool
    closing: Mapping[str, int] = field(default_factory=dict)
    keeps_data: bool = False
    moved: frozenset[str] = frozenset()
    resets: bool = False


def plan_change(
    plan: Plan,
    document: FlowDocument,
    changes: Differences,
    left_out: Iterable[str],
    registry: Registry,
    environment: Mapping[str, str],
) -> Change:
    """Return the change from a plan to a new document, without applying it.

    The nodes in ``left_out``, which failed to start, are retried.
    """
    stopped = _nodes_to_stop(plan, changes, left_out)
    if changes.edited is not None and not (changes.everything and plan.findings):
        stale = stopped
        if changes.everything:
            stale = {id for id in stopped if is_stale(plan, id, registry)}
            stale |= stopped.intersection((*changes.edited, *changes.nodes, *left_out))
        patched = patch_plan(plan, document, changes.edited, stale, registry)
        if patched is not None and changes.everything:
            return Change(patched, frozenset(stopped), patched.nodes.keys(), listeners=True)
        if patched is not None:
            touched = stopped.union(changes.edited)
            listeners = any(_listens(patched.nodes[id]) for id in touched if id in patched.nodes)
            in_order = touched if len(touched) < 2 else [id for id in plan.nodes if id in touched]
            return Change(patched, frozenset(stopped), in_order, listeners, changes.closing)
    new_plan = compile_flow(document, registry, environment, plan, stopped)
    stopped |= plan.nodes.keys() - new_plan.nodes.keys()
    for id in plan.nodes.keys() & new_plan.nodes.keys():
        if plan.nodes[id].loop != new_plan.nodes[id].loop:  # its wires must name their senders
            stopped |= plan.nodes.keys() & {id, *new_plan.senders.get(id, ())}
    if flow_policy(new_plan) != flow_policy(plan):  # no node may keep the old policy
        stopped |= plan.nodes.keys()
    return Change(
        new_plan, frozenset(stopped), new_plan.nodes.keys(), listeners=True, closing=changes.closing
    )


def _listens(node: NodePlan) -> bool:
    return node.config is not None and (bool(node.config.spec.hears) or node.type == LINK_IN)


def _nodes_to_stop(plan: Plan, changes: Differences, left_out: Iterable[str]) -> set[str]:
    if changes.everything:
        return set(plan.nodes)
    restarted = (changes.containers | changes.nodes) & plan.flow.containers.keys()
    around: set[str] = set()
    if restarted:
        around = {
            id for id in plan.flow.containers if not restarted.isdisjoint(_enclosing(plan, id))
        }
    stopped = {id for id in (*changes.nodes, *left_out) if id in plan.nodes}
    if around:
        stopped |= {id for id, node in plan.nodes.items() if node.container in around}
    return stopped


def _enclosing(plan: Plan, id: str) -> list[str]:
    """Return the IDs of a container and its ancestors, innermost first."""
    ids = []
    container = plan.flow.containers.get(id)
    while container is not None:
        ids.append(container.id)
        container = plan.flow.containers.get(container.parent or "")
    return ids


async def deploy(
    components: RunComponents, change: Change, starter: Starter, scheduler: Scheduler
) -> Deployed:
    """Stop nodes, switch to the new plan, and start its nodes that are not running."""
    nodes = components.nodes
    scheduler.unroll()  # messages already sent follow the old wires
    stopped = change.stopped
    in_order = stopped if len(stopped) < 2 else [id for id in nodes if id in stopped]
    stopping = [nodes[id] for id in in_order]
    custody = components.custody
    if change.keeps_data:
        components.contexts.suspend(stopped)
    if stopping:
        custody.begin_restart(stopped, stopped - change.plan.nodes.keys())
        await starter.stop(_in_closing_order(components.plan, change.closing, stopping))
        custody.collect(stopped)
    was_heard, was_free = components.reports.routing.completes.keys(), components.order.free
    rewired = _apply_plan(components, change, scheduler)
    if change.resets:
        custody.discard(stopped)
        for node in stopping:
            components.contexts.reset_node(node.id, node.plan.container)
    starting = [nodes[id] for id in change.touched if id in nodes and nodes[id].target is None]
    starter.reshare_clones(nodes[id] for id in rewired)
    heard_anew = was_heard ^ components.reports.routing.completes.keys()
    for id in heard_anew | (was_free ^ components.order.free):
        if id in nodes:
            starter.renew(nodes[id])
    if custody.is_on and not change.resets and not change.keeps_data:
        from vgd_kernel.engine.execution.restarts import restart_loops  # slow to import

        restart_loops(components, {node.id for node in starting})
    with without_collector():
        starter.start(starting)
    if stopping:
        custody.end_restart()
    custody.give_up_discarded()
    return Deployed(
        tuple(node.id for node in stopping), tuple(node.id for node in starting), tuple(rewired)
    )


def _in_closing_order(
    plan: Plan, closing: Mapping[str, int], nodes: list[RunningNode]
) -> dict[RunningNode, None]:
    """Return nodes in the order in which Node-RED closes them: tab by tab."""
    if not closing:
        return dict.fromkeys(nodes)
    tabs = {id: number for number, id in enumerate(plan.flow.containers)}

    def place(node: RunningNode) -> tuple[int, int]:
        around = _enclosing(plan, node.plan.container)
        instance = around[-2] if len(around) > 1 else node.id
        return tabs.get(around[-1] if around else "", len(tabs)), closing.get(instance, -1)

    return dict.fromkeys(sorted(nodes, key=place))


def _apply_plan(components: RunComponents, change: Change, scheduler: Scheduler) -> list[str]:
    """Switch the run to a new plan; return the IDs of the rewired nodes."""
    nodes, plan, rewired = components.nodes, change.plan, []
    gone = [id for id in change.stopped if id not in plan.nodes]
    wired_anew = {id for id in change.touched if _is_rewired(id, components.plan, plan)}
    for id in change.stopped & plan.nodes.keys():
        if nodes[id].plan.may_wait != plan.nodes[id].may_wait:  # its wires must name their sender
            senders = (each for each in plan.senders.get(id, ()) if each in plan.nodes)
            wired_anew.update(senders)
    for id in change.stopped:
        container = components.plan.flow.containers.get(nodes[id].plan.container)
        if not change.keeps_data:
            components.contexts.forget_node(
                id, nodes[id].plan.container, keeps_context=id in change.moved
            )
        if (container and container.parent is not None) or id not in plan.nodes:
            components.reports.forget_status(nodes[id])
    before = dict(nodes) if gone else nodes
    for id in gone:
        del nodes[id]
    for id in dict.fromkeys((*change.touched, *wired_anew)):
        if id not in plan.nodes:
            continue
        planned, node = plan.nodes[id], nodes.get(id)
        if node is None:
            nodes[id] = RunningNode(planned, scheduler.inbox())
        elif id in change.stopped:
            node.plan = planned
        elif id in wired_anew:
            rewired.append(id)
    for id in rewired:
        nodes[id].rewire(plan.nodes[id], before, nodes)
    components.plan, components.readers, components.order = (
        plan,
        Readers(plan.nodes),
        OrderAnalysis(plan.nodes),
    )
    components.contexts.flow = plan.flow
    if change.listeners or components.reports.routing.receipts.is_used:
        components.reports.routing = Routing(plan, nodes, components.new_id)
        components.links.update(plan, nodes)
        components.contexts.clean(plan.flow)
        components.limits.configure(plan.flow)
    return rewired


def _is_rewired(id: str, before: Plan, plan: Plan) -> bool:
    """Return whether the outputs of a node lead elsewhere than before, or begin other branches."""
    old, new = before.nodes.get(id), plan.nodes.get(id)
    if old is None or new is None:
        return True
    return old.wires != new.wires or old.dead_ends != new.dead_ends or old.forks != new.forks


@dataclass(frozen=True, slots=True)
class PlannedDeployment:
    """A deployment that is planned and ready to apply."""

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
        components: RunComponents,
        starter: Starter,
        scheduler: Scheduler,
    ) -> None:
        """``entries`` are those of the first document, by ID, and must no longer be modified."""
        self.lock = asyncio.Lock()
        self._entries = entries
        self._references: References | None = None
        self._registry = registry
        self._environment = environment
        self._components = components
        self._starter = starter
        self._scheduler = scheduler

    def plan(self, document: FlowDocument, kind: DeployKind, *, strict: bool) -> PlannedDeployment:
        """Return what a deployment would do, without changing the run."""
        document = with_known(document, self._entries)
        entries, before = document.by_id(), self._components.plan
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
        moved = hosts.islands.hosted ^ hosts.islands_of(change.plan, change.stopped).hosted
        # a broker that kept its connection would compete with its copy on the other engine
        nodes = self._components.nodes.items() if moved else ()
        uses = {
            id: n.plan.entry.get("broker") for id, n in nodes if n.type in ("mqtt in", "mqtt out")
        }
        brokers = {str(broker) for id, broker in uses.items() if id in moved}
        moved |= brokers | {id for id, broker in uses.items() if broker in brokers}
        moved = frozenset(id for id in moved - change.stopped if id in self._components.nodes)
        if not moved:
            return change
        stopped, touched = change.stopped | moved, change.plan.nodes.keys()
        return replace(change, stopped=stopped, touched=touched, listeners=True, moved=moved)

    def _to_retry(self) -> set[str]:
        """Return the nodes that did not start, and those that use such a config node."""
        nodes, faults = self._components.nodes, self._components.shared_state.readiness.faults
        failed = {each.node for each in faults(nodes) if each.kind == "not-started"}
        failed |= self._starter.failures().keys()
        configs = [id for id in failed if (config := nodes[id].plan.config) and config.spec.config]
        return failed | {
            id
            for config_id in configs
            for id, node in nodes.items()
            if config_id in node.plan.entry.values()
        }

    async def deploy(self, planned: PlannedDeployment) -> Deployed:
        known = set(self._components.plan.problems)
        moved = [self._components.nodes[id] for id in sorted(planned.change.moved)]
        text = ""
        if names := ", ".join(str(node) for node in moved if _MOVE_MATTERS.match(node.type)):
            text = (
                "Connections close, On Start runs, and timers, variables, previous values and "
                "properties assigned to `context` are lost"
            )
            text = f"Unmodified nodes change their engine and restart: {names}. {text}."
            self._components.reports.log(None, "warn", text)
        deployed = await deploy(self._components, planned.change, self._starter, self._scheduler)
        self._entries, self._references = planned.entries, planned.references
        self.report_bad_configs(known)
        return replace(deployed, warning=text)

    def report_bad_configs(self, known: Collection[Problem] = ()) -> None:
        """Report the nodes left out because of an invalid config, except for known problems."""
        components = self._components
        for problem in components.plan.problems:
            left_out = problem.code == "config" and problem.node not in components.nodes
            if left_out and problem.severity == "error" and problem not in known:
                components.reports.problem(problem)
