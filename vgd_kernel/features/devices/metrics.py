"""Declares the Prometheus metrics of devices, which remain while a device is offline."""

from vgd_kernel.toolkit.telemetry.metric import Metric

_DEVICE = ("device",)

METRICS = (
    Metric("vgd_device_up", "gauge", "", _DEVICE, "1 if the device is connected, otherwise 0."),
    Metric("vgd_device_info", "gauge", "", (*_DEVICE, "version", "connection", "labels"),
           "Always 1; its labels describe the device."),
    Metric("vgd_device_reconnecting", "gauge", "", _DEVICE,
           "1 while a restarted server is waiting for the device; otherwise absent."),
    Metric("vgd_device_last_seen_timestamp_seconds", "gauge", "seconds", _DEVICE,
           "Unix time of the device's last heartbeat."),
    Metric("vgd_device_flows", "gauge", "", _DEVICE, "Deployments assigned to the device."),
    Metric("vgd_device_backlog_messages", "gauge", "messages", _DEVICE,
           "Messages waiting in its outboxes and on its stalled wires, as last reported."),
    Metric("vgd_device_disk_bytes", "gauge", "bytes", _DEVICE, "Disk usage, as last reported."),
    Metric("vgd_device_disk_limit_bytes", "gauge", "bytes", _DEVICE, "Size of that disk."),
    Metric("vgd_device_clones", "gauge", "", _DEVICE,
           "Machines that were refused for using the device's identity; absent if none."),
)  # fmt: skip
