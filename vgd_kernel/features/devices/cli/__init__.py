"""The ``vgd device`` command, which lists and manages devices."""

TASKS = {"cluster": ("device",)}
