"""Questions that single nodes of a run answer; see ``ctx.offer``."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from vgd_kernel.engine import Run
from vgd_kernel.engine.commons import Offer
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.faults import Fault
from vgd_kernel.services.inspection.questions import Ask, Questions, ReadOnly


def offer_questions(run: Callable[[], Run]) -> Mapping[str, Ask]:
    """Return the questions that reach nodes, and the one that gives a message up.

    Args:
        run: Returns the run; raises a `FlowError` when there is none.
    """

    def offered(node: str, name: str) -> Offer:
        if reasons := run().reasons(node):
            raise FlowError(str(Fault.of_problem(reasons[0])))
        return run().commons.offered(node, name)

    async def do(node: str, name: str, args: Mapping[str, Any] | None = None) -> Any:
        """Return what a node answers."""
        offer = offered(node, name)
        return await Questions({name: offer.answer}).answer(name, args or {})

    async def read(node: str, name: str, args: Mapping[str, Any] | None = None) -> Any:
        """Return what a node answers, if that changes nothing."""
        if not offered(node, name).reads:
            raise FlowError(
                f'{name!r} of node "{node}" changes something; expected a question that only '
                "reads. Ask it by node.do."
            )
        return await do(node, name, args)

    def cancel(msgid: str) -> bool:
        """Give up a message that nodes work on; tell whether any did."""
        return run().commons.cancel(msgid)

    return {"node.do": do, "node.read": ReadOnly(read), "run.cancel": cancel}


__all__ = ("offer_questions",)
