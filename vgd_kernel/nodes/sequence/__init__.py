"""Nodes that split, join, sort and batch message sequences."""
