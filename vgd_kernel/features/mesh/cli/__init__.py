"""The ``vgd mesh`` command, which shows the machines and their links."""

TASKS = {"cluster": ("mesh",)}
