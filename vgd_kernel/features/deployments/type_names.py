"""The type names of a flow as a worker gets them, so that they mean there what they mean here."""

from __future__ import annotations

from collections.abc import Iterable

from vgd_kernel.model.confinement import SANDBOX_TYPE
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import has_type, installed
from vgd_kernel.model.type_names import BUILTIN_PREFIX
from vgd_kernel.services.cluster.card import WorkerCard

QUALIFIED_TYPES = "qualified-types"
"""Capability of workers on which packages override built-in types, and names may be qualified."""

OVERRIDES = "support for overriding built-in node types (VisualGridDev 0.3)"
"""A pseudo-module that such workers list, so that the planner can require it."""


def needs_overrides(entries: Iterable[Entry]) -> bool:
    """Return whether a flow has a type that a worker of release 0.2.0 cannot run."""
    registry = installed()
    names = {entry["type"] for entry in registry.pinned(entries)}
    return any(":" in name and registry.overriding(name) for name in names)


def named_for(card: WorkerCard, entries: Iterable[Entry]) -> list[Entry]:
    """Return a flow whose type names mean the same on a worker as they do here."""
    rename = _with_builtin_sandbox if card.can(QUALIFIED_TYPES) else _without_prefix
    return [rename(entry) for entry in installed().pinned(entries)]


def _with_builtin_sandbox(entry: Entry) -> Entry:
    """Keep a package on the worker from overriding the node that confines the flow."""
    is_sandbox = has_type(entry, SANDBOX_TYPE)
    return {**entry, "type": BUILTIN_PREFIX + SANDBOX_TYPE} if is_sandbox else entry


def _without_prefix(entry: Entry) -> Entry:
    """Name a built-in type for an older worker, where it wins unless it gives way to a package."""
    name = entry["type"]
    cls = installed().get(name) if name.startswith(BUILTIN_PREFIX) else None
    return entry if cls is None or cls.spec.gives_way else {**entry, "type": cls.spec.type}
