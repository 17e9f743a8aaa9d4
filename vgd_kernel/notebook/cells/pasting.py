"""Makes a pasted node's code use the same Python variables as the node that it was copied from."""

import ast
from collections.abc import Collection, Hashable, Mapping, Sequence
from functools import cache
from typing import Any

from vgd_kernel.notebook.cells import variables
from vgd_kernel.notebook.cells.argument_values import Values
from vgd_kernel.notebook.cells.arguments import Arguments
from vgd_kernel.notebook.cells.bindings import NO_SETTINGS, expressions_of
from vgd_kernel.notebook.cells.cell_names import names_in
from vgd_kernel.notebook.cells.editor import Editor
from vgd_kernel.notebook.cells.fields import written_arguments
from vgd_kernel.notebook.cells.replay import Draft, Replay, Step
from vgd_kernel.notebook.cells.text import read_names

Versions = Sequence[tuple[Draft, Collection[Mapping[str, Any]]]]
"""The code and its entries, newest first, because the original may have been cut."""


def keep_variables(editor: Editor, versions: Versions) -> str:
    """Write the variables of pasted nodes, and return a warning about those that cannot be kept."""

    @cache
    def replay_of(index: int) -> Replay:
        return Replay(versions[index][0]) if index else editor.original

    lost = set[str]()
    for id in [id for id in editor.replay.entries if id not in editor.original.entries]:
        index, originals = _originals(editor.target[id], versions)
        replay = replay_of(index)
        sources = {frozenset(expressions_of(replay, each)) for each in originals}
        if any(sources):
            if len(sources) == 1:  # or it is unknown which of them was copied
                _copy_arguments(editor, id, replay, replay.makers[originals[0]])
            lost |= set[str]().union(*sources) - expressions_of(editor.replay, id)
    if not lost:
        return ""
    return (
        f"The pasted code has the present value in place of {', '.join(sorted(lost))}, so it does "
        "not follow your variables or parameters. To keep them, undo this and copy the code."
    )


def _originals(copy: Mapping[str, Any], versions: Versions) -> tuple[int, list[str]]:
    """Find the newest flow version with nodes like a pasted one, preferring the same name."""
    if copy["type"] == "tab":
        return 0, []
    for ignored in (NO_SETTINGS - {"name"}, NO_SETTINGS):
        for index, (_, entries) in enumerate(versions):
            alike = (each for each in entries if each["type"] == copy["type"])
            if ids := [
                each["id"]
                for each in alike
                if all(each.get(key) == copy.get(key) for key in {*each, *copy} - ignored)
            ]:
                return index, ids
    return 0, []


def _copy_arguments(editor: Editor, id: str, replay: Replay, original: Step) -> None:
    if not isinstance(original.code, ast.Call):
        return
    known = variables.known_values(replay, original)
    for parameter, written in written_arguments(replay, original).items():
        step, pieces = editor.replay.makers[id], [*map(original.statement.text.plain, written)]
        names = {n for each in written for n in variables.variables_in(replay, original, each)}
        is_new = isinstance(step.code, ast.Call) and step.call.instruction is None
        own = written_arguments(editor.replay, step).get(parameter) if is_new else None
        has_nodes = any(n in original.statement.scope for e in written for n in read_names(e))
        if not (own and names) or has_nodes or parameter in NO_SETTINGS:
            continue
        inputs = names_in(", ".join(names)).all_inputs(editor.namespace)
        if _are_final(inputs, editor, replay, original) and _are_final(
            inputs, editor, editor.replay, step
        ):
            step.call.known = {**step.call.known, **{n: known[n] for n in names if n in known}}
            arguments = Arguments(step.statement.text, step.code, Values(step.call.known))  # type: ignore[arg-type]  # a call
            arguments.set(own, [*map(editor.qualified, pieces)])
            editor.edit(step.statement, [arguments.edit()])


def _are_final(names: Collection[str], editor: Editor, replay: Replay, step: Step) -> bool:
    """Return whether these variables are neither reassigned nor possibly mutated after a step."""
    mutable = {name for name in names if not isinstance(editor.namespace.get(name), Hashable)}
    chains = {each.statement.number for each in replay.steps if each.code}
    for number, _, text, code, _ in replay.statements[step.statement.number + 1 :]:
        reads = () if number in chains else text.names_read(code)
        if text.stores[text.body.index(code)].intersection(names) or mutable.intersection(reads):
            return False
    return True
