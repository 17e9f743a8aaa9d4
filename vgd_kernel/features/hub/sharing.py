"""The data model of shares, which give a hub user or group access to one item in a space.

A share never grants more than the recipient's role allows. A recipient cannot delete the item or
share it further.
"""

import hashlib
from collections.abc import Collection, Iterable, Mapping
from pathlib import PurePosixPath
from typing import Any, Literal, get_args

from pydantic import BaseModel, ConfigDict, Field

from vgd_kernel.features.hub.spaces.permissions import is_member

Kind = Literal["report", "job", "deployment", "flow", "page"]
Level = Literal["look", "run", "edit"]

KINDS: tuple[Kind, ...] = get_args(Kind)
LEVELS: tuple[Level, ...] = get_args(Level)
"""Each includes those before it."""

Thing = tuple[Kind, str]
"""A kind and a name: a job's id (also for its report), a deployment's name (also for its pages),
or a flow's path."""

OWNERS: Mapping[Kind, Kind] = {"report": "job", "page": "deployment"}
"""The kinds that are only the results of an item, each with the kind of that item."""

Grants = dict[Thing, frozenset[str]]

_ACTIONS = {"look": ("read",), "run": ("read", "run"), "edit": ("read", "run", "change")}


class SharePlan(BaseModel):
    """A request to share an item.

    Attributes:
        name: See `Thing`.
        to: A username or ``@GROUP``.
        may: The access level.
    """

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    kind: Kind
    name: str = Field(min_length=1, max_length=1000)
    to: str = Field(pattern=r"^@?[^@/\s][^/\n]*$", max_length=255)
    may: Level = "look"

    def grants(self) -> Grants:
        """Return the permissions that the share grants.

        Viewing a report reveals nothing else about its job, but running or editing it applies to
        the job. A flow runs as the deployment with the same name. A share of pages opens no route
        of the API, only the deployment's live reports and, with ``run``, its forms.
        """
        if self.kind in ("deployment", "page"):
            return {(self.kind, self.name): _permissions("deployments", self.may)}
        if self.kind == "flow":
            file = {"flows:read", "flows:change"} if self.may == "edit" else {"flows:read"}
            grants: Grants = {("flow", self.name): frozenset(file)}
            if self.may != "look":
                grants["deployment", self.deployment_name()] = _permissions("deployments", self.may)
            return grants
        grants = {("report", self.name): _permissions("jobs", "look")}
        if self.kind == "job" or self.may != "look":
            grants["job", self.name] = _permissions("jobs", self.may)
        return grants

    def deployment_name(self) -> str:
        return _deployment_of(self.name)

    def permissions(self) -> frozenset[str]:
        """Return the union of the share's permissions for all items."""
        return frozenset[str]().union(*self.grants().values())

    def level_within(self, role: frozenset[str]) -> Level:
        """Return the effective access level for a user with the permissions ``role``."""
        left = self.permissions() & role
        plans = (self.model_copy(update={"may": level}) for level in LEVELS)
        return next(plan.may for plan in plans if plan.permissions() & role == left)


class SharedFile(BaseModel):
    """Tells a shared flow file from another one that has taken its name.

    Attributes:
        id: See `vgd_kernel.system.files.file_id`; empty if it is unknown.
        tabs: A digest of the ID, type and name of each tab; none after the file was removed.
        nodes: The same for the other entries.
    """

    model_config = ConfigDict(frozen=True, defer_build=True)

    id: str = ""
    tabs: frozenset[str] = frozenset()
    nodes: frozenset[str] = frozenset()

    @classmethod
    def of(cls, response: Mapping[str, Any]) -> SharedFile:
        """Describe the file in a response of ``GET /flows/{path}``."""
        entries = response["flow"]
        tabs = frozenset(_digest(entry) for entry in entries if entry["type"] == "tab")
        nodes = frozenset(map(_digest, entries)) - tabs
        return cls(id=response.get("file_id", ""), tabs=tabs, nodes=nodes)

    def continues(self, earlier: SharedFile) -> bool:
        """Return whether this is the earlier file, or a new version of its flow.

        Git, some editors and a restored backup replace a file, so its ID alone cannot decide.
        """
        if self == earlier or (self.id and self.id == earlier.id):
            return True
        keeps_a_tab = bool(self.tabs & earlier.tabs) or self.tabs == earlier.tabs
        size = max(len(self.nodes), len(earlier.nodes))
        return keeps_a_tab and len(self.nodes & earlier.nodes) > size / 2


def _digest(entry: Mapping[str, Any]) -> str:
    names = [entry.get(key) or "" for key in ("id", "type", "name", "label")]
    return hashlib.sha256(ascii(names).encode()).hexdigest()[:12]


class Share(SharePlan):
    """A stored share.

    Attributes:
        id: 16 random hex digits.
        title: The display name: a job's name at the time of sharing, or else ``name``.
        by: The user who shared it.
        created: Seconds since the epoch.
        deployment: For a flow that was renamed since, the deployment that it ran as when it was
            shared; otherwise empty.
        is_confirmed: The recipient sees released values, and data that looks random. Only the
            owner sets it, by creating or confirming the share.
        file: A flow's file as it was last seen, if it has been.
    """

    id: str
    space: str
    title: str
    by: str
    created: float
    deployment: str = ""
    is_confirmed: bool = False
    file: SharedFile | None = None

    def deployment_name(self) -> str:
        return self.deployment or super().deployment_name()

    def to_json(self) -> dict[str, Any]:
        """Return the share as the API shows it."""
        return self.model_dump(exclude={"file"})

    def vacated(self) -> Share:
        """Return the share of a flow whose file is gone; only that very file can continue it."""
        return self.model_copy(update={"file": SharedFile(id=self.file.id if self.file else "")})

    def at(self, path: str) -> Share:
        """Return the share of a flow whose file has moved; it opens no other deployment."""
        name = self.deployment_name()
        deployment = "" if name == _deployment_of(path) else name
        return self.model_copy(update={"name": path, "title": path, "deployment": deployment})

    def is_for(self, username: str, groups: Collection[str]) -> bool:
        """Return whether a user is a recipient; a user named ``@plant`` is not that group."""
        return is_member(self.to, groups) if self.to.startswith("@") else self.to == username


def secrets_warning(item: str, secrets: Iterable[Mapping[str, Any]], may: Level) -> str:
    """Return the warning that lists an item's secrets in plain text."""
    rows = "".join(f"\n  {secret['place']}: {secret['name']}" for secret in secrets)
    risk = "Recipients will see [secret] instead, unless the code encodes or splits them"
    risk = "Recipients who can edit will read them" if may == "edit" else risk
    return f"{item} has secrets in plain text. {risk}:{rows}"


def granted_by(shares: Iterable[SharePlan], role: frozenset[str]) -> Grants:
    """Return the grants of some shares, limited to the permissions ``role``."""
    grants: Grants = {}
    for share in shares:
        for thing, permissions in share.grants().items():
            grants[thing] = grants.get(thing, frozenset()) | (permissions & role)
    return {thing: permissions for thing, permissions in grants.items() if permissions}


def _deployment_of(path: str) -> str:
    return PurePosixPath(path).name.removesuffix(".json").removesuffix(".flow")


def _permissions(resource: str, level: Level) -> frozenset[str]:
    return frozenset(f"{resource}:{action}" for action in _ACTIONS[level])
