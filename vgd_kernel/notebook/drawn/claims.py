"""A flow that looks for its stored canvas changes, and the answer that it gets."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from vgd_kernel.model.flow import Entry
from vgd_kernel.notebook.drawn.contents import Contents, SavedFlow
from vgd_kernel.notebook.drawn.identity import Fingerprint, follow
from vgd_kernel.notebook.drawn.notebook import Cell
from vgd_kernel.notebook.drawn.record import Anchor, Record, Sheet, digest

APPLICABLE = 0.5
"""The `similarity` at which the user is asked about changes that may be a flow's."""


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


def own_output(flow: Claimant, contents: Contents) -> SavedFlow | None:
    """Return the flow's saved output that has no record, preferring the last one with edits."""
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


def similarity(sheet: Sheet, flow: Claimant) -> float:
    """Return the share of nodes that a sheet and a flow have in common."""
    most = max(len(sheet.marks), len(flow.marks))
    return len(follow(sheet.marks, flow.marks)) / most if most else 1.0
