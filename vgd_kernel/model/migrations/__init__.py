"""Brings the nodes that earlier releases stored up to date.

A node of one of our own types stores its version under `VERSION`; one without is older than
version 1. `FlowDocument` migrates the entries that it is created from, so other code sees only
current nodes. Types of Node-RED and of other packages have no version; see `Node.upgrade`.

To change what stored nodes of a type mean, add a line to `steps.MIGRATIONS` with that type's next
number, which is at least 2, and test it on a flow in ``tests/formats``:

    Migration(2, "report", adds={"partial": False})
    Migration(2, "outbox", rewrite=lambda entry, flow: {"when_full": "refuse"})

Code that makes a node from a literal passes it through `registry.stamped`, or it counts as old.
"""

from collections.abc import Iterable, Mapping
from copy import deepcopy
from importlib import import_module
from typing import Any

from vgd_kernel.model.migrations.steps import MIGRATIONS, Migration

VERSION = "vgdVersion"


def _by_type() -> dict[str, list[Migration]]:
    steps: dict[str, list[Migration]] = {}
    for step in sorted(MIGRATIONS, key=lambda step: step.number):
        for name in (step.type, f"vgd:{step.type}"):
            steps.setdefault(name, []).append(step)
    return steps


_STEPS = _by_type()


def version_of(type: str) -> int:
    """Return the current version of one of our own types."""
    return _STEPS[type][-1].number if type in _STEPS else 1


def migrated(entries: Iterable[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return entries with a new object for each node that had to be migrated."""
    flow = list(entries)
    places = [at for at, entry in enumerate(flow) if entry["type"] in _STEPS and _pending(entry)]
    if not places:
        return flow
    stored = {entry["id"]: entry for entry in flow}
    # The registry imports `FlowDocument`, which imports this module.
    registry = import_module("vgd_kernel.model.registry").installed()
    for at in places:
        cls = registry.get(flow[at]["type"])
        if cls is not None and cls.has_version():  # a package may override the type
            flow[at] = _migrated(flow[at], stored, cls.__module__)
    return flow


def _pending(entry: Mapping[str, Any]) -> list[Migration]:
    version = entry.get(VERSION, 0)
    if not isinstance(version, int | float):
        return []  # `Node.parse` refuses it
    return [step for step in _STEPS[entry["type"]] if step.number > version]


def _migrated(entry: dict[str, Any], flow: Mapping[str, Any], module: str) -> dict[str, Any]:
    for step in _pending(entry):
        rewrite = step.rewrite
        if isinstance(rewrite, str):
            feature = ".".join(module.split(".")[:3])
            rewrite = getattr(import_module(f"{feature}.migrations"), rewrite)
        fields = rewrite(entry, flow) if rewrite else {}
        added = {key: deepcopy(value) for key, value in step.adds.items() if key not in entry}
        entry = {**entry, **added, **fields, VERSION: step.number}
    return entry


def for_digest(entry: Mapping[str, Any]) -> dict[str, Any]:
    """Return an entry without its version and without what `Migration.adds` would put back.

    A digest of this stays valid after an upgrade, and so does what was stored under that digest.
    """
    plain = {key: value for key, value in entry.items() if key != VERSION}
    for step in _STEPS.get(str(entry.get("type")), ()):
        for key in step.undigested:
            plain.pop(key, None)
        for key, value in step.adds.items():
            if key in plain and plain[key] == value:
                del plain[key]
    return plain
