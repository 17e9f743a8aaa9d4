"""Writes wire changes and deletions of nodes and groups into cell code, by editing call chains.

Each change first tries to edit the call that is already there, which keeps the code as a person
would write it. Only if that fails is a statement such as ``flow.unwire(a, b)`` appended. The
`Editor` verifies each edit by replaying the code, so a function here may try one and return False.
An edit replaces ``editor.replay``, which is why steps are looked up again after each one.

For a wire, a `Difference` has the source in ``id`` and the target in ``key``. The *marks* in a text
are its building calls: code without marks creates nothing, and can be dropped or moved freely.
"""

import ast
from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from itertools import combinations
from typing import Any

from vgd_kernel.model.document.wiring import in_input_order
from vgd_kernel.notebook.cells import chains
from vgd_kernel.notebook.cells.argument_values import Values
from vgd_kernel.notebook.cells.arguments import Arguments, value_of
from vgd_kernel.notebook.cells.call_locations import GATHERING, receiver_of
from vgd_kernel.notebook.cells.comparison import Difference, Wire
from vgd_kernel.notebook.cells.editor import ANYTHING, WIRES, Editor, live_wires
from vgd_kernel.notebook.cells.fields import (
    drop_call,
    setters_of,
    signature_of_step,
    written_arguments,
)
from vgd_kernel.notebook.cells.recorder import Call
from vgd_kernel.notebook.cells.replay import Output, Replay, Step
from vgd_kernel.notebook.cells.text import CellText, Edit
from vgd_kernel.notebook.node_ref import Gathered
from vgd_kernel.toolkit.builder.symbols import literal


def step_that_wires(replay: Replay, wire: Wire, *, removed: bool = False) -> Step | None:
    """Return the last step that adds a wire, or that removes it."""
    return next(
        (s for s in replay.steps[::-1] if wire in replay.wires_by(s, removed=removed)), None
    )


def source_code(replay: Replay, step: Step, output: Output) -> ast.expr | None:
    """Return the expression in a call that refers to one of its source outputs."""
    assert step.code is not None, "it is in a chain statement"
    receiver = receiver_of(step.code)
    arguments = (*getattr(step.code, "args", ()), *getattr(step.code, "keywords", ()))
    codes = [*gathered_items(replay, receiver), receiver, *map(value_of, arguments)]
    return next((each for each in codes if replay.output(each) == output), None)


def gathered_items(replay: Replay, code: ast.expr) -> list[ast.expr]:
    """Return the arguments of ``flow.gather(…)`` or ``flow.after(…)``; none for other code."""
    if not isinstance(code, ast.Call) or getattr(code.func, "attr", "") not in GATHERING:
        return []
    return code.args if isinstance(replay.outputs.get(code), Gathered) else []


def is_after(replay: Replay, code: ast.expr) -> bool:
    """Return whether an expression evaluates to the result of ``flow.after(…)``."""
    value = replay.outputs.get(code)
    return isinstance(value, Gathered) and value._waits


# Removing wires


def remove_wires(editor: Editor, *, may_append: bool) -> None:
    """Edit the code to remove the wires between remaining nodes that the target flow lacks."""
    for each in editor.pending("unwire"):
        # An earlier edit may have removed this wire too.
        if each in editor.todo and not editor.all(partial(_cut, editor, each)) and may_append:
            _append_wiring(editor, each)


def _cut(editor: Editor, wire: Difference) -> bool:
    """Take a wire out of the calls that make it."""
    for _ in range(4):  # several calls may make it
        step = step_that_wires(editor.replay, (wire.id, wire.port, wire.key))
        if wire not in editor.todo or not step or not step.code:
            break
        if not _cut_step(editor, step, wire):
            break
    return wire not in editor.todo


def _cut_step(editor: Editor, step: Step, wire: Difference) -> bool:
    replay, flow = editor.replay, editor.draft.variable
    text, statement, code = step.statement.text, step.statement.code, step.code
    assert code is not None, "it is in a chain statement"
    if isinstance(code, ast.BinOp):
        return _cut_operator(editor, step, code)
    if step.call.method in ("connect", "wire"):
        # The statement goes, but arguments that create nodes stay, as statements of their own.
        above = (chains.extracted(text, statement, each, "", "")[:-1] for each in code.args)
        lines = "".join(edit.text for each in above for edit in each).rstrip()
        edit = text.replacing(statement, lines) if lines else text.without(statement)
        return editor.edit(step.statement, [edit])
    source, receiver = source_code(replay, step, (wire.id, wire.port)), receiver_of(code)
    if source is None or not step.call.type:
        return False
    # `a.step()` becomes `flow.step()`.
    if source is receiver:
        return editor.edit(step.statement, chains.extracted(text, statement, source, "", flow))
    if source not in gathered_items(replay, receiver):
        # an argument, which names the node without a wire now
        id = literal(replay.fresh[wire.id])
        return editor.edit(step.statement, chains.extracted(text, statement, source, "", id))
    # Without its last node, `flow.after` goes too; the fields phase then writes the waiting.
    may_cause = ("field",) if is_after(replay, receiver) else ()
    return editor.edit(step.statement, _without_item(editor, step, source), may_cause=may_cause)


def _cut_operator(editor: Editor, step: Step, code: ast.BinOp) -> bool:
    """Remove the wire of ``a >> b``, and keep the nodes that its operands create."""
    replay, flow = editor.replay, editor.draft.variable
    text, statement = step.statement.text, step.statement.code
    is_name = code.right in replay.outputs and not text.marks_in(code.right)
    if isinstance(statement, ast.Expr) and statement.value is code and is_name:
        is_idle = not text.marks_in(code.left)
        edit = text.without(statement) if is_idle else chains.without_link(text, code)
        return editor.edit(step.statement, [edit])
    right = text.code(code.right)
    if code.right not in replay.outputs:
        # The operator also added this node, so `flow.add` has to do that now.
        call = replace(editor.draft.edited.get(step.call, step.call), method="add")
        right = f"{flow}.add{text.tag(call)}({right})"
    edits = chains.extracted(text, statement, code.left, "", "")
    end = max(text.span(code)[1], edits[-1].end)
    return editor.edit(step.statement, [*edits[:-1], Edit(text.span(code)[0], end, right)])


def _without_item(editor: Editor, step: Step, item: ast.expr) -> list[Edit]:
    """Return the edits that take a node out of ``flow.gather(…)`` or ``flow.after(…)``."""
    text, gather = step.statement.text, receiver_of(step.code)  # type: ignore[arg-type]  # it has code
    assert isinstance(gather, ast.Call)
    above = chains.extracted(text, step.statement.code, item, "", "")[:-1]
    rest = [each for each in gather.args if each is not item]
    # Gathering one node is the same as that node, but `after(a)` still makes a step wait.
    fewest = 1 if is_after(editor.replay, gather) else 2
    if len(rest) < fewest and not any(isinstance(each, ast.Starred | ast.BinOp) for each in rest):
        return [
            *above,
            text.replacing(gather, text.code(rest[0]) if rest else editor.draft.variable),
        ]
    arguments = Arguments(text, gather, Values({}))
    arguments.set([item], [])
    return [*above, arguments.edit()]


def drop_repeated_sources(editor: Editor) -> None:
    """Remove a chain's wire if an argument also makes it, as in ``b.join_tables(b)``."""
    for id in [id for id in editor.replay.makers if id in editor.target]:
        step, before = editor.replay.makers[id], editor.original.entries.get(id)
        if not isinstance(step.code, ast.Call) or not step.call.type:
            continue
        replay, receiver = editor.replay, receiver_of(step.code)
        values = [*step.code.args, *(each.value for each in step.code.keywords)]
        named = set(map(replay.output, values))
        sources = (*gathered_items(replay, receiver), receiver)
        if before == replay.entries.get(id):
            continue
        for code in sources:
            if (output := replay.output(code)) and output in named:
                _cut_step(editor, step, Difference("unwire", output[0], id, output[1]))
                break


def swap_sources(editor: Editor) -> None:
    """Turn ``a.join_tables(b)`` into ``b.join_tables(a)`` where ``a`` becomes the second table."""
    for each in editor.pending("field", "reference"):
        if each.id in editor.replay.makers and _swapped_sources(editor, each):
            editor.all(partial(_swap, editor, each))


def _swapped_sources(editor: Editor, field: Difference) -> tuple[ast.expr, ast.expr] | None:
    """Return the receiver of a node's call and its sender argument, if they must change places."""
    replay, step = editor.replay, editor.replay.makers[field.id]
    if not isinstance(step.code, ast.Call) or not step.call.type or step.node != field.id:
        return None
    signature, receiver = signature_of_step(replay, step), receiver_of(step.code)
    first = replay.output(receiver)
    if signature is None or first is None or first[0] != editor.target[field.id].get(field.key):
        return None
    for name, parameter in signature.parameters.items():
        if parameter.refers_to == "sender" and field.key in parameter.keys:
            for argument in map(value_of, written_arguments(replay, step).get(name, ())):
                second = replay.output(argument)
                if second and field.id in editor.receivers(*second):
                    return receiver, argument
    return None


def _swap(editor: Editor, field: Difference) -> bool:
    for index in (0, 1):  # only variables can change places without reordering their calls
        sources = _swapped_sources(editor, field)
        output = sources and editor.replay.output(sources[index])
        if not output or not editor.expose(output[0]):
            return False
    sources = _swapped_sources(editor, field)
    if sources is None:
        return False
    receiver, argument = sources
    statement = editor.replay.makers[field.id].statement
    text = statement.text
    edits = [
        text.replacing(receiver, text.code(argument)),
        text.replacing(argument, text.code(receiver)),
    ]
    return editor.edit(statement, edits, [field])


# Adding wires


def add_wires(editor: Editor) -> None:
    """Edit the code to add the target flow's missing wires."""
    for each in editor.pending("wire"):
        if each not in editor.todo or not {each.id, each.key} <= editor.replay.entries.keys():
            continue
        # If the code removes this very wire, deleting that call is the smallest change.
        remover = step_that_wires(editor.replay, (each.id, each.port, each.key), removed=True)
        is_unwire = remover and remover.code and remover.call.method == "unwire"
        if remover and is_unwire and drop_call(editor, remover, [each]):
            continue
        if not editor.in_order(partial(_chain, editor, each), partial(_move_early, editor, each)):
            _append_wiring(editor, each)


def _chain(editor: Editor, wire: Difference) -> bool:
    """Make a wire by calling the method of its target on its source."""
    step = editor.replay.makers[wire.key]
    if not isinstance(step.code, ast.Call) or not step.call.type or step.node != wire.key:
        return False
    receiver = receiver_of(step.code)
    if (output := editor.replay.output(receiver)) and step.statement.text.marks_in(receiver):
        editor.expose(output[0])
    if not (editor.expose(wire.id) and editor.order(wire.id, wire.key)):
        return False
    step = editor.replay.makers[wire.key]
    text, receiver = step.statement.text, receiver_of(step.code)  # type: ignore[arg-type]  # it has code
    source = editor.name(wire.id, wire.port, step.statement.scope)
    # With each source, `flow.step()` grows to `a.step()` and then `flow.gather(a, b).step()`.
    if editor.replay.outputs.get(receiver) is editor.replay.flow:
        edit = text.replacing(receiver, source)
    elif items := gathered_items(editor.replay, receiver):
        end = text.span(items[-1])[1]
        edit = Edit(end, end, f", {source}")
    else:
        code = f"{editor.draft.variable}.gather({text.code(receiver)}, {source})"
        edit = text.replacing(receiver, code)
    return editor.edit(step.statement, [edit], [wire])


def _append_wiring(editor: Editor, wire: Difference) -> None:
    """Add a statement that makes or removes a wire."""
    flow = editor.draft.variable

    def code(method: str, text: CellText, scope: Mapping[str, Any]) -> str:
        source, target = editor.name(wire.id, wire.port, scope), editor.name(wire.key, 0, scope)
        # A notebook that already uses the operator keeps its style.
        if method == "connect" and any(step.call.method == ">>" for step in editor.replay.steps):
            return f"{source} {text.tag(Call('>>'))}>> {target}"
        if method == "wire":  # the ports are not those of the node types
            source, target = f"{source}.id", f"{target}.id, port={wire.port}"
        return f"{flow}.{method}{text.tag(Call(method))}({source}, {target})"

    for id in (wire.id, wire.key):  # a variable reads better than a key, unless it splits a chain
        maker = editor.replay.makers[id]
        if maker.code is getattr(maker.statement.code, "value", ...):
            editor.expose(id)
    # The statement must follow both nodes, and the output's other wires, whose order matters.
    steps = [editor.replay.makers[id] for id in (wire.id, wire.key)]
    steps += filter(None, [step_that_wires(editor.replay, (wire.id, wire.port, wire.key))])
    siblings = ((wire.id, wire.port, each) for each in editor.receivers(wire.id, wire.port))
    steps += filter(None, (step_that_wires(editor.replay, each) for each in siblings))
    methods = ("connect", "wire") if wire.kind == "wire" else ("unwire",)
    for method in methods:
        if editor.append(partial(code, method), steps, [wire]):
            return


def drop_redundant_rewiring(editor: Editor) -> None:
    """Delete the pairs of statements that remove a wire and make it again, if the edit made one."""
    for wire in set(live_wires(editor.replay)) - set(live_wires(editor.original)):
        if step_that_wires(editor.replay, wire, removed=True):
            editor.in_order(
                *(partial(_drop_wiring, editor, wire, removed=r) for r in (False, True))
            )


def _drop_wiring(editor: Editor, wire: Wire, *, removed: bool) -> bool:
    step = step_that_wires(editor.replay, wire, removed=removed)
    if not (step and step.code and step.call.method in ("connect", "wire", "unwire", ">>")):
        return False
    return drop_call(editor, step, may_cause=WIRES) and not (removed and editor.pending(*WIRES))


# The order of a node's inputs


def sort_gathered(editor: Editor, id: str, order: list[str] | None = None) -> None:
    """Make ``flow.gather(…)`` list a node's inputs in an order, or else as it now reads them."""
    replay, step = editor.replay, editor.replay.makers[id]
    if not isinstance(step.code, ast.Call) or step.node != id:
        return
    items = gathered_items(replay, receiver_of(step.code))
    senders = {item: output[0] for item in items if (output := replay.output(item))}
    if len(items) < 2 or len(senders) < len(items):
        return
    inputs = _inputs(replay, id) if order is None else order
    is_unchanged = order is None and inputs == _inputs(editor.original, id)
    if is_unchanged or not set(senders.values()) <= set(inputs):
        return
    ordered = sorted(items, key=lambda item: inputs.index(senders[item]))
    text = step.statement.text
    # Calls must keep their sequence, because it decides the IDs and positions of their nodes.
    calls = [item for item in items if text.marks_in(item)]
    if ordered == items or calls != [item for item in ordered if item in calls]:
        return
    edits = [text.replacing(old, text.code(new)) for old, new in zip(items, ordered, strict=True)]
    editor.in_order(
        partial(editor.edit, step.statement, edits), lambda: _inputs(editor.replay, id) == inputs
    )


def _inputs(replay: Replay, id: str) -> list[str]:
    """Return the senders of a node in the order in which it reads them."""
    senders = dict.fromkeys(source for source, _, target in live_wires(replay) if target == id)
    if len(senders) < 2:
        return list(senders)
    return in_input_order(senders, replay.placed, replay.to_live(replay.entries[id]).get("order"))


# The order of an output's wires


def order_wires(editor: Editor) -> None:
    """Make each output send to its receivers in the target's order, which can affect results."""
    for wire in editor.pending("early"):
        if wire in editor.todo:
            editor.in_order(partial(_move_early, editor, wire))
    for id, port in dict.fromkeys((each.id, each.port) for each in editor.pending("early")):
        _wire_again(editor, id, port)


def _move_early(editor: Editor, output: Difference) -> bool:
    """Sort the statements that wire an output, as far as they can move. Always returns True."""
    id, port = output.id, output.port
    for first, second in combinations(editor.receivers(id, port), 2):
        if any((each.id, each.port) == (id, port) for each in editor.pending("early")):
            one, other = (step_that_wires(editor.replay, (id, port, e)) for e in (first, second))
            if one and other:
                editor.move(one.statement, other.statement)
    return True


def _wire_again(editor: Editor, id: str, port: int) -> None:
    """Rewrite an output's wires as separate statements, from the first one that is out of order."""
    entry, receivers = editor.target[id], editor.receivers(id, port)
    early = [Difference("early", id, each, port) in editor.todo for each in receivers]
    late = receivers[early.index(True) :] if any(early) else []
    ports = list(entry["wires"])
    ports[port] = [each for each in ports[port] if each not in late]
    # The editor accepts only edits toward its target, so that lacks these wires for a moment.
    editor.retarget({id: entry | {"wires": ports}})
    remove_wires(editor, may_append=True)
    editor.retarget({id: editor.target[id] | {"wires": entry["wires"]}})
    for each in late:
        _append_wiring(editor, Difference("wire", id, each, port))


# Removing entries


def remove_entries(editor: Editor, *, may_append: bool) -> None:
    """Delete the calls of the entries that the target lacks, last ones first."""
    for each in editor.pending("remove")[::-1]:
        if each not in editor.todo:
            continue
        # Calls that configure the node would fail without it, so they go first.
        while (setters := setters_of(editor.replay, each.id)) and drop_call(editor, setters[-1]):
            pass
        if editor.all(partial(_drop, editor, each.id, passes_on=True)):
            continue
        _isolate(editor, each.id)
        if each.id not in editor.replay.makers:
            continue  # it went with the argument that made it, as in a self-join
        if not editor.all(partial(_drop, editor, each.id, passes_on=False)) and may_append:
            _append_removal(editor, each)


def ungroup(editor: Editor) -> None:
    """Delete the calls of groups whose members change, so that they are written anew."""
    groups = [id for id, entry in editor.replay.entries.items() if entry["type"] == "group"]
    stale = {
        id
        for id in groups
        if id not in editor.target or Difference("reference", id, "nodes") in editor.todo
    }
    for id in groups:  # outer groups come after inner ones, and name them
        members = {
            editor.replay.live.get(each) for each in editor.replay.entries[id].get("nodes") or ()
        }
        if members & stale:
            stale.add(id)
    for id in (each for each in groups[::-1] if each in stale):
        if editor.replay.makers[id].call.method == "group" and editor.replay.makers[id].code:
            editor.all(partial(_drop_group, editor, id))


def _drop_group(editor: Editor, id: str) -> bool:
    while setters := setters_of(editor.replay, id):
        if not drop_call(editor, setters[-1], may_cause=ANYTHING):
            return False
    return drop_call(editor, editor.replay.makers[id], may_cause=("add",))


def _isolate(editor: Editor, id: str) -> None:
    """Take a node's wires out of the calls that make or remove them."""
    for each in editor.pending("unwire"):
        if id in (each.id, each.key):
            editor.all(partial(_cut, editor, each))
    for call in [step.call for step in editor.replay.steps if step.call.method == "unwire"]:
        step = next(step for step in editor.replay.steps if step.call is call)
        ends = [editor.replay.output(each) for each in getattr(step.code, "args", ())]
        if id in (each[0] for each in ends if each):
            drop_call(editor, step, may_cause=WIRES)


def _drop(editor: Editor, id: str, *, passes_on: bool) -> bool:
    """Delete the call that makes a node.

    With ``passes_on``, whatever follows the node, including its variable, follows its source.
    """
    step = editor.replay.makers[id]
    if step.code is None or step.node != id:
        return False
    text = step.statement.text
    # Nodes that are created in its arguments must survive, so they get their own statements first.
    calls_before = len(text.marks_in(receiver_of(step.code)))
    own = text.marks_in(step.code)[calls_before + 1 :]
    if inner := next((each for each in editor.replay.steps[::-1] if each.call in own), None):
        before = editor.replay
        editor.expose(inner.node)
        return editor.replay is not before and _drop(editor, id, passes_on=passes_on)
    fixes, may_cause = [Difference("remove", id)], ("add", *WIRES)
    parent = text.parents[step.code]
    is_operand = isinstance(parent, ast.BinOp) and parent.right is step.code
    code: Any = parent if is_operand else step.code
    source = editor.replay.output(receiver_of(code))
    statement = step.statement.code
    stored = text.stores[text.body.index(statement)]
    is_alone = len(text.marks_in(statement)) == 1 and not any(map(editor.reads, stored))
    if is_alone:
        return editor.edit(step.statement, [text.without(statement)], fixes, may_cause)
    if not passes_on or source is None:
        return False
    # What follows a further output cannot follow the source, which may not have that output.
    has_several_outputs = len((step.after or {}).get("wires") or ()) > 1
    if has_several_outputs and any(
        each.id == id and each.port for each in editor.pending("unwire")
    ):
        return False
    draft = replace(editor.draft, rebound={**editor.draft.rebound, id: source})
    return editor.edit(step.statement, [chains.without_link(text, code)], fixes, may_cause, draft)


def _append_removal(editor: Editor, removal: Difference) -> None:
    def code(text: CellText, scope: Mapping[str, Any]) -> str:
        return f"{editor.name(removal.id, 0, scope)}.remove{text.tag(Call('remove'))}()"

    editor.append(code, [editor.replay.makers[removal.id]], [removal])
