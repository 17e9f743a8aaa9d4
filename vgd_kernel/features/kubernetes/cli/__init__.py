"""The ``vgd operator`` command, which runs the Kubernetes operator."""

TASKS = {"cluster": ("operator",)}
