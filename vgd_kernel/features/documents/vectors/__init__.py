"""Vectors: the store in SQLite, its indexes, and the models that embed and rerank texts."""
