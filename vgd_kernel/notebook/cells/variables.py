"""Writes a canvas edit into the variable assignment or ``def`` that a node's field comes from."""

import ast
import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, cast

from vgd_kernel.model import Node
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.notebook.cells.argument_values import (
    EVALUATION_ERRORS,
    Values,
    is_builder_name,
    is_same_value,
    key_of,
)
from vgd_kernel.notebook.cells.arguments import Loss
from vgd_kernel.notebook.cells.editor import Editor, edited
from vgd_kernel.notebook.cells.recorder import UNKNOWN, Call, fields_of, function_for
from vgd_kernel.notebook.cells.replay import Replay, Statement, Step
from vgd_kernel.notebook.cells.text import CellText, Edit, read_names
from vgd_kernel.notebook.node_ref import code_of_definition
from vgd_kernel.toolkit.builder.symbols import NodeId, Symbol, literal


def known_values(replay: Replay, step: Step) -> Mapping[str, Any]:
    return replay.draft.edited.get(step.call, step.call).known


def variables_in(replay: Replay, step: Step, code: ast.AST) -> list[str]:
    """Return the user's variables in a part of a call, other than those for nodes."""
    known = known_values(replay, step)

    def is_variable(name: str) -> bool:
        value = known.get(name, UNKNOWN)
        if name in step.statement.scope or name == replay.draft.variable:
            return False
        is_type = isinstance(value, type) and issubclass(value, Node)
        return not (
            is_type or isinstance(value, NodeId | FlowDocument) or is_builder_name(name, known)
        )

    return [] if code in replay.outputs else list(filter(is_variable, read_names(code)))


def sources_of(replay: Replay, step: Step, code: ast.expr) -> list[ast.expr]:
    """Return the parts of an argument that the user's Python provides, such as ``limit``."""
    if not variables_in(replay, step, code):
        return []
    children = [each for each in ast.iter_child_nodes(code) if isinstance(each, ast.expr)]
    if isinstance(code, ast.JoinedStr):
        children = [each.value for each in code.values if isinstance(each, ast.FormattedValue)]
    elif key_of(code) in known_values(replay, step):
        return [code]
    return [part for each in children for part in sources_of(replay, step, each)]


def assignment_of(replay: Replay, name: str, namespace: Mapping[str, Any]) -> Statement | None:
    """Return the assignment of a variable if a canvas edit may change it.

    It must be the only one, a top-level literal that equals the live value, and its effect on the
    flow must be known.
    """
    statement = _definition(replay, name)
    if statement is None or not isinstance(statement.code, ast.Assign | ast.AnnAssign):
        return None
    targets = getattr(statement.code, "targets", None) or [statement.code.target]  # type: ignore[union-attr]  # an AnnAssign
    try:
        value = ast.literal_eval(statement.code.value or "")
    except SyntaxError, ValueError:
        return None
    used = [known_values(replay, step) for step in replay.steps if step.code]
    values = [namespace.get(name, UNKNOWN), *(each[name] for each in used if name in each)]
    is_plain = len(targets) == 1 and isinstance(targets[0], ast.Name)
    is_live = all(type(each) is type(value) and each == value for each in values)
    return statement if is_plain and is_live and not _has_hidden_effect(replay, name) else None


def _definition(replay: Replay, name: str) -> Statement | None:
    """Return the only statement of the notebook that sets a name."""
    stores = (stored for text in replay.draft.texts.values() for stored in text.stores)
    setters = [each for each, names in zip(replay.statements, stores, strict=True) if name in names]
    return setters[0] if len(setters) == 1 else None


def _has_hidden_effect(replay: Replay, name: str) -> bool:
    """Return whether a variable reaches the flow through code that the replay does not evaluate."""
    building = {step.statement.number for step in replay.steps if step.changes}
    derived: set[str] = set()
    for statement in replay.statements * 2:  # a function can be defined before what it reads
        text, reads = statement.text, set(statement.text.names_read(statement.code))
        if statement.number in building:
            if reads & derived or (name in reads and text.calls_of(statement.code)):
                return True
        elif reads & {name, *derived}:
            derived |= text.stores[text.body.index(statement.code)] - {name}
            parts = ast.walk(statement.code)
            owners = (
                each.value for each in parts if isinstance(each, ast.Attribute | ast.Subscript)
            )
            changed = {each.id for each in owners if isinstance(each, ast.Name)}
            derived |= changed - {name, replay.draft.variable, *statement.scope}
    keys = (key for step in replay.steps if step.code for key in known_values(replay, step))
    return any(f"Name(id={name!r}" in key for key in keys)


def resolve(editor: Editor, step: Step, loss: Loss) -> bool:
    """Ask what to do about a variable that an edit would replace.

    Returns:
        Whether its assignment was changed instead.

    Raises:
        ChoiceNeeded: The user has yet to choose.
    """
    name, value = _solved(loss, known_values(editor.replay, step))
    parents, argument = step.statement.text.parents, cast("ast.AST", loss.code)
    while parents[argument] is not step.code:
        argument = parents[argument]
    is_only_use = read_names(argument).count(name) == 1  # or the field would change elsewhere too
    can_assign = is_only_use and editor.all(lambda: _assign(editor, name, value), keep=False)
    assignment = f"{name} = {literal(value)}" if can_assign else ""
    editor.asked.add(step.node)
    note = ""
    if name and not can_assign:
        reason = _obstacle(editor, name) if is_only_use else "this field uses it more than once"
        note = f"The canvas cannot set {name}, because {reason}; you can change it in the code. "
    answer = ask(editor, step.node, step.statement.text.plain(loss.code), assignment, note)
    return answer == "assign" and _assign(editor, name, value)


def _obstacle(editor: Editor, name: str) -> str:
    if _has_hidden_effect(editor.replay, name):
        return "other code computes values of this flow from it"
    if assignment_of(editor.replay, name, editor.namespace):
        return "the new value does not work everywhere that it is used"
    return "its value does not come from a single assignment of a literal"


def ask(editor: Editor, id: str, code: str, assignment: str = "", note: str = "") -> str:
    """Return whether to ``replace`` some code in a node, or to ``assign`` its variable instead.

    Raises:
        ChoiceNeeded: The user has yet to choose.
    """
    options = {"replace": f"Replace {code} in this node"}
    if assignment:
        options = {"assign": f"Set {assignment}", **options}
        note = "Changing its assignment also changes the other nodes that use it. "
    question = (
        f'This value of "{editor.label(id)}" comes from the Python code {code}. {note}If you '
        "replace it, the node no longer follows that code or the notebook's parameters."
    )
    return editor.choice(f"variable:{id}:{code}", question, options)


def _solved(loss: Loss, known: Mapping[str, Any]) -> tuple[str, Any]:
    """Solve an expression for its variable: return the name and value that give the new result."""
    code, value = loss
    if isinstance(code, ast.Name) and value is not UNKNOWN and not isinstance(value, Symbol):
        return code.id, value
    parts = code.values if isinstance(code, ast.JoinedStr) and isinstance(value, str) else []
    for part in parts:
        if isinstance(part, ast.FormattedValue) and isinstance(part.value, ast.Name):
            name, old = part.value.id, known.get(part.value.id)
            try:
                texts = ["(.*)" if p is part else re.escape(Values(known).of(p)) for p in parts]
                match = re.fullmatch("".join(texts), value, re.DOTALL)
                new = match and (match[1] if isinstance(old, str) else ast.literal_eval(match[1]))
                if match and is_same_value(Values({**known, name: new}).of(code), value):
                    return name, new
            except (SyntaxError, *EVALUATION_ERRORS):
                continue
    return "", None


def _assign(editor: Editor, name: str, value: Any) -> bool:
    statement = assignment_of(editor.replay, name, editor.namespace)
    try:
        value = ast.literal_eval(literal(value))
    except ValueError:
        return False
    if statement is None:
        return False
    edit = statement.text.replacing(statement.code.value, literal(value))  # type: ignore[attr-defined]  # an assignment
    return _rebind(editor, name, value, statement.cell, edit)


def _rebind(editor: Editor, name: str, value: Any, cell: str, edit: Edit) -> bool:
    calls: dict[Call, Call] = dict(editor.draft.edited)
    for step in editor.replay.steps:
        if step.code and name in (call := calls.get(step.call, step.call)).known:
            calls[step.call] = replace(call, known={**call.known, name: value})
    return editor.follow(replace(edited(editor.draft, [(cell, edit)]), edited=calls))


def edit_function(editor: Editor, id: str) -> bool:
    """Write a node's new code into the ``def`` that it came from; return whether that worked."""
    replay, code = editor.replay, editor.target[id].get("code")
    step = replay.makers[id]
    known = known_values(replay, step)
    own = [step.code.right] if isinstance(step.code, ast.BinOp) else getattr(step.code, "args", [])
    name = next((a.id for a in own if isinstance(a, ast.Name) and fields_of(known.get(a.id))), "")
    statement = _definition(replay, name) if name and isinstance(code, str) else None
    if statement is None or not isinstance(statement.code, ast.FunctionDef | ast.AsyncFunctionDef):
        return False
    text, fields = statement.text, fields_of(known[name]) or {}
    start, end = text.span(statement.code)[0], text.line_end(text.span(statement.code)[1])
    handler = re.sub(rf"def\s+{name}\b", "def handle", text.source[start:end], count=1)
    above, found, below = fields["code"].partition(handler)
    if not found or not str(code).startswith(above) or _has_hidden_effect(replay, name):
        return False
    source = str(code).removeprefix(above).rstrip().removesuffix(below.rstrip()).rstrip()
    source = re.sub(r"\A((?:async\s+)?def\s+)handle\b", rf"\g<1>{name}", source)
    try:
        if [getattr(each, "name", "") for each in CellText(source).body] != [name]:
            return False
        built = code_of_definition(name, f"{source}\n", "__main__", editor.namespace)
    except FlowError, SyntaxError:
        return False
    editor.retarget({id: editor.target[id] | {"code": built}})
    function = function_for({**fields, "code": built})
    return _rebind(editor, name, function, statement.cell, Edit(start, end, source))
