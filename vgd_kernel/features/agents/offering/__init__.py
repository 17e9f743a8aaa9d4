"""Servers that publish a flow's tools over MCP, A2A and HTTP; see `agents.offers`."""
