"""Logs and metrics that every process reports, and the port that serves the metrics."""
