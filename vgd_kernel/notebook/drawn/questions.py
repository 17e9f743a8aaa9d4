"""What a canvas asks about its edits: show them, drop them, write them into the cell."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

from vgd_kernel.app import secret_store
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.notebook.drawn.notebook import notebook_shell
from vgd_kernel.services.inspection import Ask
from vgd_kernel.system.files import write_whole

if TYPE_CHECKING:
    from vgd_kernel.notebook.drawn.drawn import Drawn
    from vgd_kernel.notebook.flow import Flow


def edit_questions(flow: Flow) -> dict[str, Ask]:
    """Return what a canvas may ask about the edits of its flow."""

    def drawn() -> Drawn:
        flow.take_edits()
        if flow._drawn is None:
            raise FlowError(
                "there is no notebook here; expected a canvas below a cell. Edit the flow's file."
            )
        return flow._drawn

    def flows() -> dict[str, Any]:
        there = drawn()
        return {"code": there.code.canonical(), "canvas": flow.canonical()}

    async def drop() -> None:
        await asyncio.to_thread(lambda: drawn().drop())

    async def write() -> dict[str, str]:
        return await asyncio.to_thread(lambda: rewrite(drawn()))

    async def written() -> None:
        await asyncio.to_thread(lambda: drawn().adopt())
        drawn().keeping.save_notebook()  # or the file would have the edits twice

    async def use(source: str) -> None:
        await asyncio.to_thread(lambda: drawn().use(source))

    return {
        "kept.flows": flows,
        "kept.drop": drop,
        "kept.write": write,
        "kept.written": written,
        "kept.use": use,
    }


def rewrite(drawn: Drawn) -> dict[str, str]:
    """Return the source of the cell that builds a flow, before and after the edits are in it.

    Where code cannot say them simply, the cell loads a file, which is written here: ``file``.

    Raises:
        FlowError: It is not clear what the flow is, or no cell built it.
    """
    from vgd_kernel.notebook.drawn.cell_source import rewritten_cell

    drawn.refuse()
    flow = drawn.flow
    if flow._built_in is None:
        raise FlowError(
            "no cell built this flow; expected one to write the edits into. Save the flow with "
            "flow.save() and load it in a cell."
        )
    before = flow._built_in.source
    path = drawn.keeping.flow_file(before)
    after, loads_file = rewritten_cell(
        before, drawn.code.canonical(), flow.canonical(),
        flow=flow.name, file=path.name, registry=flow.registry, variables=_variables(flow),
    )  # fmt: skip
    if loads_file:
        entries = secret_store(flow.registry).take_out(flow.canonical(), path)
        write_whole(path, FlowDocument(entries).to_json().encode())
    return {"before": before, "after": after, "file": path.name if loads_file else ""}


def _variables(flow: Flow) -> list[str]:
    """Return the variables of the notebook that hold a flow."""
    names = getattr(notebook_shell(), "user_ns", {})
    return [name for name, value in names.items() if value is flow and name[:1] != "_"]


__all__ = ("edit_questions", "rewrite")
