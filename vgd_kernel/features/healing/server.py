"""Sets up the healing service in a server."""

from vgd_kernel.app import Hooks, Platform
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.deployments.store.state import StateTable
from vgd_kernel.features.healing.service import Healing
from vgd_kernel.features.healing.settings import HealingSettings
from vgd_kernel.features.healing.store import HealingTables
from vgd_kernel.features.monitoring.alerts import Alerts
from vgd_kernel.features.monitoring.collector import Collector
from vgd_kernel.features.monitoring.series.store import SeriesStore


def setup(platform: Platform) -> Hooks:
    healing = Healing(
        platform[Deployments],
        platform.store[HealingTables],
        platform.settings[HealingSettings],
        states=platform.store[StateTable],
        collector=platform[Collector],
        series=platform[SeriesStore],
        alerts=platform[Alerts],
        max_workers=platform.settings.cluster.most_workers,
    )
    platform.provide(healing=healing)
    return Hooks(start=healing.start, stop=healing.close)
