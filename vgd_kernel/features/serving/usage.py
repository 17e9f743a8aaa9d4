"""Where the versions of a registry run, as the servers that use it have noted there.

The notes outlive their server, as its devices do, and so still protect the versions from removal.
"""

import os
from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Any

import msgspec

from vgd_kernel.features.deployments.consents import Consent, Harm, require_consent
from vgd_kernel.features.deployments.group_status import listed
from vgd_kernel.features.serving.registry import Registry
from vgd_kernel.features.serving.versions import Traffic, Version
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.process import pid_exists


class NodeModel(msgspec.Struct, frozen=True):
    """The versions that were sent for one node; ``hold`` is as in a `Shipment`."""

    name: str
    traffic: Traffic
    is_pinned: bool
    hold: str


class ReplicaModels(msgspec.Struct, frozen=True):
    """The models in a replica's order.

    Attributes:
        is_shared: Its worker uses the server's registry.
        is_embedded: Its worker ends with the server.
        is_offline: Its worker is unreachable, and may still run it.
    """

    worker: str
    epoch: int
    revision: int
    nodes: list[NodeModel]
    is_shared: bool
    is_embedded: bool
    is_offline: bool = False


class DeploymentUsage(msgspec.Struct, frozen=True):
    """A server's note about one deployment.

    Attributes:
        root: The server's root folder.
        pid: The server's process; 0 after it has stopped.
        recorded: By model, the versions that a replica would get if it started now.
        rejected: By model, the versions that were rolled back.
        replicas: The replicas that run, by ID.
    """

    name: str
    root: str
    pid: int
    recorded: dict[str, list[int]]
    rejected: dict[str, list[int]]
    replicas: dict[str, ReplicaModels]


class Usage:
    """The deployments of all servers that use a registry."""

    def __init__(self, registry: Registry) -> None:
        notes = (
            (state, msgspec.json.decode(note, type=DeploymentUsage))
            for state, note in registry.usage_notes()
        )
        # nobody could remove the deployments of a folder that was deleted
        self._deployments = [
            usage for state, usage in notes if all(map(os.path.isdir, (state, usage.root)))
        ]
        self._registry = registry
        self._names = registry.names()
        self._places: dict[tuple[str, int], dict[str, dict[str, set[str]]]] = defaultdict(dict)
        self._followed: dict[tuple[str, str], Traffic] = {}
        for deployment in self._deployments:
            for key, state, worker in self._running(deployment):
                workers = self._places[key].setdefault(deployment.name, defaultdict(set))
                workers[state].add(worker)

    def _running(self, deployment: DeploymentUsage) -> Iterator[tuple[tuple[str, int], str, str]]:
        has_server = bool(deployment.pid) and pid_exists(deployment.pid)
        for replica in deployment.replicas.values():
            if replica.is_embedded and not has_server:
                continue
            state = "workers" if has_server and not replica.is_offline else "offline"
            for node in replica.nodes:
                follows = replica.is_shared and not node.is_pinned
                for version in self._follow(node) if follows else node.traffic:
                    yield (node.name, version), state, replica.worker

    def _follow(self, node: NodeModel) -> Traffic:
        key = node.name, node.hold
        if key not in self._followed and node.name in self._names:
            registry = self._registry
            self._followed[key] = registry.held(node.hold) or registry.traffic(node.name)
        return self._followed.get(key, {})

    def describe(self, version: Version) -> dict[str, Any]:
        """Return ``deployments``, the same as the text ``runs_on``, and ``rejected_by``, if any."""
        places = sorted(self._places.get((version.name, version.version), {}).items())
        deployments = [
            {"name": name, "workers": sorted(each["workers"]), "offline": sorted(each["offline"])}
            for name, each in places
        ]
        rejected_by = (
            each.name
            for each in self._deployments
            if version.version in each.rejected.get(version.name, ())
        )
        facts = {
            "deployments": deployments,
            "runs_on": "; ".join(map(_place_text, deployments)),
            "rejected_by": ", ".join(rejected_by),
        }
        return {key: value for key, value in facts.items() if value}

    def use(self, name: str, weights: Mapping[int, float], confirm: list[Consent]) -> Traffic:
        """Choose the active versions, as `Registry.use` does.

        Raises:
            ConsentError: A deployment has rolled one of them back, and would install it again.
        """
        numbers = [number for number, weight in weights.items() if weight]
        numbers = numbers or [max(each.version for each in self._registry.versions(name))]
        harms = [
            Harm("rejected", f'"{each.name}" has rolled back version {number} of model {name}.')
            for each in self._deployments
            for number in numbers
            if number in each.rejected.get(name, ())
        ]
        require_consent(harms, confirm)
        return self._registry.use(name, weights)

    def remove(self, name: str, number: int) -> Version:
        """Remove a version from the registry, and return it.

        Raises:
            FlowError: It does not exist, or is in use.
        """
        version = self._registry.numbered(name, number)
        facts, subject = self.describe(version), f"Version {number} of model {name}"
        if "runs_on" in facts:
            raise FlowError(
                f"{subject} is running in {facts['runs_on']}. Move those workers to another "
                "version first."
            )
        for each in self._deployments:
            if number in each.recorded.get(name, ()):
                raise FlowError(
                    f'{subject} is recorded by the deployment "{each.name}" of the server in '
                    f"{each.root}. Deploy that with another version, or remove it first."
                )
        # a rejected version is usually the newest, and active only for that reason
        is_default = "rejected_by" in facts and not self._registry.chosen(name)
        is_only = len(self._registry.versions(name)) == 1
        if number in self._registry.traffic(name) and (is_only or not is_default):
            raise FlowError(
                f"{subject} is active. Choose another with `vgd model use {name} VERSION` first."
            )
        self._registry.remove(version)
        return version


def _place_text(deployment: dict[str, Any]) -> str:
    offline = f"{listed(deployment['offline'])} (offline)" if deployment["offline"] else ""
    workers = ", ".join(filter(None, (listed(deployment["workers"]), offline)))
    return f"{deployment['name']} on {workers}"
