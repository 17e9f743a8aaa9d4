"""Checks for missing and unused config nodes."""

from __future__ import annotations

from collections.abc import Iterator

from vgd_kernel.model.catalog.type_names import FLOW_WIDE, builtin_type
from vgd_kernel.model.checks.view import Entry, View, make_problem
from vgd_kernel.model.errors import Problem
from vgd_kernel.model.fields import has_environment
from vgd_kernel.model.flow import strings_in
from vgd_kernel.model.node import config_references
from vgd_kernel.model.registry import entry_name, has_type


def check_configs(view: View) -> Iterator[Problem]:
    for entry in view.running():
        cls = view.registry.get(entry["type"])
        for name, config_type, required in config_references(cls) if cls is not None else ():
            problem = _reference(view, entry, name, config_type, required=required)
            if problem is not None:
                yield problem
    yield from _unused(view)


def _reference(
    view: View, entry: Entry, name: str, config_type: str, *, required: bool
) -> Problem | None:
    id = entry.get(name)
    if not id:
        seen = "No config node is selected" if required else ""
    elif not isinstance(id, str) or has_environment(id):
        return None
    elif id not in view.document:
        seen = f'The config node "{id}" is not in the flow'
    elif not _fits(view, entry, view.document.entry(id), config_type):
        other = view.document.entry(id)
        seen = f'"{entry_name(other)}" is a {other["type"]} node'
    else:
        seen = ""
    if not seen:
        return None
    if builtin_type(view.registry.get(entry["type"])):
        config_type = view.registry.builtin_name(config_type)
    action = f"Select or add a {config_type} node."
    text = f"the ID of a {config_type} node"
    return make_problem(entry, name, seen, text, action, code="missing-config", severity="error")


def _fits(view: View, user: Entry, config: Entry, config_type: str) -> bool:
    """Return whether a config node has the expected type. Built-in nodes expect built-in ones."""
    cls = view.registry.get(config["type"])
    if cls is None:
        return bool(config["type"] == config_type)
    is_builtin = builtin_type(view.registry.get(user["type"]))
    return config_type == (builtin_type(cls) if is_builtin else cls.spec.type)


def _unused(view: View) -> Iterator[Problem]:
    candidates = {}
    for entry in view.running():
        cls = view.registry.get(entry["type"])
        if cls is not None and cls.spec.config and not has_type(entry, *FLOW_WIDE):
            candidates[entry["id"]] = entry
    if not candidates:
        return
    used: set[str] = set()
    for entry in view.document:
        for key, value in entry.items():
            if key not in ("id", "z", "type", "wires"):
                used.update(text for text in strings_in(value) if text in candidates)
    for id, entry in candidates.items():
        if id not in used and not getattr(view.configs.get(id), "applies_to_flow", False):
            action = "Select it in a node's form, or remove it."
            seen = "This config node is unused"
            yield make_problem(entry, "", seen, "", action, code="unused-config")
