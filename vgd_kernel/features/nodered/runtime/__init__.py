"""The runtime, which runs one flows file as Node-RED does."""

from __future__ import annotations

from vgd_kernel.features.nodered.runtime.files import RuntimeFiles
from vgd_kernel.features.nodered.runtime.holding import FlowsHold
from vgd_kernel.features.nodered.runtime.runtime import Runtime
from vgd_kernel.features.nodered.runtime.vault import Vault

__all__ = ("FlowsHold", "Runtime", "RuntimeFiles", "Vault")
