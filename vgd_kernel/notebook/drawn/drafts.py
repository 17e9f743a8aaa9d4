"""Backs up canvas changes that are not in the saved notebook yet, so they survive the kernel.

Drafts are in the user's state folder, so they never travel with a notebook. A draft is filed under
the notebook's inode and holds while the file is untouched: it follows a rename, but does not apply
to a copy, to a new file of the same name, or after a save or a checkout.

A front end without our extension saves a notebook without its latest changes, until the cell has
shown them again. Such a draft also holds across saves, as long as path and cell id are the same.
"""

import json
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.drawn.contents import Contents
from vgd_kernel.notebook.drawn.notebook import Notebook, kernel_id
from vgd_kernel.notebook.drawn.record import Record, digest
from vgd_kernel.settings import read_settings, secrets_folder
from vgd_kernel.system.files import write_atomic

Delivery = Literal["metadata", "output", "none"]
"""Where the front end has the record, and so how it gets into the file."""

_OBSOLETE_S = 30 * 24 * 3600
"""After this time a draft that the front end also has is deleted."""

_unwritten: dict[Path, bytes] = {}
"""Drafts that could not be written; they last as long as the kernel."""


@dataclass(frozen=True, slots=True)
class Draft:
    """A backed-up record, and how it was delivered to the front end."""

    record: Record
    delivery: Delivery


def write_draft(notebook: Notebook, draft: Draft) -> None:
    """Store a draft for the notebook's file as it is now.

    Raises:
        OSError: It cannot be written.
    """
    owner, stamp = _identity(notebook)
    data = {"path": str(notebook.file), "stamp": stamp, "delivery": draft.delivery}
    file = _folder(notebook) / f"{owner}.{digest(draft.record.key)}.json"
    _unwritten[file] = json.dumps(data | {"record": draft.record.to_json()}).encode()
    file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    if not file.exists():
        _prune(file.parent)
    write_atomic(file, _unwritten[file])
    del _unwritten[file]


def read_drafts(notebook: Notebook, contents: Contents, flow: str | None = None) -> list[Draft]:
    """Return the drafts that still hold for a notebook's flows of this name, or for all."""
    owner, stamp = _identity(notebook)
    pattern, drafts = f"{owner}.*.json", []
    files = {*_folder(notebook).glob(pattern)}
    for file in files | {file for file in _unwritten if file.match(pattern)}:
        try:
            data = json.loads(_unwritten.get(file) or file.read_bytes())
            draft = Draft(Record.from_json(data["record"]), data["delivery"])
            is_untouched, is_same_path = data["stamp"] == stamp, data["path"] == str(notebook.file)
        except OSError, ValueError, KeyError, TypeError, FlowError:
            continue  # of another version, or deleted just now
        if flow in (None, draft.record.sheet.flow) and (
            is_untouched or (is_same_path and _was_saved_without(draft, contents))
        ):
            drafts.append(draft)
    return drafts


def _was_saved_without(draft: Draft, contents: Contents) -> bool:
    """Return whether a front end had no way to save a draft with its notebook."""
    record = draft.record
    if not any(cell.has_stable_id and cell.id == record.anchor.cell for cell in contents.cells):
        return False
    is_cleared = not any(saved.name == record.sheet.flow for saved in contents.outputs)
    return draft.delivery == "none" or (draft.delivery == "output" and is_cleared)


def _folder(notebook: Notebook) -> Path:
    return secrets_folder(read_settings(notebook.folder)).parent / "canvas-drafts"


def _identity(notebook: Notebook) -> tuple[str, list[int]]:
    """Return the key of a notebook's drafts, and its file's modification time and size."""
    if notebook.file is not None:
        with suppress(OSError):
            status = notebook.file.stat()
            return digest(f"{status.st_dev} {status.st_ino}"), [status.st_mtime_ns, status.st_size]
    return digest(f"{kernel_id()} {notebook.file}"), []


def _prune(folder: Path) -> None:
    for file in folder.glob("*.json"):
        with suppress(OSError):  # another kernel may prune at the same time
            is_old = file.stat().st_mtime < time.time() - _OBSOLETE_S
            if is_old and b'"delivery": "metadata"' in file.read_bytes():
                file.unlink()
