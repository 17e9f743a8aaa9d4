"""The message queue and its hot path.

- `scheduler`: the queue. `ports` and `closures`: compiled inputs and outputs.
  `streams`: output that is created lazily.
- `clock`, `timers`, `activity`: time, tasks and idle detection. `watchdog`: time limits.
- `barrier`, `burst_end`: markers that pass through the queue. `sampling`, `sizes`: measurements.
"""
