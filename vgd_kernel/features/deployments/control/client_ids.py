"""Finds MQTT connections that share a client ID. A broker keeps only the newest of them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

from vgd_kernel.engine.environment import Environment
from vgd_kernel.model.expand import expand
from vgd_kernel.model.fields import has_environment
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.registry import has_type

_LOOPBACK = ("", "localhost", "127.0.0.1", "::1")  # not `is_loopback`: 127.0.0.2 is another broker


@dataclass(frozen=True, slots=True)
class MqttClient:
    """The connections that one broker node makes: one for each replica of its partition."""

    client_id: str
    host: str
    port: str
    partition: str
    replicas: int
    is_on_each_device: bool = False


def has_client_id(entries: Iterable[Entry]) -> bool:
    """Return whether a flow has a broker node with a client ID."""
    return any(entry.get("clientid") and has_type(entry, "mqtt-broker") for entry in entries)


def clients_of(
    entries: list[Entry], environment: Mapping[str, str], partition: str, replicas: int
) -> Iterator[MqttClient]:
    """Yield the clients of a partition, except those whose ID a worker's environment sets."""
    flow = expand(FlowDocument(entries))
    variables = Environment(flow, environment)
    used = {str(entry.get("broker")) for entry in flow.nodes.values() if not entry.get("d")}
    for id, entry in flow.nodes.items():
        if id in used and not entry.get("d") and has_type(entry, "mqtt-broker"):
            values = variables.substituted(entry)
            client_id = str(values.get("clientid") or "")
            if client_id and not has_environment(client_id):
                yield MqttClient(client_id, *_address(values), partition, replicas)


def _address(values: Entry) -> tuple[str, str]:
    host, port = str(values.get("broker") or "").lower(), str(values.get("port") or 1883)
    if "://" in host:
        host = host.partition("://")[2].partition("/")[0].rpartition("@")[2]
        name, colon, number = host.rpartition(":")
        host, port = (name, number) if colon and number.isdigit() else (host, "1883")
    return "localhost" if host.strip("[]") in _LOOPBACK else host, port


def conflicts(name: str, clients: Mapping[str, Iterable[MqttClient]]) -> list[str]:
    """Return a warning for each client ID that a deployment shares, with itself or with others."""
    users: dict[tuple[str, str, str], list[tuple[str, MqttClient]]] = {}
    for deployment, own in clients.items():
        for client in own:
            users.setdefault((client.client_id, client.host, client.port), []).append(
                (deployment, client)
            )
    warnings = [
        f"Every device connects to {client.host}:{client.port} with the MQTT client ID "
        f'"{client.client_id}". The broker disconnects one whenever another connects. Use '
        "${VGD_DEVICE_NAME} as the client ID, or leave it empty."
        for client in clients.get(name, ())
        if client.is_on_each_device and client.host != "localhost"
    ]
    for (client_id, host, port), connections in users.items():
        total = sum(client.replicas for _, client in connections)
        if total > 1 and any(deployment == name for deployment, _ in connections):
            where = ", ".join(
                f'{client.replicas} in partition "{client.partition}" of "{deployment}"'
                for deployment, client in connections
            )
            condition = "If they run on the same machine, the" if host == "localhost" else "The"
            warnings.append(
                f'{total} connections to {host}:{port} use the MQTT client ID "{client_id}" '
                f"({where}). {condition} broker disconnects one whenever another connects. Give "
                "each its own broker node and client ID, or leave the client ID empty."
            )
    return warnings
