"""REST routes for deployments and their workers."""
