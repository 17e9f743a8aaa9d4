"""Notebooks that run by the clock, and the running of notebooks itself."""
