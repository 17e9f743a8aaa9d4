"""Rollouts: how a new revision replaces the old one, and what the history says of each."""
