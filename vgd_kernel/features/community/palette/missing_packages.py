"""Finds the npm packages that provide a flow's missing node types and modules.

The browser's version is ``labextension/src/model/packages.ts``. A test keeps their tables equal.
"""

import re
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from vgd_kernel.features.community.palette.manifests import table
from vgd_kernel.model.catalog.npm_packages import PACKAGES

_STRUCTURE = frozenset({"tab", "group", "subflow", "junction", "global-config"})

_PACKAGE = re.compile(r"((?:@[\w.~-]+/)?\w[\w.~-]*)(?:/|$)")

_OF_NODEJS = """
    assert async_hooks buffer child_process cluster console constants crypto dgram
    diagnostics_channel dns domain events fs http http2 https inspector module net os path
    perf_hooks process punycode querystring readline repl stream string_decoder sys timers tls
    trace_events tty url util v8 vm wasi worker_threads zlib
"""
"""Modules that come with Node.js; newer ones are always written with ``node:``."""


def needed_packages(
    entries: Iterable[Mapping[str, Any]], is_installed: Callable[[str], bool]
) -> tuple[list[str], list[str]]:
    """Return a flow's missing packages, and the missing types that no known package provides.

    Node-RED lists an export's packages under ``modules`` in its ``global-config``. That list is
    used if the built-in table does not cover every missing type.
    """
    entries = list(entries)
    owners = {type: name for name, types in PACKAGES.items() for type in types}
    missing = [
        type
        for type in dict.fromkeys(str(entry.get("type")) for entry in entries)
        if type not in _STRUCTURE and not type.startswith("subflow:") and not is_installed(type)
    ]
    packages = [owners[type] for type in missing if type in owners]
    unexplained = [type for type in missing if type not in owners]
    if unexplained:
        for entry in entries:
            if entry.get("type") == "global-config":
                packages += table(entry.get("modules"))
    return list(dict.fromkeys(packages)), unexplained


def named_libraries(entries: Iterable[Mapping[str, Any]]) -> list[str]:
    """Return the npm packages that the functions of a flow name as modules.

    >>> modules = ("fs/promises", "node:test", "dayjs/plugin/utc", "@plant/units")
    >>> named_libraries([{"type": "function", "libs": [{"module": each} for each in modules]}])
    ['dayjs', '@plant/units']
    """
    lists = (entry.get("libs") for entry in entries if entry.get("type") == "function")
    libraries = (table(each) for libs in lists if isinstance(libs, list) for each in libs)
    matches = (_PACKAGE.match(str(library.get("module", ""))) for library in libraries)
    names = dict.fromkeys(match[1] for match in matches if match)
    return [name for name in names if name not in _OF_NODEJS.split()]
