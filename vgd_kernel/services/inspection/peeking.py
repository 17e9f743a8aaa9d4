"""Looks at the messages that go into and come out of single nodes, while somebody looks."""

from __future__ import annotations

import asyncio
import time
from collections import deque
from collections.abc import Callable, Mapping
from typing import Any, Literal

from vgd_kernel.engine import Run
from vgd_kernel.engine.kept import KeptValues
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.hooks import SendEvent
from vgd_kernel.model.message import Message, clone
from vgd_kernel.model.preview import preview
from vgd_kernel.services.inspection.last_output import LastOutput
from vgd_kernel.services.inspection.questions import Ask, ReadOnly
from vgd_kernel.services.pins import write_pin

KEPT = 20
"""Messages that are kept in each direction, the newest."""

SHORTEST_S = 0.02
"""Of a flood one message per this time is looked at; all are counted."""

LEASE_S = 15.0
"""A look ends when nobody has read it for this time: a closed browser must cost nothing."""

LABEL = "vgd-peek"

Way = Literal["in", "out"]


class _Look:
    """What was seen of one node."""

    def __init__(self, values: KeptValues) -> None:
        self._values = values
        self._last_s = {"in": 0.0, "out": 0.0}
        self.seen = {"in": 0, "out": 0}
        self.kept: dict[Way, deque[dict[str, Any]]] = {
            "in": deque(maxlen=KEPT),
            "out": deque(maxlen=KEPT),
        }
        self.last_output = LastOutput()
        self.sent_counts: Callable[[], tuple[int, ...]] = tuple
        self.read_s = time.monotonic()
        self.end: Callable[[], None] = lambda: None

    def take(self, way: Way, msg: Message, port: int = 0) -> None:
        self.seen[way] += 1
        if way == "in":
            self.last_output.received(msg)
        else:
            self.last_output.sent(port, msg)
        now = time.monotonic()
        if self.seen[way] > KEPT and now - self._last_s[way] < SHORTEST_S:
            return
        self._last_s[way] = now
        kept = clone(msg)
        self.kept[way].append(
            {
                "number": self.seen[way],
                "time": time.time(),
                "port": port,
                "msg": preview(kept),
                "ref": self._values.keep({"msg": kept}),
            }
        )


class Peeks:
    """The looks at nodes of one flow. All calls on the run's loop."""

    def __init__(self, find: Callable[[], Run | None], values: KeptValues) -> None:
        """Look at nothing.

        Args:
            find: Returns the run, None when there is none.
            values: Keeps what is shown in part.
        """
        self._find = find
        self._values = values
        self._looks: dict[str, _Look] = {}

    def prepare(self, run: Run) -> None:
        """Go on looking in a new run, before its nodes start."""
        nodes = list(self._looks)
        self._looks.clear()
        for node in nodes:
            if run.plan_of(node) is not None:
                self._open(run, node)

    def expect(self, node: str) -> None:
        """Look at a node from the start of the next run on, or from now on."""
        if node not in self._looks:
            self._looks[node] = _Look(self._values)
            run = self._find()
            if run is not None and run.plan_of(node) is not None:
                self._open(run, node)

    def questions(self) -> Mapping[str, Ask]:
        """Return the questions about messages at nodes."""
        return {
            "peek.read": ReadOnly(self.read),
            "peek.close": self.close,
            "peek.pin": ReadOnly(self.pin),
        }

    def read(self, node: str) -> dict[str, Any]:
        """Return the last messages in and out of a node; the first time begins to look.

        Raises:
            UnknownNodeError: The node does not run.
            FlowError: The flow does not run, and did not while somebody looked.
        """
        run = self._find()
        for other, known in tuple(self._looks.items()):
            if other != node and time.monotonic() - known.read_s > LEASE_S:
                self.close(other)
        look = self._looks.get(node)
        if look is None and run is not None:
            look = self._open(run, node)
        if look is None:
            raise FlowError("the flow is not running; expected a running one. Run it first.")
        look.read_s = time.monotonic()
        return {
            "in": list(look.kept["in"]),
            "out": list(look.kept["out"]),
            "seen": dict(look.seen),
        }

    def last_output(self, node: str) -> list[list[Message]] | None:
        """Return the last messages of each output of a node, or None if they were not all seen.

        Raises:
            MessageError: They are too large to pin.
        """
        look = self._looks.get(node)
        return None if look is None else look.last_output.by_port(look.sent_counts())

    async def pin(self, node: str, used_bytes: int = 0) -> dict[str, Any] | None:
        """Return the last output of a node as a pin, or None if it was not seen.

        Args:
            node: Its id. It is observed from now on.
            used_bytes: The size of the other pins of the flow.

        Raises:
            MessageError: The output cannot be pinned.
        """
        self.expect(node)
        outputs = self.last_output(node)
        if outputs is None:
            return None
        return await asyncio.to_thread(write_pin, outputs, used_bytes=used_bytes)

    def close(self, node: str) -> None:
        """End the look at a node; harmless when there is none."""
        look = self._looks.pop(node, None)
        if look is not None:
            look.end()

    def _open(self, run: Run, node: str) -> _Look:
        look = _Look(self._values)
        forget = run.tap(node, lambda msg: look.take("in", msg))
        name = f"onSend.{LABEL}-{node}"

        def sent(events: list[SendEvent]) -> None:
            taken: set[tuple[int, int]] = set()
            for event in events:
                key = (id(event.msg), event.source.port)
                if event.source.id == node and key not in taken:
                    taken.add(key)
                    look.take("out", event.msg, event.source.port)

        def sent_unwired(source: str, port: int, msg: Message) -> None:
            if source == node:
                look.take("out", msg, port)

        def sent_counts() -> tuple[int, ...]:
            counters = run.counters().get(node)
            return () if counters is None else counters.sent

        def end() -> None:
            forget()
            run.hooks.unwired_observers.remove(sent_unwired)
            if run.hooks.has(name):
                run.hooks.remove(name)

        plan = run.plan_of(node)
        if plan is not None and plan.wires:
            run.hooks.add(name, sent)
        run.hooks.unwired_observers.append(sent_unwired)
        look.end, look.sent_counts = end, sent_counts
        self._looks[node] = look
        return look


__all__ = ("KEPT", "LEASE_S", "SHORTEST_S", "Peeks")
