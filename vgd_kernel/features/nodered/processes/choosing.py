"""How many processes ``--processes`` gives on this machine and with these settings."""

from __future__ import annotations

import logging
from collections.abc import Mapping
from typing import Literal

from vgd_kernel.model.runtime.context_stores import ContextBackend
from vgd_kernel.system.host import CAN_PASS_SOCKETS, usable_cores

logger = logging.getLogger(__name__)


def further_processes(
    setting: int | Literal["auto"], stores: Mapping[str, ContextBackend | None]
) -> int:
    """Return the number of child processes to use, and log the reason if it is zero."""
    count = usable_cores() if setting == "auto" else setting
    watched = [name for name, store in stores.items() if store and store.refresh is not None]
    if count == 1:
        why = "this process can use only one core" if setting == "auto" else ""
    elif not CAN_PASS_SOCKETS:
        why = "Windows cannot pass a socket to a new process"
    elif watched:
        why = f'the context store "{watched[0]}" is reread on every access'
    else:
        return count
    if why:
        logger.warning("All tabs run in one process: %s", why)
    return 0
