"""Nodes that transform, route, filter and delay individual messages."""
