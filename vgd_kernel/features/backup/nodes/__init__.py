"""The backup node."""
