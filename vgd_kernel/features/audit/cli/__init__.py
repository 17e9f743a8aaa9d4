"""The ``vgd audit`` command, which shows and verifies the audit log."""

TASKS = {"admin": ("audit",)}
