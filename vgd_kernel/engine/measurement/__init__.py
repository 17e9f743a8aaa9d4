"""Counts, metrics and resource usage of a run, computed on request.

- `counters`, `metrics`: per node and tab. `meter`: readings for monitoring.
- `live_frames`: updates for a canvas.
"""
