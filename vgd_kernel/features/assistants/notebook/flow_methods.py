"""`Flow.assist`, which asks the Assistant for a proposal from a notebook."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any
from uuid import uuid4

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.revisions.difference import EntryNames, differences
from vgd_kernel.model.revisions.three_way import merge
from vgd_kernel.notebook.base_flow import BaseFlow
from vgd_kernel.notebook.revisions import Differences
from vgd_kernel.toolkit.builder.symbols import NodeId

if TYPE_CHECKING:
    from vgd_kernel.features.assistants.draft import Draft


class Proposal:
    """The Assistant's answer, and the changes that it proposes.

    Attributes:
        answer: The model's explanation.
        changes: The proposed changes, without secrets. Empty if the model only answered.
        problems: What ``flow.check()`` still finds in the changes.
        state: ``pending``, ``accepted`` or ``rejected``.
    """

    def __init__(self, flow: FlowAssistant, draft: Draft, answer: str) -> None:
        """Take a finished draft of a flow."""
        self._flow, self._draft, self._id = flow, draft, uuid4().hex
        self.answer = answer
        before, after = (map(draft.privacy.entry, each) for each in (draft.base, draft.document))
        self.changes = Differences(differences(list(before), list(after)))
        self.problems = tuple(draft.problems())
        self.state = "pending"

    def accept(self) -> None:
        """Apply the changes as canvas changes, keeping any edits made since. Nothing is run.

        Raises:
            FlowError: The proposal is not pending, or conflicts with a later edit.
        """
        self._require("pending")
        self._merge(self._draft.base, self._draft.document)
        self._close("accepted")

    def reject(self) -> None:
        """Discard the changes, and remove them from the canvas."""
        self._require("pending")
        self._close("rejected")

    def undo(self) -> None:
        """Revert the accepted changes, keeping any edits made since."""
        self._require("accepted")
        self._merge(self._draft.document, self._draft.base)
        self._close("rejected")

    def _require(self, state: str) -> None:
        if self.state != state:
            raise FlowError(f"The proposal is {self.state}, not {state}.")

    def _merge(self, before: FlowDocument, after: FlowDocument) -> None:
        self._flow.take_edits()
        merged = merge(before.entries(), self._flow.entries(), after.entries())
        names = EntryNames(before.by_id())
        places = [f"{names.of(each.id)}.{each.field}".rstrip(".") for each in merged.conflicts]
        ids = {entry["id"] for entry in merged.entries}
        removed = {e["z"] for e in merged.entries if e.get("z") in before} - ids
        places += sorted(map(names.of, removed))
        if places:
            raise FlowError(
                f"{', '.join(places)} changed after the proposal was made, so nothing was applied. "
                "Ask the Assistant again."
            )
        with self._flow.drawing():
            self._flow.replace(merged.entries)

    def _close(self, state: str) -> None:
        self.state = state
        if self._flow._proposal is self:
            self._flow._show_proposal(None)

    def __repr__(self) -> str:
        """Return the answer, the changes with the fields of new nodes, and the problems."""
        nodes = self._draft.open_flow()["nodes"]
        new = [json.dumps(n, ensure_ascii=False) for n in nodes if n["id"] not in self._draft.base]
        return "\n".join(map(str, [self.answer, *self.changes, *new, *self.problems])).strip()

    def _repr_mimebundle_(self, **_: Any) -> Any:
        """Show the flow's canvas with the diff while the proposal is pending."""
        if self._flow._proposal is not self:
            return {"text/plain": repr(self)}
        data, metadata = self._flow._repr_mimebundle_()
        return data | {"text/plain": repr(self)}, metadata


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
            samples: Also send sample values and error messages. Secrets are never sent.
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
        self._proposal_id = proposal._id if proposal else ""
        if self._backend is not None:
            self._backend.post({"kind": "proposal", "id": self._proposal_id})
