"""Collects the routes of the core (`vgd_server.handlers`) and of the features (``routes``).

A module lists its path templates below ``/vgd/api`` in ``ROUTES``, each with its handler. Patterns
for Tornado that are no part of the REST API go in ``SERVER_ROUTES``. A server imports a module when
a request first needs it; see `Feature.routes`.
"""

import importlib
import pkgutil
import re
from collections.abc import Iterator
from functools import cache
from types import ModuleType
from typing import Any

from jupyter_server.utils import url_path_join
from tornado.httputil import HTTPMessageDelegate, HTTPServerRequest
from tornado.routing import AnyMatches, PathMatches, Router, Rule
from tornado.web import Application

from vgd_kernel.feature import PACKAGE, features, part_names, unique
from vgd_kernel.toolkit.python.garbage import without_collector

_API = "/vgd/api"
_CORE = "vgd_server.handlers"

Parts = tuple[str, ...]
"""The names of modules or packages that have routes."""


@cache
def _prefixes() -> dict[str, re.Pattern[str]]:
    """Return each part with the pattern of the paths that it may serve, without importing it."""
    prefixes = {_CORE: [_API]}
    existing = part_names("routes")
    for name, feature in features().items():
        if (part := f"{PACKAGE}.{name}.routes") in existing:
            rest_paths = [_API + _pattern(template) for template in feature.routes] or [_API]
            prefixes[part] = [*rest_paths, *feature.server_routes]
    return {part: re.compile(f"({'|'.join(paths)})(/|$)") for part, paths in prefixes.items()}


def parts_for(path: str, base_url: str = "/") -> Parts:
    """Return the parts that may serve the path of a request."""
    path = path.removeprefix(base_url.rstrip("/"))
    return tuple(part for part, prefix in _prefixes().items() if prefix.match(path))


def _modules(parts: Parts | None) -> Iterator[ModuleType]:
    if parts is None:
        parts = tuple(_prefixes())
    for part in map(importlib.import_module, parts):
        yield part
        for module in pkgutil.iter_modules(getattr(part, "__path__", []), f"{part.__name__}."):
            yield importlib.import_module(module.name)


def declared(name: str, parts: Parts | None = None) -> list[tuple[str, type]]:
    """Return the rows of a table, such as ``ROUTES``, from some parts, or from all."""
    rows = [
        (row, module.__name__) for module in _modules(parts) for row in getattr(module, name, ())
    ]
    # paths that differ only in the names of their parameters match the same requests
    unique(f"{name} entry", ((re.sub(r"{\w+}", "{}", row[0]), module) for row, module in rows))
    return [row for row, _ in rows]


def server_routes(parts: Parts | None = None) -> list[tuple[str, type]]:
    """Return the patterns below the server's base URL, whose handlers check access themselves."""
    return declared("SERVER_ROUTES", parts)


def templates(parts: Parts | None = None) -> list[tuple[str, type]]:
    """Return each path template, as in ``openapi.yaml``, with its handler."""
    rows = declared("ROUTES", parts)
    # a fixed path comes before one with a parameter in its place
    return sorted(rows, key=lambda route: _precedence(route[0]))


def routes(parts: Parts | None = None) -> list[tuple[str, type]]:
    """Return patterns for tornado with their handlers; ``{path}`` takes slashes, others do not."""
    return [(_pattern(template), handler) for template, handler in templates(parts)]


def _precedence(template: str) -> list[tuple[bool, str]]:
    return [(segment.startswith("{"), segment) for segment in template.split("/")]


def _pattern(template: str) -> str:
    return re.sub(r"{(\w+)}", lambda m: "(.+)" if m[1] == "path" else "([^/]+)", template)


class LazyRouter(Router):
    """Finds the handler of a request, and imports only the parts that may have it."""

    def __init__(self, application: Application) -> None:
        self._application = application
        self._base_url: str = application.settings["base_url"]
        self._rules: dict[Parts, list[Rule]] = {}

    def install(self) -> None:
        """Take precedence over Jupyter's own routes, as the handlers of any extension do."""
        # Jupyter's override of this method accepts only handler classes.
        Application.add_handlers(self._application, ".*$", [Rule(AnyMatches(), self)])

    def find_handler(self, request: HTTPServerRequest, **kwargs: Any) -> HTTPMessageDelegate | None:
        """Return None for a request that is not ours, so that Tornado tries its other routes."""
        parts = parts_for(request.path, self._base_url)
        if parts not in self._rules:
            self._rules[parts] = self._load(parts)
        for rule in self._rules[parts]:
            if (arguments := rule.matcher.match(request)) is not None:
                return self._application.get_handler_delegate(request, rule.target, **arguments)
        return None

    @without_collector()  # imports create many objects and little garbage
    def _load(self, parts: Parts) -> list[Rule]:
        rest_routes = [(_API + pattern, handler) for pattern, handler in routes(parts)]
        return [
            Rule(PathMatches(url_path_join(self._base_url, pattern)), handler)
            for pattern, handler in (*rest_routes, *server_routes(parts))
        ]
