"""Writes the history of a flow to the folder of a job's run, while the flow runs.

Each flow that the run starts gets a folder ``.history/NUMBER``. A thread rewrites its index about
once a second, so a process that is killed leaves a history too.
"""

import asyncio
import atexit
import contextlib
import itertools
import json
import logging
import shutil
import threading
import time
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from vgd_kernel.engine import NodeCounters, Run, RunOptions
from vgd_kernel.features.jobs.run_history.graph import Graph, storable
from vgd_kernel.features.jobs.run_history.indexing import Indexer, RunState, overall_state
from vgd_kernel.features.jobs.run_history.records import RecordCollector, RunRecord
from vgd_kernel.features.jobs.run_history.stored import (
    INDEX,
    REACHED,
    VALUE_SUFFIX,
    StoredRun,
    value_names,
)
from vgd_kernel.features.jobs.run_history.values import HistoryError, encode, pack
from vgd_kernel.model.document.history_limits import HistoryLimits, history_limits
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.registry import Registry
from vgd_kernel.services.run_record import HISTORY
from vgd_kernel.system.files import write_atomic
from vgd_kernel.toolkit.llm.questions import DURABLE_PREFIX

logger = logging.getLogger(__name__)

BUDGET = 200_000
"""The messages that are copied before they are handled, which takes about two seconds."""

MAX_FLOWS = 100
"""The flows of one notebook run that keep their history. Beyond that, the oldest one that
succeeded makes room, or else the oldest."""

WRITE_EVERY_S = 1.0


class HistoryWriter:
    """Records the runs of one `Run`: one for each document that it is given.

    Attributes:
        retried: The run that this one continues; the nodes that do not run again are taken from it.
        facts: Further keys of the index.
        must_run: The run has failed if it ends without any node having run.
    """

    def __init__(self, run_folder: Path, document: FlowDocument, registry: Registry) -> None:
        """Take the folder of the job's run, and the flow as its author wrote it."""
        self.run_folder = run_folder
        self._document, self._registry = document, registry
        self._current: _Entry | None = None
        self._ended: list[_Entry] = []
        self.retried: StoredRun | None = None
        self.facts: dict[str, Any] = {}
        self.must_run = False

    def added_to(self, options: RunOptions) -> RunOptions:
        """Return options with which a run is recorded, and stops when its history is on disk."""

        def prepare(run: Run) -> None:
            if options.prepare is not None:
                options.prepare(run)
            self._attach(run)

        async def on_stopped() -> None:
            atexit.unregister(self._end_at_exit)
            await asyncio.to_thread(self._join)
            if options.on_stopped is not None:
                await options.on_stopped()

        return replace(options, prepare=prepare, on_stopped=on_stopped)

    def _attach(self, run: Run) -> None:
        def begin(document: FlowDocument) -> None:
            self._end(untap=True)
            limits = history_limits(document)
            if limits.enabled:
                try:
                    self._current = _Entry(self, run, document, self._registry, limits)
                except OSError as error:
                    logger.warning("The run history cannot be stored: %s", error)

        begin(self._document)
        run.on_deployed.append(begin)
        run.on_halt.append(self._end)
        atexit.register(self._end_at_exit)

    def _end(self, *, untap: bool = False) -> None:
        entry, self._current = self._current, None
        if entry is not None:
            entry.end(untap=untap)
            self._ended.append(entry)

    def _end_at_exit(self) -> None:
        self._end()
        self._join()

    def _join(self) -> None:
        ended, self._ended = self._ended, []
        for entry in ended:
            entry.thread.join()
        if ended:
            ended[-1].follow_verdict()


class _Entry:
    """The history of one document."""

    def __init__(
        self,
        writer: HistoryWriter,
        run: Run,
        document: FlowDocument,
        registry: Registry,
        limits: HistoryLimits,
    ) -> None:
        self._writer, self._run = writer, run
        self._folder = new_history_folder(writer.run_folder / HISTORY)
        self._before = run.counters()
        flow = storable(document, registry)
        self._graph = graph = Graph(flow, registry)
        self._directory = run.options.folder.directory if run.options.folder else Path.cwd()
        self._files = {id: graph.file_stamps(id, self._directory) for id in graph.nodes}
        self._modules = {id: graph.module_digests(id, self._directory) for id in graph.nodes}
        self._notebooks = set(filter(graph.runs_notebook, graph.nodes))
        self._facts = {
            "name": run.options.name or "flow",
            "revision": document.revision(),
            "keep_runs": limits.runs,
            "flow": flow,
        }
        self._max_bytes = limits.max_mb * 1e6
        self._record = record = RunRecord(self._max_bytes)
        self._indexer = Indexer(record, graph, self._save)
        self._final: RunState | None = None
        self._contexts: Mapping[str, Any] = {}
        self._states: Mapping[str, Any] = {}
        self._written: object = None
        self._write(RunState(self._before), is_final=False)
        self._collector = RecordCollector(
            run, lambda msgid: record, budget=BUDGET, max_bytes=self._max_bytes
        )
        self._collector.on_input = self._note_input
        self._collector.start()
        self._wake = threading.Event()
        self.thread = threading.Thread(target=self._work, name="vgd-history", daemon=True)
        self.thread.start()

    def _note_input(self, id: str, number: int) -> None:
        # earlier steps of this run may have written its input files
        if number <= 1 or id in self._notebooks:
            self._files[id] = self._graph.file_stamps(id, self._directory)
        if number > 1:
            return
        with (
            contextlib.suppress(OSError),
            (self._folder / REACHED).open("a", encoding="utf-8", newline="\n") as file,
        ):
            file.write(id + "\n")

    def end(self, *, untap: bool) -> None:
        """Have the final index written. This may be called from a signal handler."""
        try:
            self._final = self._state(is_final=self._writer.must_run)
            stores = self._run.contexts.stores.items()
            self._contexts = {
                name: {scope: dict(values) for scope, values in store.values.items() if values}
                for name, store in stores
                if store.backend is None
            }
            self._states = {
                id: {
                    key: value
                    for key, value in state.items()
                    if not str(key).startswith(DURABLE_PREFIX)
                }
                for id, state in self._run.contexts.states.items()
            }
            if untap:
                self._collector.stop()
        except Exception:
            logger.exception("The run history is incomplete.")
        self._wake.set()

    def follow_verdict(self) -> None:
        """Update the final index, since closing nodes may fail and code may read errors later."""
        run, folder, is_final = self._run, self._folder, self._writer.must_run

        def update() -> None:
            has_failed = bool(run.verdict(is_final=is_final).failures)
            with contextlib.suppress(HistoryError, OSError):  # it has made room for other flows
                index = StoredRun.open(folder).index
                state = overall_state(index["nodes"], has_failed=has_failed)
                if index.get("is_final") and state != index["state"]:
                    content = json.dumps(index | {"state": state}).encode()
                    write_atomic(folder / INDEX, content, sync=False)

        run.unhandled.on_acknowledged = update
        update()

    def _state(self, *, is_final: bool = False) -> RunState:
        state = RunState.of(self._run, is_final=is_final)
        counters = {id: _since(now, self._before.get(id)) for id, now in state.counters.items()}
        return replace(state, counters=counters)

    def _work(self) -> None:
        try:
            pause_s = 0.2
            while not self._wake.wait(pause_s):
                began_s = time.monotonic()
                with contextlib.suppress(RuntimeError, KeyError):  # the run changed meanwhile
                    state = self._state()
                    mark = state.counters, state.at_work, state.faults, state.has_failed
                    if mark != self._written:
                        self._write(state, is_final=False)
                        self._written = mark
                pause_s = max(WRITE_EVERY_S, 10 * (time.monotonic() - began_s))
            if self._final is not None:
                if self._final.at_work:  # the process may be killed before large values are stored
                    self._write(self._final, is_final=False)
                self._write(self._final, is_final=True)
        except OSError as error:
            logger.warning("The run history cannot be stored: %s", error)
        except Exception:
            logger.exception("The run history cannot be stored.")

    def _save(self, name: str, content: bytes) -> None:
        if not (file := self._folder / (name + VALUE_SUFFIX)).exists():
            write_atomic(file, content, sync=False)

    def _store(self, value: Any, max_bytes: float) -> dict[str, str]:
        text, omitted = encode({"payload": value}, max_bytes)
        name, content = pack([text])
        self._save(name, content)
        return {"value": name, "omitted": omitted}

    def _write(self, state: RunState, *, is_final: bool) -> None:
        index = self._indexer.index(state, is_final=is_final)
        nodes = index["nodes"]
        for id, node in nodes.items():
            node["files"] = self._files.get(id, {})
            if modules := self._modules.get(id):
                node["modules"] = modules
            if is_final and (written := self._graph.written_stamps(id, self._directory)):
                node["written"] = written
            if id in self._notebooks:
                node["flow_run"] = self._run.id
        if (retried := self._writer.retried) is not None:
            self._inherit(nodes, retried)
        if is_final and index["state"] != "succeeded":
            if any(self._contexts.values()):
                index["contexts"] = self._store(self._contexts, self._max_bytes)
            broken = [id for id in nodes if nodes[id]["state"] in ("failed", "interrupted")]
            ids = [id for id in self._graph.downstream(broken) if self._states.get(id)]
            index["states"] = {
                id: self._store(self._states[id], self._max_bytes / len(ids)) for id in ids
            }
        index |= {**self._facts, **self._writer.facts, "is_final": is_final}
        write_atomic(self._folder / INDEX, json.dumps(index).encode(), sync=False)
        if is_final:
            used = {name for node in nodes.values() for name in value_names(node)}
            used.add(index.get("contexts", {}).get("value", ""))
            used.update(each["value"] for each in index.get("states", {}).values())
            for file in self._folder.glob("*" + VALUE_SUFFIX):
                if file.name.removesuffix(VALUE_SUFFIX) not in used:
                    file.unlink()
            (self._folder / REACHED).unlink(missing_ok=True)

    def _inherit(self, nodes: dict[str, Any], retried: StoredRun) -> None:
        for id, old in retried.nodes.items():
            has_finished = old["state"] in ("succeeded", "reused")
            if has_finished and id in nodes and nodes[id]["state"] == "not run":
                for name in value_names(old):
                    if not (self._folder / (name + VALUE_SUFFIX)).exists():
                        self._save(name, retried.content(name))
                written = {"written": nodes[id]["written"]} if "written" in nodes[id] else {}
                nodes[id] = {**old, **written, "state": "reused"}


def _since(now: NodeCounters, before: NodeCounters | None) -> NodeCounters:
    if before is None:
        return now
    earlier = itertools.chain(before.sent, itertools.repeat(0))
    sent = tuple(count - old for count, old in zip(now.sent, earlier, strict=False))
    return NodeCounters(now.received - before.received, sent, now.errors - before.errors)


def new_history_folder(root: Path) -> Path:
    root.mkdir(exist_ok=True)
    numbers = sorted(int(path.name) for path in root.iterdir() if path.name.isdecimal())
    if len(numbers) >= MAX_FLOWS:
        older = [root / str(number) for number in numbers[:-1]]
        shutil.rmtree(next(filter(_has_succeeded, older), older[0]), ignore_errors=True)
    for number in itertools.count(max(numbers, default=0) + 1):
        with contextlib.suppress(FileExistsError):
            (root / str(number)).mkdir()
            return root / str(number)
    raise AssertionError("numbers do not end")


def _has_succeeded(folder: Path) -> bool:
    try:
        index = StoredRun.open(folder).index
    except HistoryError:
        return False
    return bool(index["state"] == "succeeded" and index.get("is_final"))
