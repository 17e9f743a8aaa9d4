"""A papermill engine that passes the path of the executed notebook to the kernel.

A notebook stores its canvas changes, but papermill sends a kernel only the source of each cell.
This engine is papermill's own, plus what JupyterLab's extension does: it adds the relevant parts of
the notebook to the metadata of the requests (see `vgd_kernel.notebook.drawn.notebook`).

papermill imports this module through an entry point, so it must stay cheap to import.
"""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from papermill.engines import NBClientEngine, papermill_engines
from papermill.iorw import papermill_io
from papermill.log import logger
from traitlets.config import Config

_FLOW_MIME = "application/vnd.visualgriddev.flow+json"
_WIDGET_MIME = "application/vnd.jupyter.widget-view+json"
_OVERRIDES = r"Warning: The flow .* differs from its code\.\n.*(?:\n  .*)+"


class NotebookEngine(NBClientEngine):  # type: ignore[misc]  # papermill has no types
    """papermill's default engine, with the notebook's canvas changes in each request."""

    @classmethod
    def execute_notebook(cls, nb: Any, kernel_name: str, *args: Any, **options: Any) -> Any:
        """Execute a notebook. Its outputs are read here, before papermill clears them."""
        origin = {**_location(options.get("input_path")), "notebook": _excerpt(nb)}
        config = Config(options.get("config") or {})  # a copy: callers may share theirs
        session = dict(config.get("Session", {}))
        session["metadata"] = {**session.get("metadata", {}), "vgd": origin}
        config["Session"] = Config(session)
        result = super().execute_notebook(nb, kernel_name, *args, **{**options, "config": config})
        if not options.get("log_output"):
            _log_overrides(result)
        return result


def _log_overrides(notebook: Mapping[str, Any]) -> None:
    """Repeat the kernel's warnings about canvas changes, which are only in the cell outputs."""
    for cell in notebook["cells"]:
        for output in cell.get("outputs", ()):
            for warning in re.findall(_OVERRIDES, "".join(output.get("text", ""))):
                logger.warning("%s", warning)


def _location(path: object) -> dict[str, Any]:
    if not isinstance(path, str) or "://" in path:
        return {"path": ""}
    # papermill has already changed to the `cwd` option; its file handler remembers where it was
    start = getattr(papermill_io.get_handler(path), "_cwd", None) or Path.cwd()
    return {"path": str(Path(start, path)), "keepsDirectory": Path(start) != Path.cwd()}


def _excerpt(notebook: Mapping[str, Any]) -> dict[str, Any]:
    """Return the parts of a notebook that say which canvas changes it has."""
    metadata = {k: v for k, v in notebook["metadata"].items() if k in ("vgd", "language_info")}
    cells = [
        {"id": cell.get("id", ""), "source": cell["source"], "outputs": _flow_outputs(cell)}
        for cell in notebook["cells"]
        if cell["cell_type"] == "code"
    ]
    return {"metadata": metadata, "cells": cells}


def _flow_outputs(cell: Mapping[str, Any]) -> list[dict[str, Any]]:
    outputs = []
    for data in (output.get("data", {}) for output in cell.get("outputs", ())):
        if isinstance(flow := data.get(_FLOW_MIME), Mapping):
            needs_entries = "kept" in flow and "changes" not in flow  # edits without a record
            flow = {k: v for k, v in flow.items() if k != "entries" or needs_entries}
            outputs.append({"data": {_FLOW_MIME: flow, _WIDGET_MIME: data.get(_WIDGET_MIME)}})
    return outputs


if papermill_engines.get_engine(None) is NBClientEngine:  # another package's default stays
    papermill_engines.register(None, NotebookEngine)

# The entry point names this module, which papermill then uses as the engine "vgd". It cannot name
# the class: importing this module first would load the entry point before the class exists.
execute_notebook = NotebookEngine.execute_notebook
nb_kernel_name = NotebookEngine.nb_kernel_name
nb_language = NotebookEngine.nb_language
