"""Wraps node handlers as *targets*, the callables to which the message queue delivers.

The wrappers add async tasks, batching, taps, completion reports, and the message order of
Node-RED's switch node.
"""

import asyncio
import inspect
import logging
from collections import deque
from collections.abc import Callable, Iterator
from contextvars import copy_context
from functools import partial
from time import perf_counter
from types import FunctionType
from typing import Any

from vgd_kernel.engine.delivery.lineage import handling
from vgd_kernel.engine.delivery.running_node import RunningNode, Tap
from vgd_kernel.engine.execution.run_components import RunComponents
from vgd_kernel.engine.scheduling.ports import Target
from vgd_kernel.engine.scheduling.timers import QueuedCall
from vgd_kernel.engine.scheduling.watchdog import is_node_error
from vgd_kernel.model.errors import QueueFullError
from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.runtime.batch_handler import Pipeline
from vgd_kernel.toolkit.telemetry.events import StatusChanged, StatusFill

logger = logging.getLogger(__name__)

Steps = Iterator[None]
"""The remaining work of a handler that takes several turns, one step per turn."""


def ignore(item: Any) -> None:
    """Discard a message for a node without a handler."""


def is_asynchronous(receive: Callable[[Message], Any]) -> bool:
    """Return whether a handler (a function, or an object that is called) is ``async def``."""
    function = getattr(receive, "__func__", receive)
    if function.__class__ is FunctionType:
        return bool(function.__code__.co_flags & inspect.CO_COROUTINE)
    return inspect.iscoroutinefunction(receive) or inspect.iscoroutinefunction(
        getattr(receive, "__call__", None)  # noqa: B004 - this is not a check for callability
    )


def owned(target: Target) -> Target:
    """Return a distinct copy of a target that several nodes share, so that each has an owner."""
    if isinstance(target, FunctionType):
        return FunctionType(
            target.__code__, target.__globals__, None, target.__defaults__, target.__closure__
        )

    def handle(item: Any) -> None:
        target(item)

    return handle


def completing(receive: Target, done: Callable[[Message], None]) -> Target:
    """Return a target that reports each message that was handled without an error."""

    def handle(msg: Message) -> None:
        receive(msg)
        done(msg)

    return handle


def tapped(taps: tuple[Tap, ...], target: Target) -> Target:
    """Return a target that shows each message to taps before it is handled."""

    def handle(msg: Message) -> None:
        for tap in taps:
            try:
                tap(msg)
            except Exception:
                logger.exception("A message tap failed")
        target(msg)

    return handle


def asynchronous(
    node: RunningNode,
    receive: Callable[[Message], Any],
    components: RunComponents,
    done: Callable[[Message], None] | None,
    *,
    defers_done: bool = False,
) -> Target:
    """Return a target that handles each message in a separate task."""
    spawn, reports, custody = components.activity.spawn, components.reports, components.custody
    samples, load = node.measured(), components.limits.of(node.plan.container)
    samples.waits = True
    defers_done = defers_done or node.plan.traits.defers_done

    async def handle(msg: Message, key: int | None) -> None:
        began_s = perf_counter()
        handling.set((node, msg))
        try:
            await receive(msg)
        except BaseException as error:
            if not is_node_error(error):
                raise
            reports.error(node, error, msg)
        else:
            if done is not None:
                done(msg)
            elif reports.completed is not None and not defers_done:
                reports.completed(node, msg, None)
        finally:
            samples.times.add(perf_counter() - began_s)
            if reports.tracer is not None:
                reports.tracer.finish(node, msg)
        if key is not None:
            custody.drop(key)  # in the same step as its results are sent

    def ended(task: object) -> None:
        load.end()

    def begin(msg: Message) -> None:
        if load.begin():
            key = custody.take(node.id, msg) if custody.is_on else None
            task = spawn(handle(msg, key), owner=node)
            if task is not None:
                task.add_done_callback(ended)
                if key is not None:
                    task.add_done_callback(partial(custody.drop_after, key))
            else:
                load.end()

    return begin


class _PipelineState:
    """The state that the batches of one pipelined node share."""

    def __init__(
        self,
        node: RunningNode,
        pipeline: Pipeline,
        components: RunComponents,
        done: Callable[[Message], None] | None,
    ) -> None:
        self.node, self.pipeline, self.components, self.done = node, pipeline, components, done
        self.keys: dict[int, int] = {}  # of the messages in custody, by their identity
        self.samples = node.measured()
        self.samples.waits = True
        self.load = components.limits.of(node.plan.container)
        self.filling: _Batch | None = None


class _Batch:
    """The messages of one loop iteration, and a task that lives until they finish."""

    __slots__ = ("_state", "began_s", "emptied", "open", "task")

    def __init__(self, state: _PipelineState) -> None:
        self._state = state
        self.open = 0
        self.began_s = perf_counter()
        self.emptied: asyncio.Future[None] | None = None

    def last(self) -> None:
        """Keep the run busy until all its messages have ended."""
        self.task = self._state.components.activity.spawn(self._last(), owner=self._state.node)
        if self.task is not None:
            self.task.add_done_callback(self._drop)

    async def _last(self) -> None:
        self._state.filling = None
        if self.open:
            self._state.pipeline.flush()
            self.emptied = asyncio.get_running_loop().create_future()
            await self.emptied

    def _drop(self, task: object) -> None:
        """Release the unfinished messages when the node stops."""
        for _ in range(self.open):
            self._state.load.end()
        self.open = 0

    def resume(self, msg: Message) -> None:
        handling.set((self._state.node, msg))

    def finish(self, msg: Message, outcome: Any) -> None:
        if not self.open:
            return
        state = self._state
        node, reports = state.node, state.components.reports
        if state.keys and (key := state.keys.pop(id(msg), None)) is not None:
            state.components.custody.drop(key)
        if isinstance(outcome, Exception):
            reports.error(node, outcome, msg)
        elif state.done is not None:
            token = handling.set((node, msg))  # the caller may be working for another message
            state.done(msg)
            handling.reset(token)
        elif reports.completed is not None:
            reports.completed(node, msg, None)
        state.samples.times.add(perf_counter() - self.began_s)
        if reports.tracer is not None:
            reports.tracer.finish(node, msg)
        self.open -= 1
        state.load.end()
        if not self.open and self.emptied is not None and not self.emptied.done():
            self.emptied.set_result(None)


def pipelined(
    node: RunningNode,
    pipeline: Pipeline,
    components: RunComponents,
    done: Callable[[Message], None] | None,
) -> Target:
    """Return a target like that of `asynchronous`, but with one task per batch of messages."""
    activity, reports, custody = components.activity, components.reports, components.custody
    state = _PipelineState(node, pipeline, components, done)
    keys, load = state.keys, state.load

    def begin(msg: Message) -> None:
        if activity.closed or not load.begin():
            return
        if custody.is_on and id(msg) not in keys:
            keys[id(msg)] = custody.take(node.id, msg)
        if (batch := state.filling) is None:
            batch = _Batch(state)
            batch.open = 1
            pipeline.submit(msg, batch)
            pipeline.flush()
            if not components.queue.behind():
                # A quick answer saves the task, and turns of the loop.
                copy_context().run(pipeline.expect)
            if batch.open:
                state.filling = batch
                batch.last()
        else:
            activity.renew(batch.task)
            batch.open += 1
            pipeline.submit(msg, batch)

    def show(fill: StatusFill, text: str) -> None:
        status = StatusChanged(node.id, fill, "ring", text, components.clock.time(), {})
        reports.statuses[node.id] = status
        reports.publish(status)

    pipeline.show = show  # type: ignore[method-assign]  # as its docstring says
    return begin


def in_turns(node: RunningNode, receive: Target, components: RunComponents, most: int) -> Target:
    """Return a target that handles one message, then waits in the queue behind its output.

    Node-RED's switch does this (``processMessageQueue`` in ``10-switch.js``): it handles a message,
    queues itself behind the results, and only then checks for more. Of messages that arrive
    together, the first thus passes the next node before the second is routed.

    A handler that needs several turns has a ``steps`` method that returns them. Up to ``most``
    messages may wait here, outside the queue.
    """
    begin: Callable[[Message], Steps | None] = getattr(receive, "steps", receive)
    waiting: deque[Message] = deque()
    components.custody.watch(node.id, lambda: waiting)
    load = components.limits.of(node.plan.container)
    steps: Steps | None = None
    busy = False

    def handle(msg: Message) -> None:
        nonlocal steps
        try:
            steps = begin(msg)
            if steps is not None:
                step(steps)
        finally:
            components.fire(node).deliver(turn)

    def step(left: Steps) -> None:
        nonlocal steps
        steps = None  # stays None if the step raises
        for _ in left:
            steps = left
            return

    def proceed() -> None:
        nonlocal busy
        if steps is not None:
            try:
                step(steps)
            finally:
                components.fire(node).deliver(turn)
        elif waiting:
            msg = waiting.popleft()
            load.end()
            try:
                handle(msg)
            except (Exception, SystemExit) as error:  # noqa: BLE001 - the boundary of a node
                components.reports.error(node, error, msg)
        else:
            busy = False

    turn = QueuedCall(proceed, ())

    def take(msg: Any) -> None:
        nonlocal busy
        if not busy:
            busy = True
            handle(msg)
        elif len(waiting) >= most:
            raise QueueFullError(
                f"The queue at {node} has reached its limit of {most:,} messages. Check for a "
                "loop that multiplies messages."
            )
        elif load.begin():
            waiting.append(msg)

    return take
