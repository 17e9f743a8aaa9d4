"""The one address of all deployments: its port, the routing table, and the way to the workers."""
