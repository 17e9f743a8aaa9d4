"""Network services for nodes: the HTTP server, and HTTP, WebSocket and MQTT clients."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from vgd_kernel.services.network.config import NetworkSettings
from vgd_kernel.toolkit.net.http import HttpClient, HttpServer, NetworkTimes
from vgd_kernel.toolkit.net.mqtt import MqttConnector

if TYPE_CHECKING:
    from vgd_kernel.services.network.port_holders import PortHolders


def network_services(
    settings: NetworkSettings, holders: PortHolders | None = None
) -> Mapping[type, Any]:
    # reading the settings imports this package too
    from vgd_kernel.services.lazy_proxy import LazyProxy
    from vgd_kernel.services.network.http_client import AiohttpClient
    from vgd_kernel.services.network.http_server import FlowHttpServer

    return {
        HttpServer: FlowHttpServer(settings, holders),
        HttpClient: AiohttpClient(settings.http_user_agent),
        MqttConnector: LazyProxy(_mqtt_connector),
        NetworkTimes: settings.times(),
    }


def _mqtt_connector() -> MqttConnector:
    from vgd_kernel.services.network.mqtt_client import OwnMqttConnector

    return OwnMqttConnector()
