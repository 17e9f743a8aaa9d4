"""Stores the items of a job's loops with the run's history, in one file for each loop.

A line is added as each item ends, so a run that is killed keeps them too. It has the facts and,
after a tab, the results. A run also lists the items that it has taken from an earlier one.
"""

import hashlib
import json
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.run_history.graph import Graph, storable
from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import Registry
from vgd_kernel.services import lossless
from vgd_kernel.services.run_record import HISTORY, read_record
from vgd_kernel.toolkit.runtime.datasets import append_lines
from vgd_kernel.toolkit.runtime.items import Chosen, ItemRecord, KeptItem, KeptItems
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.values.serialize import to_jsonable

ITEMS = "items"
"""The folder of those files, in the history of a run."""


class JobItems(KeptItems):
    """The items of the run in a folder."""

    def __init__(self, folder: Path, *, is_continued: bool, chosen: Chosen) -> None:
        super().__init__(is_continued, chosen)
        self._folder = folder
        self._continued: set[str] = set()

    def continues(self, loop: str) -> bool:
        return loop in self._continued

    def _begin(self, loop: str, *, reuses: bool) -> dict[str, KeptItem]:
        """Read the latest run of the same work, or else of the same flow."""
        own, record, runs = _file(self._folder, loop), read_record(self._folder), []
        own.parent.mkdir(parents=True, exist_ok=True)
        origins = set(record.get("origins", ()) if self.is_continued else ())
        if not (origins or reuses):
            return {}
        for file in self._folder.parent.glob(f"*/{HISTORY}/{ITEMS}/{own.name}"):
            other = read_record(file.parents[2])
            is_same_work = not origins.isdisjoint(other.get("origins", ()))
            if is_same_work or (reuses and other.get("target") == record.get("target")):
                runs.append((is_same_work, other.get("started", 0), file))
        if not runs:
            return {}
        is_same_work, _, file = max(runs)
        if is_same_work:
            self._continued.add(loop)
        return {item.identity: item for item in _read(file)}

    def keep(self, loop: str, items: Sequence[KeptItem]) -> None:
        if items:
            append_lines(_file(self._folder, loop), b"".join(_line(loop, x) for x in items))


def stored_items(folder: Path) -> dict[str, list[dict[str, Any]]]:
    """Return the fields of each `ItemRecord` of a run and its ``number``, by loop."""
    loops: dict[str, dict[int, dict[str, Any]]] = {}
    for file in sorted((folder / HISTORY / ITEMS).glob("*.jsonl")):
        for facts, _ in _lines(file):
            item = {"number": facts["number"], **facts["record"]}
            loops.setdefault(facts["loop"], {})[facts["number"]] = item
    return {loop: [rows[number] for number in sorted(rows)] for loop, rows in loops.items()}


def step_digest(
    entries: Sequence[Entry], ids: Iterable[str], registry: Registry, folder: Path
) -> str:
    """Implements `StepDigests`."""
    graph, parts = Graph(storable(entries, registry), registry), []
    for id in sorted(graph.nodes.keys() & ids):
        parts += [graph.behavior(id), graph.incoming[id], graph.module_digests(id, folder)]
        if graph.runs_notebook(id):  # it gets any variable that it declares
            parts += [graph.file_stamps(id, folder), [each.get("env") for each in entries]]
    return hashlib.sha256(json.dumps(parts, sort_keys=True).encode()).hexdigest()


def _file(folder: Path, loop: str) -> Path:
    return folder / HISTORY / ITEMS / f"{hashlib.sha256(loop.encode()).hexdigest()[:16]}.jsonl"


def _line(loop: str, item: KeptItem) -> bytes:
    try:
        results = json.dumps(lossless.write(item.results))
    except MessageError, ValueError, RecursionError:  # it has a secret, or no exact form
        results = "null"
    values = to_jsonable(dict(item.record.values))
    record = replace(item.record, label=redact(item.record.label), values=values, data=None)
    facts = asdict(replace(item, record=record, results=None))
    facts["loop"] = loop
    del facts["record"]["data"]  # only a canvas has it
    # The line break comes first, because a killed process may have left half a line.
    return f"\n{json.dumps(facts)}\t{results}".encode()


def _lines(file: Path) -> Iterator[tuple[dict[str, Any], bytes]]:
    with file.open("rb") as stream:
        for line in stream:
            facts, _, results = line.partition(b"\t")
            with suppress(ValueError):  # it is blank, or was cut off
                yield json.loads(facts), results


def _read(file: Path) -> Iterator[KeptItem]:
    for facts, text in _lines(file):
        del facts["loop"]
        with suppress(ValueError):
            results = lossless.read(json.loads(text))
            facts.update(record=ItemRecord(**facts["record"]), results=results)
            yield KeptItem(**facts)
