"""Turns the canvas changes of version 0.2.0 into a record, which the notebook then stores.

In order:

1. The ``*.canvas.json`` whose edits the flow's output shows, else the difference between the flow
   in the output and the code.
2. With no output, the ``*.canvas.json`` that has the notebook's name in it.

Where the evidence conflicts, or a file has lost its notebook, the result is a question.
"""

import json
import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from vgd_kernel.model.flow import Entry
from vgd_kernel.model.migrations import migrated
from vgd_kernel.model.revisions.difference import MISSING, same
from vgd_kernel.notebook.drawn.claims import APPLICABLE, Claimant, Ownership, own_output, similarity
from vgd_kernel.notebook.drawn.contents import Contents, SavedFlow
from vgd_kernel.notebook.drawn.edits import Edits, count, redrawn
from vgd_kernel.notebook.drawn.identity import fingerprint
from vgd_kernel.notebook.drawn.record import Anchor, Record, Sheet

SAVED_OUTPUT = "saved output"
"""Name of the choice that takes the flow from the cell's saved output."""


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
    stored = saved.entries or ()
    entries = {
        entry["id"]: {key: current[key] for key in entry}
        for entry, current in zip(stored, migrated(stored), strict=True)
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


def _unclaimed_files(flow: Claimant, contents: Contents, folder: Path) -> list[CanvasFile]:
    """Return the files with a flow's name that no other output of its notebook names."""
    files = [] if contents.is_new else canvas_files(folder, flow.name)
    saved = own_output(flow, contents)
    others = {each.file for each in contents.outputs} - {saved.file if saved else ""}
    return [file for file in files if file.name not in others]


def choices_in_files(flow: Claimant, contents: Contents, folder: Path) -> dict[str, Sheet]:
    """Return the changes that a user may choose from, by the name of their file."""
    files = _unclaimed_files(flow, contents, folder)
    return {file.name: file.sheet for file in files if file.sheet.edits}


def imported_file(source: str) -> str:
    """Return the file that a chosen source of changes is; empty for any other source."""
    return source if source.endswith(_SUFFIX) else ""


def migrated_changes(flow: Claimant, contents: Contents, folder: Path, name: str) -> Ownership:
    """Return the changes of a flow that has no record, as its first one."""
    anchor = flow.anchor(contents)
    empty = Record.first(anchor, Sheet(flow.name))
    saved, files = own_output(flow, contents), _unclaimed_files(flow, contents, folder)
    if saved is not None and saved.edits:
        return _by_output(flow, anchor, saved, files, name)
    if broken := next((file for file in files if file.error), None):
        return Ownership(empty, error="" if saved else broken.error)
    files = [file for file in files if file.sheet.edits]
    if named := [file for file in files if name and file.notebook == name]:
        file = max(named, key=lambda each: similarity(each.sheet, flow))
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
        if similarity(file.sheet, flow) >= APPLICABLE and not (name and _has_owner(file, folder))
    }
    question = (
        f"The notebook that wrote {', '.join(orphans)} was renamed or deleted, and this notebook "
        "has no saved output that identifies its own changes."
    )
    return Ownership(empty, question if orphans else "", orphans)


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
    return any(file.name in _files_of(contents) for contents in notebooks)


def _files_of(contents: Contents) -> set[str]:
    """Return the files that a notebook names as its own."""
    records = [*contents.canvases, *(each.changes for each in contents.outputs)]
    imported = {str(each.get("imported", "")) for each in records if isinstance(each, Mapping)}
    return (imported | {each.file for each in contents.outputs}) - {""}
