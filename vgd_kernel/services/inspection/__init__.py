"""Inspection of a flow by a canvas: the same requests in a notebook kernel and on a worker.

A request is called a *question* (`questions`), and `inspection` assembles those of one flow.
`recorder` taps the ports of a run, `retention` holds what each node received and sent, and
`node_data` serves the data panel from it.

``flow.output()`` reads the same copies. They share their arrays with the table steps and their
cache, until user code gets them (`toolkit.values.sealed_memory`).
"""

from typing import TYPE_CHECKING

from vgd_kernel._lazy_names import export_lazily

if TYPE_CHECKING:
    from vgd_kernel.services.inspection.editor_requests import choice_questions, editor_questions
    from vgd_kernel.services.inspection.inspection import Inspection, read_only_questions
    from vgd_kernel.services.inspection.questions import Ask, Questions, ReadOnly, describe

MAX_BYTES = 1024 * 2**20
"""The memory limit of one flow's results while a canvas is attached, and of watched pandas code."""

export_lazily(
    __name__,
    {
        "editor_requests": "choice_questions editor_questions",
        "inspection": "Inspection read_only_questions",
        "questions": "Ask Questions ReadOnly describe",
    },
)

__all__ = (
    "MAX_BYTES",
    "Ask",
    "Inspection",
    "Questions",
    "ReadOnly",
    "choice_questions",
    "describe",
    "editor_questions",
    "read_only_questions",
)
