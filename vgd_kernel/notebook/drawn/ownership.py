"""Determines which stored canvas changes belong to a flow.

They come from the flow's own notebook, never from a similar one. In order:

1. A record in the notebook's metadata or outputs, also under the flow's former name.
2. An output of version 0.2.0: the ``*.canvas.json`` whose edits it shows, else the difference
   between the flow in the output and the code.
3. With no output either, the ``*.canvas.json`` that has the notebook's name in it.

Where the evidence conflicts, or a file has lost its notebook, the result is a question.
"""

import json
import re
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.revisions.difference import MISSING, same
from vgd_kernel.notebook.drawn.contents import Contents, SavedFlow
from vgd_kernel.notebook.drawn.edits import Edits, count, redrawn
from vgd_kernel.notebook.drawn.identity import Fingerprint, fingerprint, follow
from vgd_kernel.notebook.drawn.notebook import Cell, launched_notebooks
from vgd_kernel.notebook.drawn.record import Anchor, Record, Sheet, digest

SAVED_OUTPUT = "saved output"
"""Name of the choice that takes the flow from the cell's saved output."""

_APPLICABLE = 0.5
"""The share of common nodes at which the user is asked about an orphaned file."""


_FORMAT = 1
_SUFFIX = ".canvas.json"
_LONGEST_NAME = 80
_CANVAS_ID = re.compile(r"[0-9a-f]{16}")
"""The id of a node that was added on the canvas; the code derives ids from names."""


@dataclass(frozen=True, slots=True)
class CanvasFile:
    """A legacy ``FLOWNAME.canvas.json`` file, in which version 0.2.0 stored canvas changes.

    Each file is next to its notebook, and holds one flow's edits and the notebook's name. More
    flows of that name use ``FLOWNAME-2.canvas.json`` and so on. The notebook's output names the
    file and holds the edited flow. Copies of a notebook name the same file, so a file is trusted
    only as far as the output confirms it.

    Attributes:
        notebook: File name of the notebook that wrote it; empty when that was unknown.
        sheet: Its edits.
        error: Why it cannot be read; else empty.
    """

    name: str
    notebook: str
    sheet: Sheet
    error: str = ""


def file_stem(flow: str) -> str:
    return re.sub(r'[\x00-\x1f<>:"/\\|?*]+', "-", flow).strip(". ")[:_LONGEST_NAME] or "flow"


def canvas_files(folder: Path, flow: str) -> list[CanvasFile]:
    pattern = re.compile(rf"{re.escape(file_stem(flow))}(-\d+)?{re.escape(_SUFFIX)}")
    paths = sorted(path for path in folder.glob(f"*{_SUFFIX}") if pattern.fullmatch(path.name))
    return [file for path in paths if (file := _read(path, flow)).sheet.flow == flow]


def _read(path: Path, flow: str) -> CanvasFile:
    try:
        data = json.loads(path.read_text("utf-8"))
        if data["format"] == _FORMAT:
            return CanvasFile(path.name, str(data["notebook"]), Sheet.from_json(data))
        cause = f"has the unknown format {data['format']}"
    except OSError as error:
        cause = f"cannot be read: {error.strerror}"
    except json.JSONDecodeError as error:
        cause = f"is not valid JSON: {error.msg} at line {error.lineno}"
    except ValueError, KeyError, TypeError, AttributeError:
        cause = "does not contain canvas changes"
    cure = "Fix it, restore an earlier version, or move it away."
    return CanvasFile(path.name, "", Sheet(flow), f"{path} {cause}. {cure}")


def is_shown_in(sheet: Sheet, saved: SavedFlow) -> bool:
    """Return whether a saved output shows exactly these edits."""
    if count(sheet.edits) != saved.edits:
        return False
    if saved.entries is None:
        return True
    entries = {entry["id"]: entry for entry in saved.entries}
    for id, edit in sheet.edits.items():
        entry = entries.get(id)
        if entry is None:
            if edit.code is None:  # otherwise it is deleted, or a later cell builds it
                return False
        elif edit.canvas is None or not all(
            _shows(entry, field, edit.canvas, entries)
            for field in {*(edit.code or ()), *edit.canvas}
        ):
            return False
    return True


def _shows(entry: Entry, field: str, canvas: Entry, ids: Collection[str]) -> bool:
    if field == "wires":
        return _ports(entry, ids) == _ports(canvas, ids)
    return same(entry.get(field, MISSING), canvas.get(field, MISSING))


def _ports(entry: Mapping[str, Any], ids: Collection[str]) -> list[set[str]]:
    return [{id for id in port if id in ids} for port in entry.get("wires") or ()]


def recovered(saved: SavedFlow, code: Sequence[Entry]) -> Sheet:
    """Return the edits that turn what the code builds into the flow of a saved output.

    Nodes that later cells build are left out, and so are fields that node types have gained since.
    """
    built = {entry["id"]: entry for entry in code}
    entries = {
        entry["id"]: entry
        for entry in saved.entries or ()
        if entry["id"] in built or _CANVAS_ID.fullmatch(entry["id"])
    }
    edits: Edits = {}
    for id in {**built, **entries}:
        entry = entries.get(id)
        if entry is not None and "wires" in entry:
            entry = {
                **entry,
                "wires": [[to for to in port if to in entries] for port in entry["wires"]],
            }
        if edit := redrawn(None, built.get(id), entry, fields=entry or ()):
            edits[id] = edit
    return Sheet(saved.name, [fingerprint(entry) for entry in code], edits)


@dataclass(frozen=True, slots=True)
class Claimant:
    """A flow whose stored canvas changes are being looked up.

    Attributes:
        cell: The cell that created it.
        index: The number of flows with this name that the cell created earlier.
        code: The entries that the code has built so far, without secrets.
        marks: The fingerprints of those entries.
        taken: The record keys that other flows in the kernel use.
        parameters: The values that papermill injected, as strings.
        unsaved: Records of the notebook's flows that may not be in its contents yet.
    """

    name: str
    cell: Cell | None
    index: int
    code: Sequence[Entry]
    marks: Sequence[Fingerprint]
    taken: frozenset[str] = frozenset()
    parameters: Sequence[str] = ()
    unsaved: Sequence[Record] = ()

    def anchor(self, contents: Contents) -> Anchor:
        """Return where the flow is created in a notebook."""
        if self.cell is None:
            return Anchor(index=self.index)
        position = contents.position_of(self.cell)
        id = self.cell.id or ("" if position is None else contents.cells[position].id)
        return Anchor(id, digest(self.cell.source), self.index)


@dataclass(frozen=True, slots=True)
class Ownership:
    """The canvas changes of a flow, or why they are unclear.

    Attributes:
        record: The changes; empty while they are unclear.
        question: Why they are unclear; else empty.
        choices: The changes that the user may choose from, by their source.
        error: Why stored changes cannot be read, and what to do; else empty.
        warning: What the user should know about the source of the changes; else empty.
        is_unidentified: The question is which notebook runs, and says how to settle that.
    """

    record: Record
    question: str = ""
    choices: Mapping[str, Sheet] = field(default_factory=dict)
    error: str = ""
    warning: str = ""
    is_unidentified: bool = False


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
    files = [] if contents.is_new else canvas_files(folder, flow.name)
    saved = _own_output(flow, contents)
    others = {each.file for each in contents.outputs} - {saved.file if saved else ""}
    files = [file for file in files if file.name not in others]
    if saved is not None and saved.unclear:
        return _asked_again(empty, saved, files)
    if saved is not None and saved.edits:
        return _by_output(flow, anchor, saved, files, name)
    if broken := next((file for file in files if file.error), None):
        return Ownership(empty, error="" if saved else broken.error)
    files = [file for file in files if file.sheet.edits]
    if named := [file for file in files if name and file.notebook == name]:
        file = max(named, key=lambda each: _similarity(each.sheet, flow))
        if saved is not None:
            question = f"{file.name} has changes for {name} that are not in its saved output."
            return Ownership(empty, question, {file.name: file.sheet})
        warning = (
            f'The canvas changes for "{flow.name}" were loaded from {file.name}, which refers to '
            f"{name}. Run the cell in JupyterLab and save the notebook to store them in the "
            "notebook."
        )
        return Ownership(Record.first(anchor, file.sheet, file.name), warning=warning)
    if saved is not None or not contents.has_had_kernel:
        return Ownership(empty)

    return _ask_about_orphans(flow, empty, files, folder, name)


def _ask_about_orphans(
    flow: Claimant, empty: Record, files: Sequence[CanvasFile], folder: Path, name: str
) -> Ownership:
    """Offer the files that fit a flow and whose notebook is gone, if there are any."""
    orphans = {
        file.name: file.sheet
        for file in files
        if _similarity(file.sheet, flow) >= _APPLICABLE and not (name and _has_owner(file, folder))
    }
    question = (
        f"The notebook that wrote {', '.join(orphans)} was renamed or deleted, and this notebook "
        "has no saved output that identifies its own changes."
    )
    return Ownership(empty, question if orphans else "", orphans)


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
    return max(moved, key=lambda each: (_similarity(each.sheet, flow), each.revision), default=None)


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
        elif is_same_cell and _similarity(sheet, flow) >= _APPLICABLE:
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


def _own_output(flow: Claimant, contents: Contents) -> SavedFlow | None:
    """Return the flow's saved output from version 0.2.0, preferring the last one with edits."""
    start = contents.position_of(flow.cell)
    outputs = [each for each in contents.outputs if each.name == flow.name and not each.changes]
    outputs = [each for each in outputs if each.position >= (start or 0)][flow.index :]
    if not outputs:
        return None
    first = outputs[0]
    edited = [
        each for each in outputs if each.edits and first.widget and each.widget == first.widget
    ]
    return edited[-1] if edited else first


def _by_output(
    flow: Claimant, anchor: Anchor, saved: SavedFlow, files: Sequence[CanvasFile], name: str
) -> Ownership:
    """Return the changes that an output of version 0.2.0 shows."""
    empty = Record.first(anchor, Sheet(flow.name))
    file = next((each for each in files if each.name == saved.file), None)
    if file is not None and is_shown_in(file.sheet, saved):
        return Ownership(Record.first(anchor, file.sheet, file.name))
    choices = {SAVED_OUTPUT: recovered(saved, flow.code)} if saved.entries is not None else {}
    # a copy of a notebook got its own file before its output named that
    mine = [each for each in files if name and each.notebook == name]
    if shown := next((each for each in mine if is_shown_in(each.sheet, saved)), None):
        return Ownership(Record.first(anchor, shown.sheet, shown.name))
    if mine:
        newer = file if file is not None and file in mine else mine[0]
        if not newer.sheet.edits and SAVED_OUTPUT in choices and not choices[SAVED_OUTPUT].edits:
            return Ownership(empty)  # they were written into the cell
        question = f"{newer.name} and the saved output of {name} have different changes."
        return Ownership(empty, question, {**choices, newer.name: newer.sheet})
    if _is_exact(choices, saved, flow):
        return Ownership(Record.first(anchor, choices[SAVED_OUTPUT]))
    if file is not None and file.error:
        return Ownership(empty, error=file.error)
    question = (
        f"The notebook's changes were stored in {saved.file}, which is missing or has changed "
        "since, and the saved output is not enough to restore them. If you have the original "
        "file, copy it next to the notebook."
    )
    complete = {name: each for name, each in choices.items() if count(each.edits) >= saved.edits}
    return Ownership(empty, question, complete)


def _asked_again(empty: Record, saved: SavedFlow, files: Sequence[CanvasFile]) -> Ownership:
    """Return the open question that was saved with a notebook."""
    choices = {file.name: file.sheet for file in files if file.sheet.edits}
    with suppress(KeyError, TypeError, ValueError, AttributeError):  # the question stays open
        stored = saved.unclear["choices"].items()
        choices |= {source: Sheet.from_json(sheet) for source, sheet in stored}
    return Ownership(
        empty, str(saved.unclear.get("question") or "No choice has been made yet."), choices
    )


def _is_exact(choices: Mapping[str, Sheet], saved: SavedFlow, flow: Claimant) -> bool:
    """Return whether canvas changes explain all differences between output and code."""
    sheet = choices.get(SAVED_OUTPUT)
    if sheet is None or count(sheet.edits) != saved.edits:
        return False
    replaced = [value for edit in sheet.edits.values() for value in (edit.code or {}).values()]
    text = json.dumps(replaced, ensure_ascii=False, default=repr)
    return not any(value in text for value in flow.parameters)


def _has_owner(file: CanvasFile, folder: Path) -> bool:
    """Return whether a file belongs to a notebook of the folder, by name, output or record."""
    if file.notebook and (folder / file.notebook).is_file():
        return True
    notebooks = filter(None, map(Contents.read, folder.glob("*.ipynb")))
    return any(file.name in contents.canvas_files() for contents in notebooks)


def _similarity(sheet: Sheet, flow: Claimant) -> float:
    """Return the share of nodes that a sheet and a flow have in common."""
    most = max(len(sheet.marks), len(flow.marks))
    return len(follow(sheet.marks, flow.marks)) / most if most else 1.0
