"""The kernel's messages to the page that has a notebook open; see ``lab/cell/notebookCode.ts``.

They do not use the canvas's comm, since they must arrive when no canvas is on screen. Offsets count
UTF-16 code units, as the page's strings do.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from difflib import SequenceMatcher
from typing import Any
from uuid import uuid4

from vgd_kernel.notebook.cells.program import Span
from vgd_kernel.notebook.drawn.notebook import Cell

COMM_ID = "vgd.cells"
"""The ID of a comm that is never opened, so that every page receives it. Also a comm target."""

Cells = Mapping[str, tuple[str, str]]
"""The sources of cells before and after an edit, by cell ID."""

_unconfirmed: dict[str, Callable[[], None]] = {}


@dataclass(frozen=True, slots=True)
class Page:
    """A browser page, and the kernel session that identifies the notebook in it."""

    id: str
    session: str

    @classmethod
    def of(cls, cell: Cell) -> Page:
        """Return the page that has sent a cell."""
        return cls(str(cell.origin["writesCells"].get("page")), str(cell.origin.get("session")))

    def store_layout(self, key: str, record: Mapping[str, Any]) -> None:
        """Have the page store a flow's layout in the notebook's metadata."""
        self._send(key=key, layout=record)

    def write(self, cells: Cells, *, on_refusal: Callable[[], None]) -> None:
        """Have the page write an edit that was made from Python. It answers by opening a comm."""
        from comm import get_comm_manager

        token = uuid4().hex
        _unconfirmed[token] = on_refusal
        get_comm_manager().register_target(COMM_ID, _answered)
        self._send(token=token, cells=cell_changes(cells))

    def _send(self, **data: Any) -> None:
        from comm import create_comm

        address = {"page": self.id, "session": self.session}
        create_comm(comm_id=COMM_ID, primary=False).send(address | data)


def _answered(comm: Any, message: Mapping[str, Any]) -> None:
    data = message["content"]["data"]
    comm.close()
    on_refusal = _unconfirmed.pop(str(data.get("token")), None)
    if on_refusal is not None and not data.get("isWritten"):
        on_refusal()


def cell_changes(cells: Cells) -> list[dict[str, Any]]:
    """Return an edit as JSON data, with the smallest replacements for each cell."""
    return [
        {"id": id, "before": before, "replacements": _replacements(before, after)}
        for id, (before, after) in cells.items()
    ]


def _replacements(before: str, after: str) -> list[dict[str, Any]]:
    """Return what differs, in order, so that cursors and edits of collaborators stay in place."""
    old, new = before.splitlines(keepends=True), after.splitlines(keepends=True)
    result = []
    for kind, a, a_end, b, b_end in SequenceMatcher(None, old, new, autojunk=False).get_opcodes():
        if kind == "equal":
            continue
        removed, added = "".join(old[a:a_end]), "".join(new[b:b_end])
        head = _common_length(removed, added)
        tail = _common_length(removed[head:][::-1], added[head:][::-1])
        start = sum(map(len, old[:a]))
        result.append(
            {
                "start": _offset_in(before, start + head),
                "end": _offset_in(before, start + len(removed) - tail),
                "text": added[head : len(added) - tail],
            }
        )
    return result


def _common_length(one: str, other: str) -> int:
    pairs = enumerate(zip(one, other, strict=False))
    return next((index for index, (a, b) in pairs if a != b), min(len(one), len(other)))


def span_json(source: str, span: Span) -> dict[str, Any]:
    """Return the place of a node in its cell's source as JSON data."""
    start, end = _offset_in(source, span.start), _offset_in(source, span.end)
    return {"cell": span.cell_id, "start": start, "end": end}


def _offset_in(text: str, index: int) -> int:
    """Convert an index in code points to the page's offset."""
    return index if text.isascii() else len(text[:index].encode("utf-16-le", "surrogatepass")) // 2
