"""The API for a flow's canvas changes: ``flow.edits`` and the canvas's request handlers."""

from __future__ import annotations

import asyncio
from datetime import timedelta
from typing import TYPE_CHECKING, Any, Literal

from vgd_kernel.app import secret_store
from vgd_kernel.model.builder.symbols import Symbol
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.revisions.difference import differences
from vgd_kernel.notebook.drawn.edits import count
from vgd_kernel.notebook.drawn.notebook import notebook_shell
from vgd_kernel.services.inspection import Ask
from vgd_kernel.system.files import write_atomic

if TYPE_CHECKING:
    from vgd_kernel.notebook.drawn.tracker import EditTracker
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
            source: One of the sources that the error lists, such as a ``*.canvas.json`` file.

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
        return rewrite(self._tracker)["after"] if self._tracker is not None else ""


def edit_questions(flow: Flow) -> dict[str, Ask]:
    """Return the request handlers for a flow's canvas changes."""

    def drawn() -> EditTracker:
        flow.take_edits()
        if flow._tracker is None:
            raise FlowError("This canvas is not in a notebook. Edit the flow file instead.")
        return flow._tracker

    def flows() -> dict[str, Any]:
        there = drawn()
        return {"code": there.code.canonical(), "canvas": flow.canonical()}

    async def drop() -> None:
        await asyncio.to_thread(lambda: drawn().drop())

    async def write() -> dict[str, str]:
        return await asyncio.to_thread(lambda: rewrite(drawn()))

    async def written() -> None:
        await asyncio.to_thread(lambda: drawn().adopt())
        drawn().store.save_notebook()  # or the file would have the edits twice

    async def use(source: str) -> None:
        await asyncio.to_thread(lambda: drawn().use(source))

    return {
        "kept.flows": flows,
        "kept.drop": drop,
        "kept.write": write,
        "kept.written": written,
        "kept.use": use,
    }


def rewrite(drawn: EditTracker) -> dict[str, str]:
    """Return the source of a flow's cell, before and after the edits are written into it.

    If they cannot be expressed in simple code, the cell loads ``file``, which is written here.

    Raises:
        FlowError: There are unresolved conflicts, or no cell built the flow.
    """
    from vgd_kernel.notebook.drawn.cell_source import rewritten_cell

    drawn.refuse()
    flow = drawn.flow
    if flow._built_in is None:
        raise FlowError(
            "This flow was not built by a cell, so there is no cell to write the changes to. Save "
            "it with flow.save() and load it in a cell."
        )
    before = flow._built_in.source
    path = drawn.store.flow_file(before)
    after, loads_file = rewritten_cell(
        before, drawn.code.canonical(), [drawn.stored(e["id"], e) for e in flow.canonical()],
        flow=flow.name, file=path.name, new_flow=flow._new_flow, variables=_variables(flow),
        taken=_own_names(),
    )  # fmt: skip
    if loads_file:
        entries = secret_store(flow.registry).take_out(flow.canonical(), path)
        write_atomic(path, FlowDocument(entries).to_json().encode())
    return {"before": before, "after": after, "file": path.name if loads_file else ""}


def _own_names() -> list[str]:
    """Return the variables of the notebook, except those that generated code would import."""
    names = getattr(notebook_shell(), "user_ns", {})
    return [
        name
        for name, value in list(names.items())
        if value is not timedelta and not (isinstance(value, Symbol) and repr(value) == name)
    ]


def _variables(flow: Flow) -> list[str]:
    """Return the variables of the notebook that hold a flow."""
    names = getattr(notebook_shell(), "user_ns", {})
    return [name for name, value in names.items() if value is flow and name[:1] != "_"]
