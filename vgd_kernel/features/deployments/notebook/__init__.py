"""The notebook API for deployments."""
