"""Ports for tests and benchmarks, all from one pool."""

import socket

from vgd_kernel.testing.nodered import ports
from vgd_kernel.testing.nodered.ports import closed_port, free_port

KERNEL_PORTS = f"""
import runpy
from jupyter_client.connect import LocalPortCache

free_port = runpy.run_path({ports.__file__!r})["free_port"]
LocalPortCache.find_available_port = lambda cache, ip: free_port()
"""
"""Code for who starts kernels: the system may give Jupyter's own ports away before they bind."""


def listens(port: int) -> bool:
    """Tell whether the server that was given a port accepts connections."""
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


__all__ = ("KERNEL_PORTS", "closed_port", "free_port", "listens")
