"""The ``vgd packages`` command, which lists and cleans up Python environments."""

TASKS = {"flows": ("packages",)}
