"""The part of `Flow` that knows what was drawn on its canvas."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, cast

from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.notebook.drawn.flow_edits import FlowEdits
from vgd_kernel.notebook.drawn.notebook import Cell, running_cell, this_notebook

if TYPE_CHECKING:
    from vgd_kernel.notebook.drawn.drawn import Drawn
    from vgd_kernel.notebook.flow import Flow


class Drawable(FlowDocument):
    """A flow that code builds and people draw on.

    In the kernel of a notebook what is drawn is stored in the notebook. Elsewhere (scripts,
    commands, workers, the kernel of a flow file) a flow is what the code or its file says.
    """

    _drawn: Drawn | None = None
    _cell: Cell | None = None  # that made the flow
    _built_in: Cell | None = None  # that changed it last

    def __init__(self, entries: Iterable[Mapping[str, Any]] = ()) -> None:
        """Take entries; see `FlowDocument`."""
        super().__init__(entries)
        self._cell = self._built_in = running_cell()

    @property
    def edits(self) -> FlowEdits:
        """What was drawn on the canvas since the code built the flow."""
        self.take_edits()
        return FlowEdits(self._drawn)

    def settle(self) -> None:
        """Make sure that the flow is what was built and drawn, before it is run or handed on.

        Raises:
            FlowError: Code and canvas changed the same field, and nobody has decided yet; or the
                edits cannot be read, or it is unclear which ones belong to the notebook.
        """
        self.take_edits()
        if self._drawn is not None:
            self._drawn.refuse()

    def take_edits(self) -> None:
        """Bring what was drawn on the canvas into the flow, in earlier runs of the notebook too."""
        if self._drawn is None:
            notebook = this_notebook()
            if notebook is None:
                return
            from vgd_kernel.notebook.drawn.drawn import Drawn

            self._drawn = Drawn(cast("Flow", self), notebook)
        self._drawn.settle()

    def find(self, id_or_name: str) -> Mapping[str, Any]:
        """Return the entry with this id or name; see `FlowDocument.find`."""
        return super().find(self._drawn.id_of(id_or_name) if self._drawn else id_or_name)

    def entry(self, id: str) -> Mapping[str, Any]:
        """Return the entry with this id; see `FlowDocument.entry`."""
        if self._drawn is not None and id not in self:
            self._drawn.bring_back(id)
        return super().entry(id)

    def insert(self, entry: Mapping[str, Any], *, index: int = -1) -> None:
        """Add an entry; see `FlowDocument.insert`."""
        self._note_cell()
        super().insert(entry, index=index)

    def update(self, id: str, fields: Mapping[str, Any], *, remove: Iterable[str] = ()) -> None:
        """Set fields of an entry and remove others; see `FlowDocument.update`."""
        self._note_cell()
        super().update(id, fields, remove=remove)
        if self._drawn is not None:
            self._drawn.say(id, fields)

    def _note_cell(self) -> None:
        if self._drawn is None or not self._drawn.is_merging:
            self._built_in = running_cell() or self._built_in

    def is_taken(self, id: str) -> bool:
        """Tell whether a node has this id, here or in what the code built."""
        return id in self or (self._drawn is not None and id in self._drawn.code)

    @contextmanager
    def drawing(self) -> Iterator[None]:
        """Count changes as drawn on the canvas: the cells do not make them again."""
        if self._drawn is None:
            yield
            return
        with self._drawn.by_hand():
            yield


__all__ = ("Drawable",)
