"""The runtime of *langgraph* nodes: threads, checkpoints, and drawn or coded graphs.

The modules that import LangGraph are loaded in a background thread, by `threads.Loader`.
"""
