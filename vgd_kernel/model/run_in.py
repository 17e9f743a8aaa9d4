"""The choice of where a node does its work."""

from __future__ import annotations

from typing import Any, Literal

from pydantic import Field
from pydantic.config import JsonDict

RunIn = Literal["loop", "thread", "process", "dask"]
"""Where a node's work runs: on the event loop, or through `services.HeavyWork`."""

_LABELS: JsonDict = {
    "loop": "Event loop",
    "thread": "Thread",
    "process": "Separate process",
    "dask": "Dask cluster",
}


def run_in_field(default: RunIn = "loop") -> Any:
    """Declare the field that selects where a node's work runs."""
    return Field(
        default=default,
        title="Run in",
        description=(
            "Long-running tasks block the flow unless they run separately. Results stay in order."
        ),
        json_schema_extra={"x-vgd": {"labels": _LABELS}},
    )
