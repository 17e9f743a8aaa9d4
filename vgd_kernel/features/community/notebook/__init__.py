"""Notebook support for community nodes: the palette manager of the canvas."""
