"""Writes a step's waiting for all inputs into cell code as ``flow.after(…)``, and removes it again.

The other phases treat waiting as the argument ``wait_for_inputs=True``. That argument remains
where there is nothing to put in ``flow.after``, as for a node without wires.
"""

import ast
from collections.abc import Mapping
from functools import partial
from typing import Any

from vgd_kernel.model.document.step_settings import stored_step_settings
from vgd_kernel.notebook.cells.argument_values import Values
from vgd_kernel.notebook.cells.arguments import Arguments
from vgd_kernel.notebook.cells.call_locations import receiver_of
from vgd_kernel.notebook.cells.editor import Editor, live_wires
from vgd_kernel.notebook.cells.fields import signature_for
from vgd_kernel.notebook.cells.replay import Replay, Step
from vgd_kernel.notebook.cells.text import CellText, Edit
from vgd_kernel.notebook.cells.wires import gathered_items, is_after
from vgd_kernel.toolkit.builder.names import AFTER, foreign_type_of_method


def remove_after(editor: Editor) -> None:
    """Turn ``flow.after(a, b)`` into ``flow.gather(a, b)`` for the nodes that no longer wait."""
    for each in editor.pending("field"):
        if each.key != "vgd" or _waits(editor.target[each.id]):
            continue
        step = editor.replay.makers[each.id]
        if (call := _node_method_call(step, each.id)) is None:
            continue
        text, receiver = step.statement.text, receiver_of(call)
        items = gathered_items(editor.replay, receiver)
        if not items or not is_after(editor.replay, receiver):
            continue
        if len(items) == 1 and not isinstance(items[0], ast.Starred | ast.BinOp):
            edit = text.replacing(receiver, text.code(items[0]))
        else:
            edit = _renamed(text, receiver, "gather")
        editor.edit(step.statement, [edit])


def write_after(editor: Editor) -> None:
    """Replace ``wait_for_inputs=True`` with ``flow.after(…)`` in the edited nodes."""
    original = editor.original
    rewired = {target for _, _, target in {*live_wires(editor.replay)} - {*live_wires(original)}}
    for id, entry in editor.replay.entries.items():
        if _waits(entry) and (id in rewired or not _waits(original.entries.get(id, {}))):
            editor.in_order(partial(_write_after, editor, id))


def _write_after(editor: Editor, id: str) -> bool:
    step = editor.replay.makers[id]
    call, keyword = _node_method_call(step, id), _wait_argument(editor.replay, id)
    if call is None or keyword is None or foreign_type_of_method(editor.draft.registry, AFTER):
        return False
    text, receiver = step.statement.text, receiver_of(call)
    output = editor.replay.output(receiver)
    if output and text.marks_in(receiver):  # a variable reads better than a chain in parentheses
        before = editor.replay
        editor.expose(output[0])
        if editor.replay is not before:
            return _write_after(editor, id)
    if output:
        edit = text.replacing(receiver, f"{editor.draft.variable}.{AFTER}({text.code(receiver)})")
    elif gathered_items(editor.replay, receiver):
        edit = _renamed(text, receiver, AFTER)
    else:
        return False
    arguments = Arguments(text, call, Values({}))
    arguments.set([keyword], [])
    return editor.edit(step.statement, [edit, arguments.edit()])


def _waits(entry: Mapping[str, Any]) -> bool:
    return stored_step_settings(entry).get("wait") is True


def _node_method_call(step: Step, id: str) -> ast.Call | None:
    """Return the code of a step if it is the node method that adds this node."""
    if isinstance(step.code, ast.Call) and step.call.type and step.node == id:
        return step.code
    return None


def _wait_argument(replay: Replay, id: str) -> ast.keyword | None:
    """Return the literal ``wait_for_inputs=True`` of the call that adds a node."""
    call = _node_method_call(replay.makers[id], id)
    signature = signature_for(replay, replay.entries[id]["type"])
    if call is None or signature is None:
        return None
    for keyword in call.keywords:
        is_true = isinstance(keyword.value, ast.Constant) and keyword.value.value is True
        if is_true and keyword.arg and keyword.arg == signature.step_names.get("wait"):
            return keyword
    return None


def _renamed(text: CellText, gathering: ast.expr, method: str) -> Edit:
    """Return the edit that changes the method of ``flow.gather(…)`` or ``flow.after(…)``."""
    assert isinstance(gathering, ast.Call)
    assert isinstance(gathering.func, ast.Attribute)
    end = text.span(gathering.func)[1]
    return Edit(end - len(gathering.func.attr), end, method)
