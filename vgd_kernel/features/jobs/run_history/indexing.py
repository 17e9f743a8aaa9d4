"""Converts what was recorded of a run to its stored form: a JSON index and encoded messages.

For a node that failed on a table, it also finds the rows that the error message quotes.

The index has ``format``, ``state``, ``started``, ``finished`` and ``nodes``. Each node has its
``state``, ``status``, counts, ``duration_s``, ``warnings``, ``errors``, a ``result`` for
comparisons, and *sides*: ``input``, ``outputs`` (by port) and ``failed``. A side has the ``count``
of its messages, the name of the ``value`` with those that were kept, and their ``messages``: one
item each, with ``number``, ``time``, ``sender``, ``port``, ``rows`` and ``omitted``.
"""

import hashlib
import re
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Self

from vgd_kernel.engine import NodeCounters, Run
from vgd_kernel.features.jobs.run_history.graph import Graph
from vgd_kernel.features.jobs.run_history.records import (
    MAX_TEXTS,
    SAMPLE_MESSAGES,
    SMALL_BYTES,
    Failure,
    NodeRecord,
    RunRecord,
    Sample,
)
from vgd_kernel.features.jobs.run_history.values import digest_of, encode, pack
from vgd_kernel.model.errors import BadRows
from vgd_kernel.services.inspection.snapshots import Snapshot
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.telemetry.events import StatusChanged, shown_status
from vgd_kernel.toolkit.values.deferred import Deferred
from vgd_kernel.toolkit.values.row_numbers import jumps_of, row_number
from vgd_kernel.toolkit.values.serialize import to_jsonable, to_line

Json = dict[str, Any]

FORMAT = 1

WHOLE_BYTES, WHOLE_TOTAL_BYTES = 1_000_000, 8_000_000
"""Messages up to the first size are stored whole until a run has used the second."""

UPSTREAM_BYTES = 20_000_000
"""For the whole outputs of the nodes before a failed one, which debugging pins."""

SAMPLE_TOTAL_BYTES = 20_000_000
"""When a run has stored this much of samples, only one message of each further side is kept."""

_MAX_TEXT = 4000
_HOLDING = frozenset({"delay", "trigger"})


@dataclass(frozen=True, slots=True)
class RunState:
    """A snapshot of the counters and statuses of a run's nodes; see the methods of `Run`.

    ``has_failed`` is the run's verdict. The path of a single message has none.
    """

    counters: Mapping[str, NodeCounters] = field(default_factory=dict)
    statuses: Mapping[str, StatusChanged] = field(default_factory=dict)
    times: Mapping[str, float] = field(default_factory=dict)
    at_work: Collection[str] = ()
    faults: Mapping[str, str] = field(default_factory=dict)
    has_failed: bool | None = None

    @classmethod
    def of(cls, run: Run, *, is_final: bool = False) -> Self:
        """Take a snapshot of a run; ``faults`` gets the verdict's failures other than errors."""
        failures = run.verdict(is_final=is_final).failures
        faults = {each.node: each.text for each in failures if each.kind != "error"}
        work = run.counters(), run.statuses(), run.handler_times(), run.at_work()
        return cls(*work, faults, has_failed=bool(failures))


def overall_state(nodes: Mapping[str, Json], *, has_failed: bool | None) -> str:
    """Return the ``state`` of an index; a node's error may have been handled by a caller."""
    states = {node["state"] for node in nodes.values()}
    if has_failed or (has_failed is None and "failed" in states):
        return "failed"
    return "interrupted" if "interrupted" in states else "succeeded"


class Indexer:
    """Indexes one record repeatedly while it grows, encoding each message only once."""

    def __init__(self, record: RunRecord, graph: Graph, save: Callable[[str, bytes], None]) -> None:
        """``save`` stores a value under a name."""
        self._record = record
        self._graph = graph
        self._save = save
        self._texts: dict[tuple[int, str], tuple[Sample, str, str]] = {}
        self._sides: dict[tuple[int, ...], str] = {}
        self._derived: dict[tuple[str, int], tuple[object, Any]] = {}
        self._offending: dict[int, Any] = {}
        self._whole_bytes = self._sample_bytes = 0
        self._room = 0.0

    def index(self, state: RunState, *, is_final: bool) -> Json:
        """Return the index. The final one of a failed run has all that a retry needs."""
        records = dict(self._record.nodes)
        for failure in (
            each for record in records.values() for each in record.failures[:MAX_TEXTS]
        ):
            self._once("rows", failure, self._bad_rows)
        ids = [
            id for id in {**state.counters, **records, **state.faults} if id in self._graph.nodes
        ]
        ids = [id for id in ids if id in state.faults or self._is_shown(id)]
        nodes = {id: self._facts(id, records.get(id, NodeRecord()), state) for id in ids}
        broken = [id for id, node in nodes.items() if node["state"] in ("failed", "interrupted")]
        if is_final and broken:
            self._add_whole_sides(nodes, records, broken)
        for id, node in nodes.items():
            record = records.get(id, NodeRecord())
            if "input" not in node:
                node["input"] = self._side(record.inputs, node["received"])
            if "failed" not in node:
                samples = _failed_samples(record)
                for failure in record.failures[:MAX_TEXTS]:  # one may have arrived meanwhile
                    self._once("rows", failure, self._bad_rows)
                node["failed"] = self._side(samples, record.failed if samples else 0)
            if "outputs" not in node:
                node["outputs"] = self._outputs(id, node, record, is_whole=False)
            failures = sorted(record.failures, key=lambda failure: failure.is_caught)
            node["errors"] += [self._error(failure) for failure in failures[:MAX_TEXTS]]
            node["result"] = self._result(node, record, with_digest=is_final)
            if (display := record.display) is not None:
                node["display"] = self._once("display", display, self._display)
        return {
            "format": FORMAT,
            "state": overall_state(nodes, has_failed=state.has_failed),
            "started": self._record.started_s,
            "finished": max((r.last_s for r in records.values()), default=time.time()),
            "nodes": nodes,
        }

    def _is_shown(self, id: str) -> bool:
        kind = self._graph.kind(id)
        is_config = kind is not None and kind.spec.config
        return id in self._record.nodes or not is_config

    def _facts(self, id: str, record: NodeRecord, state: RunState) -> Json:
        entry, counters = self._graph.nodes[id], state.counters.get(id)
        ports = range(len(entry.get("wires") or ()))
        sent = list(counters.sent) if counters else [record.sent.get(port, 0) for port in ports]
        received = counters.received if counters else record.received
        outcome = self._outcome(id, record, state, received, sent)
        if outcome == "interrupted":
            duration_s = time.time() - (record.first_s or self._record.started_s)
        else:
            duration_s = self._duration_s(id, record, state, received)
        status, fault = state.statuses.get(id), state.faults.get(id)
        shown = status and status.text and shown_status(status.text)
        is_cached = outcome == "succeeded" and self._graph.runs_notebook(id) and _is_cached(record)
        return {
            **({"is_cached": True} if is_cached else {}),
            "name": redact(self._graph.name(id)),
            "type": entry["type"],
            "state": "reused" if is_cached else outcome,
            "status": {"fill": status.fill, "shape": status.shape, "text": shown}
            if status and shown
            else None,
            "received": received,
            "handled": record.received,
            "sent": sent,
            "error_count": max(counters.errors if counters else 0, record.uncaught, bool(fault)),
            "uncaught": record.uncaught,
            "is_left_out": fault is not None and not record.failed,
            "started": record.first_s or None,
            "duration_s": round(duration_s, 6),
            "warnings": [_text(text) for text in record.warnings],
            "errors": [{"text": _text(fault), "time": self._record.started_s, "is_caught": False}]
            if fault and not record.failures
            else [],
        }

    def _outcome(
        self, id: str, record: NodeRecord, state: RunState, received: int, sent: list[int]
    ) -> str:
        """Return whether a node succeeded, failed, was interrupted or was not run."""
        is_holding = self._graph.nodes[id]["type"] in _HOLDING and received and not any(sent)
        # the task of a node that has sent its result cannot end while a later node blocks the loop
        is_done = self._graph.sends_once(id) and sum(sent) >= max(1, received)
        if record.uncaught or id in state.faults:
            return "failed"
        if (id in state.at_work and not is_done) or (is_holding and state.counters):
            return "interrupted"
        if _was_only_planned(record):
            return "not run"
        return "succeeded" if record.first_s and (received or any(sent)) else "not run"

    def _duration_s(self, id: str, record: NodeRecord, state: RunState, received: int) -> float:
        """Return the working time of a node that was not interrupted."""
        if id in state.times and received:
            return state.times[id] * received
        if received or not state.counters or not record.first_s:
            return record.last_s - record.first_s
        return record.last_s - self._record.started_s  # a source that works from the start

    def _add_whole_sides(
        self, nodes: Mapping[str, Json], records: Mapping[str, NodeRecord], broken: list[str]
    ) -> None:
        """Store complete messages for a retry, and then for debugging pins, while space lasts."""
        self._room = self._record.max_bytes
        for id in self._graph.downstream(broken):
            if id not in nodes or id not in records:
                continue
            node, record = nodes[id], records[id]
            samples = _failed_samples(record)
            if samples:
                node["failed"] = self._side(samples, record.failed, is_whole=True)
            if self._graph.combines(id) or (id in broken and not samples):
                node["input"] = self._side(record.inputs, node["received"], is_whole=True)
        self._room = min(self._room, UPSTREAM_BYTES)
        for id in self._graph.upstream(broken):
            if id in nodes and id in records:
                nodes[id]["outputs"] = self._outputs(id, nodes[id], records[id], is_whole=True)

    def _outputs(self, id: str, node: Json, record: NodeRecord, *, is_whole: bool) -> list[Json]:
        return [
            self._side(record.outputs.get(port, []), count, is_whole=is_whole, node=id)
            for port, count in enumerate(node["sent"])
        ]

    def _side(
        self, samples: Sequence[Sample], count: int, *, is_whole: bool = False, node: str = ""
    ) -> Json:
        limit = SAMPLE_MESSAGES if self._sample_bytes < SAMPLE_TOTAL_BYTES else 1
        has_all = is_whole and len(samples) >= count
        encoded = [
            self._encoded(sample, is_whole=is_whole)
            for sample in (list(samples) if has_all else samples[:limit])
        ]
        key = tuple(id(text) for _, text, _ in encoded)
        if encoded and key not in self._sides:
            self._sides[key] = self._store([text for _, text, _ in encoded])
        messages = [
            {
                "number": sample.number, "time": sample.time_s, "sender": sample.sender,
                "port": sample.port, "rows": sample.rows, "omitted": omitted,
            } | _lines(node or sample.sender, sample)
            for sample, _, omitted in encoded
        ]  # fmt: skip
        value = self._sides.get(key, "")
        return {"count": max(count, len(messages)), "value": value, "messages": messages}

    def _encoded(self, sample: Sample, *, is_whole: bool) -> tuple[Sample, str, str]:
        copy = sample.copy  # the run's thread may replace it
        msg, omitted = copy.msg, copy.omitted
        # a sample that was encoded before its node failed lacks the offending rows
        key = id(sample), "offending" if id(sample) in self._offending else "sample"
        size, known = copy.size_bytes, self._texts.get(key)
        if known is not None and not (is_whole and known[2]):
            return known
        if is_whole and not omitted and size <= self._room:
            self._room -= size
            limit = 3 * self._record.max_bytes  # JSON is longer than the data in memory
            self._texts[id(sample), "whole"] = sample, *encode(msg, limit)
            return self._texts[id(sample), "whole"]
        if known is not None:
            return known
        fits = size <= WHOLE_BYTES and self._whole_bytes + size <= WHOLE_TOTAL_BYTES
        if size > SMALL_BYTES and not omitted:
            if fits:
                self._whole_bytes += size
            else:
                copy = Snapshot(msg, SMALL_BYTES)
                msg, omitted = copy.msg, copy.omitted
        if omitted and id(sample) in self._offending:
            msg = {**msg, "payload": with_rows(msg.get("payload"), self._offending[id(sample)])}
        text, lost = encode(msg, 3 * WHOLE_BYTES)
        self._sample_bytes += len(text)
        self._texts[key] = sample, text, omitted or lost
        return self._texts[key]

    def _store(self, texts: list[str]) -> str:
        name, content = pack(texts)
        self._save(name, content)
        return name

    def _once(self, kind: str, subject: Any, derive: Callable[[Any], Any]) -> Any:
        if (kind, id(subject)) not in self._derived:
            self._derived[kind, id(subject)] = subject, derive(subject)
        return self._derived[kind, id(subject)][1]

    def _display(self, bundle: Json) -> str:
        text, omitted = encode({"payload": to_jsonable(bundle)}, WHOLE_BYTES)
        return "" if omitted else self._store([text])

    def _error(self, failure: Failure) -> Json:
        error = {"text": _text(failure.text), "time": failure.time_s}
        error |= {"is_caught": failure.is_caught, "has_message": failure.sample is not None}
        rows = self._once("rows", failure, self._bad_rows)
        return error | ({"bad_rows": rows} if rows else {})

    def _bad_rows(self, failure: Failure) -> Json | None:
        payload = failure.sample.copy.msg.get("payload") if failure.sample else None
        payload, failure.table = payload if failure.table is None else failure.table, None
        rows = failure.bad_rows or quoted_rows(failure.text, payload)
        if rows is None:
            return None
        table, sample = rows.table, failure.sample
        if sample is not None:
            self._offending[id(sample)] = table
        jumps = jumps_of(sample.sender, sample.copy.msg) if sample else ()
        return {
            "count": rows.count,
            "column": redact(rows.column),
            "columns": [redact(str(name)) for name in table.columns],
            "numbers": [row_number(int(label), jumps) for label in table.index],
            "cells": [
                [_text(str(cell), 200) if is_set else "" for cell, is_set in zip(*row, strict=True)]
                for row in zip(table.to_numpy(object), table.notna().to_numpy(), strict=True)
            ],
        }

    def _result(self, node: Json, record: NodeRecord, *, with_digest: bool) -> Json:
        """Describe what a node sent, or what it received if it has no outputs."""
        if node["sent"]:
            samples = [sample for port in sorted(record.outputs) for sample in record.outputs[port]]
        else:
            samples = list(record.inputs)
        if not samples:
            return {}
        has_all = len(samples) == (sum(node["sent"]) if node["sent"] else node["received"])
        payload = samples[-1].copy.msg.get("payload")
        payload = payload.glimpse() if isinstance(payload, Deferred) else payload
        result: Json = {}
        if has_all and all(sample.rows is not None for sample in samples):
            result["rows"] = sum(sample.rows or 0 for sample in samples)
        if type(payload).__name__ == "DataFrame" and hasattr(payload, "dtypes"):
            columns = zip(payload.columns, payload.dtypes, strict=True)  # type: ignore[union-attr]
            result["columns"] = {redact(str(name)): str(dtype) for name, dtype in columns}
        elif isinstance(payload, list) and payload and isinstance(payload[0], dict):
            result["columns"] = {redact(str(k)): type(v).__name__ for k, v in payload[0].items()}
        elif has_all and samples[-1].copy.size_bytes < 2000 and not samples[-1].copy.omitted:
            result["value"] = _text(_line(payload), 120)
        if with_digest and has_all and not any(sample.copy.omitted for sample in samples):
            digests = [digest_of(sample.copy.msg.get("payload")) for sample in samples]
            if all(digests):
                result["digest"] = hashlib.sha256("".join(digests).encode()).hexdigest()[:16]
        return result


def _line(payload: Any) -> str:
    try:
        return "" if isinstance(payload, (bytes, bytearray)) else to_line(payload)
    except Exception:  # noqa: BLE001 - a payload may be anything
        return ""


def _is_cached(record: NodeRecord) -> bool:
    """Return whether all that a notebook node sent came from earlier runs."""
    runs = [sample.copy.msg.get("run") for sample in record.outputs.get(0, ())]
    return bool(runs) and all(isinstance(run, dict) and run.get("cached") for run in runs)


def _was_only_planned(record: NodeRecord) -> bool:
    """Return whether a node sent only steps of deferred queries that never finished."""
    sent = [each.copy.msg.get("payload") for side in record.outputs.values() for each in side]
    return bool(sent) and all(isinstance(each, Deferred) and not each.has_run for each in sent)


def _failed_samples(record: NodeRecord) -> list[Sample]:
    """Return the messages of uncaught errors."""
    failures = [f for f in record.failures if f.sample is not None and not f.is_caught]
    return [failure.sample for failure in failures if failure.sample is not None]


def _text(text: str, limit: int = _MAX_TEXT) -> str:
    text = redact(text)
    return text if len(text) <= limit else text[:limit] + "…"


MAX_ROWS = 20

_MAX_JUMPS = 1000
_QUOTED = re.compile(r"""(?<!\w)(?:'([^'\n]{1,200})'|"([^"\n]{1,200})")""")


def _lines(sender: str, sample: Sample) -> Json:
    """Return the lines of a sample's table, unless they would bloat the index."""
    jumps = jumps_of(sender, sample.copy.msg)
    return {"jumps": [list(jump) for jump in jumps]} if 0 < len(jumps) <= _MAX_JUMPS else {}


def quoted_rows(text: str, payload: Any) -> BadRows | None:
    """Return the rows with a cell that an error message quotes, for errors that carry no rows.

    Python, pandas and databases all quote the value that they refuse, as in "could not convert
    string to float: 'n/a'".
    """
    values = [single or double for single, double in _QUOTED.findall(text)][:5]
    is_rows = isinstance(payload, list) and payload and all(type(row) is dict for row in payload)
    if not values or not (is_rows or type(payload).__name__ == "DataFrame"):
        return None
    try:
        import pandas
    except ImportError:
        return None
    table = pandas.DataFrame(payload) if is_rows else payload
    if not isinstance(table, pandas.DataFrame):
        return None
    if table.index.dtype.kind not in "iu":
        table = table.reset_index(drop=True)
    for value in (value for value in values if value not in table.columns):
        for position, dtype in enumerate(table.dtypes):
            if dtype.kind in "OU":
                try:
                    rows = table[table.iloc[:, position].isin([value]).to_numpy()]
                except TypeError, ValueError:
                    continue
                if len(rows):
                    return BadRows(rows.head(MAX_ROWS), str(table.columns[position]), len(rows))
    return None


def with_rows(sample: Any, rows: Any) -> Any:
    """Return a table sample, followed by those of the given rows that it does not contain."""
    import pandas

    if isinstance(sample, list):
        return sample + rows[rows.index >= len(sample)].to_dict("records")
    if not isinstance(sample, pandas.DataFrame) or not sample.columns.is_unique:
        return sample
    missing = rows[~rows.index.isin(sample.index)]
    return pandas.concat([sample, missing.reindex(columns=sample.columns)])
