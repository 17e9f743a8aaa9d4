"""The HTTP gateway of all deployments: its ports, routing table and request forwarding."""
