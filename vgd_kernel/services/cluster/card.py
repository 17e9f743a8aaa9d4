"""What a worker says about itself: to the Dask scheduler, to the server, on screen."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from typing import Any, Self

PROTOCOL = 4
"""The version of links and wires. Raising it cuts off all older workers: prefer a capability."""

FOLDERS = "folders"
"""The capability to start the relative paths of a deployment at its folder."""

HTTP_TUNNEL = "http-tunnel"
"""The worker reports its HTTP routes, and takes requests from the server's gateway."""

DIALS_OUT = "dials-out"
"""The worker can dial the server's join port, for its link or for relayed wires."""

ENVIRONMENTS = "python-environments"
"""The worker receives wheels and files, and builds Python environments of them."""

RESTART = "restart"
"""The worker restarts its process on request; only ``vgd worker`` adds this capability."""

WORKER_LOG = "worker-log"
"""The worker sends its recent output on request; only ``vgd worker`` adds this capability."""

CAPABILITIES: tuple[str, ...] = (
    DIALS_OUT,
    ENVIRONMENTS,
    FOLDERS,
    HTTP_TUNNEL,
    "backlogs",
    "faults",
    "job-retries",
    "job-runs",
    "qualified-types",
    "send-to-button",
    "tables",
)
"""What workers of this version can do that those of release 0.2.0 cannot.

A server accepts the workers of the previous release. So an addition to the protocol gets a name
here, and the server checks `WorkerCard.can` before it relies on that addition.
"""


@dataclass(frozen=True, slots=True)
class WorkerCard:
    """The card of a worker; it travels through the Dask scheduler's worker information.

    Attributes:
        name: Readable and unique in its cluster.
        host: Host name or address where its flow host listens.
        port: Port of the flow host.
        pulse_port: Port where its pulse can be heard.
        token: What a server must show to use the flow host. Whoever may read it may also send
            tasks to the Dask worker, so it adds no one and keeps everybody else out.
        labels: What it is and where it stands, as ``key: value``.
        resources: Dask resources, amount by name.
        version: Version of VGD.
        protocol: What it and its server say to each other; see `PROTOCOL`.
        pid: Process id on its machine.
        embedded: Whether a server started it for itself.
        secure: Whether it has an identity, and all its connections are TLS.
        wires_address: Where it takes messages of other workers.
        wires_key: Public key that they must know (CURVE, Z85).
        home: Names the folder where it keeps its orders, the same after a reboot; empty without.
        capabilities: Its `CAPABILITIES`.
        reserved: Whether it runs only what asks for one of its labels.
        uplink: Set by the server for a worker that has dialed in: the name of its pace. Its host
            and port then only identify its process, and Dask tasks do not reach it.
        hostname: That of its machine; devices from one image share it.
        fingerprint: Identifies its hardware and identity folder, so it differs for a clone.
    """

    name: str
    host: str
    port: int
    pulse_port: int
    token: str
    labels: Mapping[str, str] = field(default_factory=dict)
    resources: Mapping[str, float] = field(default_factory=dict)
    version: str = ""
    pid: int = 0
    embedded: bool = False
    secure: bool = False
    wires_address: str = ""
    wires_key: str = ""
    protocol: int = 0
    home: str = ""
    capabilities: tuple[str, ...] = ()
    reserved: bool = False
    uplink: str = ""
    hostname: str = ""
    fingerprint: str = ""

    @property
    def address(self) -> str:
        """Where its flow host listens; the identity of the worker's process."""
        return f"{self.host}:{self.port}"

    @property
    def connection(self) -> str:
        """``direct``, ``dial-out`` or ``metered``."""
        return {"": "direct", "standard": "dial-out"}.get(self.uplink, self.uplink)

    def can(self, capability: str) -> bool:
        """Tell whether the worker has one of `CAPABILITIES`."""
        return capability in self.capabilities

    def matches(self, labels: Mapping[str, str]) -> bool:
        """Tell whether the worker has all of these labels; a reserved one requires some."""
        if self.reserved and not labels:
            return False
        return all(self.labels.get(key) == value for key, value in labels.items())

    def to_json(self) -> dict[str, Any]:
        """Return the card as a JSON object, token included."""
        return {**asdict(self), "labels": dict(self.labels), "resources": dict(self.resources)}

    def to_text(self) -> str:
        """Return the card as a JSON text, for the store."""
        return json.dumps(self.to_json())

    @classmethod
    def from_text(cls, text: str) -> Self:
        """Read what `to_text` wrote.

        Raises:
            ValueError: It is not a card.
        """
        return cls.from_json(json.loads(text))

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Self:
        """Read a card; keys that a newer version wrote are ignored.

        Raises:
            ValueError: It is not a card.
        """
        try:
            known = {key: data[key] for key in cls.__dataclass_fields__ if key in data}
            return cls(**known | {"capabilities": tuple(known.get("capabilities", ()))})
        except (TypeError, KeyError) as error:
            raise ValueError(f"invalid worker announcement: {error}") from None


def describe_labels(labels: Mapping[str, str]) -> str:
    """Return labels as ``key=value`` texts, for messages."""
    return ", ".join(f"{key}={value}" for key, value in sorted(labels.items()))
