"""What a worker is told to run."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.features.deployments.store.state import StateKey
from vgd_kernel.features.deployments.worker.hosted_wires import UNWIRED
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.placement import WhenAlone


@dataclass(frozen=True, slots=True)
class Order:
    """What a worker is told to run.

    Attributes:
        name: Name of the deployment.
        epoch: Grows with every start of the deployment.
        revision: Number of the revision.
        flow: Entries of the document.
        environment: Environment variables that the flow sees besides the worker's own.
        state: What is kept of its node states and contexts.
        state_interval_s: How often changes of them are handed on.
        stores: Names of its context stores and whether they are kept; the first is the default.
        strict: Refuse a flow with an error, and one of whose nodes cannot start.
        wiring: Where its wires to other copies lead; see `deployments.control.wiring`.
        when_alone: Unless it is ``once``, the flow goes on without a server, also after a reboot.
        resumptions: How often the worker has started this epoch again by itself.
        origin: The folder of the revision, as `Origin.to_json` writes it.
        is_local: The server started this worker, so they have the same files.
        sandbox: The ``policy`` that the server gives the flow, and the ``homes`` for its guard.
        concealed: Names of the variables whose values are secret.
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

    @property
    def first_number(self) -> int:
        """Where records and versions of state begin: above those of the run before a reboot."""
        return self.resumptions << 32
