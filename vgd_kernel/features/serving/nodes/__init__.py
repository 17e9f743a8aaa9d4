"""The *predict* node."""
