"""`Proposal`, the result of ``flow.assist``, which the user accepts, rejects or undoes."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any
from uuid import uuid4

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.revisions.difference import differences
from vgd_kernel.model.revisions.merging import merge
from vgd_kernel.notebook.revisions import Differences

if TYPE_CHECKING:
    from vgd_kernel.features.assistants.draft import Draft
    from vgd_kernel.features.assistants.notebook.flow_methods import FlowAssistant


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
        places = [f"{each.id}.{each.field}".rstrip(".") for each in merged.conflicts]
        ids = {entry["id"] for entry in merged.entries}
        places += sorted({e["z"] for e in merged.entries if e.get("z") in before} - ids)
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
