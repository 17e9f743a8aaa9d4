"""Keeps deployments healthy: monitor, analyse, plan, execute, and remember what helped."""
