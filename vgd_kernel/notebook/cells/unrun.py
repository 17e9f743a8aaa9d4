"""Detects cells, new or edited since they last ran, that extend a flow or set its variables.

It refuses a canvas edit that would change which nodes such a cell refers to.
"""

import ast
import re
from collections.abc import Collection, Mapping
from typing import Any

from vgd_kernel.notebook.cells.cell_names import names_in
from vgd_kernel.notebook.cells.editor import Editor, EditRefused
from vgd_kernel.notebook.cells.replay import Draft, Replay, Statement
from vgd_kernel.notebook.cells.text import CellText, other_cell, read_names
from vgd_kernel.notebook.node_ref import NodeRef
from vgd_kernel.toolkit.builder.names import methods

_BUILDING = frozenset(
    "add configure connect group place remove set unwire update wire".split()  # noqa: SIM905
)


def check_unrun_cells(editor: Editor, executed: Collection[str]) -> None:
    """Check that a finished edit does not change the meaning of cells that have not run.

    Raises:
        EditRefused: One of them builds on the flow, and the edit changes which node a variable or
            key in it or below it means.
    """
    before, after = editor.original, editor.replay
    following = _same_flow(before, editor.start().cell)
    first = next((s for s in following if s.cell not in executed and _builds(before, s)), None)
    if first is None:
        return
    old, new = _keys(before), _keys(after)
    stems = {_stem(key) for key, _ in old ^ new}
    nodes = _nodes(before).items() - _nodes(after).items()
    for cell in dict.fromkeys(s.cell for s in following if s.number >= first.number):
        names = names_in(before.draft.texts[cell].written)
        variables = names.all_inputs(editor.namespace) & {name for name, _ in nodes}
        if cell not in executed and (variables or stems & set(map(_stem, names.keys))):
            raise EditRefused(
                "A later cell adds to this flow and has not run, so the canvas does not show all "
                "that this change affects. Run that cell, then repeat the change.",
                first.cell,
            )


def changed_input(
    draft: Draft, building: Collection[str], ran: Mapping[str, str], namespace: Mapping[str, Any]
) -> str:
    """Return the first cell whose assignments to the flow's variables changed since it ran."""
    stores = [name for text in draft.texts.values() for names in text.stores for name in names]
    needed, first = set[str](), ""
    for cell, text in reversed([*draft.texts.items()]):
        old = [] if cell in building else _setters(other_cell(ran.get(cell, "")), set(needed))
        new = _setters(text, needed, builds=cell in building)
        if cell in building:
            continue
        if text.written != ran.get(cell) and [*map(ast.dump, old)] != [*map(ast.dump, new)]:
            first = cell
        for statement in new:
            match statement:  # it may have been typed before the flow was created
                case ast.Assign([ast.Name(name)], ast.Constant(value)) if not text.magics:
                    live = namespace.get(name, value)
                    if stores.count(name) == 1 and (type(live) is not type(value) or live != value):
                        first = cell
    return first


def _setters(text: CellText, needed: set[str], *, builds: bool = False) -> list[ast.stmt]:
    """Return the statements that set ``needed`` variables; update ``needed`` to their inputs."""
    setters = []
    for statement, stored in zip(text.body[::-1], text.stores[::-1], strict=True):
        owners = (name for each in getattr(statement, "targets", ()) for name in read_names(each))
        if isinstance(statement, ast.Import | ast.ImportFrom):
            needed -= stored
        elif builds or needed & {*stored, *owners}:
            needed -= stored if isinstance(statement, ast.Assign | ast.FunctionDef) else set()
            needed.update(text.names_read(statement))
            setters.append(statement)
    return setters


def _same_flow(replay: Replay, cell: str) -> list[Statement]:
    """Return the statements after a cell, until one gives the flow's variable another value."""
    last = max(each.number for each in replay.statements if each.cell == cell)
    statements = []
    for each in replay.statements[last + 1 :]:
        if replay.draft.variable in each.text.stores[each.text.body.index(each.code)]:
            break
        statements.append(each)
    return statements


def _builds(replay: Replay, statement: Statement) -> bool:
    """Return whether a statement looks as if it changed the flow."""
    names = set(statement.text.names_read(statement.code))
    if not names & {replay.draft.variable, *statement.scope}:
        return False
    if names & statement.scope.keys() and isinstance(statement.code, ast.For | ast.Assign):
        return True
    building = {*_BUILDING, *methods(replay.draft.registry)}
    return any(
        isinstance(each, ast.RShift) or (isinstance(each, ast.Attribute) and each.attr in building)
        for each in ast.walk(statement.code)
    )


def _keys(replay: Replay) -> set[tuple[str, str]]:
    """Return the IDs and names in a flow, each with the live ID of its node."""
    pairs = ((e.get(key), id) for id, e in replay.entries.items() for key in ("id", "name"))
    return {(str(key), id) for key, id in pairs if key}


def _nodes(replay: Replay) -> dict[str, tuple[str, int]]:
    """Return the output that each variable holds at the end, unless its node was removed."""
    return {
        name: (replay.live[node.id], node.port)
        for name, node in replay.scope.items()
        if isinstance(node, NodeRef) and node.id in replay.flow
    }


def _stem(key: str) -> str:
    """Return a key without its number, because one more ``debug`` renumbers ``debug-2``."""
    return re.sub(r"-\d+$", "", key)
