"""The ``vgd heal`` command, which lists incidents and controls remedies."""

TASKS = {"monitor": ("heal",)}
