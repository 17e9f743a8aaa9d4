"""What a guest may ask of a space: somebody who is there only for things shared with them. Pure.

A request counts for a thing only if its route stands in a table here, so a new route is closed to
guests until somebody enters it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any
from urllib.parse import unquote

from vgd_kernel.features.hub.sharing import Grants, Kind, Thing

_ABOUT_ONE: Mapping[Kind, tuple[str, ...]] = {
    "report": ("GET jobs/*/report",),
    "job": (
        "GET jobs/*", "PATCH jobs/*", "POST jobs/*/pause", "POST jobs/*/resume",
        "GET jobs/*/runs", "POST jobs/*/runs", "GET jobs/*/runs/*", "GET jobs/*/runs/*/log",
        "POST jobs/*/runs/*/cancel", "GET jobs/*/backfills", "POST jobs/*/backfills",
        "POST jobs/*/backfills/*/cancel",
    ),
    "deployment": (
        "GET deployments/*", "PUT deployments/*", "GET deployments/*/nodes",
        "GET deployments/*/status", "GET deployments/*/stream", "GET deployments/*/logs",
        "GET deployments/*/messages", "POST deployments/*/messages", "GET deployments/*/history",
        "GET deployments/*/revisions", "GET deployments/*/revisions/*", "POST deployments/*/start",
        "POST deployments/*/stop", "POST deployments/*/scale", "POST deployments/*/rollback",
        "POST deployments/*/questions", "POST deployments/*/rollout/*",
    ),
}  # fmt: skip

_ABOUT_NOTHING = {
    "GET me": "spaces:read",
    "GET palette": "flows:read",
    "POST flows/check": "flows:read",
    "GET jobs": "jobs:read",
    "GET deployments": "deployments:read",
    "GET flows": "flows:read",
}
"""Open to every guest; of the lists they get what `shown` leaves."""

LISTS: Mapping[str, tuple[Kind, str]] = {
    "jobs": ("job", "id"),
    "deployments": ("deployment", "name"),
    "flows": ("flow", "path"),
}
"""Paths of lists: the kind of their rows, and the field that names one."""

FORMS = frozenset({"GET jobs/form", "POST jobs/check"})
"""What the form of a job asks. They name a file, which must be that of a job one may edit."""

_REVEALING = ("job", "file", "topic")
"""Triggers that would hand a job what happens elsewhere in the space."""


def thing_of(method: str, path: str) -> Thing | None:
    """Return what a request is about, None when it is not about one thing that can be shared.

    Args:
        method: Of the request.
        path: Below ``vgd/api/``, as it was sent.

    >>> thing_of("POST", "deployments/line%201/stop")
    ('deployment', 'line 1')
    >>> thing_of("DELETE", "deployments/pumps") is None
    True
    """
    if f"{method} {path}" in FORMS or f"{method} {path}" in _ABOUT_NOTHING:
        return None
    parts = path.split("/")
    if parts[0] == "flows" and method in ("GET", "PUT"):
        return "flow", unquote(path.removeprefix("flows/"))
    for kind, routes in _ABOUT_ONE.items():
        if any(_matches(route, method, parts) for route in routes):
            return kind, unquote(parts[1])
    return None


def _matches(route: str, method: str, parts: list[str]) -> bool:
    verb, _, template = route.partition(" ")
    pattern = template.split("/")
    if verb != method or len(pattern) != len(parts):
        return False
    return all(each in ("*", part) for each, part in zip(pattern, parts, strict=True))


def permissions_for(grants: Grants, method: str, path: str) -> frozenset[str]:
    """Return the permissions with which a guest's request goes to the space; none: it does not."""
    if grants and (permission := _ABOUT_NOTHING.get(f"{method} {path}")):
        return frozenset({permission})
    thing = thing_of(method, path)
    return frozenset() if thing is None else grants.get(thing, frozenset())


def shown(grants: Grants, path: str, rows: Iterable[Mapping[str, Any]]) -> list[Mapping[str, Any]]:
    """Return the rows of one of `LISTS` that are shared."""
    kind, field = LISTS[path]
    return [row for row in rows if (kind, row[field]) in grants]


def overreach(job: Mapping[str, Any], fields: Mapping[str, Any]) -> str:
    """Return the part of a change by which a job would reach what is not shared; empty: none."""
    if fields.get("target", job["target"]) != job["target"]:
        return "target"
    if _told_flows(fields.get("notify")) - _told_flows(job["notify"]):
        return "notification"
    trigger = fields.get("trigger", job["trigger"])
    reveals = isinstance(trigger, Mapping) and trigger.get("kind") in _REVEALING
    return "trigger" if reveals and trigger != job["trigger"] else ""


def _told_flows(notify: Any) -> set[str]:
    """Return the nodes of deployments that the notices of a job send messages to."""
    rows = (row for row in notify if isinstance(row, Mapping)) if isinstance(notify, list) else ()
    return {to for row in rows if (to := str(row.get("to"))).startswith("flow:")}


__all__ = ("FORMS", "LISTS", "overreach", "permissions_for", "shown", "thing_of")
