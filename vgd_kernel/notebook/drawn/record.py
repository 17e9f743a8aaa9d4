"""The storage format of a flow's canvas changes in a notebook."""

import hashlib
import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.model.document.canonical import canonical_entry
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.migrations import version_of
from vgd_kernel.notebook.drawn.edits import Edit, Edits
from vgd_kernel.notebook.drawn.identity import Fingerprint
from vgd_kernel.notebook.drawn.migrations.edits import migrated_edits

FORMAT = 2
"""Format 1 is that of the ``*.canvas.json`` files."""

FLOW_MIME = "application/vnd.visualgriddev.flow+json"
"""A flow as data: JupyterLab's extension draws it, with a kernel and without."""


@dataclass(frozen=True, slots=True)
class Sheet:
    """The edits of a flow, and the nodes that they were made on.

    Attributes:
        marks: The fingerprints of the code's nodes, in order.
        edits: The edits, keyed by the IDs in the fingerprints.
    """

    flow: str
    marks: Sequence[Fingerprint] = ()
    edits: Edits = field(default_factory=dict)

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Sheet:
        """Read a sheet; malformed data raises KeyError, TypeError or ValueError."""
        edits = {
            str(each["id"]): Edit(
                _entry(each["code"]), _entry(each["canvas"]), frozenset(each.get("passed", ()))
            )
            for each in data["edits"]
        }
        marks = [Fingerprint(*map(str, mark)) for mark in data["code"]]
        versions = {str(each["id"]): each.get("version", 0) for each in data["edits"]}
        edits = migrated_edits(edits, {mark.id: mark.type for mark in marks}, versions)
        return cls(str(data["flow"]), marks, edits)

    def to_json(self) -> dict[str, Any]:
        """Return the sheet as JSON data; without edits, the marks are not needed."""
        versions = {mark.id: version_of(mark.type) for mark in self.marks}
        edits = [
            {"id": id, "code": _entry(edit.code), "canvas": _entry(edit.canvas)}
            | ({"version": versions[id]} if versions.get(id, 1) > 1 else {})
            | ({"passed": sorted(edit.passed)} if edit.passed else {})
            for id, edit in sorted(self.edits.items())
        ]
        marks = [list(mark) for mark in self.marks] if edits else []
        return {"flow": self.flow, "edits": edits, "code": marks}


@dataclass(frozen=True, slots=True)
class Anchor:
    """The cell that creates a flow.

    Attributes:
        cell: Id of the cell; empty when it is unknown.
        source: Digest of the cell's source, since tools such as nbstripout renumber cells.
        index: How many flows of the same name the cell created before this one.
    """

    cell: str = ""
    source: str = ""
    index: int = 0


@dataclass(frozen=True, slots=True)
class Record:
    """One version of the canvas changes of a flow.

    Attributes:
        key: Identifies the flow within its notebook; all versions share it.
        revision: Grows with each change, so that the newest version in a notebook wins.
        anchor: Where the flow is created.
        sheet: The changes. An empty sheet says that there are none.
        imported: The file that they were migrated from, which so has an owner; or empty.
    """

    key: str
    revision: int
    anchor: Anchor
    sheet: Sheet
    imported: str = ""

    @classmethod
    def first(cls, anchor: Anchor, sheet: Sheet, imported: str = "") -> Record:
        """Return the record of a flow that has none yet."""
        key = digest(json.dumps([sheet.flow, anchor.cell, anchor.source, anchor.index]))
        return cls(key, 1 if sheet.edits else 0, anchor, sheet, imported)

    @classmethod
    def from_json(cls, data: Any) -> Record:
        """Read a record.

        Raises:
            FlowError: It is damaged, or a newer version wrote it.
        """
        try:
            if data["format"] > FORMAT:
                raise FlowError(
                    "The canvas changes in this notebook were saved by a newer version of "
                    "VisualGridDev. Upgrade VisualGridDev."
                )
            anchor = Anchor(str(data["cell"]), str(data["source"]), int(data["index"]))
            sheet, imported = Sheet.from_json(data), str(data.get("imported", ""))
            return cls(str(data["key"]), int(data["revision"]), anchor, sheet, imported)
        except KeyError, TypeError, ValueError, AttributeError:
            raise FlowError(
                "The canvas changes in this notebook are corrupted. Restore an earlier version of "
                "the notebook."
            ) from None

    def to_json(self) -> dict[str, Any]:
        head = {"format": FORMAT, "key": self.key, "revision": self.revision}
        anchor = self.anchor
        place = {"cell": anchor.cell, "source": anchor.source, "index": anchor.index}
        imported = {"imported": self.imported} if self.imported else {}
        return head | place | imported | self.sheet.to_json()


def digest(text: str) -> str:
    """Return a short digest of a text, ignoring the white space around it."""
    return hashlib.sha256(text.strip().encode("utf-8", "surrogatepass")).hexdigest()[:12]


def _entry(side: Any) -> Entry | None:
    return None if side is None else canonical_entry(dict(side))
