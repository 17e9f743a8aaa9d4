"""`Order`: the request with which a server starts or updates a replica on a worker."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.features.deployments.store.state import StateKey
from vgd_kernel.features.deployments.worker.hosted_wires import UNWIRED
from vgd_kernel.model.flow import Entry
from vgd_kernel.toolkit.distribution.placement import WhenAlone


@dataclass(frozen=True, slots=True)
class Order:
    """Everything that a worker needs to run one replica.

    Attributes:
        epoch: Grows with every start of the replica.
        environment: Environment variables that the flow sees besides the worker's own.
        state: Its saved node states and contexts.
        state_interval_s: How often changes to them are saved.
        stores: Its context stores, and whether each is saved; the first is the default.
        strict: Refuse a flow that has an error, or a node that cannot start.
        wiring: Its wires to other replicas; see `deployments.control.wiring`.
        when_alone: The offline behavior. Unless it is ``once``, the flow also resumes after a
            reboot.
        resumptions: How often the worker has restarted this epoch by itself.
        origin: The folder of the revision, as `Origin.to_json` writes it.
        is_local: The server started this worker, so they have the same files.
        sandbox: The ``policy`` that the server gives the flow, and the ``homes`` for its guard.
        concealed: The names of the variables whose values are secret.
        secrets: The stored secrets that were filled into the flow's fields.
    """

    name: str
    epoch: int
    revision: int
    flow: list[Entry]
    environment: Mapping[str, str]
    state: Mapping[StateKey, bytes] = field(default_factory=dict, repr=False)
    state_interval_s: float = 5.0
    stores: Mapping[str, bool] = field(default_factory=dict)
    strict: bool = False
    wiring: Mapping[str, Any] = field(default_factory=lambda: UNWIRED)
    when_alone: WhenAlone = "once"
    resumptions: int = 0
    origin: Mapping[str, Any] = field(default_factory=dict)
    is_local: bool = False
    sandbox: Mapping[str, Any] = field(default_factory=dict)
    concealed: Sequence[str] = ()
    secrets: Sequence[str] = field(default=(), repr=False)

    @property
    def stable_ids(self) -> Mapping[str, str]:
        ids: Mapping[str, str] = self.origin.get("stable_ids", {})
        return ids

    @property
    def first_number(self) -> int:
        """The base for record numbers and state versions, above those from before a reboot."""
        return self.resumptions << 32
