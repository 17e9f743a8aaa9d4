"""Writes and reads a run's named results, in a notebook's outputs or a flow's results file."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from vgd_kernel.toolkit.security.redaction import REDACTED
from vgd_kernel.toolkit.values.serialize import to_jsonable

RESULT_TYPE = "application/vnd.vgd.result+json"
"""MIME type of a cell's output that records a result: ``{"name": TEXT, "value": JSON}``."""

RESULTS = "results.jsonl"
"""File in the folder of a flow's run: such an object per line."""

unmasked: dict[str, Any] = {}
"""The results that this process has masked in that file."""


def add_result(folder: Path, name: str, value: Any) -> int:
    """Record a result of a flow and return its size; threads and processes may do so at once."""
    unmasked.pop(name, None)
    if (masked := to_jsonable(value)) != value:
        unmasked[name] = value
    line = json.dumps({"name": name, "value": masked}, ensure_ascii=False)
    with (folder / RESULTS).open("a", encoding="utf-8", newline="\n") as file:
        return file.write(line + "\n")


def masked_names(values: Mapping[str, Any]) -> list[str]:
    """Return the names of the values in which a secret was replaced."""
    return [name for name, value in values.items() if REDACTED in str(value)]


def read_results(folder: Path) -> dict[str, Any]:
    """Return the results of a flow; the last of a name counts."""
    try:
        lines = (folder / RESULTS).read_text(encoding="utf-8").splitlines()
    except OSError:
        return {}
    return {each["name"]: each["value"] for each in map(json.loads, lines)}


def notebook_results(notebook: Mapping[str, Any]) -> dict[str, Any]:
    """Return the results that an executed notebook recorded; the last of a name counts."""
    results: dict[str, Any] = {}
    for cell in notebook["cells"]:
        for output in cell.get("outputs", ()):
            recorded = output.get("data", {}).get(RESULT_TYPE)
            if isinstance(recorded, dict) and "name" in recorded:
                results[str(recorded["name"])] = recorded.get("value")
    return results
