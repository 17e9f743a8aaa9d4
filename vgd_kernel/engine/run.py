"""A flow that runs in this process."""

from __future__ import annotations

import asyncio
import random
import uuid
from collections.abc import Callable, Coroutine, Iterator
from typing import Any

from vgd_kernel.engine.activity import Activity
from vgd_kernel.engine.clock import Clock, LoopClock
from vgd_kernel.engine.closing import close_nodes
from vgd_kernel.engine.compile import Plan
from vgd_kernel.engine.contexts import Contexts
from vgd_kernel.engine.debugger import Debugger
from vgd_kernel.engine.deployer import Deployer, PlannedDeployment
from vgd_kernel.engine.deployment import Deployed
from vgd_kernel.engine.differences import DeployKind
from vgd_kernel.engine.feeding import Feeding
from vgd_kernel.engine.folder_use import FolderUse
from vgd_kernel.engine.graph_steps import GraphSteps
from vgd_kernel.engine.hooks import Hooks
from vgd_kernel.engine.ids import new_ids
from vgd_kernel.engine.interception import Interception
from vgd_kernel.engine.limits import Limits
from vgd_kernel.engine.lineage import Lineage
from vgd_kernel.engine.links import Answer, Links
from vgd_kernel.engine.meter import Meter
from vgd_kernel.engine.metrics import Metrics
from vgd_kernel.engine.node_context import World
from vgd_kernel.engine.options import RunOptions
from vgd_kernel.engine.order import Order
from vgd_kernel.engine.readers import Readers
from vgd_kernel.engine.repairs import Repairable
from vgd_kernel.engine.reports import Reports
from vgd_kernel.engine.routing import Routing
from vgd_kernel.engine.running_node import RunningNode, Tap
from vgd_kernel.engine.sampling import Sampler
from vgd_kernel.engine.scheduler import Scheduler
from vgd_kernel.engine.starting import Starter
from vgd_kernel.engine.timers import Timers
from vgd_kernel.engine.tracer import Tracer
from vgd_kernel.engine.watchdog import Watch
from vgd_kernel.model.confinement import TRUSTED, Policy
from vgd_kernel.model.errors import PlatformError, QueueFullError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.folders import FlowFolder
from vgd_kernel.model.hooks import installed_hooks
from vgd_kernel.model.limits import QueueLimit
from vgd_kernel.model.message import Message
from vgd_kernel.model.registry import Registry
from vgd_kernel.model.tracing import Tracing


class Run(Feeding, Repairable):
    """A flow that runs in this process; made by `start`. All methods on the loop that started it.

    Attributes:
        id: Fresh id of this run.
        options: What it was started with.
        hooks: Functions that see each message on its way; see `vgd_kernel.model.hooks`.
        debugger: Breakpoints and stepping.
        tracer: Records the ways of sampled messages.
        meter: Reads its counters for the metrics.
    """

    def __init__(
        self, plan: Plan, document: FlowDocument, registry: Registry, options: RunOptions
    ) -> None:
        """Compile the wires of a plan; no node is started.

        The document, of which the plan was made, is changed by nobody any more; it and the registry
        are for later deployments.
        """
        loop = asyncio.get_running_loop()
        clock = options.clock or LoopClock(loop)
        rng = random.Random(options.seed)  # noqa: S311 - ids of messages, not secrets
        self.id = uuid.UUID(int=rng.getrandbits(128), version=4).hex
        self.options = options
        self._folder = FolderUse(options.folder, self._warn)
        self._stopping = False
        self._stopped = asyncio.Event()
        self._watch = Watch(options.node_time_limit_s, most_entries=2 * options.most_queued)
        self._starter = Starter(self._watch, options.most_queued)
        ids = new_ids(rng)
        self._new_id = ids.__next__
        self._make_queue(
            plan, ids, clock.call_soon if isinstance(clock, LoopClock) else loop.call_soon
        )
        activity = Activity(loop, self._scheduler, self._folder)
        self._world = self._make_world(plan, clock, rng, activity)
        self.commons.graph_steps = lambda id: GraphSteps(self._world, id, self.lineage)
        self._let_look_in(clock)
        self._starter.attach(self._world, self._scheduler, self._interception)
        inner = self._world, self._starter, self._scheduler
        self._deployer = Deployer(document.by_id(), registry, options.environment, *inner)
        for register in installed_hooks():
            register(self.hooks)
        for name, hook in options.hooks.items():
            self.hooks.add(name, hook)
        self._metrics = Metrics(self._nodes, self.counters, clock.now)
        self.meter = Meter(self._world, self._scheduler, self.counters)
        if options.observer is not None:
            self._world.reports.observe(options.observer)
        if options.keeper is not None:
            options.keeper.begin(self._world.contexts)

    def _make_queue(self, plan: Plan, ids: Iterator[str], call_soon: Callable[..., Any]) -> None:
        """Make the queue, its bounds, and what is known of where messages come from."""
        options = self.options
        self._limits = Limits(
            plan.flow,
            QueueLimit(limit=options.queue_limit, policy=options.queue_policy),
            options.most_queued,
            self._starter.owner,
            self._give_up,
        )
        current, owner = lambda: self._scheduler.current(), self._starter.owner
        self._lineage = Lineage(ids, options.lineage, self._watch, current, owner)
        self._scheduler = Scheduler(
            call_soon,
            self._starter.fail,
            new_id=self._lineage.new_id if options.lineage else self._new_id,
            quiet=self._quiet,
            watch=self._watch,
            sampler=Sampler(self._starter.samples),
            bounds=self._limits,
            around=self._folder.around,
        )
        self._scheduler.one_by_one = options.one_by_one
        self._limits.look = self._scheduler.look

    def _make_world(
        self, plan: Plan, clock: Clock, rng: random.Random, activity: Activity
    ) -> World:
        """Make the nodes, not started, and what they share."""
        options = self.options
        self._nodes = {
            id: RunningNode(node, self._scheduler.inbox()) for id, node in plan.nodes.items()
        }
        return World(
            run_id=self.id,
            run_name=options.name,
            plan=plan,
            readers=Readers(plan.nodes),
            order=Order(plan.nodes),
            nodes=self._nodes,
            clock=clock,
            rng=rng,
            activity=activity,
            timers=Timers(clock, activity, self._scheduler.queue),
            reports=Reports(clock, Routing(plan, self._nodes, self._new_id)),
            links=Links(plan, self._nodes),
            limits=self._limits,
            contexts=Contexts(
                plan.flow,
                options.global_context,
                (options.keeper and options.keeper.snapshot) or options.snapshot,
                backends=options.context_stores,
                default=options.default_store,
                warn=self._warn,
            ),
            services=options.services
            if options.folder is None
            else {**options.services, FlowFolder: options.folder},
            new_id=self._lineage.new_id if options.lineage else self._new_id,
            new_ids=self._lineage.new_ids,
            source_id=self._lineage.source_id,
            send_all=self._starter.send_all,
            fire=self._starter.fire,
            queue=self._scheduler,
        )

    def _let_look_in(self, clock: Clock) -> None:
        """Make what sees messages on their way: hooks, breakpoints and the tracer."""
        reports, tracing = self._world.reports, self.options.services.get(Tracing)
        reports.handled = self._lineage.handled
        self.tracer = Tracer(self.options.name, tracing, self._nodes, clock, self._hooks_changed)
        self.hooks = Hooks(self._hooks_changed, self._spawn_for_hooks)
        self._interception = Interception(self._nodes, self.hooks, reports, self._new_id)
        self.debugger = Debugger(
            self.hooks, self._nodes, self._scheduler, reports, clock, self._starter.fire
        )
        self.debugger.allows_python = not self.options.services.get(Policy, TRUSTED).confined

    # starting

    def start_nodes(self) -> None:
        """Start all nodes; those that raise are left out and reported. Called once, by `start`."""
        self._deployer.tell_bad_configs()
        self.tracer.configure()
        self._folder.take(self._world.plan)
        self._folder.around(self._starter.start)(nodes=self._nodes.values())

    def plan(
        self, document: FlowDocument, kind: DeployKind = "full", *, strict: bool | None = None
    ) -> PlannedDeployment:
        """Return what `deploy` would do with the same arguments; nothing is changed.

        Raises:
            FlowInvalidError: Strict, and there is an error.
        """
        strict = self.options.strict if strict is None else strict
        return self._deployer.plan(document, kind, strict=strict)

    async def deploy(
        self,
        document: FlowDocument,
        kind: DeployKind = "full",
        *,
        strict: bool | None = None,
        planned: PlannedDeployment | None = None,
    ) -> Deployed:
        """Run another document from now on; only what it changes is restarted.

        Taps and counters stay with the nodes that have the same id.

        Args:
            document: Read once.
            kind: ``full`` restarts every node, ``flows`` those that changed and all that are
                wired to these, ``nodes`` only those that changed.
            strict: Refuse a document with an error; as the options say when absent.
            planned: What `plan` returned for the same arguments, if that was called.

        Raises:
            FlowInvalidError: Strict, and there is an error; nothing was changed.
            PlatformError: The run has stopped.
        """
        async with self._deployer.lock:
            if self._stopping:
                raise PlatformError(
                    "the run has stopped; expected one that runs. Start the flow again."
                )
            if planned is None or planned.before is not self._world.plan:
                planned = self.plan(document, kind, strict=strict)
            self._folder.take(planned.change.plan)
            deployed = await self._folder.stepping(self._deployer.deploy(planned))
            if self.options.counts_by_deploy:
                self.meter.mark()
            self.tracer.configure()
            return deployed

    def _hooks_changed(self) -> None:
        """Begin or end to tell hooks and the tracer of messages."""
        interception, reports = self._interception, self._world.reports
        reports.completed = interception.complete if self.hooks else None
        reports.tracer = self.tracer if self.tracer.is_on else None
        self._starter.hooked = bool(self.hooks) or self.tracer.is_on
        (interception.begin if self._starter.hooked else interception.end)()
        self._scheduler.part()  # a hook may change what it sees
        for node in self._nodes.values():
            self._starter.bind(node)

    def _spawn_for_hooks(self, work: Coroutine[Any, Any, None]) -> None:
        self._world.activity.spawn(work, owner="a hook")

    def _give_up(self, node: RunningNode, error: QueueFullError, msg: Message) -> None:
        self._world.reports.error(node, error, msg)

    # running

    def _warn(self, text: str) -> None:
        self._world.reports.log(None, "warn", text)

    def _quiet(self) -> None:
        self._starter.quiet()
        self._world.activity.settle()

    def tap(self, node_id: str, callback: Tap) -> Callable[[], None]:
        """Call back with every message that is delivered to a node, before the node handles it.

        The message is the node's own: clone it to keep it.

        Returns:
            What ends the tap.

        Raises:
            UnknownNodeError: No such node runs.
        """
        node = self._node(node_id)

        def tapping(msg: Message) -> None:
            callback(msg)

        node.taps = (*node.taps, tapping)
        self._starter.bind(node)

        def forget() -> None:
            node.taps = tuple(tap for tap in node.taps if tap is not tapping)
            self._starter.bind(node)

        return forget

    def answer_calls(self, caller: str, answer: Answer) -> None:
        """Hand what *link out* nodes give back to a caller that is no node to ``answer``.

        Args:
            caller: What the call names as its node in ``_linkSource``.
            answer: Takes the id of the call and the message.
        """
        self._world.links.register(caller, answer)

    @property
    def contexts(self) -> Contexts:
        """The context stores and node states, for what shows or changes them from outside."""
        return self._world.contexts

    # stopping

    def halt(self) -> None:
        """Deliver no more messages; `stop` must follow."""
        self._scheduler.close()

    async def cancel_tasks(self, timeout_s: float) -> None:
        """Cancel timers and tasks, and give them more time to end than `stop` does."""
        self._world.timers.cancel()
        await self._world.activity.cancel(timeout_s)

    async def stop(self) -> None:
        """Cancel timers and tasks, close the nodes; at most `STOP_LIMIT_S`.

        What does not end in time is named in the log and left behind. Harmless when stopped.
        """
        if self._stopping:
            await self._stopped.wait()
            return
        self._stopping = True
        async with self._deployer.lock:
            await self._stop()

    async def _stop(self) -> None:
        self._scheduler.close()
        self.tracer.close()
        self._world.timers.cancel()
        await self._folder.stepping(close_nodes(self._world))
        self._folder.close()
        await self._starter.hosts.close()
        self._watch.close()
        self._world.activity.settle()
        await self._keep()
        self._stopped.set()

    async def _keep(self) -> None:
        """Write what is to outlive the run, then close what was opened for it."""
        try:
            if self.options.keeper is not None:
                await self.options.keeper.end()
            await self._world.contexts.flush()
        finally:
            if self.options.on_stopped is not None:
                await self.options.on_stopped()


__all__ = ("Run",)
