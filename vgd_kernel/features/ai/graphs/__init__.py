"""Graphs by LangGraph: threads, their checkpoints, and the graphs themselves.

Only `drawn`, `written`, `program` and `saver` import LangGraph; they are loaded beside the loop.
"""

from vgd_kernel.features.ai.graphs.service import LangGraphs

__all__ = ("LangGraphs",)
