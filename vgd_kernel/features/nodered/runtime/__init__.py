"""The runtime, which runs one flows file as Node-RED does."""

from vgd_kernel.features.nodered.runtime.credential_store import Vault
from vgd_kernel.features.nodered.runtime.files import FlowsLock, RuntimeFiles
from vgd_kernel.features.nodered.runtime.runtime import Runtime

__all__ = ("FlowsLock", "Runtime", "RuntimeFiles", "Vault")
