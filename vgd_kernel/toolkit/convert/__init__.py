"""Conversions between a flow and other formats: SVG, Python scripts, notebooks and snippets."""
