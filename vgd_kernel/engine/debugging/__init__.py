"""Message hooks, and the debugger and recorder that are built on them.

- `hooks`, `interception`: registering and calling hooks. `debugger`: breakpoints.
- `recorder`, `recording`: every delivery of a run. `buffers`: bounded storage for messages.
"""
