"""The `Cluster` of a platform that only answers reads while nobody leads."""

from __future__ import annotations

from collections.abc import Callable

from vgd_kernel.features.deployments.control.directory import OnCards
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.cluster.card import WorkerCard


class NoCluster:
    """Has no workers, and says why."""

    scheduler = ""
    dashboard = ""
    mesh = None

    def __init__(self, why: Callable[[], str]) -> None:
        """Take what gives the reason."""
        self._why = why

    @property
    def problem(self) -> str:
        """See `Cluster`."""
        return self._why()

    async def run(self, on_cards: OnCards) -> None:
        """Find nobody."""

    async def open_dashboard(self) -> str:
        """Refuse."""
        raise PlatformError(self.problem)

    def refused(self, card: WorkerCard, reason: str) -> None:
        """See `Cluster`."""

    def lost(self, card: WorkerCard) -> None:
        """There is nobody to lose."""

    async def exit_code(self, card: WorkerCard) -> int | None:
        """See `Cluster`."""
        return None

    def grow(self) -> None:
        """Start nobody."""

    def end(self, card: WorkerCard) -> None:
        """There is nobody to end."""

    async def close(self) -> None:
        """There is nothing to stop."""
