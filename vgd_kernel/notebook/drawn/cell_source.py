"""Writes canvas changes into the source code of the flow's cell.

Simple changes are edited in place, so comments and layout are preserved. Each result is verified by
replaying it (`cell_reading`). If that fails, values are computed or there are many changes, one
line that loads the flow from a file is added after the code that builds it.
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
"""Positioning a node shifts auto-placed neighbors, which are positioned in the next round."""

_MOST_LINES = 16
"""The most lines that are added to a cell. Larger changes go into a file."""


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
    """Return the source of a cell that builds the flow as shown on the canvas.

    Args:
        source: The current source.
        code: The entries that it builds.
        drawn: The entries that it should build.
        flow: The flow's name.
        file: The name of the flow file that it may load.
        new_flow: Creates the scratch flows for replaying the cell.
        variables: The notebook variables that hold the flow, if another cell created it.
        taken: The notebook variables that an import in the cell must not shadow.

    Returns:
        The source, and whether it loads ``file``, to which the caller must then write the flow.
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
    """Return the source with small, verified edits.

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
    """Like `rewritten_cell`, for ``%%flow``: edit the functions, or name a file in line 1."""
    first, _, body = source.partition("\n")
    name, _, loaded = first.strip().removeprefix(_MAGIC).strip().partition(" ")
    if not loaded:
        text = CellText(body)
        functions = text.edited(_changed_functions(text, code, drawn))
        try:
            if not differences(flow_of_cell(new_flow(name), functions), drawn):
                return f"{first}\n{functions}", False
        except FlowError:
            pass  # the change cannot be expressed as the cell's functions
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
