"""Stores the pandas steps of a notebook's run like the history of a flow, but without messages.

The index has ``is_pandas``. Each node also has its ``findings``, which are None if the step was not
checked. Code is only in the ``flow``, because those who may only view a job cannot read it.
"""

import hashlib
import json
import time
from collections import Counter
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.run_history.indexing import FORMAT
from vgd_kernel.features.jobs.run_history.stored import INDEX, StoredRun
from vgd_kernel.features.jobs.run_history.writer import new_history_folder
from vgd_kernel.features.tables.watching.entries import entries_of, place_text
from vgd_kernel.services.run_record import HISTORY
from vgd_kernel.system.files import write_atomic

Json = dict[str, Any]

NAME = "pandas"
"""Selects this history among those of a run, as a flow's name does."""

KEEP_RUNS = 100_000
"""The most runs that a job can keep. These histories are small, so they last as long as the run."""

_NOTE = "The history keeps the steps, row counts and findings of this run, but no cells."
_NO_MESSAGES: Json = {"count": 0, "value": "", "messages": []}


class PandasHistory:
    """The stored pandas steps of one attempt of a run."""

    def __init__(self, run_folder: Path) -> None:
        self._folder = new_history_folder(run_folder / HISTORY)
        self._started = time.time()

    def write(self, summary: Mapping[str, Any], state: str) -> None:
        """Replace the history with a `summary_of` the recording, whose cells are numbers."""
        steps = _with_lasting_ids(summary["steps"])
        ids = " ".join(step["id"] for step in steps)
        columns = {step["id"]: step["columns"] for step in steps}
        index = {
            "format": FORMAT,
            "is_pandas": True,
            "is_final": state != "interrupted",
            "name": NAME,
            "revision": _digest(ids),
            "keep_runs": KEEP_RUNS,
            "state": state,
            "started": self._started,
            "finished": time.time(),
            "note": _NOTE,
            "flow": _flow(steps, summary["fault"]),
            "nodes": {step["id"]: _node(step, _action(step, columns)) for step in steps},
        }
        write_atomic(self._folder / INDEX, json.dumps(index).encode(), sync=False)


def flow_without_code(stored: StoredRun) -> list[Json]:
    """Return the entries of stored pandas steps with the name of each operation as its code."""
    entries = []
    for entry in stored.index["flow"]:
        node = stored.nodes.get(entry["id"])
        entries.append(entry | dict.fromkeys(("name", "code"), node["type"]) if node else entry)
    return entries


def _with_lasting_ids(steps: Sequence[Json]) -> list[Json]:
    """Identify steps by their code, so that runs can be compared after it has moved."""
    occurrences = Counter[str]()
    ids = {}
    for step in steps:
        code = " ".join([step["variable"] or "", *step["code"].split()])
        occurrences[code] += 1
        ids[step["id"]] = _digest(f"{occurrences[code]} {code}")
    return [
        {
            **step,
            "id": ids[step["id"]],
            "node": ids.get(step["node"]),
            "inputs": [ids[id] for id in step["inputs"] if id in ids],
        }
        for step in steps
    ]


def _flow(steps: Sequence[Json], fault: str) -> list[Json]:
    """Return the entries of the canvas. No notebook is beside it, so they name their cells."""
    places = {step["id"]: {"place": _place(step)} for step in steps}
    entries = entries_of({"steps": steps, "fault": fault})
    return [{**entry, **places.get(entry["id"], {})} for entry in entries]


def _place(step: Json) -> str:
    return place_text(step, f"cell {step['cell']}")


def _digest(text: str) -> str:
    return hashlib.sha256(text.encode(errors="replace")).hexdigest()[:16]


def _action(step: Json, columns: Mapping[str, Sequence[str]]) -> str:
    """Return what a step does: its function's name, or words for syntax that has none."""
    if step["operation"] == "[]":
        return {"chosen": "select rows", "same": "select columns"}.get(step["relation"], "select")
    if step["operation"] != "assignment":
        return str(step["operation"])
    before = columns[step["inputs"][0]] if step["inputs"] else step["columns"]
    added = [name for name in step["columns"] if name not in before]
    if not added:
        return "change in place"
    return f"set {added[0]}" if len(added) == 1 else f"set {len(added)} columns"


def _node(step: Json, action: str) -> Json:
    findings = step["findings"] if step["is_checked"] else None
    status = "not checked" if findings is None else " ".join(each["text"] for each in findings)
    name = " → ".join(filter(None, (action, step["variable"])))
    return {
        "name": f"{name} ({_place(step)})",
        "type": step["operation"],
        "state": "succeeded",
        "status": {"fill": "grey", "shape": "dot", "text": status} if status else None,
        "received": len(step["inputs"]),
        "sent": [1],
        "error_count": 0,
        "started": None,
        "duration_s": 0,
        "warnings": [],
        "errors": [],
        "result": {"rows": step["rows"], "columns": dict.fromkeys(step["columns"], "")},
        "findings": findings,
        "input": _NO_MESSAGES,
        "failed": _NO_MESSAGES,
        "outputs": [],
    }
