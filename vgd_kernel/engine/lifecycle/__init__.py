"""Starts, redeploys, repairs and stops the nodes of a run.

- `starter`, `shutdown`: starting and closing nodes. `python_environment`: a flow's own packages.
- `deployment`: applies a new document. `repairs`: changes that need no document.
- `gc_control`: garbage collection in processes that run flows.
"""
