"""The gateway's routing table, and the routes that a flow's document declares. No I/O."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from vgd_kernel.engine.environment import Environment
from vgd_kernel.features.agents.offers import address_of_entry
from vgd_kernel.model.expand import expand
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.partitions import cut
from vgd_kernel.model.placement import Placement
from vgd_kernel.model.registry import canonical_type, has_type
from vgd_kernel.services.network.claims import Claim

_QUESTIONS = ("agent", "ask a person", "langgraph")
_DASHBOARDS = {"ui-base": "dashboard", "ui_tab": "ui", "worldmap": "worldmap"}
"""Community node types that serve a page, with its default path."""
_TYPES = ("http in", "websocket-listener", "chat in", "offer", *_QUESTIONS)


@dataclass(frozen=True, slots=True)
class Route:
    """A route of a deployment.

    Attributes:
        claim: The requests that it matches.
        kind: ``http``, ``websocket``, ``chat``, ``dashboard``, ``offer`` or ``questions``; empty
            for a node's internal route.
        node: Its node's ID; empty if only the worker has reported the route.
        name: That node's name.
        labels: The worker labels that its partition requires.
    """

    claim: Claim
    kind: str
    node: str = ""
    name: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)


def declared_routes(
    flow: list[Entry], placement: Placement, environment: Mapping[str, str], root: str
) -> list[Route]:
    """Return the routes of the enabled nodes, except those that need a worker's own variables.

    Args:
        flow: The document's entries.
        placement: The requirements of the flow as a whole.
        environment: The deployment's variables.
        root: The prefix of all paths, such as ``/api``; may be empty.
    """
    if not any(map(serves_http, flow)):
        return []
    routes: dict[Claim, Route] = {}
    for part in cut(flow, placement).partitions:
        expanded = expand(part.entries)
        variables = Environment(expanded, environment)
        for raw in expanded.nodes.values():
            if (
                not serves_http(raw)
                or raw.get("d")
                or expanded.is_disabled(str(raw.get("z") or ""))
            ):
                continue
            entry = variables.substituted(raw)
            for kind, claim in _claims(entry):
                if not claim.path.startswith(("/${", "/$(")):
                    whole = claim._replace(path=root + claim.path)
                    node, name = str(entry["id"]), str(entry.get("name") or "")
                    routes.setdefault(whole, Route(whole, kind, node, name, part.placement.labels))
    return list(routes.values())


def serves_http(entry: Entry) -> bool:
    """Return whether a node is of a type that can have a route."""
    return entry["type"] in _DASHBOARDS or has_type(entry, *_TYPES)


def _claims(entry: Entry) -> Iterator[tuple[str, Claim]]:
    def text(name: str) -> str:
        return str(entry.get(name) or "")

    def prefix(path: str) -> str:
        return f"/{path.strip().strip('/')}".rstrip("/")

    type = canonical_type(entry)
    if type == "http in" and text("url"):
        method = text("method").upper() or "GET"
        yield "http", Claim("http", method, "/" + text("url").removeprefix("/"))
    elif type == "websocket-listener":
        yield "websocket", Claim("websocket", "", "/" + text("path").removeprefix("/"))
    elif type == "chat in":
        for kind, path in (("chat", text("page")), ("http", text("api"))):
            if path.strip():
                yield kind, Claim("app", "", prefix(path))
    elif type == "offer" and (entry.get("mcp", True) or entry.get("a2a") or entry.get("http")):
        yield "offer", Claim("app", "", f"/offers/{address_of_entry(entry)}")
    elif type in _QUESTIONS and text("url").strip():
        yield "questions", Claim("http", "GET", prefix(text("url")) or "/")
        yield "questions", Claim("http", "POST", f"{prefix(text('url'))}/:id")
    elif type in _DASHBOARDS:
        yield "dashboard", Claim("app", "", prefix(text("path") or _DASHBOARDS[type]))
