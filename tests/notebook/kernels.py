"""Real kernels on ports that nobody takes while they start."""

from __future__ import annotations

from typing import Any

from jupyter_client.manager import KernelManager
from ports import free_port


def kernel_manager(name: str, kind: Any = KernelManager, **options: Any) -> Any:
    """Return a manager; Jupyter's own choice are ports that the system may give to others."""
    channels = ("shell", "iopub", "stdin", "hb", "control")
    ports = {f"{channel}_port": free_port() for channel in channels}
    return kind(kernel_name=name, cache_ports=False, **ports, **options)
