"""The way in: tools of flows served by MCP, A2A and HTTP; see `agents.offers`."""
