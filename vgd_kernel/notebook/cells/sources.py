"""Writes canvas edits back to the flow file or ``%%flow`` cell that defines the edited nodes.

It also offers to save a large paste as a new flow file.
"""

import ast
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import count
from pathlib import Path

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Change, Entry, FlowDocument
from vgd_kernel.notebook.cell_flow import flow_of_cell
from vgd_kernel.notebook.cells import wires
from vgd_kernel.notebook.cells.call_locations import is_functions_cell
from vgd_kernel.notebook.cells.comparison import PLACES, wires_in
from vgd_kernel.notebook.cells.editor import ANYTHING, Editor, EditRefused
from vgd_kernel.notebook.cells.recorder import Call
from vgd_kernel.notebook.cells.replay import Draft, Replay, Step, scratch_flow
from vgd_kernel.notebook.cells.text import CellText, Edit
from vgd_kernel.notebook.cells.writer import new_cell
from vgd_kernel.toolkit.builder.defaults import free_id
from vgd_kernel.toolkit.builder.symbols import literal

MAX_PASTED = 50
"""More new nodes than this are offered as a flow file."""


# Flow files


def files_of(draft: Draft) -> dict[Path, Sequence[Entry]]:
    """Return the entries that the code takes from each flow file."""
    calls = (c for text in draft.texts.values() for each in text.body for c in text.calls_of(each))
    edited_calls = (draft.edited.get(call, call) for call in calls)
    return {call.file: call.args[0] for call in edited_calls if call.file}


def edit_file(editor: Editor, *, is_reread: bool) -> None:
    """Write the changes of entries that were loaded from a file into that file.

    Raises:
        ChoiceNeeded: A job rereads the file, and the user has not confirmed the change.
    """
    for attempt in range(2):
        step = next((s for s in editor.replay.steps[::-1] if s.call.method == "replace"), None)
        if step is None or step.call.file is None:
            return
        call = editor.draft.edited.get(step.call, step.call)
        entries = _file_entries(editor, step, call.args[0])
        if entries is None:
            return
        if is_reread:
            question = f"A job reads {step.call.file.name}, so its next run will use this change."
            editor.choice("file", question, {"change": f"Change {step.call.file.name}"})
        calls = {**editor.draft.edited, step.call: replace(call, args=[entries])}
        if editor.accept(replace(editor.draft, edited=calls)) or attempt:
            return
        wires.remove_entries(editor, may_append=False)  # the code still uses a deleted node


def _file_entries(editor: Editor, step: Step, entries: Sequence[Entry]) -> list[Entry] | None:
    """Return the entries of a file with the changes that belong there; None if there are none."""
    file = FlowDocument.adopt({entry["id"]: entry for entry in entries})
    _edit_file(editor, step, file)
    if list(file) == list(entries):
        return None
    target = editor.target
    for id in file.by_id().keys() & target.keys():
        ports = file.entry(id).get("wires")
        fields = {key: target[id][key] for key in PLACES if key in target[id]}
        if isinstance(ports, list) and (count := len(target[id].get("wires") or ())) != len(ports):
            fields["wires"] = [*ports, *([] for _ in range(count))][:count]
        file.update(id, fields)
    return list(file.by_id().values())


def _edit_file(editor: Editor, step: Step, file: FlowDocument) -> None:
    """Apply the pending changes that belong to the file that a step loads."""
    replay, target = editor.replay, editor.target
    own = _nodes_of_code(editor, step, file)
    later = replay.steps[replay.steps.index(step) + 1 :]
    overridden = {(c.id, key) for each in later for c in each.changes for key in c.after}
    for kind, id, key, _ in editor.todo:
        if kind == "add" and id not in own:
            unwired: Entry = {"wires": [[] for _ in target[id].get("wires") or ()]}
            file.insert(target[id] | (unwired if "wires" in target[id] else {}))
        elif kind == "remove" and id in file:
            file.remove(id)
        elif kind in ("field", "reference") and id in file and (id, key) not in overridden:
            fields = {key: target[id][key]} if key in target[id] else {}
            file.update(id, fields, remove=() if fields else [key])
    for kind, source, receiver, port in editor.pending("wire", "unwire"):
        if source in file and receiver in file:
            (file.wire if kind == "wire" else file.unwire)(source, receiver, port=port)


def _nodes_of_code(editor: Editor, step: Step, file: FlowDocument) -> set[str]:
    """Return the nodes that belong in the cells instead of the file that a step loads."""
    replay, target = editor.replay, editor.target
    own = {id for id, maker in replay.makers.items() if maker is not step}
    for _ in editor.pending("add"):  # a new node that is wired to the code's goes into the code
        own |= {
            id for a, _, b in wires_in(target) if own & {a, b} for id in {a, b} if id not in file
        }
    return own


def paste_into_file(editor: Editor, folder: Path) -> None:
    """Offer to put many new nodes into a flow file that the code reads.

    Raises:
        ChoiceNeeded: The user has yet to choose.
    """
    new = {each.id: editor.target[each.id] for each in editor.pending("add")}
    if (number := sum("wires" in entry for entry in new.values())) <= MAX_PASTED:
        return
    stem = free_id(editor.draft.name, lambda _: False)
    file, suffixes = folder / f"{stem}.flow.json", count(2)
    while file.exists():
        file = folder / f"{stem}-{next(suffixes)}.flow.json"
    options = {"file": f"Save them as {file.name}", "code": "Write them into the cell"}
    if editor.choice("paste", f"These {number} nodes would make a long cell.", options) == "code":
        return
    entries = []
    for id, entry in new.items():
        ports = [[each for each in port if each in new] for port in entry.get("wires") or ()]
        entries.append(
            editor.replay.to_fresh(entry | ({"wires": ports} if ports else {})) | {"id": id}
        )
    changes = [Change("add", entry["id"], {}, entry) for entry in entries]
    call = Call("apply", args=[entries], changes=changes, is_literal=True, file=file)
    flow, item = editor.draft.variable, editor.new_variable("", stem="entry")
    loop = f"for {item} in {flow}.load({literal(file.name)}):\n    {flow}.insert({item})"
    editor.append(lambda text, _: text.tag((call,)) + loop, (), may_cause=("field",))


# %%flow


def edit_functions(editor: Editor) -> None:
    """Write changed function bodies into a ``%%flow`` cell, and offer a chain for other changes.

    Raises:
        ChoiceNeeded: The user has not agreed to convert the cell.
    """
    start = editor.start()
    cell, text, name = start.cell, start.text, editor.draft.name
    if not is_functions_cell(text) or not editor.todo:
        return
    is_loaded = any(call.file for call in text.calls_of(start.code))
    if not is_loaded and (edits := list(_changed_functions(editor, text))):
        try:
            source = text.edited(edits).source
            scratch = scratch_flow(editor.draft)
            built = flow_of_cell(scratch, source.lstrip().partition("\n")[2], editor.namespace)
            new = CellText.of(source)
            new = new.with_marks(
                {new.body[0]: (Call("replace", args=[list(built)], receiver=built),)}
            )
            editor.accept(replace(editor.draft, texts={**editor.draft.texts, cell: new}))
        except FlowError, SyntaxError:
            pass  # the change cannot be expressed as the cell's functions
    makers = editor.replay.makers
    if all(d.id in makers and makers[d.id].statement.cell != cell for d in editor.todo):
        return
    question = (
        "A %%flow cell can only take changes of its functions. Convert it to a chain of calls?"
    )
    editor.choice("convert", question, {"convert": "Convert the cell"})
    alone = Replay(replace(editor.draft, texts={cell: editor.draft.texts[cell]}))
    entries = [alone.to_live(entry) for entry in alone.flow]
    new, _ = new_cell(
        editor.draft.flow_class,
        entries,
        name,
        editor.draft.registry,
        variable=name,
        namespace=editor.namespace,
    )
    tab = next((entry["id"] for entry in entries if entry["type"] == "tab"), "")
    texts = {**editor.draft.texts, cell: new}
    if not editor.accept(replace(editor.draft, texts=texts, tab=tab), may_cause=ANYTHING):
        raise EditRefused("The cell cannot be converted, because later code uses its nodes.", cell)


def _changed_functions(editor: Editor, text: CellText) -> Iterator[Edit]:
    """Yield an edit for each function whose node's code changed only inside that function."""
    nodes = {
        entry.get("name"): id for id, entry in editor.replay.entries.items() if "code" in entry
    }
    for function in text.body:
        if isinstance(function, ast.FunctionDef | ast.AsyncFunctionDef) and function.name in nodes:
            old = editor.replay.entries[nodes[function.name]]["code"]
            new = str(editor.target.get(nodes[function.name], {}).get("code", ""))
            above, written, below = old.partition(text.plain(function))
            if written and new != old and new.startswith(above) and new.endswith(below):
                yield text.replacing(function, new[len(above) : len(new) - len(below)])
