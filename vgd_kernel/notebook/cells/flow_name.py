"""Finds the names in ``Flow("…")`` calls, and names an untitled flow after its renamed tab."""

import ast
import re
from collections.abc import Iterable, Iterator
from dataclasses import replace

from vgd_kernel.notebook.cells.comparison import Difference
from vgd_kernel.notebook.cells.editor import Editor
from vgd_kernel.notebook.cells.text import other_cell
from vgd_kernel.toolkit.builder.defaults import UNTITLED
from vgd_kernel.toolkit.builder.symbols import literal

_FILE_NAME = re.compile(r"[^./\\][^/\\]{0,99}")
"""A flow's name is also that of its file, which must stay in the notebook's folder."""


def written_names(sources: Iterable[str]) -> set[str]:
    """Return the names of flows that cells spell out.

    >>> written_names(['a = vgd.Flow("sales")  # Flow("draft")', "b = Flow(region)"])
    {'sales'}
    """
    statements = (statement for source in sources for statement in other_cell(source).body)
    return {str(name.value) for statement in statements for name in _name_arguments(statement)}


def _name_arguments(statement: ast.stmt) -> Iterator[ast.Constant]:
    for code in ast.walk(statement):
        match code:
            case ast.Call(func=ast.Name(id="Flow") | ast.Attribute(attr="Flow")):
                keywords = [each.value for each in code.keywords if each.arg == "name"]
                names = [*code.args[:1], *keywords]
                yield from (name for name in names if isinstance(name, ast.Constant))


def name_from_tab(editor: Editor) -> str:
    """Return the new label if an edit only renames the only tab of an untitled flow, or else ""."""
    tabs = [entry for entry in editor.target.values() if entry["type"] == "tab"]
    if len(tabs) != 1 or not UNTITLED.fullmatch(editor.draft.name):
        return ""
    id, label = tabs[0]["id"], str(tabs[0].get("label", ""))
    # a flow without nodes has no tab yet
    is_renamed = list(editor.todo) in ([Difference("field", id, "label")], [Difference("add", id)])
    is_taken = label in written_names(text.source for text in editor.draft.texts.values())
    return label if is_renamed and not is_taken and _FILE_NAME.fullmatch(label) else ""


def write_name(editor: Editor, name: str) -> None:
    """Change the name in the ``Flow(…)`` call that has created the flow, unless it is computed."""
    statement, draft = editor.replay.steps[0].statement, editor.draft
    arguments = [each for each in _name_arguments(statement.code) if each.value == draft.name]
    if len(arguments) == 1:
        edit = statement.text.replacing(arguments[0], literal(name))
        editor.edit(statement, [edit], draft=replace(draft, name=name))
