"""Collects the routes of the core (`vgd_server.handlers`) and of every feature (``routes``).

A module lists its path templates below ``/vgd/api`` in ``ROUTES``, each with its handler. Patterns
for Tornado that are no part of the REST API go in ``SERVER_ROUTES``.
"""

import importlib
import pkgutil
import re
from collections.abc import Iterator
from types import ModuleType

from vgd_kernel.feature import parts, unique
from vgd_server import handlers


def _modules() -> Iterator[ModuleType]:
    for part in (handlers, *parts("routes")):
        yield part
        for module in pkgutil.iter_modules(getattr(part, "__path__", []), f"{part.__name__}."):
            yield importlib.import_module(module.name)


def declared(name: str) -> list[tuple[str, type]]:
    """Return the rows of a table, such as ``ROUTES``, from all modules of routes."""
    rows = [(row, module.__name__) for module in _modules() for row in getattr(module, name, ())]
    # paths that differ only in the names of their parameters match the same requests
    unique(f"{name} entry", ((re.sub(r"{\w+}", "{}", row[0]), module) for row, module in rows))
    return [row for row, _ in rows]


def server_routes() -> list[tuple[str, type]]:
    """Return the patterns below the server's base URL, whose handlers check access themselves."""
    return declared("SERVER_ROUTES")


def templates() -> list[tuple[str, type]]:
    """Return each path template, as in ``openapi.yaml``, with its handler."""
    rows = declared("ROUTES")
    # a fixed path comes before one with a parameter in its place
    return sorted(rows, key=lambda route: [(part.startswith("{"), part) for part in _parts(route)])


def routes() -> list[tuple[str, type]]:
    """Return patterns for tornado with their handlers; ``{path}`` takes slashes, others do not."""
    return [(_pattern(template), handler) for template, handler in templates()]


def _parts(route: tuple[str, type]) -> list[str]:
    return route[0].split("/")


def _pattern(template: str) -> str:
    return re.sub(r"{(\w+)}", lambda m: "(.+)" if m[1] == "path" else "([^/]+)", template)
