"""What a runtime needs of the service that runs its flows in several processes."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Protocol

from vgd_kernel.engine import Run, RunOptions
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.registry import Registry


class Spreading(Protocol):
    """See `vgd_kernel.features.nodered.processes`."""

    async def start(self, document: FlowDocument, registry: Registry, options: RunOptions) -> Run:
        """Start a flow, as `vgd_kernel.engine.start` does."""

    async def context(self, query: Any) -> dict[str, Any] | None:
        """Return the answer to a ``ContextQuery``; None when the context is this process's."""

    async def readings(self) -> dict[int, dict[str, Any]]:
        """Return ``process`` and ``run`` of each further process that answers, for metrics."""

    def numbers(self) -> list[int]:
        """Return the numbers of the further processes."""

    def number_of(self, id: str) -> int:
        """Return the number of the process that has a node or scope; 0 for the main one."""

    async def inspect(self, number: int, question: str, args: Mapping[str, Any]) -> Any:
        """Return a further process's answer to a question of the editor, or raise a `FlowError`."""

    def hear_debug(self, is_wanted: bool) -> None:
        """Take note of whether anybody looks at debug messages."""

    def describe(self) -> dict[str, Any]:
        """Return the further processes with their tabs, and why tabs stay together; JSON data."""
