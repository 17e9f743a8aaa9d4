"""Converts a flow to a runnable notebook.

A flow that came from a notebook (`from_notebook`) gets its current cells back, in wire order. Any
other flow becomes a notebook that builds it, runs it and shows the output of its debug nodes.
"""

import json
from collections.abc import Iterable, Sequence
from typing import Any

from vgd_kernel.model.document.wiring import wires_of
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.registry import has_type
from vgd_kernel.toolkit.convert.from_notebook import BEGIN, END, HIDDEN, PARAMETERS, SHOWN
from vgd_kernel.toolkit.convert.python_script import python_script, run_script

KERNEL = {"name": "python3", "display_name": "Python 3 (ipykernel)", "language": "python"}
_AROUND = frozenset({"tab", "inject", "join", "debug", "comment"})


def notebook_of(document: FlowDocument, name: str) -> dict[str, Any]:
    """Return a flow as the JSON of a notebook, format 4.5.

    Args:
        name: Name of the flow, for the title.
    """
    entries = document.entries()
    cells = [new_cell(f"# {name}", kind="markdown")]
    steps = [entry for entry in entries if not has_type(entry, *_AROUND)]
    if steps and all(_cells_of(entry) for entry in steps):
        for entry in _in_order(steps, entries):
            own = entry["name"] == PARAMETERS
            source = _environment(entries) if own else _cells_of(entry)
            cells.append(new_cell(source, tags=[entry["name"]]))
    else:
        cells += [new_cell(python_script(document, name)), new_cell(run_script(document))]
    return new_notebook(cells)


def new_notebook(cells: list[dict[str, Any]]) -> dict[str, Any]:
    for number, cell in enumerate(cells):
        cell["id"] = f"cell-{number}"
    return {"cells": cells, "metadata": {"kernelspec": KERNEL}, "nbformat": 4, "nbformat_minor": 5}


def new_cell(source: str, *, kind: str = "code", tags: Sequence[str] = ()) -> dict[str, Any]:
    cell = {"cell_type": kind, "metadata": {"tags": list(tags)} if tags else {}, "source": source}
    return cell | ({"outputs": [], "execution_count": None} if kind == "code" else {})


def _cells_of(entry: Entry) -> str:
    """Return the text between the marks in the code of a node, empty when it has none."""
    code = entry.get("code") if entry["type"] == "python" else None
    _, begun, rest = f"\n{code or ''}".partition(f"\n{BEGIN}")
    own, ended, _ = rest.partition("\n")[2].rpartition(f"\n{END}\n")
    own = "\n".join(line for line in own.split("\n") if not SHOWN.fullmatch(line))
    return own.replace(f"{HIDDEN}from ", "from ") if begun and ended else ""


def _environment(entries: Iterable[Entry]) -> str:
    """Return the environment of the tabs as assignments."""
    pairs = [pair for e in entries if e["type"] == "tab" for pair in e.get("env") or ()]
    values = [json.loads(p["value"]) if p["type"] == "json" else p["value"] for p in pairs]
    return "\n".join(
        f"{pair['name']} = {value!r}" for pair, value in zip(pairs, values, strict=True)
    )


def _in_order(steps: Sequence[Entry], entries: Iterable[Entry]) -> list[Entry]:
    """Sort nodes topologically, and otherwise preserve their order."""
    wires = {entry["id"]: [target for _, target in wires_of(entry)] for entry in entries}
    ordered: dict[str, None] = {}

    def visit(id: str, above: frozenset[str]) -> None:
        if id in ordered or id in above:
            return
        for target in reversed(wires.get(id, ())):
            visit(target, above | {id})
        ordered[id] = None

    for step in reversed(steps):
        visit(step["id"], frozenset())
    places = {id: place for place, id in enumerate(reversed(ordered))}
    return sorted(steps, key=lambda step: places[step["id"]])
