"""`AdminApi`, the shared state of the admin API's handlers."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.engine.state.contexts import MEMORY
from vgd_kernel.features.community.installation import NODE_RED_VERSION
from vgd_kernel.features.community.palette.manager import PaletteManager
from vgd_kernel.features.nodered.admin.access import Access
from vgd_kernel.features.nodered.admin.comms import Comms
from vgd_kernel.features.nodered.admin.node_sets import NodeSet, node_sets
from vgd_kernel.features.nodered.runtime import Runtime, RuntimeFiles


@dataclass(frozen=True, slots=True)
class AdminApi:
    """The dependencies of the admin API's handlers.

    Attributes:
        admin_root: The path prefix of the API.
        node_root: The path prefix of http in nodes.
        palette: Returns the manager that installs packages into the user directory.
        writing: Held while a file is read, changed and written back.
    """

    runtime: Runtime
    access: Access
    comms: Comms
    files: RuntimeFiles
    admin_root: str
    node_root: str
    version: str
    palette: Callable[[], PaletteManager]
    writing: asyncio.Lock = field(default_factory=asyncio.Lock)
    scheme: str = "http"

    def node_sets(self) -> list[NodeSet]:
        return node_sets(self.runtime.registry, NODE_RED_VERSION)

    def context_stores(self) -> dict[str, Any]:
        """Return the names of the context stores and of the default one."""
        run = self.runtime.last_run
        if run is None:
            return {"default": MEMORY, "stores": [MEMORY]}
        return {"default": run.contexts.default, "stores": list(run.contexts.stores)}
