"""The tables of deployments and their revisions."""

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Literal

from vgd_kernel.features.deployments.device_values import DeviceValues, parse_device_values
from vgd_kernel.features.deployments.origin import Origin
from vgd_kernel.features.deployments.shifted_ids import stable_ids
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.migrations import migrated
from vgd_kernel.model.registry import installed
from vgd_kernel.services.secrets import SecretStore
from vgd_kernel.services.secrets.intake import has_moved_secrets
from vgd_kernel.services.shared_files import wait_until_shared
from vgd_kernel.system.sqlite import Database
from vgd_kernel.toolkit.distribution.placement import Placement

Desired = Literal["running", "stopped"]

_DEPLOYMENTS = (
    "SELECT name, revision, desired, owner, created, updated, epoch, replicas FROM deployment"
)
_REVISIONS = (
    "SELECT deployment, number, flow, labels, environment, owner, created, strict, placement, "
    "origin, devices, models FROM revision"
)


@dataclass(frozen=True, slots=True)
class Revision:
    """One immutable version of a deployment.

    Attributes:
        number: 1, 2, ...
        flow: The flow's entries, without literal secrets. The paths in its notebook nodes follow
            their files.
        placement: The flow's requirements, which its parts refine.
        environment: The flow's environment variables. The values are in the secret store; one that
            is missing there appears as its reference.
        owner: The user who deployed it.
        created: Seconds since the epoch.
        strict: It does not start if it has any problem.
        origin: Its source file and folder. Unlike the other fields, it changes when they move.
        devices: The values of each device of a group; references once they are stored. They can
            change while the revision takes part in a rollout.
        models: The record of its model versions, as JSON; see `deployments.model_records`. That of
            the newest revision can be renewed.
    """

    deployment: str
    number: int
    flow: list[Entry]
    placement: Placement
    environment: Mapping[str, str]
    owner: str
    created: float
    strict: bool = False
    origin: Origin = field(default_factory=Origin)
    devices: DeviceValues = field(default_factory=DeviceValues)
    models: Mapping[str, Any] = field(default_factory=dict)

    def stable_ids_after(self, flow: list[Entry], origin: Origin) -> dict[str, str]:
        """Return the stable IDs of a next revision, whose origin may be that of a restored one."""
        return stable_ids(self.flow, self.origin.stable_ids, flow, origin.stable_ids)


@dataclass(frozen=True, slots=True)
class Deployment:
    """A deployment's row, with its desired state.

    Attributes:
        name: Its unique name.
        revision: The number of the newest revision.
        desired: The state that the user requested.
        owner: The user who created it.
        created: Seconds since the epoch.
        updated: The time of the last change by a user.
        first_epoch: The epochs of its replicas are above this.
        replicas: The replica counts of the partitions that were scaled.
    """

    name: str
    revision: int
    desired: Desired
    owner: str
    created: float
    updated: float
    first_epoch: int
    replicas: Mapping[str, int]


class DeploymentTable:
    """Reads and writes deployments; every method is one transaction.

    Attributes:
        secrets: Gets the secrets and variables of revisions; by default, the store beside the file.
    """

    def __init__(self, database: Database) -> None:
        self._database = database
        self.secrets = SecretStore(database.path.parent / "secrets", installed())

    def extract_secrets(self, name: str, flow: list[Entry]) -> list[Entry]:
        """Return a flow with references in place of its secrets; see `SecretStore.extract`."""
        return self.secrets.extract(flow, _scope(name))

    def secretless(
        self, name: str, flow: list[Entry], environment: Mapping[str, str]
    ) -> tuple[list[Entry], dict[str, str]]:
        """Return the flow and variables without secrets, once a quorum has stored the secrets."""
        flow, references = self.secrets.extract_with(
            _scope(name),
            lambda intake: ([intake.entry(each) for each in flow], intake.variables(environment)),
        )
        if references or any(map(has_moved_secrets, flow)):
            wait_until_shared(self.secrets.folder)
        return flow, references

    def all(self) -> list[Deployment]:
        return [_deployment(row) for row in self._database.read(f"{_DEPLOYMENTS} ORDER BY name")]

    def get(self, name: str) -> Deployment | None:
        rows = self._database.read(f"{_DEPLOYMENTS} WHERE name = ?", (name,))
        return _deployment(rows[0]) if rows else None

    def put(
        self,
        name: str,
        *,
        flow: list[Entry],
        placement: Placement,
        environment: Mapping[str, str],
        owner: str,
        now: float,
        strict: bool = False,
        origin: Origin | None = None,
        devices: DeviceValues | None = None,
        models: Mapping[str, Any] | None = None,
    ) -> Revision:
        """Add a revision, creating the deployment if needed, and set it to running."""
        origin, models = origin or Origin(), models or {}
        flow, references = self.secretless(name, flow, environment)
        devices = self._as_references(name, devices or DeviceValues())
        last = self._database.read(
            f"{_REVISIONS} WHERE deployment = ? ORDER BY number DESC LIMIT 1", (name,)
        )
        ids = _revision(last[0]).stable_ids_after(flow, origin) if last else {}
        origin = replace(origin, stable_ids=ids)
        with self._database.transaction() as connection:
            row = connection.execute(
                "SELECT max(number) FROM revision WHERE deployment = ?", (name,)
            ).fetchone()
            number = (row[0] or 0) + 1
            connection.execute(
                "INSERT INTO deployment (name, revision, desired, owner, created, updated, epoch) "
                "VALUES (?, ?, 'running', ?, ?, ?, ?) ON CONFLICT (name) DO UPDATE SET "
                "revision = excluded.revision, desired = 'running', updated = excluded.updated",
                # the first epoch is a timestamp, so it exceeds a removed namesake's epochs
                (name, number, owner, now, now, int(now * 1000)),
            )
            connection.execute(
                "INSERT INTO revision (deployment, number, flow, labels, environment, placement, "
                "owner, created, strict, origin, devices, models) "
                "VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
                (name, number, json.dumps(flow), json.dumps(placement.labels),
                 json.dumps(references),
                 placement.model_dump_json(exclude={"labels"}, exclude_unset=True),
                 owner, now, strict, json.dumps(origin.to_json()), devices.to_text(),
                 json.dumps(models)),
            )  # fmt: skip
        return Revision(
            name, number, flow, placement, environment, owner, now, strict, origin, devices, models
        )

    def _as_references(self, name: str, values: DeviceValues) -> DeviceValues:
        stored = self.secrets.extract_with(
            _scope(name), lambda intake: values.mapped(intake.variables)
        )
        if stored != values:
            wait_until_shared(self.secrets.folder)
        return stored

    def replace_device_values(self, name: str, by_revision: Mapping[int, DeviceValues]) -> None:
        rows = [(self._as_references(name, v).to_text(), name, n) for n, v in by_revision.items()]
        with self._database.transaction() as connection:
            for row in rows:
                connection.execute(
                    "UPDATE revision SET devices = ? WHERE deployment = ? AND number = ?", row
                )

    def replace_models(self, name: str, number: int, models: Mapping[str, Any]) -> None:
        with self._database.transaction() as connection:
            connection.execute(
                "UPDATE revision SET models = ? WHERE deployment = ? AND number = ?",
                (json.dumps(models), name, number),
            )

    def mentioning(self, node_type: str) -> list[str]:
        """Return the deployments of which some revision may use a built-in node type."""
        query = "SELECT DISTINCT deployment FROM revision WHERE instr(flow, ?)"
        return [name for (name,) in self._database.read(query, (f'{node_type}"',))]

    def change_origins(self, change: Callable[[Origin], Origin]) -> dict[str, list[int]]:
        """Apply a function to the origin of every revision.

        Returns:
            For each deployment that changed, the revisions whose relative paths now differ.
        """
        rows = self._database.read(
            "SELECT deployment, number, origin FROM revision WHERE origin != '{}'"
        )
        changed: dict[str, list[int]] = {}
        updates = []
        for name, number, text in rows:
            before = Origin.from_json(json.loads(text))
            if (after := change(before)) != before:
                updates.append((json.dumps(after.to_json()), name, number))
                changed.setdefault(name, []).extend(() if after.runs_like(before) else (number,))
        if updates:
            with self._database.transaction() as connection:
                for update in updates:
                    connection.execute(
                        "UPDATE revision SET origin = ? WHERE deployment = ? AND number = ?", update
                    )
        return changed

    def change_flows(
        self, node_type: str, change: Callable[[Revision], list[Entry]]
    ) -> dict[str, list[int]]:
        """Rewrite the flow of each revision that uses a node type, after its files have moved.

        Returns:
            For each deployment that changed, the revisions that did.
        """
        rows = self._database.read(f"{_REVISIONS} WHERE instr(flow, ?)", (json.dumps(node_type),))
        changed: dict[str, list[int]] = {}
        updates = []
        for revision in map(_revision, rows):
            if (flow := change(revision)) != revision.flow:
                updates.append((json.dumps(flow), revision.deployment, revision.number))
                changed.setdefault(revision.deployment, []).append(revision.number)
        if updates:
            with self._database.transaction() as connection:
                for update in updates:
                    connection.execute(
                        "UPDATE revision SET flow = ? WHERE deployment = ? AND number = ?", update
                    )
        return changed

    def revisions(self, name: str) -> list[Revision]:
        """Return the revisions of a deployment, oldest first."""
        rows = self._database.read(
            f"{_REVISIONS} WHERE deployment = ? ORDER BY number",
            (name,),
        )
        return [self._with_variables(_revision(row)) for row in rows]

    def revision(self, name: str, number: int) -> Revision | None:
        rows = self._database.read(
            f"{_REVISIONS} WHERE deployment = ? AND number = ?",
            (name, number),
        )
        return self._with_variables(_revision(rows[0])) if rows else None

    def _with_variables(self, revision: Revision) -> Revision:
        return replace(revision, environment=self.secrets.resolve_variables(revision.environment))

    def set_desired(self, name: str, desired: Desired, *, now: float) -> None:
        with self._database.transaction() as connection:
            connection.execute(
                "UPDATE deployment SET desired = ?, updated = ? WHERE name = ?",
                (desired, now, name),
            )

    def set_replicas(self, name: str, replicas: Mapping[str, int], *, now: float) -> None:
        with self._database.transaction() as connection:
            connection.execute(
                "UPDATE deployment SET replicas = ?, updated = ? WHERE name = ?",
                (json.dumps(dict(replicas)), now, name),
            )

    def remove(self, name: str) -> None:
        with self._database.transaction() as connection:
            connection.execute("DELETE FROM deployment WHERE name = ?", (name,))
            connection.execute("DELETE FROM bundle_file WHERE deployment = ?", (name,))


def _scope(name: str) -> str:
    return f"deployment:{name}"


def _deployment(row: tuple[Any, ...]) -> Deployment:
    name, revision, desired, owner, created, updated, first_epoch, replicas = row
    return Deployment(
        name, revision, desired, owner, created, updated, first_epoch, json.loads(replicas)
    )


def _revision(row: tuple[Any, ...]) -> Revision:
    name, number, flow, labels, environment, owner, created, strict, placement = row[:9]
    origin, devices, models = row[9:]
    requirements = Placement(labels=json.loads(labels), **json.loads(placement))
    return Revision(
        name, number, migrated(json.loads(flow)), requirements, json.loads(environment), owner,
        created, bool(strict), Origin.from_json(json.loads(origin)), parse_device_values(devices),
        json.loads(models),
    )  # fmt: skip
