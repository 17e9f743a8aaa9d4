"""Queues and caches on the disk of the machine where a flow runs."""
