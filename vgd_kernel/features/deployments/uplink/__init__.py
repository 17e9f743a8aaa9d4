"""The single outgoing connection of a device that the server cannot reach.

From the outside in: TCP, through an HTTP proxy if needed (`dialer`); a WebSocket, which a reverse
proxy can forward; mutual TLS between device and server (both in `websocket_tls`); and streams that
either side opens (`multiplexer`). A proxy sees only TLS records. `heartbeat_intervals` has the
timing.
"""
