"""Previews a table for ``vgd mcp`` as a step's form does, so nothing is written or sent."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from vgd_kernel.engine.folder import RunFolder
from vgd_kernel.equipment import runtime_services
from vgd_kernel.features.jobs.running.flow_parameters import read_flow
from vgd_kernel.features.tables.inspection.previews import TablePreviews
from vgd_kernel.features.tables.inspection.upstream import LastMessages
from vgd_kernel.model import installed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import stamped
from vgd_kernel.settings import process_environment
from vgd_kernel.toolkit.runtime.folders import FlowFolder

_USE_A_RUN = "Wire a named debug node to the step, and call run_flow."
_OBSTACLES = {
    "run": f"Its input comes from a node that only a run executes, such as code. {_USE_A_RUN}",
    "consent": f"It would read from the network, which a preview does not do. {_USE_A_RUN}",
    "wire": "No node is wired to its input.",
}


def preview_file(path: str, rows: int) -> dict[str, Any]:
    """Return a file's columns and first rows, or an ``error``. A job calls this."""
    reader = stamped({"id": "file", "type": "read table", "z": "tab", "path": path, "wires": [[]]})
    return _preview([{"id": "tab", "type": "tab"}, reader], reader, rows)


def preview_step(flow_file: str, node: str, rows: int) -> dict[str, Any]:
    """Return a step's columns and first rows, or an ``error``. A job calls this."""
    entries = read_flow(Path(flow_file)).entries()
    steps = [entry for entry in entries if "wires" in entry]
    matches = [step for step in steps if step["id"] == node]
    matches = matches or [step for step in steps if node and step.get("name") == node]
    if len(matches) != 1:
        choices = ", ".join(f"{step['id']} ({step['type']})" for step in matches or steps)
        return {"error": f"Set node to one of these IDs: {choices}."}
    return _preview(entries, matches[0], rows)


def _preview(entries: list[Entry], entry: Entry, rows: int) -> dict[str, Any]:
    services = {**runtime_services(), FlowFolder: RunFolder(Path.cwd())}
    tables = TablePreviews(installed, LastMessages(), process_environment, list, lambda: services)
    try:
        with ThreadPoolExecutor(1) as thread:  # the job's own event loop is running
            preview = thread.submit(asyncio.run, tables.preview(entries, entry)).result()
    except FlowError as error:
        return {"error": f"{error}. {_USE_A_RUN}"}
    if "needs" in preview:
        return {"error": _OBSTACLES[preview["needs"]]}
    if "problem" in preview:
        return {"error": preview["problem"]["text"]}
    table = preview["result"]
    if table is None:
        return {"error": " ".join(preview["notes"]) or "The node does not send a table."}
    return {
        "columns": [{"name": each["name"], "type": each["type"]} for each in table["columns"]],
        "first_rows": table["head"][:rows],
        "rows_in_preview" if preview["isCut"] else "rows": table["rows"],
        "notes": preview["notes"],
    }
