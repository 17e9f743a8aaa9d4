"""Nodes that call other services and agents: MCP, A2A, and any address through the router."""
