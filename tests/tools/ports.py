"""Ports for tests and benchmarks, all from one pool."""

from vgd_kernel.testing.nodered import ports
from vgd_kernel.testing.nodered.ports import closed_port, free_port

KERNEL_PORTS = f"""
import runpy
from jupyter_client.connect import LocalPortCache

free_port = runpy.run_path({ports.__file__!r})["free_port"]
LocalPortCache.find_available_port = lambda cache, ip: free_port()
"""
"""Code for who starts kernels: the system may give Jupyter's own ports away before they bind."""


__all__ = ("KERNEL_PORTS", "closed_port", "free_port")
