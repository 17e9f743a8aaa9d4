"""Measures and limits the resource usage of spaces, deployments and jobs."""
