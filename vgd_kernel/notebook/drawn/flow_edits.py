"""The API for a flow's canvas changes: ``flow.edits`` and the canvas's request handlers.

It also previews the cell code that would result from writing those changes into the notebook.
"""

from __future__ import annotations

import asyncio
import warnings
from typing import TYPE_CHECKING, Any, Literal

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.revisions.difference import differences
from vgd_kernel.notebook.drawn.edits import count
from vgd_kernel.services.inspection import Ask

if TYPE_CHECKING:
    from vgd_kernel.notebook.drawn.canvas_merge import EditTracker
    from vgd_kernel.notebook.flow import Flow


class FlowEdits:
    """The canvas changes made to a flow since the code built it.

    Its length is the number of edited nodes. Displaying it lists the differences.
    """

    def __init__(self, drawn: EditTracker | None) -> None:
        """Wrap a flow's edit tracker, which is None outside notebooks."""
        self._tracker = drawn

    def __len__(self) -> int:
        """Return how many nodes were edited."""
        return count(self._tracker.edits) if self._tracker else 0

    def __repr__(self) -> str:
        """Return a line per edited node, one per field below it, and what is to be decided."""
        drawn = self._tracker
        if drawn is not None and drawn.store.problem:
            return drawn.store.problem
        if drawn is None or not drawn.edits:
            return "no canvas changes"
        lines = [str(difference) for difference in differences(drawn.code, drawn.flow)]
        lines += [f"? {conflict}" for conflict in drawn.questions()]
        if waiting := drawn.waiting():
            lines.append(
                f"not applied yet, because no cell has created these nodes: {', '.join(waiting)}"
            )
        return "\n".join(lines)

    def drop(self) -> None:
        """Discard the canvas changes, which reverts the flow to what the code builds."""
        if self._tracker is not None:
            self._tracker.drop()

    def use(self, source: str) -> None:
        """Choose the canvas changes that belong to this notebook, when that is ambiguous.

        The call has no effect once the notebook stores its own changes.

        Args:
            source: One of the sources that the error lists.

        Raises:
            FlowError: There are no changes from this source.
        """
        if self._tracker is not None:
            self._tracker.use(source)

    def decide(self, side: Literal["canvas", "code"], node: str = "") -> None:
        """Resolve conflicts in which the code and the canvas changed the same field.

        Args:
            side: The side whose value wins: ``canvas`` or ``code``.
            node: The ID or name of one node. Defaults to all nodes.

        Raises:
            ValueError: The side is invalid.
        """
        if side not in ("canvas", "code"):
            raise ValueError(f'Invalid side {side!r}; expected "canvas" or "code".')
        if self._tracker is not None:
            self._tracker.decide(side, self._tracker.id_of(node) if node else "")

    def code(self) -> str:
        """Return the source of the cell with the edits written into it; paste it there."""
        written = rewrite(self._tracker) if self._tracker is not None else {}
        if written.get("note"):
            warnings.warn(written["note"], stacklevel=2)
        return written.get("after", "")


def edit_questions(flow: Flow) -> dict[str, Ask]:
    def drawn() -> EditTracker:
        flow.take_edits()
        tracker = flow._edit_mode.tracker
        if tracker is None:
            raise FlowError("This canvas is not in a notebook. Edit the flow file instead.")
        return tracker

    def flows() -> dict[str, Any]:
        there = drawn()
        return {"code": there.code.canonical(), "canvas": flow.canonical()}

    async def drop() -> None:
        await asyncio.to_thread(lambda: drawn().drop())

    async def write() -> dict[str, str]:
        return await asyncio.to_thread(lambda: rewrite(drawn()))

    async def use(source: str) -> None:
        await asyncio.to_thread(lambda: drawn().use(source))

    return {
        "kept.flows": flows,
        "kept.drop": drop,
        "kept.write": write,
        "kept.use": use,
    }


def rewrite(drawn: EditTracker) -> dict[str, str]:
    """Return the code of a flow's cells, before and after the canvas changes are written into it.

    If several cells change, ``# %%`` lines separate them. ``note`` names the variables that the
    changes replace with values.

    Raises:
        FlowError: There are unresolved conflicts, no cell built the flow, or a change has no code.
    """
    from vgd_kernel.notebook.cells.program import ChoiceNeeded

    drawn.refuse()
    flow, program = drawn.flow, drawn.flow._program
    if program is None or not program.executions:
        raise FlowError(
            "This flow was not built by a cell, so there is no cell to write the changes to. Save "
            "it with flow.save() and load it in a cell."
        )
    sources = {each.cell_id: each.source for each in program.executions}
    target = [drawn.stored(entry["id"], entry) for entry in flow.entries()]
    choices: dict[str, str] = {}
    while True:
        try:
            plan = program.plan(target, sources, choices=choices, may_write_files=False)
            break
        except ChoiceNeeded as choice:  # the canvas already shows these answers
            choices[choice.key] = "replace" if "replace" in choice.options else "convert"
    program.store_secrets(plan)
    last = program.executions[-1].source
    texts = zip(*plan.cells.values() or [(last, last)], strict=True)
    before, after = ("\n\n# %%\n".join(each) for each in texts)
    names = sorted({key.split(":", 2)[2] for key in choices if key.startswith("variable:")})
    note = f"The canvas changes replace {', '.join(names)} with fixed values." if names else ""
    return {"before": before, "after": after, "note": note}
