"""Stores, resolves and describes the sandbox of each deployment."""

from dataclasses import asdict
from pathlib import Path
from typing import Any

from vgd_kernel.features.deployments.store.deployments import Revision
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import Registry, installed
from vgd_kernel.services.confinement.access import Access, Subject
from vgd_kernel.services.confinement.entries import confined
from vgd_kernel.services.confinement.grants import SandboxChoice, SandboxTable
from vgd_kernel.services.store import Store


class DeploymentSandboxes:
    """Applies the server's `Access` rules to the stored sandbox choices. Every method blocks.

    Attributes:
        access: The rules from the server's settings.
    """

    def __init__(self, store: Store, access: Access) -> None:
        self._store, self.access = store, access

    def choice(self, name: str) -> SandboxChoice:
        return self._store[SandboxTable].get(f"deployment:{name}")

    def choose(self, name: str, choice: SandboxChoice) -> bool:
        """Store a choice, and return whether it is new."""
        return self._store[SandboxTable].put(f"deployment:{name}", choice)

    def subject(self, revision: Revision) -> Subject:
        """Convert a revision to the `Subject` that `Access` applies its rules to."""
        name, origin = revision.deployment, revision.origin
        choice = self.choice(name)
        return Subject("deployments", name, origin.folder, revision.flow, choice, origin.by_guest)

    def describe(self, revision: Revision) -> dict[str, Any]:
        return self.access.describe(self.subject(revision))

    def types_of(self, revision: Revision, root: Path) -> Registry:
        """Return a revision's node types, including its folder's own unless it is sandboxed."""
        if self.access.policy(self.subject(revision)).confined:
            return installed().without_folder()
        return installed().in_folder(root / revision.origin.folder, revision.flow, may_run=True)

    def for_worker(
        self, revision: Revision, entries: list[Entry]
    ) -> tuple[list[Entry], dict[str, Any]]:
        """Return the entries to send to a worker, and the ``sandbox`` field of their `Order`."""
        policy = self.access.policy(self.subject(revision))
        order = {"policy": asdict(policy)} if policy.confined else {}
        homes = {"homes": list(self.access.homes)} if self.access.homes else {}
        return confined(entries, policy, "platform"), order | homes
