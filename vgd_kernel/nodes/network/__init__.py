"""Nodes for HTTP, WebSockets, MQTT, TCP and UDP."""
