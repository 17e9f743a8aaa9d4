"""Sets up worker upgrades in a server."""

from vgd_kernel.app import Hooks, Platform
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.devices.service import Devices
from vgd_kernel.features.environments.cache import Cache
from vgd_kernel.features.monitoring.collector import Collector
from vgd_kernel.features.upgrades.store import UpgradeTable


def is_in_use(platform: Platform) -> bool:
    return bool(platform.store[UpgradeTable].all())


def setup(platform: Platform) -> Hooks:
    from vgd_kernel.features.upgrades.service import Upgrades

    table, cache = platform.store[UpgradeTable], Cache.of(platform.settings)
    job_wait_s = platform.settings.cluster.job_wait_s
    upgrades = Upgrades(platform[Deployments], platform[Devices], table, cache, job_wait_s)
    platform.provide(upgrades=upgrades)
    platform[Collector].add_source(upgrades.samples)
    return Hooks(start=upgrades.resume, stop=upgrades.close, has_work=upgrades.is_running)
