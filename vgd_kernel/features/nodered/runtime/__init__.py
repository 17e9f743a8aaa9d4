"""The runtime, which runs one flows file as Node-RED does."""

from __future__ import annotations

from vgd_kernel.features.nodered.runtime.files import FlowsLock, RuntimeFiles
from vgd_kernel.features.nodered.runtime.runtime import Runtime
from vgd_kernel.features.nodered.runtime.vault import Vault

__all__ = ("FlowsLock", "Runtime", "RuntimeFiles", "Vault")
