"""The protocols and data types of HTTP, WebSocket, MQTT and TLS, as nodes use them."""
