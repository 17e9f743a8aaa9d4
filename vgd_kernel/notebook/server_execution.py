"""Identifies the cells that a Jupyter server executes for a page, as it does under Jupyter AI.

Such a request looks like one from nbconvert: it has no metadata and allows no input. The page
therefore announces each cell in a silent request (``lab/cell/serverExecution.ts``). When the cell
arrives, its request gets the metadata that the page would have sent; see `drawn.notebook`.
"""

from collections.abc import Mapping
from typing import Any

_queue: list[str] = []
"""The IDs of the announced cells, in the order in which they will run."""

_announcements: dict[str, dict[str, Any]] = {}
"""The metadata of the latest announcement of each of these cells."""


def announce() -> None:
    """Expect the cell that the current request's metadata describes."""
    shell = _shell()
    metadata = shell.parent_header["metadata"]
    cell_id = metadata["announced"]["id"]
    _queue.append(cell_id)
    _announcements[cell_id] = metadata
    callbacks = shell.events.callbacks["pre_run_cell"]
    if _identify_cell not in callbacks:
        callbacks.insert(0, _identify_cell)  # other callbacks ask which cell is running


def is_interactive(request: Mapping[str, Any]) -> bool:
    """Return whether a kernel request comes from a user, and not from papermill or nbconvert."""
    if "announced" in (request.get("metadata") or {}):
        return True
    # those tools cannot prompt for input; the requests of a canvas have no such field
    return bool((request.get("content") or {}).get("allow_stdin", True))


def _identify_cell(info: Any) -> None:
    request = _shell().parent_header
    sources = [_announcements[cell_id]["announced"]["source"] for cell_id in _queue]
    if is_interactive(request) or info.raw_cell not in sources:
        return
    position = sources.index(info.raw_cell)
    cell_id = _queue[position]
    request["metadata"].update(_announcements[cell_id], cellId=cell_id)
    del _queue[: position + 1]  # the server has refused or canceled the earlier ones
    for finished in _announcements.keys() - set(_queue):
        del _announcements[finished]


def _shell() -> Any:
    from IPython import get_ipython

    return get_ipython()
