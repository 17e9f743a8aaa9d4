"""Sets up the device registry in a server."""

from __future__ import annotations

from vgd_kernel.app import Hooks, Platform
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.devices.samples import device_samples
from vgd_kernel.features.devices.service import Devices
from vgd_kernel.features.devices.store import DeviceTable
from vgd_kernel.features.monitoring.collector import Collector


def setup(platform: Platform) -> Hooks:
    """Provide `Devices`."""
    devices = Devices(platform.store[DeviceTable], platform[Deployments])
    platform.provide(devices=devices)
    platform[Collector].add_source(lambda: device_samples(devices.all()))
    platform[Collector].subscribe(devices.observe)
    return Hooks(before_start=devices.load, start=devices.start, stop=devices.close)
