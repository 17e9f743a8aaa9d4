"""Closes a run's nodes within a time limit.

Node-RED gives each node 15 seconds to close. Here all nodes share `STOP_LIMIT_S`, so that a
deployment can move quickly. Whatever does not finish in time is logged and abandoned.
"""

import asyncio
import inspect
from collections.abc import Awaitable, Collection

from vgd_kernel.engine.delivery.running_node import RunningNode
from vgd_kernel.engine.execution.run_components import Closer, RunComponents
from vgd_kernel.engine.scheduling.watchdog import Interrupted, Watch

STOP_LIMIT_S = 2.0
"""Seconds that all tasks and nodes of a run have to end."""


async def close_nodes(components: RunComponents) -> None:
    """Cancel all tasks, then close the nodes."""
    closers, components.closers = components.closers, []
    await _end(components, await components.activity.cancel(STOP_LIMIT_S / 2), closers)
    closers, components.run_closers = components.run_closers, []
    await _end(components, [], closers)


async def close_some(components: RunComponents, nodes: Collection[RunningNode]) -> None:
    """Cancel the tasks of the given nodes, then close the nodes in order."""
    place = {node: number for number, node in enumerate(nodes)}
    closers = [closer for closer in components.closers if closer[0] in place]
    closers.sort(key=lambda closer: place[closer[0]])
    components.closers = [closer for closer in components.closers if closer[0] not in nodes]
    await _end(components, await components.activity.cancel_of(nodes, STOP_LIMIT_S / 2), closers)


def _in_order(closers: list[tuple[RunningNode, Closer]]) -> list[tuple[RunningNode, Closer]]:
    """Order close handlers by node, config nodes last (as in Node-RED's ``Flow.stop``).

    The handlers of one node run in reverse order of registration.
    """
    calls: dict[RunningNode, list[Closer]] = {}
    for node, call in closers:
        calls.setdefault(node, []).insert(0, call)
    nodes = sorted(calls, key=_is_config)
    return [(node, call) for node in nodes for call in calls[node]]


def _is_config(node: RunningNode) -> bool:
    config = node.plan.config
    return config is not None and config.spec.config


async def _end(
    components: RunComponents, hanging: list[str], closers: list[tuple[RunningNode, Closer]]
) -> None:
    deadline = asyncio.get_running_loop().time() + STOP_LIMIT_S
    for name in hanging:
        _log_hanging(components, name, "a task")
    if closers:
        watch = Watch(STOP_LIMIT_S)
        for node, call in _in_order(closers):
            await _close(components, node, call, watch, deadline)
        watch.close()


async def _close(
    components: RunComponents, node: RunningNode, call: Closer, watch: Watch, deadline: float
) -> None:
    try:
        closing = _limited(call, watch)
        if inspect.isawaitable(closing):
            task = asyncio.ensure_future(closing)
            left_s = max(0.0, deadline - asyncio.get_running_loop().time())
            done, _ = await asyncio.wait((task,), timeout=left_s)
            if done:
                task.result()
            else:
                task.cancel()
                _log_hanging(components, str(node), "its close handler")
    except Interrupted:
        _log_hanging(components, str(node), "its close handler")
    except (Exception, SystemExit) as error:  # noqa: BLE001 - the boundary of a node
        components.reports.error(node, error, None)


def _limited(call: Closer, watch: Watch) -> Awaitable[None] | None:
    """Call a close handler under the watchdog, which interrupts it if it does not return."""
    watch.begin(iter((call,)))
    try:
        return call()
    finally:
        watch.end()


def _log_hanging(components: RunComponents, name: str, what: str) -> None:
    text = f"{name} did not finish {what} within {STOP_LIMIT_S:g} s of stopping and was abandoned"
    components.reports.log(None, "error", text)
