"""The `Cluster` of a platform that only answers reads while nobody leads."""

from __future__ import annotations

from collections.abc import Callable

from vgd_kernel.features.deployments.control.directory import OnCards
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.cluster.card import WorkerCard


class NoCluster:
    """The empty `Cluster` of a read-only platform, while there is no leader."""

    scheduler = ""
    dashboard = ""
    mesh = None

    def __init__(self, why: Callable[[], str]) -> None:
        """Take what gives the reason."""
        self._why = why

    @property
    def problem(self) -> str:
        return self._why()

    async def run(self, on_cards: OnCards) -> None:
        """Do nothing, since there are no workers to discover."""

    async def open_dashboard(self) -> str:
        raise PlatformError(self.problem)

    def refused(self, card: WorkerCard, reason: str) -> None:
        """Do nothing."""

    def lost(self, card: WorkerCard) -> None:
        """Do nothing."""

    async def exit_code(self, card: WorkerCard) -> int | None:
        return None

    def grow(self) -> None:
        """Do nothing."""

    def end(self, card: WorkerCard) -> None:
        """Do nothing."""

    async def close(self) -> None:
        """Do nothing."""
