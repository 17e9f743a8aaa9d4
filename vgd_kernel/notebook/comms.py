"""Opens Jupyter comms in every supported version of ipykernel."""

from __future__ import annotations

import sys
from contextvars import ContextVar
from functools import cache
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


def new_canvas_id() -> str:
    """Return an id for a canvas's widget. A suffix makes the browser use the control channel."""
    return uuid4().hex + ("-control" if _listen_on_control() else "")


@cache
def _listen_on_control() -> bool:
    """Accept comm messages on the control channel of ipykernel 6; return whether they are."""
    kernel = _kernel_before(7)
    if kernel is None or "comm_msg" in kernel.control_handlers:
        return False
    patches.process.apply(patches.control_channel_comms, kernel, is_control_message)
    return True
