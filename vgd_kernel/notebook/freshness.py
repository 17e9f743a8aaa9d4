"""Tracks which nodes are stale since the last run, and holds the results that a run may reuse.

It reports the stale nodes and the reused results to the canvas.
"""

from collections.abc import Callable, Mapping
from typing import Any

from vgd_kernel.model.document.staleness import Definitions, definitions_of, has_results, outdated
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.services.result_cache import ResultStore, RunResults

_PAUSE_S = 0.05
"""Debounces the many document changes of one edit into one frame."""


class Freshness:
    """Compares a flow with what ran last, and keeps the results that the next run may reuse.

    Attributes:
        on_edit: Is called after each change to the flow or its draft.
    """

    def __init__(self, flow: FlowDocument, post: Callable[[Mapping[str, Any]], None]) -> None:
        self._flow = flow
        self._post = post
        self._store = ResultStore()
        self._results: RunResults | None = None
        self._ran: Definitions | None = None
        self._draft: FlowDocument | None = None
        self._posted: tuple[list[str], list[str]] = [], []
        self._is_due = False
        self.on_edit: Callable[[], None] = lambda: None

    @property
    def flow(self) -> FlowDocument:
        """A copy of the flow as the page has it, which may be a draft."""
        return FlowDocument.adopt((self._flow if self._draft is None else self._draft).by_id())

    @property
    def ran(self) -> Definitions | None:
        """The definitions from which the shown results were computed; None before any run."""
        return self._ran

    def take_over(self, earlier: Freshness, ran: Definitions, ids: Mapping[str, str]) -> None:
        """Continue from the flow that this one replaces. ``ids`` maps its IDs to the new ones."""
        self._ran = ran
        self._store = earlier._store.moved(ids)
        self.update()

    def results(self, *, reuses: bool, is_part: bool) -> RunResults:
        """Return the result cache for the next run. A full run starts with an empty one."""
        ids = list(self._flow.by_id())
        if reuses or is_part:  # the nodes of a subflow instance have ids that start with its own
            self._store.keep_only(lambda node: node.startswith(tuple(ids)))
        else:
            self._store = ResultStore()
        self._results = RunResults(self._store, reuses=reuses, on_change=self.update)
        return self._results

    def cache(self) -> RunResults:
        """Return the result cache for steps that run beside the flow, which marks no node."""
        return RunResults(self._store, reuses=True, on_change=lambda: None)

    def note(self, node: str, was_reused: bool) -> None:
        """Record whether a node with a cache of its own has reused a result."""
        if self._results is not None:
            self._results.note(node, was_reused=was_reused)

    def started(self, document: FlowDocument, *, is_part: bool) -> None:
        """Record the flow that is running. In a partial run, the other nodes stay stale."""
        ran = definitions_of(self._flow if is_part else document)
        if is_part and self._ran is not None:
            skipped = {entry["id"] for entry in document if entry.get("d")}
            stale = {id for id in outdated(self._ran, ran) if has_results(self._flow.entry(id))}
            ran = {id: each for id, each in ran.items() if id not in skipped & stale}
        self._ran = ran
        self.edited()

    def edited(self, draft: FlowDocument | None = None) -> None:
        """Record a change to the flow, or a draft that a page has not submitted yet."""
        self._draft = draft
        self.on_edit()
        self.update()

    def state(self) -> tuple[list[str], list[str]]:
        """Return the ids of the stale nodes, and of the others whose results were reused."""
        document = self.flow
        ids = set() if self._ran is None else outdated(self._ran, definitions_of(document))
        reused = self._results.reused if self._results else []
        stale = sorted(id for id in ids if has_results(document.entry(id)))
        return stale, [id for id in reused if id not in ids]

    def update(self) -> None:
        """Schedule a frame if the state has changed. Thread-safe."""
        if self._ran is not None and not self._is_due:
            self._is_due = True
            loop = engine_loop().loop
            loop.call_soon_threadsafe(loop.call_later, _PAUSE_S, self._send)

    def _send(self) -> None:
        self._is_due = False
        if (state := self.state()) != self._posted:
            self._posted = state
            self._post({"kind": "freshness", "stale": state[0], "reused": state[1]})
