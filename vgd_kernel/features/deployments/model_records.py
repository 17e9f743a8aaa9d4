"""The extension point through which revisions record the versions of their trained models.

A revision only stores its record. The feature that registers here defines what is in it.
"""

import asyncio
from collections.abc import Callable, Iterable
from typing import Protocol

from vgd_kernel.features.deployments.store.deployments import DeploymentTable, Revision
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import has_type


class ModelRecorder(Protocol):
    """Writes the records. Its caller holds the deployment's lock."""

    async def load(self, names: Iterable[str]) -> None:
        """Read the deployments that may use models, when the server starts."""

    async def record(self, draft: Revision) -> tuple[Revision, list[str]]:
        """Return a new revision with its record, unless it has one, and its rejected versions.

        Each of those is described in sentences.
        """

    def has_same_models(self, one: Revision, other: Revision) -> bool:
        """Return whether two revisions have recorded the same versions."""

    async def check(self, revision: Revision) -> None:
        """Raise `FlowError` if a version that a revision needs no longer exists."""

    async def restore(self, old: Revision, left: Revision) -> Revision:
        """Return ``old`` with the record that it has after a rollback from ``left``."""

    async def renew(self, name: str) -> list[str]:
        """Record the active versions for a deployment that a user starts; return warnings."""

    async def reload(self, name: str) -> None:
        """Read a deployment that was changed or removed, before its replicas get orders."""

    def holds(self, name: str) -> str:
        """Describe the versions that a rollback holds in a deployment; empty without any."""


class ModelRecords:
    """Opens the registered `ModelRecorder` when the first flow needs it.

    Attributes:
        node_type: The type of the nodes that use models; empty if no feature has registered.
        recorder: The recorder, once it is open.
    """

    def __init__(self) -> None:
        self.node_type = ""
        self.recorder: ModelRecorder | None = None
        self._open: Callable[[], ModelRecorder] | None = None

    def register(self, node_type: str, open_recorder: Callable[[], ModelRecorder]) -> None:
        self.node_type, self._open = node_type, open_recorder

    async def load(self, table: DeploymentTable) -> None:
        if self.node_type and (names := await asyncio.to_thread(table.mentioning, self.node_type)):
            await self._opened().load(names)

    def _opened(self) -> ModelRecorder:
        assert self._open is not None, "a feature has registered"
        self.recorder = self.recorder or self._open()
        return self.recorder

    def recorder_for(self, flow: Iterable[Entry]) -> ModelRecorder | None:
        """Return the recorder if a flow uses models."""
        uses_models = self.node_type and any(has_type(entry, self.node_type) for entry in flow)
        return self._opened() if uses_models else None

    async def reload(self, name: str) -> None:
        if self.recorder is not None:
            await self.recorder.reload(name)

    def holds(self, name: str) -> str:
        return "" if self.recorder is None else self.recorder.holds(name)
