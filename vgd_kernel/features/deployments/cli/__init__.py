"""The ``vgd`` commands for deployments, workers and certificates."""

TASKS = {
    "common": ("deploy", "ps", "logs"),
    "deploy": ("start", "stop", "send", "rollout", "promote", "group"),
    "cluster": ("worker", "ca"),
}
