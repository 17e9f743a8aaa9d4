"""Rollouts, which replace and evaluate revisions, and the history of their outcomes."""
