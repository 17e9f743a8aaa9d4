"""The worker card: the description of a worker for the Dask scheduler, the server and the UI."""

import json
import logging
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from typing import Any, Self

from vgd_kernel.services.cluster.handshake import PROTOCOL as PROTOCOL  # the guide shows this path
from vgd_kernel.services.cluster.handshake import is_outdated

logger = logging.getLogger(__name__)

CARD_KEY = "vgd"
"""Key of the card in the Dask scheduler's information about a worker."""

RESTART = "restart"
"""The worker restarts its process on request; only ``vgd worker`` adds this capability."""

WORKER_LOG = "worker-log"
"""The worker sends its recent output on request; only ``vgd worker`` adds this capability."""


@dataclass(frozen=True, slots=True)
class WorkerCard:
    """A worker's description, published in the Dask scheduler's worker information.

    Workers of every release send it, so only add optional fields (see `handshake`).

    Attributes:
        name: A readable name that is unique in its cluster.
        host: The host name or address where its flow host listens.
        port: The port of the flow host.
        pulse_port: The port for its heartbeat.
        token: Authenticates a server to the flow host. Anyone who can read it can already send
            tasks to the Dask worker, so it grants no additional access.
        labels: Its role and location, as ``key: value``.
        resources: The amounts of its Dask resources, by name.
        version: The VisualGridDev version.
        protocol: The protocol version; see `handshake.PROTOCOL`.
        pid: The process ID on its machine.
        embedded: Whether it belongs to a server's built-in cluster.
        secure: Whether it has an identity, and all its connections use TLS.
        wires_address: The address where it receives messages from other workers.
        wires_key: The public key for those connections (CURVE, Z85).
        home: Identifies its data directory, and survives a reboot; empty if it has none.
        capabilities: The optional requests that it accepts, which depend on how it was started.
        reserved: Whether it runs only work that requests one of its labels.
        uplink: The name of its pace, set by the server for a worker that has dialed in. Its host
            and port then only identify its process, and Dask tasks do not reach it.
        hostname: The machine's host name, which devices from one image share.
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
        """The flow host's address, which also identifies the worker process."""
        return f"{self.host}:{self.port}"

    @property
    def connection(self) -> str:
        """``direct``, ``dial-out`` or ``metered``."""
        return {"": "direct", "standard": "dial-out"}.get(self.uplink, self.uplink)

    @property
    def is_outdated(self) -> bool:
        """Whether it runs another release than this process."""
        return is_outdated(self.version)

    def matches(self, labels: Mapping[str, str]) -> bool:
        """Return whether the worker has all of these labels; a reserved one requires some."""
        if self.reserved and not labels:
            return False
        return all(self.labels.get(key) == value for key, value in labels.items())

    def to_json(self) -> dict[str, Any]:
        """Return the card as a JSON object, token included."""
        return {**asdict(self), "labels": dict(self.labels), "resources": dict(self.resources)}

    def to_text(self) -> str:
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
            known["capabilities"] = tuple(known.get("capabilities", ()))
            return cls(**known)
        except (TypeError, KeyError) as error:
            raise ValueError(f"invalid worker announcement: {error}") from None


def describe_labels(labels: Mapping[str, str]) -> str:
    return ", ".join(f"{key}={value}" for key, value in sorted(labels.items()))


def card_data(worker: Mapping[str, Any]) -> dict[str, Any]:
    """Return the card that a Dask worker sent when it registered, or later with its metrics."""
    return worker.get(CARD_KEY) or worker.get("metrics", {}).get(CARD_KEY) or {}


def read_cards(identity: Mapping[str, Any]) -> list[WorkerCard]:
    """Return the cards in a scheduler's identity; plain Dask workers have none."""
    cards = []
    for worker in identity.get("workers", {}).values():
        data = card_data(worker)
        if not data:
            continue
        try:
            cards.append(WorkerCard.from_json(data))
        except ValueError as error:
            logger.warning(
                "Worker %s sent an unreadable announcement: %s", worker.get("name"), error
            )
    return cards


def up_to_date(identity: Mapping[str, Any]) -> list[str]:
    """Return the addresses of the workers of this release, and of plain Dask workers."""
    cards = {address: card_data(each) for address, each in identity.get("workers", {}).items()}
    return [at for at, card in cards.items() if not (card and is_outdated(card.get("version", "")))]


def unreserved(identity: Mapping[str, Any]) -> list[str]:
    """Return the addresses of the workers that accept work without labels."""
    workers = identity.get("workers", {})
    return [at for at in up_to_date(identity) if not card_data(workers[at]).get("reserved")]
