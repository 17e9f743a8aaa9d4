"""Registers the requests for table previews and for the data panel's rows with a canvas."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from typing import TYPE_CHECKING

from vgd_kernel.features.tables.inspection.previews import TablePreviews
from vgd_kernel.features.tables.inspection.upstream import LastMessages
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import Message
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.notebook.node_values import output_of, own_copy
from vgd_kernel.services.inspection import Ask, Questions
from vgd_kernel.settings import process_environment

if TYPE_CHECKING:
    from vgd_kernel.notebook.canvas_backend import CanvasBackend
    from vgd_kernel.services.inspection.table_view import RoleOf


def attach(backend: CanvasBackend) -> None:
    """Add the ``table.*`` questions of forms, those of `RowQuestions` and those about loops."""
    flow = backend.flow

    def sent_by(node: str, port: int) -> Message | None:
        shown, retention = flow.inspection.shown, flow.inspection.retention
        data = engine_loop().call(lambda: shown.item_data(node, 0) or retention.node_data(node))
        try:
            return None if data is None else own_copy(output_of(data, node, port, None))
        except FlowError:  # it has sent nothing, or too much to retain
            return None

    last = LastMessages(sent_by)
    flow.inspection.on_prepare(last.prepare)
    tables = TablePreviews(
        lambda: flow.registry, last, process_environment, backend.secrets.inject, backend.services
    )
    backend.questions.add(tables.questions())

    def roles_of(node: str) -> RoleOf:
        from vgd_kernel.features.tables.inspection.number_roles import number_roles  # for a grid

        return number_roles(flow.inspection.shown, node)

    flow.inspection.data.roles_of = roles_of

    @cache
    def row_questions() -> Questions:
        # It loads pandas, which a canvas needs only once it shows a table.
        from vgd_kernel.features.tables.notebook.row_questions import FlowRowQuestions

        return FlowRowQuestions(flow.inspection, backend.previous).questions()

    def loop_questions() -> Questions:
        from vgd_kernel.features.tables.notebook.item_questions import item_questions  # for loops

        return item_questions(backend)

    def deferred(name: str, questions: Callable[[], Questions] = row_questions) -> Ask:
        return lambda **args: questions().answer(name, args)

    names = ("data.counts", "data.refusal", "data.trace", "data.view", "data.warned")
    backend.questions.add({name: deferred(name) for name in names})
    backend.questions.add({x: deferred(x, loop_questions) for x in ("loop.item", "loop.repeat")})
