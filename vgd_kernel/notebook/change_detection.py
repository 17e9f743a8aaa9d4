"""Detects whether a flow has changed since it was run, scheduled as a job or deployed.

It also handles the canvas's requests to list and update those jobs and deployments.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from typing import TYPE_CHECKING, Any

from vgd_kernel.model.document.pins import without_pin
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.model.flow import Change, Entry, FlowDocument
from vgd_kernel.model.migrations import VERSION
from vgd_kernel.model.revisions.difference import differences, same
from vgd_kernel.notebook.variables import after_each_cell
from vgd_kernel.services.inspection import Ask
from vgd_kernel.toolkit.runtime.notebook_variables import without_snapshots

if TYPE_CHECKING:
    from vgd_kernel.notebook.base_flow import BaseFlow

_LAYOUT = ("x", "y", "w", "h", VERSION)


@dataclass(frozen=True, slots=True)
class Reply:
    """The text that the canvas shows after an action, with the label of a confirmation, if any."""

    text: str
    confirmation: str = ""


@dataclass(frozen=True, slots=True)
class Copy:
    """A job or deployment that was made from a flow.

    Attributes:
        kind: ``job`` or ``deployment``.
        id: Unique within its kind.
        about: Its schedule or state, in a few words.
        saved: The entries that it runs.
        current: The entries that it would run after an update.
        update: Makes it run the current flow. Blocks.
        is_stopped: An update also starts it.
        is_orphaned: The call that made it is no longer in the notebook.
        actions: What else the canvas can do with it, by the label of its button. They block,
            and may return a `Reply`.
        confirmations: The actions that only a `Reply` offers.
        former_name: The name under which it runs the flow, if that was renamed since.
    """

    kind: str
    id: str
    name: str
    about: str
    saved: Sequence[Mapping[str, Any]]
    current: Iterable[Mapping[str, Any]]
    update: Callable[[], object]
    is_stopped: bool = False
    is_orphaned: bool = False
    actions: Mapping[str, Callable[[], object]] = field(default_factory=dict)
    former_name: str = ""
    confirmations: Mapping[str, Callable[[], object]] = field(default_factory=dict)

    def compared(self) -> tuple[list[Entry], list[Entry]]:
        """Return the saved and the current entries without pins or data, in the current layout."""
        saved, current = _definitions(self.saved), _definitions(self.current)
        layouts = {e["id"]: {key: e[key] for key in _LAYOUT if key in e} for e in current}
        for entry in saved:
            if entry["id"] in layouts:
                for key in _LAYOUT:
                    entry.pop(key, None)
                entry |= layouts[entry["id"]]
        return saved, current

    @property
    def is_current(self) -> bool:
        """Whether it runs the flow as it is now."""
        return not (self.former_name or differences(*self.compared()))

    def to_json(self) -> dict[str, Any]:
        """Return a row of the canvas's list."""
        return {
            "kind": self.kind,
            "id": self.id,
            "name": self.name,
            "about": self.about,
            "isCurrent": self.is_current,
            "isStopped": self.is_stopped,
            "isOrphaned": self.is_orphaned,
            "actions": list(self.actions),
            "formerName": self.former_name,
        }


def _definitions(entries: Iterable[Mapping[str, Any]]) -> list[Entry]:
    return [dict(without_pin(entry)) for entry in without_snapshots(entries)]


class Modifications:
    """True while a flow differs from the version that runs. Moves and undone edits do not count."""

    def __init__(self, flow: FlowDocument) -> None:
        self._flow = flow
        self.reset()

    def __bool__(self) -> bool:
        return bool(self._ids)

    def reset(self) -> None:
        """Treat the current flow as the version that runs."""
        self._running, self._ids = self._flow.by_id(), set[str]()

    def note(self, change: Change) -> bool:
        """Record a change of the flow, and return whether the modified state has flipped."""
        id, was_modified = change.id, bool(self)
        entry = self._flow.entry(id) if id in self._flow else {}
        old, new = (
            {key: value for key, value in each.items() if key not in _LAYOUT}
            for each in (self._running.get(id, {}), entry)
        )
        (self._ids.discard if same(old, new) else self._ids.add)(id)
        return bool(self) != was_modified


class Copies:
    """Handles the ``copies.*`` requests: lists, compares and updates jobs and deployments.

    Attributes:
        finders: A function for each kind of copy, which features add. They may block.
        movers: For some kinds, a function that gets the former name when the canvas has renamed
            the flow, and makes the copies follow. They may block.
    """

    def __init__(self, flow: BaseFlow, post: Callable[[Mapping[str, Any]], None]) -> None:
        self.finders: dict[str, Callable[[], Iterable[Copy]]] = {}
        self.movers: dict[str, Callable[[str], None]] = {}
        self._flow, self._post = flow, post
        self._has_any = False
        after_each_cell(self._after_cell)

    def questions(self) -> dict[str, Ask]:
        return {
            "copies.list": lambda: asyncio.to_thread(self._list),
            "copies.compare": lambda kind, id: asyncio.to_thread(self._compare, kind, id),
            "copies.update": lambda kind, id: asyncio.to_thread(self._update, kind, id),
            "copies.act": lambda kind, id, action: asyncio.to_thread(self._act, kind, id, action),
        }

    def changed(self) -> None:
        """Make the canvas request the list again."""
        self._post({"kind": "copies"})

    def exist(self, kind: str) -> bool:
        """Return whether the flow has a copy of a kind. Blocks."""
        return any(self.finders.get(kind, tuple)())

    def follow_rename(self, former_name: str) -> None:
        """Move the copies to the flow's new name, and report those that stay behind. Blocks."""
        for kind, move in self.movers.items():
            try:
                move(former_name)
            except (VgdError, OSError) as error:
                message = (
                    f'The flow was renamed, but its {kind} still runs "{former_name}": {error}'
                )
                self._post({"kind": "notice", "level": "warn", "message": message})
        self.changed()

    def _after_cell(self) -> None:
        if self._has_any:  # the cell may have changed or removed one
            self.changed()

    def _list(self) -> list[dict[str, Any]]:
        copies = [copy for find in self.finders.values() for copy in find()]
        rows = [copy.to_json() for copy in copies]
        self._has_any = bool(rows)
        if self._flow._program is not None:
            self._flow._program.has_copies = self._has_any
            self._flow._program.copied_ids = {e["id"] for copy in copies for e in copy.saved}
        return rows

    def _find(self, kind: str, id: str) -> Copy:
        for copy in self.finders.get(kind, tuple)():
            if copy.id == id:
                return copy
        self.changed()
        raise FlowError(f"The {kind} was removed, or no longer runs this flow.")

    def _compare(self, kind: str, id: str) -> dict[str, list[Entry]]:
        saved, current = self._find(kind, id).compared()
        return {"saved": saved, "current": current}

    def _act(self, kind: str, id: str, action: str) -> dict[str, str] | None:
        copy = self._find(kind, id)
        work = {**copy.actions, **copy.confirmations}.get(action)  # None if it is done already
        reply = work() if work else None
        self.changed()
        return asdict(reply) if isinstance(reply, Reply) else None

    def _update(self, kind: str, id: str) -> None:
        if (reruns := self._flow._reruns) and (requests := list(reruns.stale.values())):
            raise FlowError(f"The {kind} was not updated. {requests[0]}")
        self._find(kind, id).update()
        self.changed()
