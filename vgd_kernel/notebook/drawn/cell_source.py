"""Writes what was drawn on a canvas into the code of its cell.

Simple edits are made where the code says the same thing, so comments and layout stay. Each result
is proven before it is used: the statements that build the flow are repeated, and must give the
flow as drawn (`cell_reading`). Where that fails, where values are computed or much was drawn, one
line loads the flow from a file, below the code that builds it.
"""

from __future__ import annotations

import ast
from collections.abc import Container, Iterator, Sequence

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.revisions.difference import differences
from vgd_kernel.notebook.cell_flow import flow_of_cell
from vgd_kernel.notebook.drawn.cell_edits import edits_towards
from vgd_kernel.notebook.drawn.cell_loading import loading
from vgd_kernel.notebook.drawn.cell_reading import Computed, NewFlow, UnreadableError, read_cell
from vgd_kernel.notebook.drawn.cell_text import CellText, Edit

_MAGIC = "%%flow"

_ROUNDS = 4
"""A node that gets a place moves those that stood beside it: they get one in the next round."""

_MOST_LINES = 16
"""Lines that may be added; who drew more than that finds it better in a file than in the cell."""


def rewritten_cell(
    source: str,
    code: Sequence[Entry],
    drawn: Sequence[Entry],
    *,
    flow: str,
    file: str,
    new_flow: NewFlow,
    variables: Sequence[str] = (),
    taken: Container[str] = (),
) -> tuple[str, bool]:
    """Return the source of a cell that builds a flow as it was drawn.

    Args:
        source: The cell as it is.
        code: The entries that it builds.
        drawn: Those that it shall build.
        flow: Name of the flow.
        file: Name of the flow file that it may load.
        new_flow: Makes the flows on which the code of the cell is tried.
        variables: Variables of the notebook that hold the flow, for a cell that did not make it.
        taken: Variables of the notebook that an import in the cell must not replace.

    Returns:
        The source, and whether it loads ``file``, which must then hold the drawn flow.
    """
    if source.lstrip().startswith(_MAGIC):
        return rewritten_functions(source, code, drawn, file=file, new_flow=new_flow)
    try:
        return _edited(CellText(source), code, drawn, flow, new_flow, taken), False
    except (UnreadableError, SyntaxError):
        registry = new_flow(flow).registry
        return loading(source, flow=flow, file=file, registry=registry, variables=variables), True


def _edited(
    text: CellText,
    code: Sequence[Entry],
    drawn: Sequence[Entry],
    flow: str,
    new_flow: NewFlow,
    taken: Container[str],
) -> str:
    """Return the source with small edits that are proven.

    Raises:
        UnreadableError: There are none.
    """
    computed = Computed(code)
    reading = read_cell(text, flow, computed, new_flow)
    if differences(reading.flow, code):
        raise UnreadableError("the code is too complex to rewrite")
    computed.learns = False
    lines = len(text.tree.body)
    for _ in range(_ROUNDS):
        if not differences(reading.flow, drawn):
            return text.source
        text = CellText(text.edited(edits_towards(text, reading, drawn, taken)))
        reading = read_cell(text, flow, computed, new_flow)
        if len(text.tree.body) - lines > _MOST_LINES:
            raise UnreadableError("too many lines")
    raise UnreadableError("the edits do not reproduce the drawn flow")


def rewritten_functions(
    source: str, code: Sequence[Entry], drawn: Sequence[Entry], *, file: str, new_flow: NewFlow
) -> tuple[str, bool]:
    """Return the cell with its functions as they were drawn, else with the file in its first line.

    Args:
        source: The cell, with its first line.
        code: The entries that it builds.
        drawn: Those that it shall build.
        file: Name of the flow file that it may load.
        new_flow: Makes the flow on which the functions are tried.
    """
    first, _, body = source.partition("\n")
    name, _, loaded = first.strip().removeprefix(_MAGIC).strip().partition(" ")
    if not loaded:
        text = CellText(body)
        functions = text.edited(_changed_functions(text, code, drawn))
        try:
            if not differences(flow_of_cell(new_flow(name), functions), drawn):
                return f"{first}\n{functions}", False
        except FlowError:
            pass  # what was drawn is no function that the cell could hold
    return f"{_MAGIC} {name} {file}\n{body}", True


def _changed_functions(
    text: CellText, code: Sequence[Entry], drawn: Sequence[Entry]
) -> Iterator[Edit]:
    """Yield the edits of functions whose text alone was changed in the code of their nodes."""
    before = {entry["name"]: entry for entry in code if entry["type"] == "python"}
    after = {entry["id"]: entry for entry in drawn}
    for function in text.tree.body:
        if not isinstance(function, ast.FunctionDef | ast.AsyncFunctionDef):
            continue
        start, end = text.span(function)
        entry = before.get(function.name, {})
        old = str(entry.get("code", ""))
        new = str(after.get(entry.get("id"), {}).get("code", ""))
        above, written, below = old.partition(text.source[start:end])
        if written and new != old and new.startswith(above) and new.endswith(below):
            yield Edit(start, end, new[len(above) : len(new) - len(below)])
