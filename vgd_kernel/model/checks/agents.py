"""Checks for agents with missing tools, and for tools that never return a response."""

from __future__ import annotations

from collections.abc import Iterator

from vgd_kernel._moved_modules import keep_moved_names
from vgd_kernel.model.checks.reachability import steps_of
from vgd_kernel.model.checks.view import Entry, View, make_problem
from vgd_kernel.model.document.wiring import reachable
from vgd_kernel.model.errors import Problem
from vgd_kernel.model.registry import entry_name


def check_agents(view: View) -> Iterator[Problem]:
    """Yield the problems that would otherwise appear only when a model calls a tool."""
    for entry in view.with_role("calls tools"):
        yield from _absent_tools(view, entry)
    yield from _silent_tools(view)


def _absent_tools(view: View, agent: Entry) -> Iterator[Problem]:
    for id in getattr(view.configs.get(agent["id"]), "tools", ()):
        if id not in view.document or not view.runs(view.document.entry(id)):
            name = entry_name(view.document.entry(id)) if id in view.document else id
            seen, expected = f'The tool "{name}" is disabled or not in the flow', ""
            action = f"Remove it from the {agent['type']}'s tools; calls of it fail."
            yield make_problem(
                agent, "tools", seen, expected, action, code="missing-link", severity="error"
            )


def _silent_tools(view: View) -> Iterator[Problem]:
    tools = list(view.with_role("tool"))
    steps = steps_of(view) if tools else {}
    returns = {e["id"] for e in view.of_type("link out") if e.get("mode") == "return"}
    for tool in tools:
        reached = reachable([tool["id"]], lambda id: steps.get(id, ()))
        if returns.isdisjoint(reached):
            seen, expected = (
                "The tool never returns a response",
                "a connection to a link out node in return mode",
            )
            action = "Add one after the tool's last node."
            yield make_problem(tool, "", seen, expected, action, code="unlinked")


keep_moved_names(__name__)
