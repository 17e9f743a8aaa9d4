"""``flow.edits``: what was drawn on the canvas of a flow, for who writes Python."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal

from vgd_kernel.model.revisions.difference import differences
from vgd_kernel.notebook.drawn.edits import count

if TYPE_CHECKING:
    from vgd_kernel.notebook.drawn.drawn import Drawn


class FlowEdits:
    """What was drawn on the canvas of a flow since the code built it.

    Its length is the number of edited nodes; shown, it tells the differences line by line.
    """

    def __init__(self, drawn: Drawn | None) -> None:
        """Look at the edits of a flow; None where none are kept, outside of notebooks."""
        self._drawn = drawn

    def __len__(self) -> int:
        """Return how many nodes were edited."""
        return count(self._drawn.edits) if self._drawn else 0

    def __repr__(self) -> str:
        """Return a line per edited node, one per field below it, and what is to be decided."""
        drawn = self._drawn
        if drawn is not None and drawn.keeping.problem:
            return drawn.keeping.problem
        if drawn is None or not drawn.edits:
            return "no edits on the canvas"
        lines = [str(difference) for difference in differences(drawn.code, drawn.flow)]
        lines += [f"? {conflict}" for conflict in drawn.questions()]
        if waiting := drawn.waiting():
            lines.append(f"not in the flow yet, since no cell has built them: {', '.join(waiting)}")
        return "\n".join(lines)

    def drop(self) -> None:
        """Forget the edits: the flow is what the code builds."""
        if self._drawn is not None:
            self._drawn.drop()

    def use(self, source: str) -> None:
        """Say which canvas changes belong to this notebook, when that is unclear.

        Once the notebook has changes of its own, the call leaves them alone.

        Args:
            source: One of those that the error names, such as a ``*.canvas.json`` file.

        Raises:
            FlowError: There are no changes from this source.
        """
        if self._drawn is not None:
            self._drawn.use(source)

    def decide(self, side: Literal["canvas", "code"], node: str = "") -> None:
        """Say which value stays where code and canvas changed the same field.

        Args:
            side: ``canvas`` or ``code``.
            node: Id or name of one node; all when absent.

        Raises:
            ValueError: The side is neither.
        """
        if side not in ("canvas", "code"):
            raise ValueError(f'saw the side {side!r}; expected "canvas" or "code".')
        if self._drawn is not None:
            self._drawn.decide(side, self._drawn.id_of(node) if node else "")

    def code(self) -> str:
        """Return the source of the cell with the edits written into it; paste it there."""
        from vgd_kernel.notebook.drawn.questions import rewrite

        return rewrite(self._drawn)["after"] if self._drawn is not None else ""


__all__ = ("FlowEdits",)
