"""A copy of a flow that a model reads and edits. It is checked, and never started."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

from vgd_kernel.features.assistants.editing import Editor
from vgd_kernel.features.assistants.privacy import PRIVATE_FIELDS, Privacy
from vgd_kernel.model.catalog.palette import palette
from vgd_kernel.model.errors import Problem
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.registry import Registry

_LAYOUT = frozenset({"x", "y", "w", "h", "l", "style"})


@dataclass
class Draft:
    """A flow with the edits so far.

    Attributes:
        check: Does what ``flow.check()`` does.
        selection: The ids of the nodes that the person has selected.
        tab: The id of the tab that the person sees.
        observations: Sentences about the flow's data and errors, which have passed `privacy`.
    """

    base: FlowDocument
    registry: Registry
    privacy: Privacy
    check: Callable[[FlowDocument], Sequence[Problem]]
    selection: Sequence[str] = ()
    tab: str = ""
    observations: Sequence[str] = ()
    document: FlowDocument = field(init=False)

    def __post_init__(self) -> None:
        self.document = self.base

    @cached_property
    def _types(self) -> dict[str, dict[str, Any]]:
        return {kind["type"]: kind for kind in palette(self.registry)}

    @cached_property
    def _earlier_problems(self) -> Sequence[Problem]:
        return self.check(self.base)

    def palette(self) -> list[dict[str, Any]]:
        return list(self._types.values())

    def open_flow(self, canvas: str = "") -> dict[str, Any]:
        """Return the flow as a model reads it; a draft is of one canvas, so its id is not used."""
        entries = self.document.entries()
        tabs = [entry for entry in entries if entry["type"] in ("tab", "subflow")]
        if len(tabs) == 1 and not tabs[0].get("env"):
            entries = [entry | {"z": None} for entry in entries if entry is not tabs[0]]
        return {
            "nodes": [self._compact(entry) for entry in entries],
            "selection": list(self.selection),
            "data": list(self.observations),
            "problems": self.describe(self.check(self.document)),
        }

    def edit_open_flow(
        self, nodes: Sequence[Entry] = (), remove: Sequence[str] = (), canvas: str = ""
    ) -> dict[str, Any]:
        """Apply an edit atomically, and return the `problems`.

        Raises:
            FlowError: The edit is malformed.
        """
        editor = Editor(self.document, self.registry, self.privacy, self.tab)
        self.document = editor.apply(nodes, remove)
        return {"problems": self.describe(self.problems())}

    def problems(self) -> list[Problem]:
        """Return the problems that are new, and the errors that remain in edited nodes."""
        old = {entry["id"]: _settings(entry) for entry in self.base}
        edited = {
            entry["id"] for entry in self.document if _settings(entry) != old.get(entry["id"])
        }
        return [
            problem
            for problem in self.check(self.document)
            if problem not in self._earlier_problems
            or (problem.node in edited and problem.severity == "error")
        ]

    def describe(self, problems: Sequence[Problem]) -> list[str]:
        """Return problems as a model reads them. Those of pins and test cases may quote data."""
        lines = []
        for problem in problems:
            is_data = problem.field.partition(".")[0] in PRIVATE_FIELDS
            text = (self.privacy.error if is_data else self.privacy.text)(problem.finding)
            place = ".".join(filter(None, (problem.node or "flow", problem.field)))
            lines.append(f"{problem.severity} in {place}: {text}")
        return lines

    def _compact(self, entry: Entry) -> Entry:
        defaults = self._types.get(entry["type"], {}).get("defaults", {})
        fields = {"id": entry["id"], "type": entry["type"]} | self.privacy.entry(entry)
        return {k: v for k, v in fields.items() if k not in _LAYOUT and v != defaults.get(k)}


def _settings(entry: Mapping[str, Any]) -> Entry:
    return {key: value for key, value in entry.items() if key not in _LAYOUT and key != "wires"}
