"""Compares this kernel's software with a server's before a flow is deployed or scheduled."""

from __future__ import annotations

import logging
from collections.abc import Sequence
from http import HTTPStatus
from typing import TYPE_CHECKING

from vgd_kernel.model.errors import FlowError, ServerError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import installed
from vgd_kernel.services.software import (
    INSTALLATION_ID,
    differences,
    silent_incompatibilities,
    software,
)
from vgd_kernel.toolkit.distribution.shared_state import imported_modules
from vgd_kernel.toolkit.python.environment import declarations, python_sources

if TYPE_CHECKING:
    from vgd_kernel.notebook.canvas_backend import CanvasBackend
    from vgd_kernel.services.client import Client

logger = logging.getLogger(__name__)


def check_server(client: Client, entries: Sequence[Entry], backend: CanvasBackend | None) -> None:
    """Warn, also on the canvas, if the server has other versions of what a flow uses.

    A missing package is only a warning, because a worker on another machine may have it.

    Raises:
        FlowError: The server would ignore a setting, or run another node type of the same name.
    """
    types, modules = sorted({entry["type"] for entry in entries}), _modules(entries)
    try:
        if client.software().get("id") == INSTALLATION_ID:
            return
        server = client.software(modules=modules, types=types)
    except ServerError as error:
        if error.status == HTTPStatus.FORBIDDEN:  # a guest of a space
            return
        if error.status != HTTPStatus.NOT_FOUND:
            raise
        server = {"types": client.palette()}
    kernel = software(modules, types)
    if wrong := "; ".join(silent_incompatibilities(entries, kernel, server)):
        raise FlowError(
            f"The server has other node types than this kernel: {wrong}. Install the same "
            "versions of VisualGridDev and its node packages in both environments, and restart "
            "the server."
        )
    if other := ", ".join(differences(kernel, server)):
        text = (
            f"Deployments and jobs use the server's environment, which has {other}. For the same "
            "results as in this kernel, install the same versions there, or declare the packages "
            "of Python nodes with flow.python_environment()."
        )
        logger.warning("%s", text)
        if backend is not None:
            backend.notify("warn", text)


def _modules(entries: Sequence[Entry]) -> list[str]:
    """Return the top-level modules that a flow imports from its Python environment."""
    names: set[str] = set()
    has_own_packages = bool(declarations(entries))
    for entry in entries:
        if cls := installed().get(entry["type"]):
            names.update(name.partition(".")[0] for name in (cls.__module__, *cls.spec.modules))
        if python_sources(entry) and not has_own_packages:
            names.update(imported_modules(entry))
    return sorted(names - {"vgd_kernel"})
