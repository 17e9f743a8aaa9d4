"""The router's built-in protocol clients: HTTP, MQTT, MCP and A2A."""
