"""The monitoring commands: ``vgd top``, ``vgd alerts`` and ``vgd grafana``."""

TASKS = {"monitor": ("top", "alerts", "grafana")}
