"""The ``vgd packages`` command, which installs a flow's packages or deletes unused ones."""

TASKS = {"flows": ("packages",)}
