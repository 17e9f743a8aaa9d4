"""Settings of the network service."""

from __future__ import annotations

from pydantic import BaseModel, ConfigDict, Field

from vgd_kernel.model.network import NetworkTimes
from vgd_kernel.model.times import OptionalSeconds, Seconds
from vgd_kernel.services.network.cors import Cors


class NetworkSettings(BaseModel):
    """Where flows are reached over HTTP, and how long network nodes wait."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    http_host: str = "127.0.0.1"
    """Address that http in and WebSocket nodes listen on; ``0.0.0.0`` for all of the machine."""
    http_port: int = Field(default=1880, ge=0, le=65535)
    """Port that http in and WebSocket nodes listen on; Node-RED has the same. All deployments of
    a server answer there. Where it is taken, and in the spaces of a hub unless it is set, they get
    another stable port, which ``vgd deploy`` prints."""
    http_node_root: str = "/"
    """Path that all http in and WebSocket nodes are below; ``/`` for none."""
    http_body_limit_bytes: int = Field(default=5 * 1024 * 1024, gt=0)
    """Largest JSON or form body of a request, in bytes; Node-RED's ``apiMaxLength``."""
    http_upload_limit_bytes: int = Field(default=512 * 1024 * 1024, gt=0)
    """Largest body of any other kind, such as a form with files, in bytes."""
    http_node_cors: Cors | None = None
    """Which pages of other origins may use http in nodes: a table, or just the origins (``*`` for
    all); none when absent. Node-RED's ``httpNodeCors``."""
    inbound_websocket_timeout_s: Seconds = Field(default=5.0, ge=0)
    """How long a WebSocket on a path that no node serves may wait for one, then it is closed."""
    tcp_message_queue_size: int = Field(default=1000, gt=0)
    """Messages that wait for a connection of a tcp request node; then the oldest is dropped."""
    socket_reconnect_s: Seconds = Field(default=10.0, gt=0)
    """Seconds before a TCP client connects again."""
    mqtt_reconnect_s: Seconds = Field(default=5.0, gt=0)
    """Seconds before an MQTT client connects again."""
    socket_timeout_s: OptionalSeconds = Field(default=None, gt=0)
    """Seconds without traffic after which a TCP connection is closed; never when absent."""
    http_user_agent: str = "VisualGridDev"
    """What http request nodes call themselves, where a message does not say it."""
    http_request_timeout_s: Seconds = Field(default=120.0, gt=0)
    """Longest HTTP request in seconds, unless its message says otherwise."""

    def times(self) -> NetworkTimes:
        """Return the waits and bounds, as nodes ask for them."""
        return NetworkTimes(
            socket_reconnect_s=self.socket_reconnect_s,
            mqtt_reconnect_s=self.mqtt_reconnect_s,
            socket_timeout_s=self.socket_timeout_s,
            http_request_timeout_s=self.http_request_timeout_s,
            tcp_message_queue_size=self.tcp_message_queue_size,
        )


__all__ = ("NetworkSettings",)
