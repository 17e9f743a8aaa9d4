"""The way out of an outbox: send, wait for the receipts, forget or try again.

Delivered messages leave the file a batch at a time, so a crash repeats up to `BATCH` of them.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from vgd_kernel.features.edge.model import EdgeFiles, Queue, Stored
from vgd_kernel.features.edge.nodes._storing import Storing
from vgd_kernel.model import Context, Message
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.model.platform_context import platform
from vgd_kernel.model.receipts import Receipt, Route, route_behind
from vgd_kernel.model.type_names import builtin_type

BATCH = 100
LONGEST_PAUSE_S = 60.0
LONGEST_WAIT_S = 86_400.0
"""For a receipt. A node that holds a message for a broker that is away gets it again each time."""
STALLED_S = 5.0
"""When one message takes longer, the time counts as ``stalled_seconds`` in the node's metrics."""
HOPELESS = frozenset({400, 413, 422})
"""HTTP statuses that blame the message: another attempt gets the same."""


@dataclass(slots=True)
class _Delivery:
    """A message on its way; ``open`` has, by ``_msgid`` of each attempt, the ends that are due."""

    item: Stored
    attempts: int = 0
    open: dict[str, set[str]] = field(default_factory=dict)
    error: str = ""
    is_waiting: bool = False
    is_hopeless: bool = False
    is_delivered: bool = False


class Forwarding:
    """Sends the messages of one outbox node."""

    def __init__(
        self, ctx: Context, storing: Storing, *, at_once: int, attempts: int, timeout_s: float
    ) -> None:
        """Begin to send; the arguments are the node's fields."""
        self._ctx = platform(ctx)
        self._files = ctx.service(EdgeFiles)  # type: ignore[type-abstract]  # a protocol
        self._storing = storing
        self._at_once, self._attempts, self._timeout_s = at_once, attempts, timeout_s
        self._under_way: dict[str, _Delivery] = {}
        self._finished: list[int] = []
        self._route = Route({}, frozenset())
        self._resets = 0
        self._problem = ""
        self._shown: tuple[object, ...] = ()
        self._busy_since_s = math.inf
        ctx.every(1.0, self._count_stall)
        ctx.on_close(self._forget)
        ctx.spawn(self._run(), source=True)

    def _count_stall(self) -> None:
        if self._ctx.now() - self._busy_since_s >= STALLED_S:
            self._ctx.count({"stalled_seconds": 1})

    def hear(self, receipt: Receipt) -> None:
        """Take the word of a node about a message."""
        msgid = str(receipt.msg.get("_msgid"))
        delivery = self._under_way.get(msgid)
        if delivery is None:
            return
        status = self._status_of(receipt)
        if receipt.error is None and status < 400:
            delivery.open[msgid].discard(receipt.node)
            if delivery.open[msgid]:
                return
            delivery.is_delivered = True
        else:
            if not delivery.open[msgid]:
                delivery.is_delivered = False  # as in Node-RED, *file* says done before its error
            del delivery.open[msgid], self._under_way[msgid]
            delivery.error = receipt.error or f"HTTP status {status}"
            delivery.is_hopeless = status in HOPELESS
        delivery.is_waiting = False
        self._storing.changed.set()

    def _status_of(self, receipt: Receipt) -> int:
        config = self._route.nodes.get(receipt.node)
        is_request = config is not None and config.spec.type == "http request"
        source = receipt.msg if is_request else receipt.msg.get("influx_error")
        status = source.get("statusCode") if isinstance(source, Mapping) else 0
        return status if isinstance(status, int) else 0

    async def _run(self) -> None:
        storing = self._storing
        while True:
            storing.changed.clear()
            self._resets = storing.resets
            try:
                await self._forget()
                items = await storing.file.do(self._read)
            except PlatformError as error:
                if self._problem != str(error):
                    self._ctx.error(error)
                self._show(str(error))
                await self._wait(5.0)
                continue
            if not items:
                storing.dropped = 0
            self._show("")
            if not items and not storing.changed.is_set():
                storing.rest()
                await storing.changed.wait()
            for first in range(0, len(items), self._at_once):
                group = [_Delivery(item) for item in items[first : first + self._at_once]]
                if not await self._deliver(group):
                    break

    def _read(self, queue: Queue) -> list[Stored]:
        self._storing.count = queue.count
        return queue.first(max(BATCH, self._at_once))

    async def _forget(self) -> None:
        numbers, self._finished = self._finished, []
        if numbers:
            await self._storing.file.do(lambda queue: queue.remove(numbers))

    async def _deliver(self, group: list[_Delivery]) -> bool:
        """Try until all are delivered or given up; tell whether the first attempt did it."""
        failures, timeout_s = 0, self._timeout_s
        self._busy_since_s = self._ctx.now()
        while group and self._storing.resets == self._resets:
            self._find_route()
            for delivery in group if self._route.ends else ():
                self._send(delivery)
            await self._wait(timeout_s, lambda: not any(it.is_waiting for it in group))  # noqa: B023 - called at once
            if any(it.is_waiting for it in group):
                timeout_s = min(2 * timeout_s, LONGEST_WAIT_S)
            group = [it for it in group if not self._is_settled(it)]
            if group:
                self._show(group[0].error if self._route.ends else "not wired to anything")
                pause_s = min(2.0 ** min(failures, 10), LONGEST_PAUSE_S)
                await self._wait(pause_s, lambda: all(it.is_delivered for it in group))  # noqa: B023 - as above
                group = [it for it in group if not self._is_settled(it)]
                failures += 1
        self._under_way.clear()
        self._busy_since_s = math.inf
        return not failures and not group  # else the rest of the batch may have been dropped

    def _is_settled(self, delivery: _Delivery) -> bool:
        is_last = delivery.is_hopeless or 0 < self._attempts <= delivery.attempts
        if not delivery.is_delivered and is_last:
            times = "once" if delivery.attempts == 1 else f"{delivery.attempts} times"
            reason = f"the message was tried {times} and is given up: {delivery.error}"
            self._ctx.error(reason, self._message(delivery))
        if delivery.is_delivered or is_last:
            self._finished.append(delivery.item.number)
        return delivery.is_delivered or is_last

    def _find_route(self) -> None:
        before, self._route = self._route, route_behind(self._ctx.id, self._ctx.receivers)
        for id in self._route.nodes.keys() - before.nodes.keys():
            config = self._route.nodes[id]
            kind = builtin_type(config)
            if kind in ("switch", "rbe"):
                doubt = "may hold messages back, which then never count as delivered. Put it before"
            elif kind == "mqtt out" and str(getattr(config, "qos", "")) == "0":
                doubt = "has QoS 0 and drops messages while its broker is away. Set QoS 1 behind"
            elif config is not None and config.spec.hidden:
                doubt = "leads to another worker, whose failures are not seen. Place it beside"
            else:
                continue
            self._ctx.log(f'The node "{id}" {doubt} the outbox.', level="warn")

    def _message(self, delivery: _Delivery) -> Message:
        item = delivery.item
        msg = self._files.unpack(item.data)
        stored_ms = item.time_s * 1000
        msg["outbox"] = {"number": item.number, "stored": stored_ms, "attempt": delivery.attempts}
        return msg

    def _send(self, delivery: _Delivery) -> None:
        delivery.attempts += 1
        msg = self._message(delivery)
        msgid = msg["_msgid"] = self._ctx.new_id()
        ends = [self._route.nodes[id] for id in self._route.ends]
        if not msg.get("qos") and any(it and it.spec.type == "mqtt out" for it in ends):
            msg["qos"] = 1
        delivery.open[msgid] = set(self._route.ends)
        delivery.is_waiting, delivery.error = True, "no answer"
        self._under_way[msgid] = delivery
        self._ctx.send(msg)

    async def _wait(self, delay_s: float, is_over: Callable[[], bool] = lambda: False) -> None:
        """Wait for a time, a condition or a reset, and keep the status true meanwhile."""
        changed, is_due = self._storing.changed, asyncio.Event()

        def ring() -> None:
            is_due.set()
            changed.set()

        timer = self._ctx.after(delay_s, ring)
        try:
            while not (is_due.is_set() or is_over() or self._storing.resets != self._resets):
                changed.clear()
                await changed.wait()
                if not is_over():
                    self._show(self._problem)
        finally:
            timer.cancel()

    def _show(self, problem: str) -> None:
        self._problem = problem
        count, dropped = self._storing.count - len(self._finished), self._storing.dropped
        if (count, dropped, problem) == self._shown:
            return
        self._shown = (count, dropped, problem)
        text = f"{count:,} waiting" + (f", {dropped:,} dropped" if dropped else "")
        if problem:
            self._ctx.status("red" if dropped else "yellow", "ring", f"{text}: {problem}")
        else:
            self._ctx.status("blue" if count else "green", "dot", text if count else "empty")


__all__ = ("Forwarding",)
