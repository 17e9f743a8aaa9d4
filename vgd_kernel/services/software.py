"""Describes and compares the software versions and node types of two installations.

A kernel may be in another environment than the server that runs its deployments and jobs.
"""

import hashlib
import platform
import sys
from collections.abc import Iterable, Iterator, Mapping
from importlib import metadata
from typing import Any

from vgd_kernel.model.catalog.palette import describe
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import entry_name, installed

VERSION = metadata.version("visualgriddev")
"""The version of the running code; the installed package may be upgraded later."""

INSTALLATION_ID = hashlib.sha256(ascii((platform.node(), sys.prefix, VERSION)).encode()).hexdigest()

Software = Mapping[str, Any]
"""The schema ``Software`` of ``openapi.yaml``."""


def software(modules: Iterable[str] = (), types: Iterable[str] = ()) -> dict[str, Any]:
    """Describe this installation; modules and node types that it lacks are omitted."""
    modules = list(modules)
    owners = metadata.packages_distributions() if modules else {}
    return {
        "id": INSTALLATION_ID,
        "version": VERSION,
        "python": ".".join(platform.python_version_tuple()[:2]),
        "modules": {
            name: ", ".join(metadata.version(owner) for owner in sorted({*owners[name]}))
            for name in modules
            if name in owners
        },
        "types": [describe(cls, name) for name in types if (cls := installed().get(name))],
    }


def differences(kernel: Software, server: Software) -> Iterator[str]:
    """Yield what the server has instead of the kernel's versions."""
    if "version" not in server:
        yield f"an earlier VisualGridDev (here: {kernel['version']})"
    else:
        local, remote = (
            {"VisualGridDev": each["version"], "Python": each["python"], **each["modules"]}
            for each in (kernel, server)
        )
        for name, version in local.items():
            if name not in remote:
                yield f"no {name} (here: {version})"
            elif remote[name] != version:
                yield f"{name} {remote[name]} (here: {version})"
    for name in sorted(_types(kernel).keys() - _types(server).keys()):
        yield f'no node type "{name}"'


def silent_incompatibilities(
    entries: Iterable[Entry], kernel: Software, server: Software
) -> Iterator[str]:
    """Yield what the server would run differently without reporting an error."""
    our_types, their_types = _types(kernel), _types(server)
    for entry in entries:
        local, remote = our_types.get(entry["type"]), their_types.get(entry["type"])
        if local is None or remote is None or entry.get("d") or "package" in local | remote:
            continue  # Node-RED's community nodes have their own checks
        node = f'node "{entry_name(entry)}" ({entry["type"]})'
        if local.get("qualified") != remote.get("qualified"):
            yield f"it would run {node} as {remote.get('qualified', 'the built-in type')}"
            continue
        for field, default in local["defaults"].items():
            if field not in remote["defaults"] and entry.get(field, default) != default:
                yield f'it would ignore the field "{field}" of {node}'


def _types(installation: Software) -> dict[str, dict[str, Any]]:
    return {each["type"]: each for each in installation["types"]}
