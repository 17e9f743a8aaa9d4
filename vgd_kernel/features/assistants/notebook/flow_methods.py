"""`Flow.assist`, which asks the Assistant for a proposal from a notebook."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from vgd_kernel.features.assistants.notebook.proposal import Proposal
from vgd_kernel.model.builder.symbols import NodeId
from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.base_flow import BaseFlow


class FlowAssistant(BaseFlow):
    """Adds the Assistant to `Flow`."""

    _proposal: Proposal | None = None

    def assist(
        self,
        request: str,
        *,
        model: str | NodeId | Mapping[str, Any] | None = None,
        selection: Sequence[str | NodeId] = (),
        samples: bool = False,
        repairs: int = 2,
    ) -> Proposal:
        """Ask your chat model to build, change, explain or fix the flow.

        The flow stays unchanged until you accept the proposal, on the canvas or with ``accept()``.

        Args:
            request: What you want, in your own words.
            model: A *chat model* node of the flow, or a dict of such a node's fields. Defaults to
                the model under ``[assistant]`` in the settings, or else the flow's first one.
            selection: The nodes that the request is about.
            samples: Also send sample values and error texts. Secrets are never sent.
            repairs: How often a proposal with errors is sent back to the model.

        Raises:
            FlowError: The request is empty, or no model is set up.
            PeerError: The model failed, or made no valid edit.
        """
        from vgd_kernel.cli.progress import Progress
        from vgd_kernel.features.assistants.notebook.assistant import consult, draft_of, observe
        from vgd_kernel.features.assistants.notebook.models import model_entries
        from vgd_kernel.notebook.loop import engine_loop

        if not isinstance(request, str) or not request.strip():
            raise FlowError('Describe what you want, as in flow.assist("Sort the rows by date").')
        if repairs < 0:
            raise FlowError(f"repairs must be 0 or more, not {repairs}.")
        self.take_edits()
        entries = model_entries(self, model.id if isinstance(model, NodeId) else model)
        nodes = [selection] if isinstance(selection, str | NodeId) else selection
        ids = [self.find(node)["id"] for node in nodes]
        draft = draft_of(self, self.entries(), samples=samples, selection=ids)
        steps = ["Reading the flow"]

        async def work() -> str:
            await observe(self, draft, request)
            return await consult(draft, request, entries, steps.append, repairs=repairs)

        with Progress("Assistant", unit="steps") as show:
            answer = engine_loop().watch(work(), lambda: show(len(steps), text=steps[-1]))
        proposal = Proposal(self, draft, answer)
        if proposal.changes:
            self._show_proposal(proposal)
        return proposal

    def _show_proposal(self, proposal: Proposal | None) -> None:
        self._proposal = proposal
        if self._desk is not None:
            self._desk.post({"kind": "proposal", "id": proposal._id if proposal else ""})
