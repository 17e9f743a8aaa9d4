"""What a runtime needs of the service that runs its flows in several processes."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Protocol

from vgd_kernel.engine import Run, RunOptions
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.registry import Registry


class Spreading(Protocol):
    """Runs flows in several processes; see `vgd_kernel.features.nodered.processes`."""

    async def start(self, document: FlowDocument, registry: Registry, options: RunOptions) -> Run:
        """Start a flow, as `vgd_kernel.engine.start` does."""

    async def context(self, query: Any) -> dict[str, Any] | None:
        """Run a ``ContextQuery`` in a child; return None if the context is in this process."""

    async def readings(self) -> dict[int, dict[str, Any]]:
        """Return the ``process`` and ``run`` metrics of each child that responds."""

    def numbers(self) -> list[int]:
        """Return the numbers of the child processes."""

    def number_of(self, id: str) -> int:
        """Return the number of the process that has a node or scope; 0 for the main one."""

    async def inspect(self, number: int, question: str, args: Mapping[str, Any]) -> Any:
        """Return a child's response to an editor request, or raise `FlowError`."""

    def hear_debug(self, is_wanted: bool) -> None:
        """Set whether any client is viewing debug messages."""

    def describe(self) -> dict[str, Any]:
        """Return the child processes with their tabs, and why tabs stay together, as JSON."""
