"""Settings for all flows: buffer limits, file locations and code permissions."""

from pathlib import Path

from pydantic import BaseModel, ConfigDict, Field

from vgd_kernel.model.services import FlowLimits


class FlowSettings(BaseModel):
    """Buffer limits, file locations and code permissions for all flows."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    node_message_buffer_max_length: int = Field(default=0, ge=0)
    """Maximum messages that a join, sort or batch node buffers; 0 is unlimited."""
    file_working_directory: Path | None = None
    """Base folder for relative file names; defaults to the flow's folder."""
    code_files: bool = True
    """Whether JavaScript function nodes and their packages can use files and start commands, with
    the permissions of the process. If not, they can read only `node_modules`."""
    code_network: bool = True
    """Whether JavaScript function nodes and their packages can open connections and ports. If not,
    they cannot start commands either."""
    code_memory_mib: int = Field(default=1024, ge=64)
    """Heap size of the Node.js process for functions with modules; including buffers, the limit is
    twice this."""
    heavy_workers: int = Field(default=0, ge=0, le=1024)
    """Total threads and processes for nodes that run off the event loop; 0 is one per core."""

    def limits(self) -> FlowLimits:
        """Return the settings as nodes ask for them."""
        folder = self.file_working_directory
        return FlowLimits(
            self.node_message_buffer_max_length,
            str(folder) if folder else "",
            self.code_files,
            code_network=self.code_network,
        )
