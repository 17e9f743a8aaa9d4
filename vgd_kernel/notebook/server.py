"""`connect`: finds the server for this process, or starts a private one."""

from __future__ import annotations

import logging
import sys
import threading
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

from vgd_kernel.model.errors import ServerError
from vgd_kernel.settings import whole_environment

if TYPE_CHECKING:
    from vgd_kernel.services.client import Client

logger = logging.getLogger(__name__)

_connected: list[Client] = []
_spaces: dict[str, Client] = {}
_lock = threading.Lock()  # a canvas asks on another thread than the cells


def connect(
    *, space: str = "", private: bool = False, tell: Callable[[str], None] | None = None
) -> Client:
    """Return a client for the current VisualGridDev server.

    In JupyterLab, this is the server that started the kernel. Elsewhere, it is the server that
    ``vgd`` finds from the working directory. If none is running, a private server is started with a
    warning. It stops when this process exits, along with all of its deployments and jobs.

    Args:
        space: On a JupyterHub, a space other than your own: ``@GROUP``, or the name of a user who
            shares something with you.
        private: Do not warn when a private server is started.
        tell: A callback for that warning. By default, it is printed in a notebook and logged in a
            script.

    Raises:
        ServerError: The server at ``VGD_SERVER_URL`` is not responding, or no server could be
            started.
    """
    with _lock:
        if space:
            if space not in _spaces:
                _spaces[space] = _client_class().in_space(whole_environment(), space)
            return _spaces[space]
        if not _is_connected():
            # not warnings.warn, which would end the scripts that run with -W error
            warn = tell or (print if _is_interactive() else logger.warning)
            _connected.append(_find(warn, private=private))
        return _connected[0]


def known_server() -> Client | None:
    """Return the client of this process's server if there is one; none is started."""
    with _lock:
        if not _is_connected():
            try:
                _connected.append(_lasting())
            except ServerError:
                return None
        return _connected[0]


def _client_class() -> type[Client]:
    from vgd_kernel.services.client import Client  # flows and canvases work without httpx

    return Client


def _is_connected() -> bool:
    """Return whether the cached client's server is still running. A restart counts as new."""
    if _connected and _connected[0].has_ended:
        _connected.pop().close()
    return bool(_connected)


def _lasting() -> Client:
    return _client_class().connect(whole_environment(), near=Path.cwd(), lasting=True)


def _find(warn: Callable[[str], None], *, private: bool) -> Client:
    try:
        return _lasting()
    except ServerError as error:
        if error.status:  # a server is there, and refuses
            raise
    client = _client_class().embedded()
    if not private:
        warn(
            f"No server is running for {Path.cwd()}, so a private one was started. It stops when "
            "this Python process exits, along with everything that you deploy or schedule here. "
            "To keep those running, start `vgd serve` or JupyterLab in that folder, then restart "
            "this process. Call connect(private=True) first to silence this warning."
        )
    return client


def _is_interactive() -> bool:
    """Return whether this is a kernel or an interactive Python session."""
    shell = getattr(sys.modules.get("IPython"), "get_ipython", lambda: None)()
    return shell is not None or hasattr(sys, "ps1") or bool(sys.flags.interactive)
