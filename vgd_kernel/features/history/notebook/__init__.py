"""Run history in Python."""
