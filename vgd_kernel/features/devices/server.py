"""Sets up the device registry and its metrics in a server."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from vgd_kernel.app import Hooks, Platform
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.devices.service import Devices, DeviceTable
from vgd_kernel.features.monitoring.collector import Collector
from vgd_kernel.services.cluster.card import describe_labels
from vgd_kernel.services.telemetry.snapshot import Sample


def setup(platform: Platform) -> Hooks:
    devices = Devices(platform.store[DeviceTable], platform[Deployments])
    platform.provide(devices=devices)
    platform[Collector].add_source(lambda: device_samples(devices.all()))
    platform[Collector].subscribe(devices.observe)
    return Hooks(before_start=devices.load, start=devices.start, stop=devices.close)


def device_samples(devices: Iterable[Mapping[str, Any]]) -> Iterator[Sample]:
    for device in devices:
        labels = {"device": device["name"]}
        about = {key: device[key] for key in ("version", "connection")}
        about["labels"] = describe_labels(device["labels"])
        yield Sample("vgd_device_info", labels | about, 1)
        values = {
            "vgd_device_up": int(device["online"]),
            "vgd_device_reconnecting": 1 if device["state"] == "reconnecting" else None,
            "vgd_device_last_seen_timestamp_seconds": round(device["last_seen"]),
            "vgd_device_flows": len(device["flows"]),
            "vgd_device_backlog_messages": device["backlog"],
            "vgd_device_disk_bytes": device["disk_bytes"],
            "vgd_device_disk_limit_bytes": device["disk_limit_bytes"],
            "vgd_device_clones": device["clones"] or None,
        }
        yield from (Sample(k, labels, value) for k, value in values.items() if value is not None)
