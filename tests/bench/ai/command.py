"""The parts that are measured of models."""

from __future__ import annotations

from figures import Measure

from ai.first_token import first_token_rows
from ai.graph_steps import graph_step_rows
from ai.table_rows import table_rows

PARTS: dict[str, Measure] = {
    "ai-chat": first_token_rows,
    "ai-graph": graph_step_rows,
    "ai-rows": table_rows,
}
"""Part to what measures it."""
