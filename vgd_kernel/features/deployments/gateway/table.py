"""Which deployment gets a request, and which deployments may claim the same route; no I/O.

A route belongs to the deployment that claimed it first. A second claim is refused, with three
exceptions: the two are stages of one flow, they require different workers (each of which may serve
the route on its own port), or both already had the route. The later one is then reached below its
qualified prefix, ``/@NAME``, which works for every deployment.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import takewhile
from typing import Any

from vgd_kernel.features.deployments.gateway.declared import Route
from vgd_kernel.services.network.claims import Claim


@dataclass(frozen=True, slots=True)
class Row:
    """A route with its deployment; ``is_wanted`` is False while that is stopped."""

    deployment: str
    route: Route
    is_wanted: bool = True

    @property
    def key(self) -> str:
        """Names the claim in the stored order of claims."""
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
    """Return the path below which all routes of a deployment answer."""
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
        # As on a single server, apps get what routes leave, and the longest prefix wins.
        self._by_priority = sorted(
            self.rows,
            key=lambda row: (
                (1, -len(row.route.claim.path)) if row.route.claim.kind == "app" else (0, 0)
            ),
        )

    def owner_of(self, row: Row) -> Row | None:
        """Return the earlier claim that takes requests of a row, if there is one.

        A stopped stage keeps its routes, so that its callers never end up at another stage.
        """
        if row.key not in self._owners:
            earlier = takewhile(lambda each: each is not row, self.rows)
            rivals = (each for each in earlier if each.is_wanted or each.may_share(row))
            self._owners[row.key] = next(filter(row.competes_with, rivals), None)
        return self._owners[row.key]

    def rival_of(self, row: Row) -> Row | None:
        """Return the running claim that forbids a new one, if there is one."""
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
        """Return everything that a front has to forward."""
        rows = [row for row in self.rows if row.is_wanted]
        prefixes = (Claim("app", "", qualified_prefix(row.deployment)) for row in rows)
        return list(dict.fromkeys((*(row.route.claim for row in rows), *prefixes)))
