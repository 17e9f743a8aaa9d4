"""The parts that are measured of models."""

from __future__ import annotations

from goals import Measure

from ai.first_token import first_token_rows
from ai.graph_steps import graph_step_rows
from ai.table_rows import table_rows

PARTS: dict[str, Measure] = {
    "ai-chat": first_token_rows,
    "ai-graph": graph_step_rows,
    "ai-rows": table_rows,
}
"""Part to what measures it."""

ABOUT = (
    "Medians on {machine[cpu]}, {machine[cores]} cores. The CPU time per row is that of the client "
    "for 200 new rows, four at a time, against a local server with OpenAI's API that answers at "
    "once. The node's time includes its disk cache and the result table; LangChain has no cache."
)
