"""Run history on the command line."""
