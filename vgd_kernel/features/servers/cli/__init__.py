"""The ``vgd servers`` command, which manages the servers that share state."""

TASKS = {"cluster": ("servers",)}
