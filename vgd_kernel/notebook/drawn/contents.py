"""Parses the cells, saved flow outputs and canvas records from a notebook's JSON."""

import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry
from vgd_kernel.notebook.drawn.notebook import Cell
from vgd_kernel.notebook.drawn.record import FLOW_MIME, Record

_WIDGET_MIME = "application/vnd.jupyter.widget-view+json"


@dataclass(frozen=True, slots=True)
class SavedFlow:
    """A flow in the saved output of a cell.

    Attributes:
        position: The cell's index among the code cells.
        widget: The widget ID, which all outputs of one flow share. May be empty.
        edits: The number of nodes that were edited on the canvas.
        file: The file that the output names for its edits, if any; see `migrations`.
        entries: The edited flow, or None if it was too large.
        changes: Its record as JSON data. None if it has none.
        unclear: Instead of a record, the open ``question`` and its ``choices``.
    """

    position: int
    name: str
    widget: str
    edits: int
    file: str
    entries: Sequence[Entry] | None
    changes: Any
    unclear: Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class Contents:
    """The parts of a notebook that concern canvas changes.

    Attributes:
        outputs: The flows in its outputs.
        canvases: The records in its metadata, as JSON data.
        has_had_kernel: Whether it was ever saved with a kernel. If not, it has no canvas changes.
        is_new: Whether it was empty when the page opened it.
    """

    cells: Sequence[Cell] = ()
    outputs: Sequence[SavedFlow] = ()
    canvases: Sequence[Any] = ()
    has_had_kernel: bool = True
    is_new: bool = False

    @classmethod
    def from_json(cls, notebook: Any) -> Contents:
        """Read a notebook, or the excerpt of one that a front end sent."""
        metadata = _mapping(_mapping(notebook).get("metadata"))
        cells = map(_mapping, _mapping(notebook).get("cells") or ())
        code = [cell for cell in cells if cell.get("cell_type", "code") == "code"]
        return cls(
            [Cell(str(cell.get("id") or ""), _text(cell.get("source")), "") for cell in code],
            [flow for position, cell in enumerate(code) for flow in _flows(position, cell)],
            list(_mapping(_mapping(metadata.get("vgd")).get("canvases")).values()),
            has_had_kernel=bool(_mapping(metadata.get("language_info")).get("name")),
            is_new=_mapping(notebook).get("isNew") is True,
        )

    @classmethod
    def read(cls, file: Path) -> Contents | None:
        """Read a notebook file; None when it is missing or is not JSON."""
        try:
            status = file.stat()
            return _parsed(file, (status.st_ino, status.st_ctime_ns, status.st_size))
        except OSError, ValueError:
            return None

    def records(self, flow: str) -> list[Record]:
        """Return the newest record of each flow that has this name.

        Raises:
            FlowError: One cannot be read.
        """
        stored = [data for data in self.canvases if _mapping(data).get("flow", flow) == flow]
        stored += [each.changes for each in self.outputs if each.name == flow and each.changes]
        newest: dict[str, Record] = {}
        for record in map(Record.from_json, stored):
            if record.key not in newest or record.revision > newest[record.key].revision:
                newest[record.key] = record
        return list(newest.values())

    def all_records(self) -> list[Record]:
        """Return all versions of the records of all flows, without those that cannot be read."""
        records = []
        for data in (*self.canvases, *(each.changes for each in self.outputs if each.changes)):
            with suppress(FlowError):
                records.append(Record.from_json(data))
        return records

    def position_of(self, cell: Cell | None) -> int | None:
        """Return the index of a running cell among the code cells; None when it is not there."""
        if cell is None:
            return None
        for position, each in enumerate(self.cells):
            if cell.id and each.id == cell.id:
                return position
        source = cell.source.strip()
        same = [at for at, each in enumerate(self.cells) if each.source.strip() == source]
        if cell.id:  # a new cell, unless the file has no ids or nbstripout has renumbered them
            same = [at for at in same if not self.cells[at].has_stable_id]
        return same[cell.repetition % len(same)] if same else None


@lru_cache(maxsize=64)
def _parsed(file: Path, _version: tuple[int, ...]) -> Contents:
    return Contents.from_json(json.loads(file.read_bytes()))


def _flows(position: int, cell: Mapping[str, Any]) -> Iterator[SavedFlow]:
    for output in cell.get("outputs") or ():
        data = _mapping(_mapping(output).get("data"))
        if flow := _mapping(data.get(FLOW_MIME)):
            summary = _mapping(flow.get("kept"))
            yield SavedFlow(
                position,
                name=str(flow.get("title", "")),
                widget=str(_mapping(data.get(_WIDGET_MIME)).get("model_id", "")),
                edits=int(summary.get("edits", 0)),
                file=str(summary.get("file", "")),
                entries=flow.get("entries"),
                changes=flow.get("changes"),
                unclear=_mapping(flow.get("unclear")),
            )


def _mapping(value: Any) -> Mapping[str, Any]:
    return value if isinstance(value, Mapping) else {}


def _text(source: Any) -> str:
    return "".join(source) if isinstance(source, list) else str(source or "")
