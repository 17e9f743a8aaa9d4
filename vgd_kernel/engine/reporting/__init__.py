"""Errors, statuses, logs, node health and traces.

- `event_dispatch`: the entry point. `routing`: catch, status and complete nodes. `errors`: error
  messages.
- `readiness`: faults of started nodes. `tracer`: spans.
"""
