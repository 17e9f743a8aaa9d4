"""Determines which stored canvas changes belong to a flow.

They come from the flow's own notebook, never from a similar one: a record in its metadata or
outputs, also under the flow's former name. Where the evidence conflicts, the result is a question.
"""

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.drawn.claims import APPLICABLE, Claimant, Ownership, own_output, similarity
from vgd_kernel.notebook.drawn.contents import Contents, SavedFlow
from vgd_kernel.notebook.drawn.migrations.canvas_files import choices_in_files, migrated_changes
from vgd_kernel.notebook.drawn.notebook import launched_notebooks
from vgd_kernel.notebook.drawn.record import Record, Sheet, digest


def in_notebook(flow: Claimant, contents: Contents, folder: Path, name: str) -> Ownership:
    """Return a notebook's changes for a flow. Its file ``name`` is empty if unknown."""
    anchor = flow.anchor(contents)
    empty = Record.first(anchor, Sheet(flow.name))
    try:
        if record := own_record(flow, contents, contents.records(flow.name)):
            return Ownership(record)
    except FlowError as error:
        return Ownership(empty, error=str(error))
    if renamed := _under_former_name(flow, contents, empty):
        return renamed
    saved = own_output(flow, contents)
    if saved is not None and saved.unclear:
        return _asked_again(empty, saved, choices_in_files(flow, contents, folder))
    return migrated_changes(flow, contents, folder, name)


def in_any_of(
    flow: Claimant, notebooks: Mapping[Path, Contents], *, is_among_them: bool
) -> Ownership:
    """Return the changes of a flow whose notebook is unknown.

    Args:
        notebooks: Those that have its cell.
        is_among_them: The flow's notebook is one of them, so changes that all agree on are its own.
    """
    answers = {
        file: in_notebook(flow, contents, file.parent, file.name)
        for file, contents in notebooks.items()
    }
    first, names = next(iter(answers.values())), ", ".join(map(str, answers))
    outcomes = [(each.record.sheet.edits, each.question, each.error) for each in answers.values()]
    agree = all(outcome == outcomes[0] for outcome in outcomes)
    if agree and (is_among_them or not any(outcomes[0])):
        warning = (
            "The kernel does not know which notebook it is running. It is using the canvas "
            f"changes from {next(iter(answers))}, which contains this cell."
        )
        return replace(first, warning=warning) if first.record.sheet.edits else first
    cause = (
        f"this cell has canvas changes in {names}, which may be a different notebook"
        if agree
        else f"{names} contain this cell with different changes"
    )
    advice = (
        "Execute the notebooks one at a time."
        if len(launched_notebooks()) > 1
        else "Execute the notebook by its path, or set VGD_NOTEBOOK to that path."
    )
    question = f"The kernel does not know which notebook it is running, and {cause}. {advice}"
    sheets = {str(file): each.record.sheet for file, each in answers.items()}
    choices = {source: sheet for source, sheet in sheets.items() if sheet.edits}
    empty = Record.first(first.record.anchor, Sheet(flow.name))
    return Ownership(empty, question, choices, is_unidentified=True)


def has_moved(record: Record, contents: Contents) -> bool:
    """Return whether a record's flow is no longer created by the cell that the record names."""
    home = _creating_cell(record, contents)
    return bool(contents.cells) if home is None else contents.cells[home].id != record.anchor.cell


def own_record(flow: Claimant, contents: Contents, records: Sequence[Record]) -> Record | None:
    """Return the one of a notebook's records that belongs to a flow, if any."""
    anchor, position = flow.anchor(contents), contents.position_of(flow.cell)
    own, moved = [], []
    for record in records:
        if record.key in flow.taken or record.anchor.index != flow.index:
            continue
        home = _creating_cell(record, contents)
        is_same_cell = anchor.cell == record.anchor.cell and not anchor.cell.isdigit()
        if (anchor.cell and is_same_cell) or (home is not None and home == position):
            own.append(record)
        elif home is None or flow.cell is None:  # the code has moved to another cell
            moved.append(record)
    if own:
        return max(own, key=lambda record: record.revision)
    return max(moved, key=lambda each: (similarity(each.sheet, flow), each.revision), default=None)


def _under_former_name(flow: Claimant, contents: Contents, empty: Record) -> Ownership | None:
    """Return the changes that the flow had before its cell renamed it, if there are any.

    They carry over if nothing else in the cell has changed. Otherwise it may be a new flow.
    """
    source = flow.cell.source if flow.cell else ""
    if not _creates(source, flow.name):
        return None
    versions = sorted((*contents.all_records(), *flow.unsaved), key=lambda each: each.revision)
    sources = [source, *(cell.source for cell in contents.cells)]
    choices: dict[str, Sheet] = {}
    for record in reversed({each.key: each for each in versions}.values()):
        former, anchor = record.sheet.flow, record.anchor
        if not record.sheet.edits or anchor.index != flow.index or former == flow.name:
            continue
        is_same_cell = bool(anchor.cell) and anchor.cell == empty.anchor.cell
        if anchor.source == digest(source) or _creates(source, former):
            continue
        if not is_same_cell and any(_creates(each, former) for each in sources):
            continue
        sheet = replace(record.sheet, flow=flow.name)
        if anchor.source in map(digest, _before_renaming(source, flow.name, former)):
            if is_same_cell or _creating_cell(record, contents) is None:
                return Ownership(replace(record, sheet=sheet, revision=record.revision + 1))
        elif is_same_cell and similarity(sheet, flow) >= APPLICABLE:
            is_moved = any(_creates(each, former) for each in sources)
            choices |= {} if is_moved else {former: sheet}
    names = " and ".join(f'"{name}"' for name in choices)
    question = f"This cell used to create {names}, whose changes may belong to this flow."
    return Ownership(empty, question, choices) if choices else None


def _creates(source: str, name: str) -> bool:
    """Return whether a cell creates a flow whose name it spells out."""
    call = rf"""\bFlow\(\s*(name\s*=\s*)?["']{re.escape(name)}["']"""
    unnamed = r"|\bFlow\(\s*\)" if name == "flow" else ""
    return bool(re.search(rf"{call}|^\s*%%flow\s+{re.escape(name)}(?!\S){unnamed}", source))


def _before_renaming(source: str, name: str, former: str) -> list[str]:
    """Return variants of a source with the former name restored at each occurrence, and at all."""
    places = re.finditer(re.escape(name), source)
    one = [source[: place.start()] + former + source[place.end() :] for place in places]
    return [*one, source.replace(name, former)]


def _creating_cell(record: Record, contents: Contents) -> int | None:
    """Return the index of the cell that creates the flow of a record; None when none does."""
    anchor, cells = record.anchor, list(enumerate(contents.cells))
    unchanged = [at for at, cell in cells if digest(cell.source) == anchor.source]
    same_id = [
        at
        for at, cell in cells
        if cell.id and cell.id == anchor.cell
        and (at in unchanged or record.sheet.flow in cell.source)
    ]  # fmt: skip
    certain = [at for at in same_id if at in unchanged or contents.cells[at].has_stable_id]
    return next(iter([*certain, *unchanged, *same_id]), None)


def _asked_again(empty: Record, saved: SavedFlow, choices: dict[str, Sheet]) -> Ownership:
    """Return the open question that was saved with a notebook."""
    with suppress(KeyError, TypeError, ValueError, AttributeError):  # the question stays open
        stored = saved.unclear["choices"].items()
        choices |= {source: Sheet.from_json(sheet) for source, sheet in stored}
    return Ownership(
        empty, str(saved.unclear.get("question") or "No choice has been made yet."), choices
    )
