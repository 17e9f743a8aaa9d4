"""Finds the files that a flow was scheduled from under its former names, and moves their jobs.

A flow finds its jobs through the file that is named after it; see `generated_files`. The file's
receipt also has the flow's *origin*: the cell that created it, and the other flows of the notebook.
A flow counts as renamed if the notebook no longer creates the former name, and the new name has
appeared since. In the same cell that is enough. Otherwise, most nodes must be unchanged, which also
covers receipts without an origin.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.jobs.names import is_untitled
from vgd_kernel.features.jobs.notebook.generated_files import (
    GeneratedFiles,
    files_of_source,
    flow_folder,
    is_unchanged,
    jobs_by_file,
    scheduled_file,
)
from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.model.flow import Entry, FlowDocument, parse_entries
from vgd_kernel.notebook.drawn.notebook import this_notebook
from vgd_kernel.system.files import read_json_object, write_atomic

if TYPE_CHECKING:
    from vgd_kernel.notebook.base_flow import BaseFlow
    from vgd_kernel.services.client import Client

Json = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class FormerFile:
    """A file that a flow was written to before it was renamed.

    Attributes:
        name: The flow's name at that time.
        is_certain: The code spells out both names, so they cannot be two items of a loop.
    """

    path: Path
    name: str
    is_certain: bool


class _NotebookFlows:
    """The flows of the notebook that has created a flow, whether their cells have run or not."""

    def __init__(self, flow: BaseFlow) -> None:
        # only a notebook needs the modules that read cells
        from vgd_kernel.notebook.cells.flow_name import written_names
        from vgd_kernel.notebook.cells.rerun import current_flows

        assert flow._cell is not None, "a cell has created it"
        self.cell = flow._cell
        sources = flow._edit_mode.sources or self.cell.notebook_sources
        # where a page sends the cells, it also tells which ones have been deleted
        self.live = [each for each in current_flows() if not sources or _cell_id(each) in sources]
        sources = sources or _saved_sources() | {self.cell.id: self.cell.source}
        self.written = written_names(sources.values())
        self.by_cell = {id: written_names([source]) for id, source in sources.items()}
        for each in (*self.live, flow):
            self.by_cell.setdefault(_cell_id(each), set()).add(each.name)
        self.names = {name for names in self.by_cell.values() for name in names}


def _cell_id(flow: BaseFlow) -> str:
    return flow._cell.id if flow._cell else ""


def _saved_sources() -> dict[str, str]:
    notebook = this_notebook()
    cells = read_json_object(notebook.file).get("cells", ()) if notebook and notebook.file else ()
    return {
        str(cell.get("id", index)): "".join(cell.get("source", ""))
        for index, cell in enumerate(cells)
        if cell.get("cell_type") == "code"
    }


def origin_of(flow: BaseFlow) -> dict[str, Any]:
    """Return the origin for the receipt of a flow's file; empty if no user has run its cell."""
    if flow._cell is None or flow._cell.is_unattended:
        return {}
    flows = _NotebookFlows(flow)
    return {
        "cell": flows.cell.id if flows.cell.has_stable_id else "",
        "execution": flows.cell.execution,
        "is_spelled_out": flow.name in flows.written,
        "others": sorted(flows.names - {flow.name}),
    }


def former_files(flow: BaseFlow) -> Iterator[FormerFile]:
    """Yield the files that this notebook wrote for a flow when it had another name."""
    if flow._cell is None or flow._cell.is_unattended:
        return
    receipts = {file: each for file, each in files_of_source() if each["flow"] != flow.name}
    if not receipts:
        return
    flows = _NotebookFlows(flow)
    for file, receipt in receipts.items():
        if _was_renamed(flow, flows, file, receipt):
            was_spelled_out = receipt.get("origin", {}).get("is_spelled_out", False)
            yield FormerFile(file, receipt["flow"], was_spelled_out and flow.name in flows.written)


def _was_renamed(flow: BaseFlow, flows: _NotebookFlows, file: Path, receipt: Json) -> bool:
    origin = receipt.get("origin", {})
    new_names = flows.names - set(origin.get("others", ()))
    if receipt["flow"] in flows.names or flow.name not in new_names:
        return False
    if origin.get("execution") == flows.cell.execution and not origin["is_spelled_out"]:
        return False  # it is an earlier item of the same loop
    successors = flows.by_cell.get(origin.get("cell") or "unknown", set()) & new_names
    if successors and flow.name not in successors:
        return False
    if len(successors) == 1 and (is_unchanged(file, receipt) or not file.exists()):
        return True
    saved = read_entries(file) or read_entries(scheduled_file(file))
    rivals = [each for each in flows.live if each.name in (successors or new_names)]
    share = _unchanged_share(saved, flow)
    return share > 1 / 2 and all(_unchanged_share(saved, each) <= share for each in rivals)


def _unchanged_share(saved: list[Entry], flow: BaseFlow) -> float:
    """Return the fraction of the saved nodes that a flow has with the same settings."""
    from vgd_kernel.notebook.cells.comparison import settings

    present = [settings(entry) for entry in flow._with_fresh_ids()]
    nodes = [settings(entry) for entry in saved if "wires" in entry]
    return sum(node in present for node in nodes) / max(len(nodes), 1)


def read_entries(file: Path) -> list[Entry]:
    """Return the entries of a job's file; none if it is missing or damaged."""
    try:
        return parse_entries(file.read_text("utf-8"))
    except OSError, UnicodeDecodeError, FlowSyntaxError:
        return []


def job_name_after_rename(job: Json, flow: BaseFlow, server: Client) -> str:
    """Return the flow's name for an untitled job. Others keep theirs, which may be in use."""
    is_free = all(other["name"] != flow.name for other in server.jobs())
    return flow.name if is_untitled(job["name"]) and is_free else str(job["name"])


def move_jobs(flow: BaseFlow, former_name: str, server: Client) -> None:
    """Give the saved copies that jobs run the flow's new name, but none of its other edits.

    A job stays if its code has been changed or awaits approval, because a new target is approved.
    """
    from vgd_kernel.features.jobs.client import job_target  # canvases work without httpx

    jobs_of = jobs_by_file({"": server})
    for file, receipt in list(files_of_source()):
        if receipt["flow"] != former_name or not is_unchanged(file, receipt):
            continue
        for old in (file, scheduled_file(file)):
            if not (jobs := [job for job in jobs_of(old) if not job.get("unapproved")]):
                continue
            entries = relabeled(read_entries(old), former_name, flow.name)
            new = _write_copy(flow, FlowDocument(entries), server, is_scheduled=old != file)
            for job in jobs:
                name = job_name_after_rename(job, flow, server)
                server.change_job(job["id"], target=job_target(server, new, ""), name=name)


def relabeled(entries: Iterable[Json], old: str, new: str) -> list[Entry]:
    """Return a flow's entries with the label that a new name gives its tab."""
    return [
        {**entry, "label": new}
        if (entry["type"], entry.get("label")) == ("tab", old)
        else {**entry}
        for entry in entries
    ]


def _write_copy(flow: BaseFlow, copy: FlowDocument, server: Client, *, is_scheduled: bool) -> Path:
    files = GeneratedFiles(flow_folder(), flow.name, copy.canonical())
    file, _ = files.choose(jobs_by_file({"": server}))
    target = scheduled_file(file) if is_scheduled else file
    write_atomic(target, copy.to_json().encode())
    files.note(file, origin_of(flow))
    return target
