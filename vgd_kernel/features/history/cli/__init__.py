"""The ``vgd history`` command, which shows and retries recorded runs."""

TASKS = {"monitor": ("history",)}
