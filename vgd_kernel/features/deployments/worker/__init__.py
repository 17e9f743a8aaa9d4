"""The worker side of deployments: the flow host, its data directory and its link to the server."""
