"""Loads conformance case files, and checks whether their requirements are implemented."""

import json
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from nodered_cases.actions import FILE_ACTIONS, NETWORK_ACTIONS
from nodered_cases.fixtures import FIXTURES
from vgd_kernel.model.registry import Registry

Case = dict[str, Any]
"""A case file's content; its fields are those of the collection's README."""

BUILT_IN = frozenset({"tab", "group", "subflow", "global-config", "unknown"})
"""Entry types that need no node class; ``unknown`` swallows what it gets, as every unknown type."""

_OF_NODEJS = """
    assert async_hooks buffer child_process cluster console constants crypto dgram
    diagnostics_channel dns domain events fs http http2 https inspector module net os path
    perf_hooks process punycode querystring readline repl stream string_decoder timers tls tty url
    util v8 vm worker_threads zlib
""".split()  # noqa: SIM905 - easier to read

ACTIONS = frozenset({"deploy", "press", "debug-state", *FILE_ACTIONS, *NETWORK_ACTIONS})
"""Actions that the player can carry out."""


def load_cases(folder: Path) -> list[Case]:
    """Return the cases of a folder, by name.

    Raises:
        FileNotFoundError: The folder is not there or holds no case.
    """
    files = sorted(folder.glob("*.json"))
    if not files:
        raise FileNotFoundError(f"No test case files (*.json) were found in {folder}")
    return [json.loads(file.read_text(encoding="utf-8")) for file in files]


def _unknown_types(flow: Iterable[Mapping[str, Any]], registry: Registry) -> list[str]:
    """Return a flow's node types that are not installed, whether or not they are used."""
    entries = list(flow)
    types = {str(entry.get("type")) for entry in entries}
    subflows = {f"subflow:{entry['id']}" for entry in entries if entry.get("type") == "subflow"}
    return [name for name in sorted(types - BUILT_IN - subflows) if registry.get(name) is None]


def refuses(flow: Iterable[Mapping[str, Any]], registry: Registry) -> bool:
    """Return whether Node-RED would not start, because a type or npm package is missing."""
    entries = list(flow)
    return bool(_unknown_types(entries, registry)) or any(
        _lacks(str(library.get("module")))
        for entry in entries
        if entry.get("type") == "function" and not entry.get("d")
        for library in entry.get("libs") or ()
    )


def _lacks(module: str) -> bool:
    name, here = module.partition("/")[0], Path.cwd()
    if name.startswith("node:") or name in _OF_NODEJS:
        return False
    return not any((folder / "node_modules" / name).exists() for folder in (here, *here.parents))


def missing(case: Mapping[str, Any], registry: Registry) -> str:
    """Return the first requirement of a case that is not implemented, or an empty string."""
    if case.get("expected_started") is not False:
        for name in _unknown_types(case["flow"], registry):
            return f"type {name} is not implemented"
    for name in case.get("fixtures", []):
        if name not in FIXTURES:
            return f"fixture {name} is not implemented"
    for step in case.get("inject", []):
        if "do" in step and step["do"] not in ACTIONS:
            return f"action {step['do']} is not implemented"
    return ""
