"""Nothing runs in the name of a person who may not run it any more.

Jobs and deployments go on while their owners are away, so the service asks the hub what each owner
may do now. The jobs of who has lost the right fail and say why, until it is given back. Their
deployments stop if the settings say so, and stay stopped until somebody starts them.

A deployment runs in the name of who deployed it last: a colleague takes it over by deploying it.
"""

from __future__ import annotations

import logging
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache

import httpx
from vgd_server.people import HEADER, Person

from vgd_kernel.features.hub.folder import ADMIN_SERVICE
from vgd_kernel.features.hub.spaces.entry import GROUP
from vgd_kernel.features.hub.web_service.owners import HubUser
from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.client import Client
from vgd_kernel.services.server_discovery import ServerPlace

ANSWER_S = 30.0

_trust = cache(httpx.create_ssl_context)
"""A client would read the certificates anew, which costs more than all its requests."""

logger = logging.getLogger("vgd_server.hub.lost_roles")  # logging configurations name it


@dataclass(frozen=True, slots=True)
class Work:
    """Whose jobs and deployments a space runs.

    Attributes:
        itself: The owner of what its own notebooks and flows have made: its account.
        job_owners: Of its jobs.
        deployers: Who has deployed each running deployment, first to last.
    """

    itself: str
    job_owners: frozenset[str]
    deployers: Mapping[str, tuple[str, ...]]

    def people(self) -> set[str]:
        """Return the names that may be those of users of the hub."""
        makers = {names[0] for names in self.deployers.values()}
        return {*self.job_owners, *makers} - {self.itself, ADMIN_SERVICE, ""}


@dataclass(frozen=True, slots=True)
class Ruling:
    """What follows for a space.

    Attributes:
        may_run_jobs: By owner; those of whom nothing is known are left out.
        to_stop: Deployments, each with the person in whose name it runs.
    """

    may_run_jobs: Mapping[str, bool]
    to_stop: Mapping[str, str]


def rule(space: str, work: Work, users: Mapping[str, HubUser]) -> Ruling:
    """Decide by what the hub says of its users; one who was deleted is there with no rights."""

    def person(name: str) -> str:
        return space if name == work.itself and not space.startswith(GROUP) else name

    def may(name: str, permission: str, *, is_maker: bool = True) -> bool:
        user = users[person(name)]
        is_inside = space.removeprefix(GROUP) in user.groups or "spaces:change" in user.permissions
        # who changes what another has made may be a guest, with whom it is shared
        has_left = space.startswith(GROUP) and is_maker and not is_inside
        return permission in user.permissions and not has_left

    to_stop = {}
    for name, deployers in work.deployers.items():
        last = next((each for each in reversed(deployers) if person(each) in users), None)
        if last is not None and not may(last, "deployments:run", is_maker=last == deployers[0]):
            to_stop[name] = person(last)
    owners = [owner for owner in work.job_owners if person(owner) in users]
    return Ruling({owner: may(owner, "jobs:run") for owner in owners}, to_stop)


def work_of(place: ServerPlace, *, with_deployments: bool) -> Work:
    """Ask a space; one that does not answer has nothing, until the next time."""
    try:
        transport = httpx.HTTPTransport(verify=_trust())
        with Client(place.url, place.token, transport=transport) as client:
            deployers = {
                each["name"]: (
                    each["owner"],
                    *(revision["owner"] for revision in client.revisions(each["name"])),
                )
                for each in (client.deployments() if with_deployments else ())
                if each["desired"] == "running"
            }
            owners = frozenset(str(job["owner"]) for job in client.jobs())
            return Work(str(client.me()["username"]), owners, deployers)
    except VgdError:
        return Work("", frozenset(), {})


def enforce(place: ServerPlace, space: str, ruling: Ruling) -> list[str]:
    """Tell a space, and return the deployments that it has stopped.

    A space knows what people may do by what they had when they asked last
    (`vgd_kernel.services.rights.standing`), so it is asked in their name.
    """

    def ask(method: str, path: str, name: str, *permissions: str) -> None:
        person = Person(name, name, permissions, "", space)
        headers = {"Authorization": f"token {place.token}", HEADER: person.header()}
        url = f"{place.url}vgd/api/{path}"
        answer = httpx.request(
            method, url, headers=headers, timeout=ANSWER_S, verify=_trust(), trust_env=False
        )
        answer.raise_for_status()

    stopped = []
    try:
        for owner, may in ruling.may_run_jobs.items():
            ask("GET", "jobs", owner, "jobs:read", *["jobs:run"] * may)
        for name in ruling.to_stop:
            ask("POST", f"deployments/{name}/stop", "vgd", "deployments:run")
            stopped.append(name)
    except httpx.HTTPError as error:
        logger.warning("Could not notify space %s of revoked roles: %s", space, error)
    return stopped
