"""Handles requests about a live run: contexts, metrics, endpoints, approvals, traces and URL.

Each function takes ``run``, which returns the run, or raises a `FlowError` when there is none.
"""

import asyncio
import socket
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.engine.debugging.buffers import ValueCache
from vgd_kernel.engine.execution.shared_state import Offer
from vgd_kernel.engine.state.contexts import GLOBAL
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.inspection.questions import Ask, Questions, ReadOnly
from vgd_kernel.toolkit.net.http import PAGE_KEY, HttpServer
from vgd_kernel.toolkit.telemetry.faults import Fault, failures, summarize
from vgd_kernel.toolkit.values.preview import preview
from vgd_kernel.toolkit.values.serialize import from_jsonable

FOLLOW_S = 30.0
"""A canvas asks again while it waits, so tracing ends by itself when the canvas is closed."""

MAX_SPANS = 500
"""Per trace and replica; a message that is split or loops can have any number of spans."""


MAX_KEYS = 500
"""The maximum number of keys listed per scope."""


def run_questions(run: Callable[[], Run]) -> Mapping[str, Ask]:
    """Return handlers of requests for the metrics of nodes and the messages that they saw."""

    def metrics(nodes: Sequence[str] | None = None) -> dict[str, Any]:
        """Return the metrics of nodes by id: of those that are asked for, or of all."""
        running = run().counters()
        ids = running if nodes is None else [id for id in nodes if id in running]
        return {id: each.to_json() for id, each in run().metrics(ids).items()}

    def seen(node: str) -> Any:
        """Return a preview of a message that a node received recently, or None."""
        return run().seen_by(node)

    return {"run.metrics": ReadOnly(metrics), "run.seen": ReadOnly(seen)}


def offer_questions(run: Callable[[], Run]) -> Mapping[str, Ask]:
    """Return handlers of requests to nodes (``ctx.offer``), and for canceling a message."""

    def offered(node: str, name: str) -> Offer:
        if reasons := run().reasons(node):
            raise FlowError(str(Fault.of_problem(reasons[0])))
        return run().shared_state.offered(node, name)

    async def do(node: str, name: str, args: Mapping[str, Any] | None = None) -> Any:
        """Call a node's endpoint."""
        offer = offered(node, name)
        return await Questions({name: offer.answer}).answer(name, args or {})

    async def read(node: str, name: str, args: Mapping[str, Any] | None = None) -> Any:
        """Call a node's endpoint if it is read-only."""
        if not offered(node, name).reads:
            raise FlowError(f'{name!r} of node "{node}" is not read-only. Call it with node.do.')
        return await do(node, name, args)

    def cancel(msgid: str) -> bool:
        """Cancel the processing of a message; return whether any node was processing it."""
        return run().shared_state.cancel(msgid)

    return {"node.do": do, "node.read": ReadOnly(read), "run.cancel": cancel}


def people_questions(run: Callable[[], Run]) -> Mapping[str, Ask]:
    """Return the requests that list and answer the nodes' questions to users (``ctx.people``)."""

    def questions() -> list[dict[str, Any]]:
        """Return the open questions, oldest first."""
        return [question.to_json() for question in run().shared_state.open_questions()]

    async def answer(id: str, answer: Any) -> None:
        await run().shared_state.answer_question(id, answer)

    return {"person.questions": ReadOnly(questions), "person.answer": answer}


def trace_questions(run: Callable[[], Run]) -> Mapping[str, Ask]:
    """Return handlers of requests for traces. The lists of all replicas are concatenated."""

    def follow() -> list[Any]:
        """Trace the messages that begin in the next `FOLLOW_S`."""
        run().tracer.follow(FOLLOW_S)
        return []

    def find(at: str, time: float = 0.0) -> list[dict[str, Any]]:
        """Return the span of the node ``at`` at a time, or else its next one; or nothing."""
        if not isinstance(time, (int, float)):
            raise FlowError(f"Invalid time {time!r}. Use a Unix timestamp in seconds.")
        span = run().tracer.first_at(at, time)
        return [] if span is None else [span.to_json()]

    def spans(trace: str) -> list[dict[str, Any]]:
        """Return the first spans of a trace."""
        return [span.to_json() for span in run().tracer.spans(trace)[:MAX_SPANS]]

    return {"trace.follow": follow, "trace.find": ReadOnly(find), "trace.spans": ReadOnly(spans)}


START_S = 20.0
"""Longest wait for a flow that has just started to listen; a canvas waits 30 s for an answer."""

_POLL_S = 0.1


def listening_questions(run: Callable[[], Run]) -> Mapping[str, Ask]:
    """Return the handler of ``run.http``, which reports where a run serves its dashboards."""

    async def http(node: str = "") -> dict[str, Any]:
        """Return ``machine``, ``host``, ``port`` and ``root``; a node chooses its partition."""
        server = run().options.services.get(HttpServer)
        for _ in range(round(START_S / _POLL_S)):
            _raise_known_cause(run().faults(), node, has_port=bool(server and server.port))
            if server is None or server.port:
                break
            await asyncio.sleep(_POLL_S)  # the server has no event for its first route
        if server is None or not server.port:
            raise FlowError(
                "The flow serves no pages. Check whether its dashboard nodes show a problem."
            )
        host, port = server.direct_address
        address = {
            "machine": socket.gethostname(),
            "host": host,
            "port": port,
            "root": server.settings.http_node_root,
        }
        if page_key := run().shared_state.offers.get(node, {}).get(PAGE_KEY):
            address["key"] = page_key.answer()
        return address

    return {"run.http": http}  # not `ReadOnly`, because the key bypasses a page's password


def _raise_known_cause(faults: Sequence[Fault], node: str, *, has_port: bool) -> None:
    """Raise the node's fault, or any other if there is no port and no node is still starting."""
    failed = failures(faults)
    for fault in failed:
        if fault.node == node and fault.kind != "interrupted":
            raise FlowError(str(fault))
    if failed and not has_port and len(failed) == len(faults):
        raise FlowError(f"The flow serves no pages. {summarize(failed)}")


def context_questions(run: Callable[[], Run], values: ValueCache) -> Mapping[str, Ask]:
    """Return handlers of requests for contexts; ``run`` raises `FlowError` without a run."""

    def listed() -> dict[str, Any]:
        """Return the stores and, of each, the scopes with values: id and number of keys.

        A scope is ``global``, the id of a tab or subflow instance, or ``NODE:TAB``.
        """
        contexts = run().contexts
        stores = []
        for name, store in contexts.stores.items():
            sizes = {scope: len(entries) for scope, entries in store.last_known.items() if entries}
            sizes.setdefault(GLOBAL, len(contexts.read(GLOBAL, name)))
            stores.append({"name": name, "scopes": sizes})
        return {"stores": stores, "default": contexts.default}

    def read(scope: str, store: str) -> dict[str, Any]:
        """Return the values of a scope by key, large ones in part."""
        entries = dict(run().contexts.read(scope, store))
        shown = {str(key): preview(entries[key], most=100) for key in list(entries)[:MAX_KEYS]}
        return {"values": shown, "size": len(entries), "ref": values.keep(entries)}

    def write(scope: str, store: str, path: str, value: Any) -> dict[str, Any]:
        """Set one value, given as JSON, and return the scope."""
        run().contexts.write(scope, path, from_jsonable(value), store)
        return read(scope, store)

    def delete(scope: str, store: str, path: str) -> dict[str, Any]:
        """Delete one value and return the scope."""
        run().contexts.delete(scope, path, store)
        return read(scope, store)

    return {
        "context.list": ReadOnly(listed),
        "context.read": ReadOnly(read),
        "context.set": write,
        "context.delete": delete,
    }
