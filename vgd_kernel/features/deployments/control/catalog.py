"""The server's in-memory catalog of deployments, each split into its partitions.

It also validates placements, and warns when replicas or deployments share an MQTT client ID.
"""

import asyncio
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from vgd_kernel.engine.planning.environment import Environment
from vgd_kernel.features.deployments.canary import (
    Split,
    canary_partition,
    is_canary_partition,
    side_by_side,
)
from vgd_kernel.features.deployments.errors import UnknownDeploymentError
from vgd_kernel.features.deployments.origin import Origin
from vgd_kernel.features.deployments.partitions import (
    Crossing,
    Cut,
    check_groups,
    check_replicas,
    cut,
    replica_warnings,
)
from vgd_kernel.features.deployments.replicas import Part, Staging
from vgd_kernel.features.deployments.store.deployments import Deployment, DeploymentTable, Revision
from vgd_kernel.features.deployments.worker_requirements import needed_modules
from vgd_kernel.model.document.expand import expand
from vgd_kernel.model.fields import has_environment
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.registry import Registry, has_type, installed
from vgd_kernel.services.store import Store
from vgd_kernel.toolkit.distribution.placement import Placement
from vgd_kernel.toolkit.python.environment import declarations

_LOOPBACK = ("", "localhost", "127.0.0.1", "::1")  # not `is_loopback`: 127.0.0.2 is another broker


@dataclass(frozen=True, slots=True)
class MqttClient:
    """The connections that one broker node makes: one for each replica of its partition."""

    client_id: str
    host: str
    port: str
    partition: str
    replicas: int
    is_on_each_device: bool = False


def has_client_id(entries: Iterable[Entry]) -> bool:
    """Return whether a flow has a broker node with a client ID."""
    return any(entry.get("clientid") and has_type(entry, "mqtt-broker") for entry in entries)


def clients_of(
    entries: list[Entry], environment: Mapping[str, str], partition: str, replicas: int
) -> Iterator[MqttClient]:
    """Yield the clients of a partition, except those whose ID a worker's environment sets."""
    flow = expand(FlowDocument(entries))
    variables = Environment(flow, environment)
    used = {str(entry.get("broker")) for entry in flow.nodes.values() if not entry.get("d")}
    for id, entry in flow.nodes.items():
        if id in used and not entry.get("d") and has_type(entry, "mqtt-broker"):
            values = variables.substituted(entry)
            client_id = str(values.get("clientid") or "")
            if client_id and not has_environment(client_id):
                yield MqttClient(client_id, *_address(values), partition, replicas)


def _address(values: Entry) -> tuple[str, str]:
    host, port = str(values.get("broker") or "").lower(), str(values.get("port") or 1883)
    if "://" in host:
        host = host.partition("://")[2].partition("/")[0].rpartition("@")[2]
        name, colon, number = host.rpartition(":")
        host, port = (name, number) if colon and number.isdigit() else (host, "1883")
    return "localhost" if host.strip("[]") in _LOOPBACK else host, port


def conflicts(name: str, clients: Mapping[str, Iterable[MqttClient]]) -> list[str]:
    """Return a warning for each MQTT client ID that a deployment shares, even with itself.

    A broker disconnects all but the newest connection with one ID.
    """
    users: dict[tuple[str, str, str], list[tuple[str, MqttClient]]] = {}
    for deployment, own in clients.items():
        for client in own:
            users.setdefault((client.client_id, client.host, client.port), []).append(
                (deployment, client)
            )
    warnings = [
        f"Every device connects to {client.host}:{client.port} with the MQTT client ID "
        f'"{client.client_id}". The broker disconnects one whenever another connects. Use '
        "${VGD_DEVICE_NAME} as the client ID, or leave it empty."
        for client in clients.get(name, ())
        if client.is_on_each_device and client.host != "localhost"
    ]
    for (client_id, host, port), connections in users.items():
        total = sum(client.replicas for _, client in connections)
        if total > 1 and any(deployment == name for deployment, _ in connections):
            where = ", ".join(
                f'{client.replicas} in partition "{client.partition}" of "{deployment}"'
                for deployment, client in connections
            )
            condition = "If they run on the same machine, the" if host == "localhost" else "The"
            warnings.append(
                f'{total} connections to {host}:{port} use the MQTT client ID "{client_id}" '
                f"({where}). {condition} broker disconnects one whenever another connects. Give "
                "each its own broker node and client ID, or leave the client ID empty."
            )
    return warnings


@dataclass(frozen=True, slots=True)
class DeploymentSpec:
    """A deployment and the structure of its newest revision.

    Attributes:
        placement: The requirements of the flow as a whole.
        parts: The partitions, with their desired replica counts.
        crossings: The wires between partitions.
        homes: The partitions that contain each node, by node ID; empty with a single partition.
        split: The traffic split during a canary, when ``parts`` covers both revisions.
        flows: The entries of each partition during a canary.
        origin: The source file and folder of the newest revision.
        mqtt_clients: Its MQTT connections that have a client ID.
        sandbox: The access of the newest revision, as JSON.
        table_nodes: The entries of its replicated tables.
        warnings: What its replicas do not share.
        outbox_nodes: The IDs of the nodes that can queue messages on their worker's disk.
    """

    row: Deployment
    placement: Placement
    parts: tuple[Part, ...]
    crossings: tuple[Crossing, ...] = ()
    homes: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    split: Split | None = None
    flows: Mapping[str, list[Entry]] = field(default_factory=dict)
    origin: Origin = field(default_factory=Origin)
    mqtt_clients: tuple[MqttClient, ...] = ()
    sandbox: Mapping[str, Any] = field(default_factory=dict)
    table_nodes: tuple[Entry, ...] = ()
    warnings: tuple[str, ...] = ()
    outbox_nodes: tuple[str, ...] = ()

    def parts_of(self, node: str) -> tuple[str, ...]:
        """Return the partitions that contain a node; a single partition has every node."""
        return self.homes.get(node, ()) if self.homes else (self.parts[0].name,)


class Catalog:
    """The deployments by name, reloaded from the store when they change.

    Attributes:
        splits: The traffic splits of running canaries; they take effect at the next `refresh`.
        stagings: The same for rollouts in waves.
        describe_sandbox: Returns `DeploymentSpec.sandbox`; called in a thread.
        types_of: Returns the node types of a revision; called in a thread.
        on_split: Called with the name of a deployment with a canary after it is reloaded.
    """

    def __init__(self, store: Store) -> None:
        self._store = store
        self._specs: dict[str, DeploymentSpec] = {}
        self.splits: dict[str, Split] = {}
        self.stagings: dict[str, Staging] = {}
        self.describe_sandbox: Callable[[Revision], Mapping[str, Any]] = lambda revision: {}
        self.types_of: Callable[[Revision], Registry] = lambda revision: installed()
        self.on_split: Callable[[str], None] = lambda name: None

    async def load(self) -> None:
        for row in await asyncio.to_thread(self._store[DeploymentTable].all):
            await self.refresh(row.name)

    async def refresh(self, name: str) -> DeploymentSpec:
        """Reload a deployment; raise `UnknownDeploymentError` if it is not in the store."""
        spec = await asyncio.to_thread(self.read, name)
        if spec is None:
            raise self._unknown(name)
        self._specs[name] = spec
        if spec.split is not None:
            self.on_split(name)
        return spec

    def read(self, name: str) -> DeploymentSpec | None:
        """Return a deployment as it is stored now, without `refresh`; it blocks."""
        row = self._store[DeploymentTable].get(name)
        revision = (
            None if row is None else self._store[DeploymentTable].revision(name, row.revision)
        )
        if row is None or revision is None:
            return None
        split = self.splits.get(name)
        stable = split and self._store[DeploymentTable].revision(name, split.stable)
        types = self.types_of(revision)
        spec = (
            _with_canary(row, stable, revision, split, types)
            if split and stable
            else shape(row, revision, types)
        )
        staging = self.stagings.get(name)
        if staging and (base := self._store[DeploymentTable].revision(name, staging.base)):
            spec = _in_waves(spec, base, staging)
        clients, sandbox = _mqtt_clients(spec, revision), self.describe_sandbox(revision)
        tables = tuple(entry for entry in revision.flow if has_type(entry, "table"))
        outboxes = tuple(it["id"] for it in revision.flow if has_type(it, "outbox", "sql"))
        spec = replace(spec, outbox_nodes=outboxes)
        return replace(
            spec, origin=revision.origin, mqtt_clients=clients, sandbox=sandbox, table_nodes=tables
        )

    def warnings(self, name: str) -> list[str]:
        """Return a deployment's own warnings, and its MQTT conflicts with running ones."""
        clients = {
            other: spec.mqtt_clients
            for other, spec in self._specs.items()
            if other == name or spec.row.desired == "running"
        }
        own = self._specs[name].warnings if name in self._specs else ()
        return [*own, *conflicts(name, clients)]

    def partition(self, revision: Revision, name: str) -> tuple[list[Entry], tuple[Crossing, ...]]:
        """Return the flow of a partition of a revision, and all crossings; from any thread.

        Raises:
            UnknownDeploymentError: The partition is gone: its order was overtaken.
        """
        spec = self._specs.get(revision.deployment)
        parts = spec.parts if spec is not None and spec.split else ()
        if spec and any((part.name, part.revision) == (name, revision.number) for part in parts):
            return spec.flows[name], spec.crossings
        layout = _cut(revision)
        for part in layout.partitions:
            if part.name == name:
                return part.entries, layout.crossings
        raise UnknownDeploymentError(
            f'Revision {revision.number} of "{revision.deployment}" no longer has a partition '
            f'"{name}". The request belongs to an earlier rollout.'
        )

    def forget(self, name: str) -> None:
        del self._specs[name]
        self.splits.pop(name, None)
        self.stagings.pop(name, None)

    def get(self, name: str) -> DeploymentSpec:
        """Return a deployment; raise `UnknownDeploymentError` if it does not exist."""
        spec = self._specs.get(name)
        if spec is None:
            raise self._unknown(name)
        return spec

    def __contains__(self, name: str) -> bool:
        return name in self._specs

    def __iter__(self) -> Iterator[str]:
        """Iterate over the names, in order."""
        return iter(sorted(self._specs))

    def _unknown(self, name: str) -> UnknownDeploymentError:
        names = ", ".join(sorted(self._specs)[:8]) or "none yet"
        if len(self._specs) > 8:
            names += f" and {len(self._specs) - 8:,} more"
        return UnknownDeploymentError(
            f'Deployment "{name}" was not found. Available deployments: {names}. Check the name, '
            "or deploy it first."
        )


def shape(row: Deployment, revision: Revision, types: Registry | None = None) -> DeploymentSpec:
    """Build a `DeploymentSpec` by splitting a revision into its partitions."""
    return _shape(row, revision.placement, _cut(revision), types)


def _cut(revision: Revision) -> Cut:
    return cut(revision.flow, revision.placement, revision.origin.stable_ids)


def _with_canary(
    row: Deployment, stable: Revision, newest: Revision, split: Split, types: Registry
) -> DeploymentSpec:
    """Return a deployment with the parts of two revisions; the canary has as many replicas."""
    both = side_by_side(_cut(stable), _cut(newest), split.sources, newest.number)
    twins = {canary_partition(newest.number, name): n for name, n in row.replicas.items()}
    spec = _shape(replace(row, replicas={**row.replicas, **twins}), newest.placement, both, types)
    parts = tuple(
        replace(part, revision=newest.number)
        if is_canary_partition(part.name)
        else replace(part, revision=stable.number, is_shifted=True)
        for part in spec.parts
    )
    flows = {part.name: part.entries for part in both.partitions}
    return replace(spec, row=row, parts=parts, split=split, flows=flows)


def _in_waves(spec: DeploymentSpec, base: Revision, staging: Staging) -> DeploymentSpec:
    labels = {p.name: p.placement.labels for p in cut(base.flow, base.placement).partitions}
    parts = (
        replace(part, staging=staging, base_labels=labels[part.name])
        if part.placement.each
        else part
        for part in spec.parts
    )
    return replace(spec, parts=tuple(parts))


def _shape(
    row: Deployment, placement: Placement, layout: Cut, types: Registry | None
) -> DeploymentSpec:
    parts = tuple(
        Part(
            part.name,
            part.placement.model_copy(update={"replicas": row.replicas[part.name]})
            if part.name in row.replicas and not part.placement.each
            else part.placement,
            needed_modules(
                part.entries, bring_packages=part.placement.bring_packages, registry=types
            ),
            has_environment=bool(declarations(part.entries)),
        )
        for part in layout.partitions
    )
    homes: dict[str, tuple[str, ...]] = {}
    if len(parts) > 1:
        hidden = {crossing.id for crossing in layout.crossings}
        for part in layout.partitions:
            for entry in part.entries:
                if entry["id"] not in hidden:
                    homes[entry["id"]] = (*homes.get(entry["id"], ()), part.name)
    warnings = tuple(replica_warnings(layout, {p.name: p.placement.replicas for p in parts}))
    return DeploymentSpec(row, placement, parts, layout.crossings, homes, warnings=warnings)


def _mqtt_clients(spec: DeploymentSpec, revision: Revision) -> tuple[MqttClient, ...]:
    if not has_client_id(revision.flow):
        return ()
    flows = spec.flows or {
        part.name: part.entries for part in cut(revision.flow, revision.placement).partitions
    }
    shared = {k: v for k, v in revision.environment.items() if k not in revision.devices.variables}
    return tuple(
        replace(client, is_on_each_device=part.placement.each)
        for part in spec.parts
        for client in clients_of(flows[part.name], shared, part.name, part.placement.replicas)
    )


def check_placement(flow: list[Entry], placement: Placement, replicas: Mapping[str, int]) -> int:
    """Validate a flow's placement, given the replica counts of scaled partitions.

    Returns:
        The total number of replicas.

    Raises:
        FlowError: The flow cannot be placed.
    """
    total, layout = 0, cut(flow, placement)
    check_groups(layout)
    for part in layout.partitions:
        copies = replicas.get(part.name, part.placement.replicas)
        check_replicas(part.entries, copies)
        total += copies
    return total
