"""Generates the cell for a whole flow, or a notebook with the flow's positions as its layout.

The Jupyter server does not import the notebook layer, so it runs this module as a program. That
reads the arguments of `notebook_for` as JSON, and prints the ``notebook`` or an ``error``.
"""

import json
import sys
from collections.abc import Mapping, Sequence
from typing import Any

from vgd_kernel.model import Registry, installed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry
from vgd_kernel.notebook.cells.comparison import with_appearance
from vgd_kernel.notebook.cells.layout import layout_record
from vgd_kernel.notebook.cells.writer import new_cell as write_cell
from vgd_kernel.notebook.flow import Flow
from vgd_kernel.toolkit.convert.to_notebook import new_cell, new_notebook
from vgd_kernel.toolkit.security.secret_stripping import without_secrets


def code_for(entries: Sequence[Mapping[str, Any]], name: str, registry: Registry) -> str:
    """Return a cell that builds and shows a flow, as if it had been drawn from ``Flow(name)``.

    Raises:
        EditRefused: The flow cannot be written as code.
    """
    return code_and_entries(entries, name, registry)[0]


def code_and_entries(
    entries: Sequence[Mapping[str, Any]], name: str, registry: Registry
) -> tuple[str, list[Entry]]:
    """Return the result of `code_for`, and the entries that it builds, with their appearance."""
    text, replay = write_cell(Flow, entries, name, registry)
    originals = {entry["id"]: entry for entry in entries}
    built = replay.placed.items()
    return text.written, [with_appearance(entry, originals.get(id, entry)) for id, entry in built]


def notebook_for(flow: Sequence[Entry], name: str, *, starter: bool = False) -> dict[str, Any]:
    """Return the JSON of the notebook. A ``starter`` has its notes as text, and runs the flow.

    Raises:
        FlowError: The flow cannot be written as code.
    """
    registry = installed()
    notes = [entry for entry in flow if starter and entry["type"] == "comment"]
    nodes = [dict(entry) for entry in flow if entry not in notes]
    if len(tabs := [entry for entry in nodes if entry["type"] == "tab"]) == 1:
        tabs[0]["label"] = name  # as Flow(name) builds it
    source, entries = code_and_entries(nodes, name, registry)
    texts = [f"# {note.get('name', '')}\n\n{note.get('info', '')}".strip() for note in notes]
    cells = [*(new_cell(text, kind="markdown") for text in texts), new_cell(source)]
    notebook = new_notebook([*cells, new_cell(_run_code(nodes))] if starter else cells)
    plain = [without_secrets(entry, registry) for entry in entries]
    layout = layout_record(name, cells[-1]["id"], plain)
    notebook["metadata"]["vgd"] = {"layouts": {name: layout}}
    return notebook


def _run_code(entries: Sequence[Entry]) -> str:
    """Return the code that runs a flow, and waits for its end if it is a batch."""
    for entry in entries:
        cls = installed().get(entry["type"])
        if cls is not None and cls.load(entry).listens_or_repeats():
            return "run = flow.run()"
    return "flow.run(wait=True)"


if __name__ == "__main__":
    try:
        answer: dict[str, Any] = {"notebook": notebook_for(**json.load(sys.stdin))}
    except FlowError as error:
        answer = {"error": str(error)}
    sys.stdout.write(f"\n{json.dumps(answer)}")  # on its own line: a node package may print
