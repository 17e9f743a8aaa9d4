"""Opens Jupyter comms in every supported version of ipykernel."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any
from uuid import uuid4

from vgd_kernel.system import patches

is_control_message: ContextVar[bool] = ContextVar("is_control_message", default=False)
"""True while a canvas's message is handled, although the kernel's current request is a cell."""


def _kernel_before(*version: int) -> Any:
    """Return the running kernel if its ipykernel is older than a version, else None."""
    base = sys.modules.get("ipykernel.kernelbase")
    if base is None or sys.modules["ipykernel"].version_info >= version:
        return None
    return base.Kernel.instance() if base.Kernel.initialized() else None


def comm_manager() -> Any:
    """Return the manager of comm targets; ipykernel uses the ``comm`` package since 6.19."""
    import comm

    kernel = _kernel_before(6, 19)
    return comm.get_comm_manager() if kernel is None else kernel.comm_manager


def create_comm(**options: Any) -> Any:
    import comm

    if _kernel_before(6, 19) is None:
        return comm.create_comm(**options)
    return sys.modules["ipykernel.comm"].Comm(**options)


@contextmanager
def canvas_id() -> Iterator[str]:
    """Yield an id for a canvas's widget. A suffix makes the browser use the control channel.

    ipykernel 6 accepts comm messages on that channel for as long as one of these contexts is open.
    """
    kernel = _kernel_before(7)
    with patches.canvases:
        if kernel is not None and "comm_msg" not in kernel.control_handlers:
            patches.canvases.apply(patches.control_channel_comms, kernel, is_control_message)
        is_patched = patches.control_channel_comms in patches.canvases
        yield uuid4().hex + ("-control" if is_patched else "")
