"""The server side of deployments: where replicas run, and what is known about them."""
