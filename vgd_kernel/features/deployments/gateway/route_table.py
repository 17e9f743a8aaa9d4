"""The gateway's routing table, and the routes that a flow's document declares. No I/O."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import takewhile
from typing import Any

from vgd_kernel.engine.planning.environment import Environment
from vgd_kernel.features.deployments.partitions import cut
from vgd_kernel.model.document.expand import expand
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import canonical_type, has_type
from vgd_kernel.services.network.route_matching import Claim
from vgd_kernel.toolkit.distribution.placement import Placement
from vgd_kernel.toolkit.net.offer_address import address_of_entry

_QUESTIONS = ("agent", "ask a person", "langgraph")
_DASHBOARDS = {"ui-base": "dashboard", "ui_tab": "ui", "worldmap": "worldmap"}
"""Community node types that serve a page, with its default path."""
PAGE_TYPES = ("report", "form")
"""Node types that serve a page if they have a URL. Each is also the kind of its route."""
QUESTIONS_SOCKET = "questions socket"
"""The kind of the route that a page of questions connects to. Users are not shown its URL."""
_TYPES = ("http in", "websocket-listener", "chat in", "offer", *_QUESTIONS)


@dataclass(frozen=True, slots=True)
class Route:
    """A route of a deployment.

    Attributes:
        claim: The requests that it matches.
        kind: ``http``, ``websocket``, ``chat``, ``dashboard``, ``report``, ``form``, ``offer`` or
            ``questions``; `QUESTIONS_SOCKET`; empty for a node's internal route.
        node: Its node's ID; empty if only the worker has reported the route.
        labels: The worker labels that its partition requires.
    """

    claim: Claim
    kind: str
    node: str = ""
    name: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)

    @property
    def is_webhook(self) -> bool:
        """Whether a node of Node-RED serves it, so that only the port's password protects it."""
        return self.kind in (self.claim.kind, "websocket", "dashboard")


def declared_routes(
    flow: list[Entry],
    placement: Placement,
    environment: Mapping[str, str],
    root: str,
    *,
    with_variables: bool = False,
) -> list[Route]:
    """Return the routes of the enabled nodes.

    Args:
        placement: The requirements of the flow as a whole.
        root: The prefix of all paths, such as ``/api``; may be empty.
        with_variables: Include the routes whose path is one of a worker's own variables.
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
                if with_variables or not claim.path.startswith(("/${", "/$(")):
                    whole = claim._replace(path=root + claim.path)
                    node, name = str(entry["id"]), str(entry.get("name") or "")
                    routes.setdefault(whole, Route(whole, kind, node, name, part.placement.labels))
    return list(routes.values())


def serves_http(entry: Entry) -> bool:
    if has_type(entry, *PAGE_TYPES):
        return bool(_page_url(entry))
    return entry["type"] in _DASHBOARDS or has_type(entry, *_TYPES)


def _page_url(entry: Entry) -> str:
    default = "/form" if has_type(entry, "form") else ""
    return str(entry.get("url", default) or "")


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
        yield QUESTIONS_SOCKET, Claim("app", "", f"{prefix(text('url'))}/socket")
    elif type in PAGE_TYPES and _page_url(entry):
        yield type, Claim("app", "", prefix(_page_url(entry)))
    elif type in _DASHBOARDS:
        yield "dashboard", Claim("app", "", prefix(text("path") or _DASHBOARDS[type]))


@dataclass(frozen=True, slots=True)
class Row:
    """A route with its deployment; ``is_wanted`` is False while that is stopped."""

    deployment: str
    route: Route
    is_wanted: bool = True

    @property
    def key(self) -> str:
        """The key of this route in the stored order of claims."""
        return f"{self.deployment} {self.route.claim}"

    def competes_with(self, other: Row) -> bool:
        """Return whether another deployment's route takes some of the same requests."""
        if self.deployment == other.deployment or not (self.route.kind and other.route.kind):
            return False
        return self.route.claim.overlaps(other.route.claim)

    def may_share(self, other: Row) -> bool:
        """Return whether two deployments are allowed to have competing routes."""
        is_stage = self.deployment.partition(".")[0] == other.deployment.partition(".")[0]
        return is_stage or self.route.labels != other.route.labels


def qualified_prefix(deployment: str) -> str:
    """Return the path prefix at which all routes of a deployment are served."""
    return f"/@{deployment}"


class RouteTable:
    """The routes of all deployments.

    A route belongs to the deployment that claimed it first. A second claim is refused, with three
    exceptions: the two are stages of one flow, they require different workers (each of which may
    serve the route on its own port), or both already had the route. The later one is then reached
    below its qualified prefix, ``/@NAME``, which works for every deployment.

    Attributes:
        rows: Oldest claim first.
    """

    def __init__(self, rows: Iterable[Row] = (), order: Sequence[str] = ()) -> None:
        """Sort rows by ``order``, the keys of earlier claims; new claims come last."""
        rank = {key: number for number, key in enumerate(order)}
        self.rows = sorted(rows, key=lambda row: rank.get(row.key, len(rank)))
        self._owners: dict[str, Row | None] = {}
        # As on a single server, routes take precedence over apps, and the longest prefix wins.
        self._by_priority = sorted(
            self.rows,
            key=lambda row: (
                (1, -len(row.route.claim.path)) if row.route.claim.kind == "app" else (0, 0)
            ),
        )

    def owner_of(self, row: Row) -> Row | None:
        """Return the earlier route that shadows a row, if any.

        A stopped stage keeps its routes, so that its callers never end up at another stage.
        """
        if row.key not in self._owners:
            earlier = takewhile(lambda each: each is not row, self.rows)
            rivals = (each for each in earlier if each.is_wanted or each.may_share(row))
            self._owners[row.key] = next(filter(row.competes_with, rivals), None)
        return self._owners[row.key]

    def rival_of(self, row: Row) -> Row | None:
        """Return the running deployment's route that conflicts with a new one, if any."""
        rivals = (each for each in self.rows if each.is_wanted and not each.may_share(row))
        return next(filter(row.competes_with, rivals), None)

    def find(self, scope: Mapping[str, Any], deployment: str = "") -> Row | None:
        """Return the route of a request, among those of one deployment if one is named."""
        for row in self._by_priority:
            if not row.is_wanted or deployment not in ("", row.deployment):
                continue
            if row.route.claim.takes(scope):
                owner = None if deployment else self.owner_of(row)
                if owner is None or not owner.route.claim.takes(scope):
                    return row
        return None

    def claims(self) -> list[Claim]:
        """Return all routes that a ``vgd serve`` in front of the gateway must forward."""
        rows = [row for row in self.rows if row.is_wanted]
        prefixes = (Claim("app", "", qualified_prefix(row.deployment)) for row in rows)
        return list(dict.fromkeys((*(row.route.claim for row in rows), *prefixes)))
