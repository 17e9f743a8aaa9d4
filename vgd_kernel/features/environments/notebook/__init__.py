"""The notebook API for Python environments."""
