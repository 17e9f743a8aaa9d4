"""The ``vgd model`` command."""

TASKS = {"deploy": ("model",)}
