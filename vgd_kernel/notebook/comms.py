"""Comms in every supported version of ipykernel.

ipykernel 6 has no subshells, so a comm message waits until the running cell ends. JupyterLab's
canvas sends its messages over the control channel there, which has its own thread, as Spyder does.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping
from contextvars import ContextVar, copy_context
from functools import cache
from typing import Any
from uuid import uuid4

is_control_message: ContextVar[bool] = ContextVar("is_control_message", default=False)
"""Whether the current work is for a canvas, although the kernel's current request is a cell."""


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
    """Return a new comm."""
    import comm

    if _kernel_before(6, 19) is None:
        return comm.create_comm(**options)
    return sys.modules["ipykernel.comm"].Comm(**options)


def new_canvas_id() -> str:
    """Return an id for a canvas's widget. Its suffix tells pages to use the control channel."""
    return uuid4().hex + ("-control" if _listen_on_control() else "")


@cache
def _listen_on_control() -> bool:
    """Accept comm messages on the control channel of ipykernel 6; return whether they are."""
    kernel = _kernel_before(7)
    if kernel is None or "comm_msg" in kernel.control_handlers:
        return False
    publish_status, open_comm = kernel._publish_status, kernel.shell_handlers["comm_open"]
    openings: dict[str, Mapping[str, Any]] = {}

    def open_once(stream: Any, identities: Any, message: Mapping[str, Any]) -> None:
        # a page opens on both channels, because a restarted kernel answers only on the shell's
        content = message["content"]
        is_ours = content["target_name"].startswith("vgd.")
        if not is_ours or openings.setdefault(content["comm_id"], content) is content:
            open_comm(stream, identities, message)

    def receive(stream: Any, identities: Any, message: Mapping[str, Any]) -> None:
        context = copy_context()
        context.run(is_control_message.set, True)
        context.run(kernel.comm_manager.comm_msg, stream, identities, message)

    def publish_other_status(status: str, channel: str, parent: Any = None) -> None:
        # after "idle", the server could cull a kernel whose cell is still running
        if channel != "control" or kernel.get_parent(channel).get("msg_type") not in handlers:
            publish_status(status, channel, parent)

    handlers = {"comm_open": open_once, "comm_msg": receive}
    kernel._publish_status = publish_other_status
    kernel.control_handlers.update(handlers)
    kernel.shell_handlers["comm_open"] = open_once
    return True
