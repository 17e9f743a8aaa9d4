"""The ``vgd backup`` and ``vgd restore`` commands."""

TASKS = {"admin": ("backup", "restore")}
