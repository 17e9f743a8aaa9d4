"""Nodes that load, chunk, embed, store and retrieve documents, and answer from them."""
