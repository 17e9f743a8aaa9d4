"""Metadata of node types: names, labels, port types, the palette and community nodes."""
