"""The data that a run reports: events, faults, metrics and traces."""
