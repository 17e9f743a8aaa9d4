"""Answers the canvas's requests about a notebook node: its parameters and its files."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.model.errors import FlowError
from vgd_kernel.notebook.server import known_server
from vgd_kernel.services.inspection import Ask
from vgd_kernel.services.server_discovery import path_on_server

if TYPE_CHECKING:
    from vgd_kernel.notebook.canvas_backend import CanvasBackend


def step_questions(backend: CanvasBackend) -> dict[str, Ask]:
    """Return the requests ``notebook.parameters``, ``notebook.path`` and ``notebook.copy``."""

    def locate(name: str) -> Path:
        return backend.folder / Path(name).expanduser()

    def parameters(notebook: str) -> list[dict[str, Any]]:
        """Return the parameters that a notebook declares."""
        from vgd_kernel.features.jobs.running import notebook_parameters as reader

        declared = reader.notebook_parameters(reader.read_notebook(locate(notebook))) or {}
        return [
            {"name": each.name, "default": each.default, "kind": each.kind, "help": each.help}
            for each in declared.values()
        ]

    def copy(node: str) -> str:
        """Return the path of a node's latest executed copy."""
        if (file := backend.flow.inspection.steps.copies.get(node)) is None:
            raise FlowError("This node has no executed copy from this canvas. Run the flow first.")
        return _on_server(file)

    return {
        "notebook.parameters": lambda notebook: asyncio.to_thread(parameters, notebook),
        "notebook.path": lambda notebook: asyncio.to_thread(lambda: _on_server(locate(notebook))),
        "notebook.copy": lambda node: asyncio.to_thread(copy, node),
    }


def _on_server(file: Path) -> str:
    if not file.is_file():
        raise FlowError(f"The notebook {file} was not found.")
    client = known_server()
    return str(file) if client is None else path_on_server(file.resolve(), client.url)
