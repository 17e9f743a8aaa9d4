"""Traces failed and sampled messages on a worker, and serves the ``history.*`` queries.

A message may fail at any node, so all messages are copied while that is cheap. A flow that is
busier than `BUDGET` allows runs without taps, and only the message at the failed node is recorded.
"""

import asyncio
import base64
import time
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.features.jobs.run_history.records import RecordCollector, RunRecord
from vgd_kernel.model.document.history_limits import history_limits
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.services.inspection import Inspection

Json = dict[str, Any]

BUDGET = 2000
"""Maximum message copies between two polls by the server; they take about 40 ms."""

PAUSE_S = 30.0
"""Time for which a flow that has spent its budget runs without taps."""

MESSAGE_BYTES = 1_000_000
"""Limit on the complete data in the record of one message."""

MAX_RECORDS, MAX_HELD_BYTES, MAX_ANSWER_BYTES = 300, 16_000_000, 4_000_000

FIRST_SAMPLES, SAMPLE_EVERY_S = 10, 60.0
"""The first messages of a revision are all kept, and then one in each interval."""


@dataclass(slots=True)
class _Trace:
    """The record of a message and of those derived from it."""

    id: str
    revision: int
    record: RunRecord
    is_complete: bool
    taken_s: float = 0.0

    @property
    def last_s(self) -> float:
        return max((node.last_s for node in self.record.nodes.values()), default=0.0)

    @property
    def has_failed(self) -> bool:
        return any(node.uncaught for node in self.record.nodes.values())


class MessageTraces:
    """The recent messages of one run. Use it on the run's event loop."""

    def __init__(self, run: Run, inspection: Inspection) -> None:
        """Begin to record, unless the flow has switched its history off."""
        self._run, self._inspection = run, inspection
        self._traces: dict[str, _Trace] = {}
        self._by_msgid: dict[str, _Trace] = {}
        self._discarded = RunRecord(0)
        self._collector: RecordCollector | None = None
        self._paused_until_s = self._next_sample_s = 0.0
        self._samples = 0
        self._is_full = False
        self._configure(run.document)
        run.on_deployed.append(self._configure)

    def _configure(self, document: FlowDocument) -> None:
        self._samples, self._paused_until_s = 0, 0.0
        if not history_limits(document).enabled:
            if self._collector is not None:
                self._collector.stop()
            self._collector = None
            self._traces.clear()
            self._by_msgid.clear()
            return
        self._collector = self._collector or RecordCollector(
            self._run, self._record_for, budget=BUDGET, max_bytes=MESSAGE_BYTES, always=0
        )
        self._collector.stop()  # nodes may have been replaced
        self._collector.start()

    def _record_for(self, msgid: str) -> RunRecord:
        assert self._collector is not None, "only a collector asks"
        is_tapped = self._collector.budget > 0
        trace = self._by_msgid.get(msgid)
        if trace is None and msgid:
            ancestors = (self._by_msgid.get(each.msgid) for each in self._run.lineage(msgid))
            trace = next(filter(None, ancestors), None)
            if trace is None and self._make_room():
                revision, record = self._inspection.revision(), RunRecord(MESSAGE_BYTES)
                trace = self._traces[msgid] = _Trace(msgid, revision, record, is_tapped)
            if trace is not None:
                self._by_msgid[msgid] = trace
                if len(self._by_msgid) > 2 * BUDGET:
                    del self._by_msgid[next(iter(self._by_msgid))]
        if trace is None:
            return self._discarded
        trace.is_complete &= is_tapped
        return trace.record

    def _make_room(self) -> bool:
        """Forget old traces beyond the limits; failed ones wait for the server."""
        if self._is_full:
            return False
        if len(self._traces) < MAX_RECORDS:
            return True
        traces = list(self._traces.values())
        if self._samples < FIRST_SAMPLES:  # the first ones may still become samples
            traces = traces[FIRST_SAMPLES:]
        spare = [trace for trace in traces if trace.taken_s or not trace.has_failed]
        for trace in spare[: MAX_RECORDS // 3]:
            self._forget(trace)
        self._is_full = not spare
        return not self._is_full

    def _forget(self, trace: _Trace) -> None:
        del self._traces[trace.id]
        self._by_msgid.pop(trace.id, None)
        trace.record = self._discarded  # for the ids that still lead to it

    async def take(self) -> list[Json]:
        """Return the new failed messages and samples, and renew the budget."""
        collector, now_s = self._collector, time.time()
        if collector is None:
            return []
        at_work, chosen, size = self._run.at_work(), [], 0
        for trace in self._traces.values():
            if trace.taken_s >= trace.last_s or size > MAX_ANSWER_BYTES:
                continue
            if trace.has_failed or trace.taken_s or self._is_sample(trace, at_work, now_s):
                chosen.append(trace)
                trace.taken_s, size = now_s, size + trace.record.held_bytes
        answer = await self._describe(chosen)
        held = sum(trace.record.held_bytes for trace in self._traces.values())
        for trace in tuple(self._traces.values()):
            is_waiting = trace.has_failed and not trace.taken_s
            if held > MAX_HELD_BYTES and not is_waiting:
                held -= trace.record.held_bytes
                self._forget(trace)
        self._discarded.nodes.clear()
        self._is_full = False
        self._renew(collector, now_s)
        return answer

    def _is_sample(self, trace: _Trace, at_work: set[str], now_s: float) -> bool:
        if not trace.is_complete or (
            self._samples >= FIRST_SAMPLES and now_s < self._next_sample_s
        ):
            return False
        nodes = trace.record.nodes
        if self._samples >= FIRST_SAMPLES and trace.record.started_s < now_s - SAMPLE_EVERY_S:
            return False
        for id, node in nodes.items():
            plan = self._run.plan_of(id)
            may_hold = id in at_work or (plan is not None and plan.type in ("delay", "trigger"))
            if may_hold and node.received and not node.sent and now_s - node.last_s < PAUSE_S:
                return False
        is_settled = not self._run.queued or now_s - trace.last_s > 1
        if not is_settled or not any(node.inputs for node in nodes.values()):
            return False
        self._samples, self._next_sample_s = self._samples + 1, now_s + SAMPLE_EVERY_S
        return True

    def _renew(self, collector: RecordCollector, now_s: float) -> None:
        if collector is not self._collector or self._run.is_changing:
            return
        if collector.budget > 0:
            collector.budget = BUDGET
        elif not self._paused_until_s:
            self._paused_until_s = now_s + PAUSE_S
        elif now_s >= self._paused_until_s and self._run.queued < BUDGET:
            self._paused_until_s, collector.budget = 0.0, BUDGET
            collector.start()

    async def find(self, ids: Sequence[str]) -> list[Json]:
        """Return this replica's part of messages that another one has reported."""
        traces = {id: self._by_msgid[id] for id in ids if id in self._by_msgid}
        traces = {id: trace for id, trace in traces.items() if trace.id in self._traces}
        parts = await self._describe(list(traces.values()))
        return [{**part, "id": id} for id, part in zip(traces, parts, strict=True)]

    async def _describe(self, traces: list[_Trace]) -> list[Json]:
        if not traces:
            return []
        pairs = [(trace, trace.record) for trace in traces]
        return await asyncio.to_thread(self._encode, pairs)

    def _encode(self, pairs: list[tuple[_Trace, RunRecord]]) -> list[Json]:
        # a worker without traffic does not load these
        from vgd_kernel.features.jobs.run_history.graph import Graph
        from vgd_kernel.features.jobs.run_history.indexing import Indexer, RunState

        graph, parts = Graph(self._run.document, self._run.registry), []
        for trace, record in pairs:
            values: dict[str, bytes] = {}
            index = Indexer(record, graph, values.__setitem__).index(RunState(), is_final=True)
            texts = {name: base64.b64encode(content).decode() for name, content in values.items()}
            index |= {"revision": trace.revision, "is_complete": trace.is_complete}
            parts.append({"id": trace.id, "index": index, "values": texts})
        return parts


def attach(inspection: Inspection) -> None:
    """Register ``history.take`` and ``history.find``, which the server sends to each replica."""
    traces: MessageTraces | None = None

    def prepare(run: Run) -> None:
        nonlocal traces
        traces = MessageTraces(run, inspection) if run.custody.is_available else None

    async def take() -> list[Json]:
        return [] if traces is None else await traces.take()

    async def find(ids: Sequence[str]) -> list[Json]:
        return [] if traces is None else await traces.find(ids)

    inspection.on_prepare(prepare)
    inspection.questions.add({"history.take": take, "history.find": find})
