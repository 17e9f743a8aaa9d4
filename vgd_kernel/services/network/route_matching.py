"""Matches requests to routes, and detects routes that overlap; no I/O."""

import re
from collections.abc import Iterator, Mapping
from functools import lru_cache
from itertools import zip_longest
from typing import Any, Literal, NamedTuple

from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.network.routes import Match, UndecodableError, compile_route

Kind = Literal["http", "websocket", "app"]

_PARAMETER = re.compile(r":\w+(\((?:\\.|[^()\\])+\))?\??")
_VARIABLE = re.compile(r"[:*(]")
_WORDS = re.compile(r"\(([\w|-]+)\)")
_MAX_OPTIONAL = 4
"""Optional parameters of one pattern that are also tried without a value."""


class Claim(NamedTuple):
    """A route of an HTTP server.

    Attributes:
        kind: ``http`` takes one method on an Express pattern, ``websocket`` takes connections on
            an exact path, and ``app`` takes everything below a prefix.
        method: Uppercase; empty unless the kind is ``http``.
        path: Includes the root of the server. The prefix of an app has no trailing slash.
    """

    kind: Kind
    method: str
    path: str

    def __str__(self) -> str:
        """Return a readable form, such as ``GET /orders/:id``."""
        prefix = "WebSocket" if self.kind == "websocket" else self.method
        return f"{prefix} {self.path or '/'}".strip()

    def takes(self, scope: Mapping[str, Any]) -> bool:
        """Return whether the route matches a request's ASGI scope."""
        if self.kind == "app":
            return _is_below(self.path, scope["path"])
        if self.kind == "websocket":
            return scope["type"] == "websocket" and bool(scope["path"] == self.path)
        method = scope.get("method")
        if method not in (self.method, "OPTIONS") and (method, self.method) != ("HEAD", "GET"):
            return False
        return _matches(self.path, scope["raw_path"].decode("latin-1"))

    def overlaps(self, other: Claim) -> bool:
        """Return whether some request matches both routes.

        An app may have other apps below it, and an app at the root takes only what is left over.

        >>> Claim("http", "GET", "/a/:id").overlaps(Claim("http", "GET", "/A/list/"))
        True
        >>> Claim("http", "GET", "/a/:id").overlaps(Claim("http", "POST", "/a/:id"))
        False
        """
        if self.kind == other.kind != "http":
            return self.path == other.path
        if other.kind == "app":
            return other.overlaps(self)
        if self.kind == "app":
            if self.path and _is_below(self.path, other.path):
                return True
            return other.kind == "http" and _matches(other.path, self.path or "/")
        if (self.kind, self.method) != (other.kind, other.method):
            return False
        prefix, other_prefix = _literal_start(self.path), _literal_start(other.path)
        if not (prefix.startswith(other_prefix) or other_prefix.startswith(prefix)):
            return False
        return self.path == other.path or any(
            _matches(self.path, path) and _matches(other.path, path)
            for path in _shared_examples(self.path, other.path)
        )

    def covers(self, other: Claim) -> bool:
        """Return whether this route completely shadows another."""
        if "http" not in (self.kind, other.kind):
            return self.overlaps(other)
        if other.kind == "app":
            return self.method == "GET" and _matches(self.path, other.path or "/")
        if self.kind != "http":
            return self.kind == "app" and bool(self.path) and _is_below(self.path, other.path)
        examples = _shared_examples(other.path, other.path)
        return self.overlaps(other) and all(
            _matches(self.path, path) for path in examples if _matches(other.path, path)
        )


def _is_below(prefix: str, path: str) -> bool:
    return f"{path}/".startswith(f"{prefix}/")


@lru_cache(maxsize=8192)
def _literal_start(pattern: str) -> str:
    """Return a pattern's literal prefix; most pairs of patterns already differ there."""
    special = re.search(r"[^\w/.~@%-]", pattern)
    return (pattern[: max(special.start() - 1, 0)] if special else pattern.rstrip("/")).lower()


@lru_cache(maxsize=8192)
def _compiled(pattern: str) -> Match:
    try:
        return compile_route(pattern)
    except FlowError:  # its node reports that
        return lambda path: None


def _matches(pattern: str, path: str) -> bool:
    try:
        return _compiled(pattern)(path) is not None
    except UndecodableError:  # the flow's server answers that with 400
        return True


def _shared_examples(first: str, second: str) -> Iterator[str]:
    """Yield paths that may match two patterns; each fills in the parameters of the other."""
    for left in _variants(first):
        for right in _variants(second):
            for one, other in ((left, right), (right, left)):
                pairs = list(zip_longest(one, other, fillvalue="*"))
                merged = [b if _VARIABLE.search(a) and b != "*" else a for a, b in pairs]
                for segments in (one, merged):
                    for value in ("1", "a"):
                        yield "/".join(_filled(each, value) for each in segments) or "/"


def _variants(pattern: str) -> list[list[str]]:
    """Return the segments of a pattern, with and without its optional parameters."""
    variants: list[list[str]] = [[]]
    for segment in re.split(r"/(?![^(]*\))", pattern.rstrip("/")):
        is_optional = segment.endswith("?") and len(variants) < 2**_MAX_OPTIONAL
        variants = [[*each, segment] for each in variants] + (variants if is_optional else [])
    return variants


def _filled(segment: str, value: str) -> str:
    def example(parameter: re.Match[str]) -> str:
        words = _WORDS.fullmatch(parameter[1] or "")
        return words[1].partition("|")[0] if words else value

    return _PARAMETER.sub(example, segment).replace("*", value)
