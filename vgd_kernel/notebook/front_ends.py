"""Support for Voila and marimo, which show a live canvas but cannot save its changes."""

import sys
import threading
from contextlib import suppress
from pathlib import PurePosixPath
from typing import Any
from urllib.parse import unquote
from uuid import uuid4

from vgd_kernel.settings import whole_environment

NOT_SAVED = {
    "kind": "kept",
    "missing": "Changes are not saved here. To keep them, export the flow from the More menu.",
}
"""The frame for a canvas whose changes last only as long as its `Flow` object."""


def is_voila() -> bool:
    """Return whether Voila started this kernel, for a request or ahead of one."""
    environment = whole_environment()
    return "VOILA_PREHEAT" in environment or environment.get("SERVER_SOFTWARE", "")[:5] == "voila"


def voila_notebook_name() -> str:
    """Return the last part of Voila's URL, which names the notebook if Voila serves a folder."""
    path = whole_environment().get("SCRIPT_NAME", "") if is_voila() else ""
    return PurePosixPath(unquote(path)).name


class MarimoCell:
    def __init__(self, marimo: Any) -> None:
        self._probe = marimo.Thread()  # never started: the only public sign of a cell's lifetime
        thread = threading.current_thread()  # `marimo run` has one for each visitor
        self._session = threading.main_thread() if isinstance(thread, marimo.Thread) else thread

    @classmethod
    def current(cls) -> MarimoCell | None:
        """Return the running cell, or None outside marimo's cells."""
        marimo = sys.modules.get("marimo")
        if marimo is not None and marimo.running_in_notebook():
            with suppress(RuntimeError):  # a callback that belongs to no cell
                return cls(marimo)
        return None

    @property
    def is_discarded(self) -> bool:
        """Whether its variables are gone: it was rerun or deleted, or its session has ended."""
        return getattr(self._probe, "should_exit", False) or not self._session.is_alive()


def reconnect(widget: Any) -> None:
    """Give a widget a new comm if marimo closed it, on a rerun of the cell that first showed it."""
    if getattr(widget.comm, "kernel", None) == "marimo" and getattr(widget.comm, "_closed", False):
        widget._model_id = uuid4().hex
        widget._call_widget_constructed(widget)  # marimo's hook in ipywidgets
        widget.own_id = widget.model_id
