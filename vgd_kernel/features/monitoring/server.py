"""Sets up the metrics collector, alerts and time series recorder in a server."""

import asyncio
import math
import time
from typing import Any

from vgd_kernel.app import Hooks, Platform
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.jobs.delivery import NotificationSender
from vgd_kernel.features.jobs.samples import job_samples
from vgd_kernel.features.jobs.settings import ScheduleSettings
from vgd_kernel.features.monitoring.alerts import Alerts, AlertTable
from vgd_kernel.features.monitoring.collector import ClusterSamples, Collector
from vgd_kernel.features.monitoring.series.overview import overview_now, warnings_of
from vgd_kernel.features.monitoring.series.recorder import Recorder
from vgd_kernel.features.monitoring.settings import SeriesSettings
from vgd_kernel.services.telemetry.snapshot import Snapshot


def setup(platform: Platform) -> Hooks:
    """Provide `Collector`, `Alerts`, `Recorder` and its `SeriesStore`."""
    settings, deployments = platform.settings, platform[Deployments]
    collector = Collector(settings.telemetry.metrics_interval_s)
    collector.add_source(cluster := ClusterSamples(deployments, collector.leftovers))
    collector.add_source(lambda: asyncio.to_thread(job_samples, platform.store, time.time()))
    sender = NotificationSender(settings[ScheduleSettings], deployments.send)
    alerts = Alerts(platform.store[AlertTable], settings.telemetry, platform.root, sender)
    collector.subscribe(alerts.observe)
    recorder = Recorder(platform.store.folder, settings[SeriesSettings], alerts)

    async def record(snapshot: Snapshot) -> None:
        warnings = warnings_of(snapshot, cluster.described, alerts.overview(math.inf)["alerts"])
        await recorder.take(snapshot, warnings)

    collector.subscribe(record)
    platform.provide(collector=collector, alerts=alerts, recorder=recorder, series=recorder.store)

    async def overviews(rows: list[dict[str, Any]]) -> dict[str, dict[str, str]]:
        facts = collector.latest, rows, alerts.overview()["alerts"]
        flows = (await asyncio.to_thread(overview_now, *facts))["flows"]
        return {it["name"]: {"health": it["health"], "reason": it["reason"]} for it in flows}

    deployments.overviews = overviews

    async def start() -> None:
        await alerts.start()
        recorder.start()

    async def stop() -> None:
        await alerts.close()
        await recorder.close()

    # other features subscribe when they start, and get no snapshot once they have stopped
    return Hooks(start=start, after_start=collector.start, before_stop=collector.close, stop=stop)
