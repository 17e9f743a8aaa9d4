"""The backend of the Assistant panel: ``assistant.*`` requests, which never edit the flow."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

from vgd_kernel.features.assistants.notebook.assistant import consult, draft_of, observe
from vgd_kernel.features.assistants.notebook.models import available_models, model_entries
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry, FlowDocument

if TYPE_CHECKING:
    from vgd_kernel.features.assistants.draft import Draft
    from vgd_kernel.notebook.canvas_backend import CanvasBackend
    from vgd_kernel.notebook.flow import Flow

View = Mapping[str, Any]
"""The canvas state: ``flow``, ``proposed``, ``selection``, ``tab``, ``errors``, ``samples``."""

_POLL_S = 1.0
_MAX_REQUESTS = 8
"""The oldest is canceled beyond this limit, because a closed page never fetches its answer."""


class AssistantBackend:
    """Serves the Assistant panels of one flow, and the MCP clients behind them."""

    def __init__(self, flow: Flow) -> None:
        self._flow = flow
        self._requests: dict[str, tuple[asyncio.Task[dict[str, Any]], list[str]]] = {}

    def models(self, flow: list[Entry]) -> list[dict[str, str]]:
        """Return the models to choose from, each labeled with where its requests go."""
        return [{"id": m["id"], "label": _label(m)} for m in available_models(FlowDocument(flow))]

    def start(
        self, id: str, view: View, request: str, model: str, earlier: Sequence[Sequence[str]] = ()
    ) -> None:
        """Start a request, which may take longer than a canvas waits for one answer."""
        entries, steps = model_entries(FlowDocument(view["flow"]), model), ["Reading the flow"]

        async def work() -> dict[str, Any]:
            draft = await self._draft(view)
            await observe(self._flow, draft, request, view.get("errors"))
            answer = await consult(draft, request, entries, steps.append, earlier=earlier)
            return {"answer": answer, **await asyncio.to_thread(_proposed, draft)}

        self._requests[id] = asyncio.create_task(work()), steps
        for oldest in list(self._requests)[:-_MAX_REQUESTS]:
            self.cancel(oldest)

    async def poll(self, id: str) -> dict[str, Any]:
        """Return the result of a request, or the ``step`` that it is at."""
        if id in self._requests:
            await asyncio.wait([self._requests[id][0]], timeout=_POLL_S)
        if id not in self._requests:
            raise FlowError("The request was cancelled.")
        task, steps = self._requests[id]
        return self._requests.pop(id)[0].result() if task.done() else {"step": steps[-1]}

    def cancel(self, id: str) -> None:
        if id in self._requests:
            self._requests.pop(id)[0].cancel()

    async def read(self, view: View) -> dict[str, Any]:
        """Answer the tool ``read_open_flow``."""
        draft = await self._draft(view)
        await observe(self._flow, draft, errors=view.get("errors"))
        return await asyncio.to_thread(draft.open_flow)

    async def edit(self, view: View, nodes: list[Entry], remove: list[str]) -> dict[str, Any]:
        """Return the ``result`` of the tool ``edit_open_flow``, and the proposal for the canvas."""
        draft = await self._draft(view)
        result = await asyncio.to_thread(draft.edit_open_flow, nodes, remove)
        return {"result": result, **await asyncio.to_thread(_proposed, draft)}

    async def proposal(self) -> dict[str, Any] | None:
        """Return the pending proposal of ``flow.assist``."""
        if (pending := self._flow._proposal) is None:
            return None
        proposed = await asyncio.to_thread(_proposed, pending._draft)
        return {"id": pending._id, "answer": pending.answer, **proposed}

    def decided(self, id: str, state: str) -> None:
        """Note what a person did with a proposal of ``flow.assist``."""
        if (pending := self._flow._proposal) is not None and pending._id == id:
            pending._close(state)

    async def _draft(self, view: View) -> Draft:
        options = {key: view[key] for key in ("samples", "selection", "tab") if key in view}
        draft = await asyncio.to_thread(draft_of, self._flow, view["flow"], **options)
        if view.get("proposed") is not None:
            draft.document = FlowDocument(view["proposed"])
        return draft


def _label(model: Entry) -> str:
    try:
        host = urlsplit(str(model.get("url") or "")).hostname
    except ValueError:
        host = "invalid URL"
    name = model.get("model") or model.get("name") or "Default model"
    return f"{name} ({host or model.get('provider', 'compatible')})"


def _proposed(draft: Draft) -> dict[str, Any]:
    problems = [str(problem) for problem in draft.problems()]
    return {"before": draft.base.entries(), "after": draft.document.entries(), "problems": problems}


def attach(backend: CanvasBackend) -> None:
    """Add the requests of the Assistant panel."""
    assistant = AssistantBackend(backend.flow)
    names = ("models", "start", "poll", "cancel", "read", "edit", "proposal", "decided")
    backend.questions.add({f"assistant.{name}": getattr(assistant, name) for name in names})
