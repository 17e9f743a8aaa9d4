"""The protocols that come with the router, as a client: HTTP, MQTT, MCP and A2A."""
