"""Removes the cells, inputs and outputs that cell tags exclude from a notebook's report.

Jupyter Book writes ``remove-output`` and ``hide-output``, nbconvert's documentation
``remove_output``. A report may be printed or mailed, so what is hidden is removed too.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

_TAG = re.compile(r"(?:remove|hide)[-_ ]?(?:all[-_ ]?|single[-_ ]?)?([a-z]+?)s?")


def apply_tags(notebook: Any) -> None:
    """Remove the tagged cells, inputs and outputs from an ``nbformat`` notebook, in place."""
    cells = []
    for cell in notebook.cells:
        parts = _removed(cell)
        if "cell" in parts or ("input" in parts and cell.cell_type != "code"):
            continue
        cells.append(cell)
        if "input" in parts:
            cell.source = ""
            cell.metadata["transient"] = {"remove_source": True}  # nbconvert's templates read it
        if cell.cell_type == "code":
            cell.outputs = [
                output
                for output in cell.outputs
                if not parts & {"output", output.get("name")} and "output" not in _removed(output)
            ]
    notebook.cells = cells


def _removed(item: Mapping[str, Any]) -> set[str]:
    """Return what the tags of a cell or an output remove: ``cell``, ``input``, ``stdout``, ….

    >>> sorted(_removed({"metadata": {"tags": ["Remove_Input", "hide-outputs", "parameters"]}}))
    ['input', 'output']
    """
    tags = item.get("metadata", {}).get("tags", ())
    return {match[1] for tag in tags if (match := _TAG.fullmatch(str(tag).strip().lower()))}
