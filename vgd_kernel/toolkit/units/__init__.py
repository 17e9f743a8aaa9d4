"""Parsing and formatting of durations, sizes and cron expressions, and trends over time."""
