"""Reads the legacy ``FLOWNAME.canvas.json`` files in which version 0.2.0 stored canvas changes.

Each file is next to its notebook, and holds one flow's edits and the notebook's name. More flows of
that name use ``FLOWNAME-2.canvas.json`` and so on. The notebook's output names the file and holds
the edited flow. Copies of a notebook name the same file, so a file is trusted only as far as the
output confirms it.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from vgd_kernel.model.flow import Entry
from vgd_kernel.model.revisions.difference import MISSING, same
from vgd_kernel.notebook.drawn.contents import SavedFlow
from vgd_kernel.notebook.drawn.edits import Edits, count, redrawn
from vgd_kernel.notebook.drawn.identity import fingerprint
from vgd_kernel.notebook.drawn.record import Sheet

_FORMAT = 1
_SUFFIX = ".canvas.json"
_LONGEST_NAME = 80
_CANVAS_ID = re.compile(r"[0-9a-f]{16}")
"""The id of a node that was added on the canvas; the code derives ids from names."""


@dataclass(frozen=True, slots=True)
class CanvasFile:
    """The contents of one ``*.canvas.json`` file.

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
    except (ValueError, KeyError, TypeError, AttributeError):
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
