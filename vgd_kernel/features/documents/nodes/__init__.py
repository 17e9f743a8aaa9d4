"""Nodes that read documents, keep them as vectors and answer from them."""
