"""The ``vgd table`` command, which shows this machine's replicated tables."""

TASKS = {"monitor": ("table",)}
