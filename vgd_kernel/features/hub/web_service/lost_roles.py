"""Stops the jobs and deployments of users whose roles were revoked.

These run while their owners are away, so the service polls the hub for each owner's permissions.
Jobs fail with an explanation until the permission is restored. Deployments stop if the settings say
so, and must then be started manually.

A deployment runs as the user who last deployed it, so a colleague can take it over by deploying.
"""

import logging
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache

import httpx
from vgd_server.people import HEADER, Person

from vgd_kernel.features.hub.folder import ADMIN_SERVICE
from vgd_kernel.features.hub.spaces.permissions import GROUP, is_member
from vgd_kernel.features.hub.web_service.owners import HubUser
from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.client import Client
from vgd_kernel.services.server_discovery import ServerPlace
from vgd_kernel.system.http import httpx_tls

ANSWER_S = 30.0

_ssl_context = cache(httpx_tls)
"""Cached, because loading certificates costs more than all of a client's requests."""

logger = logging.getLogger("vgd_server.hub.lost_roles")  # logging configurations name it


@dataclass(frozen=True, slots=True)
class WorkOwners:
    """The owners of a space's jobs and deployments.

    Attributes:
        itself: The space's account, which owns what the space's notebooks and flows created.
        deployers: The users who deployed each running deployment, oldest first.
    """

    itself: str
    job_owners: frozenset[str]
    deployers: Mapping[str, tuple[str, ...]]

    def people(self) -> set[str]:
        """Return the names that may be those of users of the hub."""
        makers = {names[0] for names in self.deployers.values()}
        return {*self.job_owners, *makers} - {self.itself, ADMIN_SERVICE, ""}


@dataclass(frozen=True, slots=True)
class RoleDecision:
    """The actions to take in a space.

    Attributes:
        may_run_jobs: The permission by owner; unknown owners are omitted.
        to_stop: The deployments to stop, each with the user that it runs as.
    """

    may_run_jobs: Mapping[str, bool]
    to_stop: Mapping[str, str]


def decide_stops(space: str, work: WorkOwners, users: Mapping[str, HubUser]) -> RoleDecision:
    """Decide what to stop in a space; ``users`` lists a deleted user with no permissions."""

    def person(name: str) -> str:
        return space if name == work.itself and not space.startswith(GROUP) else name

    def may(name: str, permission: str, *, is_maker: bool = True) -> bool:
        user = users[person(name)]
        is_inside = is_member(space, user.groups) or "spaces:change" in user.permissions
        # a user who changed another's deployment may be a guest
        has_left = space.startswith(GROUP) and is_maker and not is_inside
        return permission in user.permissions and not has_left

    to_stop = {}
    for name, deployers in work.deployers.items():
        last = next((each for each in reversed(deployers) if person(each) in users), None)
        if last is not None and not may(last, "deployments:run", is_maker=last == deployers[0]):
            to_stop[name] = person(last)
    owners = [owner for owner in work.job_owners if person(owner) in users]
    return RoleDecision({owner: may(owner, "jobs:run") for owner in owners}, to_stop)


def work_of(place: ServerPlace, *, with_deployments: bool) -> WorkOwners:
    """Query a space's owners; the result is empty if the space does not respond."""
    try:
        transport = httpx.HTTPTransport(verify=_ssl_context())
        with Client(place.url, place.token, transport=transport) as client:
            deployers = {}
            if with_deployments:
                deployers = {
                    each["name"]: (
                        each["owner"],
                        *(revision["owner"] for revision in client.revisions(each["name"])),
                    )
                    for each in client.deployments()
                    if each["desired"] == "running"
                }
            owners = frozenset(str(job["owner"]) for job in client.jobs())
            return WorkOwners(str(client.me()["username"]), owners, deployers)
    except VgdError:
        return WorkOwners("", frozenset(), {})


def enforce(place: ServerPlace, space: str, ruling: RoleDecision) -> list[str]:
    """Apply a decision to a space, and return the deployments that were stopped.

    A space caches each user's permissions from their last request, so this sends a request on each
    owner's behalf.
    """

    def ask(method: str, path: str, name: str, *permissions: str) -> None:
        person = Person(name, name, permissions, "", space)
        headers = {"Authorization": f"token {place.token}", HEADER: person.header()}
        url = f"{place.url}vgd/api/{path}"
        answer = httpx.request(
            method, url, headers=headers, timeout=ANSWER_S, verify=_ssl_context(), trust_env=False
        )
        answer.raise_for_status()

    stopped = []
    try:
        for owner, may in ruling.may_run_jobs.items():
            permissions = ["jobs:read", "jobs:run"] if may else ["jobs:read"]
            ask("GET", "jobs", owner, *permissions)
        for name in ruling.to_stop:
            ask("POST", f"deployments/{name}/stop", "vgd", "deployments:run")
            stopped.append(name)
    except httpx.HTTPError as error:
        logger.warning("Could not notify space %s of revoked roles: %s", space, error)
    return stopped
