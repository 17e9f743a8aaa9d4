"""The ``vgd palette`` command."""

TASKS = {"extend": ("palette",)}
