"""The runtime of *langgraph* nodes: threads, checkpoints, and drawn or coded graphs.

The modules that import LangGraph are loaded in a background thread, by `loading`.
"""

from vgd_kernel.features.ai.graphs.service import LangGraphs

__all__ = ("LangGraphs",)
