"""The way in: tools of flows served by MCP, A2A and HTTP; see `vgd_kernel.features.agents.offers`."""
