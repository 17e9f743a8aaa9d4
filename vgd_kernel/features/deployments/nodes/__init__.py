"""The fitness node, which defines the metrics that evaluate a deployment."""
