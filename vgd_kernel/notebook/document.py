"""Runs the flow of a JupyterLab flow document in a dedicated kernel, over a comm.

The document opens a comm to `TARGET` and sends ``{"kind": "flow", "entries": [...]}`` before
anything that needs the current flow. Commands, requests and frames are those of the notebook
canvas. Sessions are keyed by path, so reloaded and additional pages see the same run. ``{"kind":
"renamed", "path": ...}`` reports a new path. ``{"kind": "draft", "entries": [...]}`` follows an
edit, and only updates which nodes are marked as stale.
"""

import logging
import threading
from collections.abc import Callable, Mapping
from pathlib import Path, PurePosixPath
from typing import Any, Protocol

from vgd_kernel.app import types_for
from vgd_kernel.model.errors import VgdError
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.notebook.canvas_backend import CanvasBackend
from vgd_kernel.notebook.flow import Flow
from vgd_kernel.notebook.frame_cache import FrameCache
from vgd_kernel.notebook.preloading import preload_for_canvas

TARGET = "vgd.flow"

logger = logging.getLogger(__name__)


class Comm(Protocol):
    """The part of the Jupyter comm interface that is used here."""

    def send(self, data: Mapping[str, Any]) -> None:
        """Send data."""

    def on_msg(self, call: Any) -> None:
        """Call back with each message."""

    def on_close(self, call: Any) -> None:
        """Call back when the other side closes."""


class DocumentFlow(Flow):
    """The flow of a document. Canvas changes are stored in its file, not in a notebook."""

    document_file: Path | None = None

    def take_edits(self) -> None:
        """Do nothing, because the page sends the flow with its edits."""

    def source_file(self) -> Path | None:
        """Return the absolute path of the document, if the server's root folder is known."""
        return self.document_file


class DocumentSession:
    def __init__(self, path: str, renamed: Callable[[DocumentSession, str], None]) -> None:
        """Start with an empty flow. ``renamed`` is called when the document's path changes."""
        self.flow = DocumentFlow(
            path.rsplit("/", 1)[-1].removesuffix(".json").removesuffix(".flow")
        )
        self._root = _server_root(path)
        self._locate(path)
        self.flow.registry = types_for(self.flow, self.flow.document_file)
        self._renamed = renamed
        self._comms: list[Comm] = []
        self._frames = FrameCache()
        self._lock = threading.Lock()
        self.backend = CanvasBackend(self.flow, self.post)
        self.flow.serve(self.backend)

    def _locate(self, path: str) -> None:
        """Record the document's location. The kernel's working directory does not follow it."""
        file = self._root and self._root / path
        self.flow.document_file = file if file and file.parent.is_dir() else None

    def open(self, comm: Comm) -> None:
        """Serve one more page."""
        comm.on_msg(lambda msg: self.receive(msg["content"]["data"]))
        comm.on_close(lambda msg: self._close(comm))
        with self._lock:
            self._comms.append(comm)
            for frame in self._frames.frames():
                comm.send(frame)
        self.backend.data_problems.watch()

    def post(self, frame: Mapping[str, Any]) -> None:
        """Send a frame to all pages. Safe from any thread."""
        with self._lock:
            self._frames.take(frame)
            for comm in self._comms:
                comm.send(dict(frame))

    def receive(self, data: Mapping[str, Any]) -> None:
        """Handle a message from a page: the flow, a command or a request."""
        try:
            match data.get("kind"):
                case "flow":
                    self.flow.replace(data["entries"])
                    preload_for_canvas(data["entries"])
                case "draft":
                    draft = FlowDocument(data["entries"])
                    self.backend.freshness.edited(draft)
                    self.backend.data_problems.edited(draft)
                    preload_for_canvas(data["entries"])
                case "command":
                    self.backend.command(dict(data))
                case "ask":
                    self.backend.ask(dict(data))
                case "renamed":
                    self._locate(str(data["path"]))
                    self._renamed(self, str(data["path"]))
        except VgdError as error:
            self.post({"kind": "notice", "level": "error", "message": str(error)})
        except Exception as error:  # boundary: shown on the canvas
            logger.warning("%s failed", data.get("kind"), exc_info=True)
            text = str(error) or type(error).__name__
            self.post({"kind": "notice", "level": "error", "message": text})

    def _close(self, comm: Comm) -> None:
        with self._lock:
            self._comms.remove(comm)


def _server_root(path: str) -> Path | None:
    """Return the server's root folder, given that this kernel began in the folder of a document."""
    here, parts = Path.cwd(), PurePosixPath(path).parent.parts
    if not parts:
        return here
    return here.parents[len(parts) - 1] if here.parts[-len(parts) :] == parts else None


def register(shell: Any) -> None:
    """Register the comm target for flow documents. Does nothing outside a kernel."""
    manager = getattr(getattr(shell, "kernel", None), "comm_manager", None)
    if manager is None:
        return
    sessions: dict[str, DocumentSession] = {}

    def opened(comm: Comm, message: Mapping[str, Any]) -> None:
        path = str(message["content"]["data"].get("path", "flow"))
        if path not in sessions:
            sessions[path] = DocumentSession(path, renamed)
        sessions[path].open(comm)

    def renamed(session: DocumentSession, path: str) -> None:
        for old in [old for old, known in sessions.items() if known is session]:
            del sessions[old]
        sessions[path] = session

    manager.register_target(TARGET, opened)
