"""Notebook support for tables: previews on the canvas, and export as a pandas script."""
