"""Settings of all flows."""

from __future__ import annotations

from pathlib import Path

from pydantic import BaseModel, ConfigDict, Field

from vgd_kernel.model.services import FlowLimits


class FlowSettings(BaseModel):
    """What nodes may keep, and where their files lie."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    node_message_buffer_max_length: int = Field(default=0, ge=0)
    """Most messages that a join, sort or batch node keeps back; 0 for any number."""
    file_working_directory: Path | None = None
    """Folder that relative file names start from; the flow's folder when absent."""
    code_files: bool = True
    """Whether JavaScript function nodes and their packages may use files and start commands.

    They have the rights of the process. Without it they can read only `node_modules`."""
    code_network: bool = True
    """Whether JavaScript function nodes and their packages may open connections and ports.

    Without it they cannot start commands either. Before Node.js 25 this stops packages and
    mistakes, not code that is written to get past it."""
    code_memory_mib: int = Field(default=1024, ge=64)
    """Heap of the Node.js that runs functions with modules; with buffers, twice as much."""
    heavy_workers: int = Field(default=0, ge=0, le=1024)
    """Threads and processes, together, for nodes that work beside the loop; 0: one per core."""

    def limits(self) -> FlowLimits:
        """Return the settings as nodes ask for them."""
        folder = self.file_working_directory
        return FlowLimits(
            self.node_message_buffer_max_length, str(folder) if folder else "", self.code_files
        )


__all__ = ("FlowSettings",)
