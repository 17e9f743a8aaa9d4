"""Undoes or redoes a canvas edit in cells that were edited since, with a three-way text merge."""

from collections.abc import Sequence
from dataclasses import replace
from difflib import SequenceMatcher
from itertools import pairwise

from vgd_kernel.notebook.cells.bindings import bound_fields
from vgd_kernel.notebook.cells.editor import Editor, EditRefused
from vgd_kernel.notebook.cells.replay import Draft, Replay
from vgd_kernel.notebook.cells.text import CellText, Edit, Mark
from vgd_kernel.notebook.cells.variables import assignment_of


def revert_text(editor: Editor, before: Draft, after: Draft) -> None:
    """Take back the text of the edit that led from one draft to another, if that works.

    Raises:
        EditRefused: It does not, and the edit had removed a variable from a node.
    """
    old, earlier = editor.replay, Replay(before)
    bound = bound_fields(earlier, {each.id for each in editor.todo})
    draft = _merged_draft(editor, earlier, after) if before.edited == after.edited else None
    if draft and editor.accept(draft, may_cause=("field",)):
        for _, id, key, _ in editor.pending("field"):  # a variable may have another value by now
            if (value := editor.replay.entries[id].get(key)) != old.entries.get(id, {}).get(key):
                editor.retarget({id: editor.target[id] | {key: value}})
    present = bound_fields(editor.replay, bound)
    for kind, id, field, _ in editor.pending("add", "field"):
        for key, source in bound.get(id, {}).items():
            if (kind == "add" or key == field) and key not in present.get(id, {}):
                raise EditRefused(
                    f'The code around "{editor.label(id)}" has changed, so {source.expression} '
                    "cannot be put back. Undo the later changes first, or type it in the cell."
                )


def _merged_draft(editor: Editor, earlier: Replay, after: Draft) -> Draft | None:
    before, draft, namespace = earlier.draft, editor.draft, editor.namespace
    texts, calls = dict(draft.texts), dict(draft.edited)
    for cell, text in before.texts.items():
        if text.source != after.texts[cell].source:
            if cell not in texts or not (merged := _merged(after.texts[cell], text, texts[cell])):
                return None
            texts[cell] = merged
    for step in earlier.steps:
        call = calls.get(step.call, step.call)
        names = [name for name in call.known if assignment_of(editor.replay, name, namespace)]
        if changed := {n: namespace[n] for n in names if namespace[n] != call.known[n]}:
            calls[step.call] = replace(call, known={**call.known, **changed})
    rebound = dict(draft.rebound.items() - after.rebound.items()) | dict(before.rebound)
    name = draft.name if before.name == after.name else before.name
    return replace(draft, name=name, texts=texts, edited=calls, rebound=rebound)


def _merged(base: CellText, one: CellText, other: CellText) -> CellText | None:
    """Return a text with the changes of two of its versions; None if they overlap."""
    words = base.words()
    changes: list[tuple[int, int, Sequence[str | Mark]]] = []
    for own in (one.words(), other.words()):
        opcodes = SequenceMatcher(None, words, own, autojunk=False).get_opcodes()
        changes += [(a, b, own[c:d]) for kind, a, b, c, d in opcodes if kind != "equal"]
    changes.sort(key=lambda change: change[:2])
    if any(first[1] > second[0] for first, second in pairwise(changes)):
        return None
    for start, end, new in reversed(changes):
        words[start:end] = new
    marked = "".join(each if isinstance(each, str) else other.tag(each) for each in words)
    try:
        return other.edited([Edit(0, len(other.source), marked)])
    except SyntaxError:
        return None
