"""The tables for deployments in the server's store."""
