"""Runs one isolated batch for each event of a source, while the run keeps listening.

Batches take turns, and their steps restart before each one. So no table, section or state of one
batch can reach the next, whatever the steps hold, while the canvas still shows their data.

The items of a loop are such batches too (`engine.loops`). All nodes of their run are steps, and
those that load code or a model at their start keep running.
"""

import asyncio
from collections.abc import Callable, Collection

from vgd_kernel.engine.execution import diagnosis
from vgd_kernel.engine.execution.run_components import RunComponents
from vgd_kernel.engine.execution.upstream import is_working
from vgd_kernel.engine.lifecycle.deployment import Change, Deployer, deploy
from vgd_kernel.engine.lifecycle.starter import Starter
from vgd_kernel.engine.planning.batch_parameters import with_parameters, without_parameters
from vgd_kernel.engine.planning.batch_steps import BatchSteps
from vgd_kernel.engine.planning.compile import Plan
from vgd_kernel.engine.scheduling.scheduler import Scheduler
from vgd_kernel.model.errors import FlowError, NodeConfigError, NodeTimeoutError
from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.runtime.items import Item
from vgd_kernel.toolkit.runtime.platform_context import Batch


class BatchRunner:
    """Implements `PlatformContext.run_batch` for one run."""

    def __init__(
        self,
        components: RunComponents,
        starter: Starter,
        scheduler: Scheduler,
        deployer: Deployer,
        inject: Callable[[str, Message], None],
    ) -> None:
        self._components = components
        self._starter = starter
        self._scheduler = scheduler
        self._deployer = deployer
        self._inject = inject
        self._turn = asyncio.Lock()
        self._sent_before_item: dict[str, tuple[int, ...]] = {}

    async def run(self, source: str, batch: Batch) -> BaseException | None:
        components = self._components
        async with self._turn:
            try:
                steps = await self._prepare(source, batch)
                async with asyncio.timeout(batch.timeout_s):
                    failure = await self._run_steps(source, steps, batch)
            except (FlowError, NodeConfigError) as error:  # a step does not take its parameters
                return error
            except TimeoutError:
                failure = NodeTimeoutError(f"The steps took more than {batch.timeout_s:g} s.")
            finally:
                components.batches = {}
            if failure is not None:
                components.shared_state.cancel(batch.msg["_msgid"])
            if not isinstance(batch.subject, Item):  # the next item does that
                await self._clean_up(steps, has_failed=failure is not None)
            return failure

    async def _prepare(self, source: str, batch: Batch) -> BatchSteps:
        """Restart a source's steps with the parameters of a batch, and return them."""
        components = self._components
        async with self._deployer.lock:
            is_item = isinstance(batch.subject, Item)
            steps = (
                _all_steps(components.plan, source)
                if is_item
                else components.plan.batch_steps[source]
            )
            plan = with_parameters(components.plan, steps.all, batch)
            components.batch_environment = plan.environment.with_parameters(batch.parameters)
            components.batches = dict.fromkeys(steps.all, batch)
            await self._restart(plan, self._stale_steps(plan, steps) if is_item else steps.all)
        return steps

    def _stale_steps(self, plan: Plan, steps: BatchSteps) -> set[str]:
        """Return the steps that must restart before the next item."""
        before, stale = self._sent_before_item, set(self._starter.left_out) & steps.all
        self._sent_before_item = {id: self._components.nodes[id].sent for id in steps.all}
        for id in steps.all:
            node = plan.nodes[id]
            waits = node.may_wait or (node.config and node.config.combines_inputs())
            may_hold_input = waits and before.get(id) == self._sent_before_item[id]
            has_changed = node is not self._components.plan.nodes[id]
            if has_changed or may_hold_input or not node.traits.serves_many_items:
                stale.add(id)
        return stale

    async def _clean_up(self, steps: BatchSteps, *, has_failed: bool) -> None:
        """Take a batch's parameters out of its steps, and end what a failure has left waiting."""
        async with self._deployer.lock:
            before = self._components.plan
            plan = without_parameters(before, steps.all)
            ids = {id for id, node in plan.nodes.items() if node is not before.nodes[id]}
            if has_failed:
                ids |= steps.downstream
            if ids:
                await self._restart(plan, ids)

    async def _restart(self, plan: Plan, ids: Collection[str]) -> None:
        """Restart steps without their state, their messages and their questions to users."""
        components = self._components
        for question in components.shared_state.open_questions():
            if question.node in ids:
                components.shared_state.cancel(str(question.msg.get("_msgid")))
        restarting = [id for id, node in plan.nodes.items() if id in ids and node.config]
        change = Change(plan, frozenset(restarting), restarting, listeners=False, resets=True)
        await deploy(components, change, self._starter, self._scheduler)

    async def _run_steps(
        self, source: str, steps: BatchSteps, batch: Batch
    ) -> BaseException | None:
        components, plan = self._components, self._components.plan
        if skipped := self._skipped_step(source, steps):
            return FlowError(f'The step "{skipped}" is not running. Fix its problem first.')
        errors: list[BaseException] = []
        has_progressed = asyncio.Event()

        def note_error(
            _: str, node: str, error: str | BaseException, msg: Message | None, is_caught: bool
        ) -> None:
            if node in steps.all and not is_caught:
                errors.append(FlowError(error) if isinstance(error, str) else error)

        sent_before = {components.nodes[id]: components.nodes[id].sent for id in steps.all}
        components.reports.on_error.append(note_error)
        components.activity.watchers[has_progressed.set] = None
        try:
            for id in steps.first:
                self._inject(id, {"_msgid": batch.msg["_msgid"]})
            components.nodes[source].ports[0].send(batch.msg)
            while await self._is_busy(steps.all, batch, has_failed=bool(errors)):
                finished = sum(node.sent != sent for node, sent in sent_before.items())
                batch.on_progress(finished, len(steps.all))
                has_progressed.clear()
                await has_progressed.wait()
        finally:
            components.reports.on_error.remove(note_error)
            del components.activity.watchers[has_progressed.set]
        if errors:
            return errors[0]
        questions = components.shared_state.open_questions()
        if question := next((x for x in questions if x.node in steps.all), None):
            return FlowError(  # only an item gets here, whose run nobody sees
                f'The step "{plan.nodes[question.node].label}" asks {question.text!r:.200}, which '
                "nobody can answer inside a loop. Move it out of the loop."
            )
        if components.plan is not plan or self._deployer.lock.locked():
            return FlowError("The flow was changed before its steps had finished.")
        waiting = [text for id, text in diagnosis.waiting(components).items() if id in steps.all]
        return FlowError(waiting[0]) if waiting else None

    def _skipped_step(self, source: str, steps: BatchSteps) -> str:
        """Return the ID of a step that is invalid or could not start, or an empty string."""
        senders, members = self._components.plan.senders, {source, *steps.all}
        for id in diagnosis.left_out(self._components):
            follows = not members.isdisjoint(senders.get(id, ()))
            if id in members or follows or any(id in senders.get(step, ()) for step in members):
                return id
        return ""

    async def _is_busy(self, ids: frozenset[str], batch: Batch, *, has_failed: bool) -> bool:
        components, hosts = self._components, self._starter.hosts
        if not ids.isdisjoint(hosts.islands.hosted):
            while not await hosts.is_host_idle():
                pass  # the call pauses
        if has_failed:  # other branches may finish, but nothing waits for the failed one
            nodes = (components.nodes.get(id) for id in ids)
            return bool(components.queue.pending) or any(map(components.activity.has_task, nodes))
        is_asking = any(each.node in ids for each in components.shared_state.open_questions())
        return (is_asking and not isinstance(batch.subject, Item)) or is_working(components, ids)


def _all_steps(plan: Plan, source: str) -> BatchSteps:
    configs = {id: node.config for id, node in plan.nodes.items() if id != source}
    ids = frozenset(id for id, config in configs.items() if not (config and config.spec.config))
    return BatchSteps(ids, ids, first=())
