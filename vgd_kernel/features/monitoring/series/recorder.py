"""Records every snapshot in the time series store, and exports it to an external database."""

from __future__ import annotations

import asyncio
import contextlib
import logging
from collections.abc import Mapping
from pathlib import Path

from vgd_kernel.features.edge.outbox import Outbox
from vgd_kernel.features.monitoring.alerts import Alerts
from vgd_kernel.features.monitoring.influx import Influx, Version
from vgd_kernel.features.monitoring.series.export import Export
from vgd_kernel.features.monitoring.series.levels import levels_of
from vgd_kernel.features.monitoring.series.store import DAY_S, Retention, SeriesStore
from vgd_kernel.features.monitoring.settings import SeriesSettings
from vgd_kernel.model.errors import PlatformError
from vgd_kernel.services.network.http_client import AiohttpSession
from vgd_kernel.services.telemetry.snapshot import Snapshot
from vgd_kernel.system.tasks import TaskSet

_ALERT = "MetricsNotExported"
_VERSIONS: Mapping[str, Version] = {"1": "1.x", "2": "2.0", "3": "3", "victoria": "victoria"}

logger = logging.getLogger(__name__)


class Recorder:
    """Owns the time series files in a folder. Use it on one event loop.

    Attributes:
        store: What was recorded.
        export: None unless the settings name a database.
    """

    def __init__(
        self, folder: Path, settings: SeriesSettings, alerts: Alerts | None = None
    ) -> None:
        """Open the files; an alert fires while metrics do not reach that database.

        Raises:
            PlatformError: They cannot be read; the text says what to do.
        """
        days = (settings.series_sample_days, settings.series_minute_days, settings.series_days)
        tiers_s = (days[0] * DAY_S, days[1] * DAY_S, days[2] * DAY_S)
        retention = Retention(tiers_s, settings.series_size_mib << 20)
        self.store = _open_store(folder / "series.sqlite", retention)
        self._alerts = alerts
        self.export: Export | None = None
        if settings.influx_url:
            self.export = Export(
                _server(settings),
                Outbox(folder / "series-outbox.sqlite"),
                AiohttpSession("visualgriddev"),
                int(settings.influx_outbox_mib * 2**20),
                self._alert,
            )
        self._problem = ""
        self._tasks = TaskSet("recorder")

    def _alert(self, problem: str) -> None:
        if self._alerts is not None and problem:
            self._alerts.note(
                _ALERT, "Metrics are not reaching their database.", description=problem
            )
        elif self._alerts is not None:
            self._alerts.resolve(_ALERT)

    def start(self) -> None:
        """Start the export, if there is one."""
        if self.export is not None:
            self._tasks.spawn(self.export.run())

    async def take(self, snapshot: Snapshot) -> None:
        """Record a snapshot."""
        try:
            await asyncio.to_thread(self.store.append, snapshot.time_s, levels_of(snapshot))
            self._problem = ""
        except PlatformError as error:
            if not self._problem:
                logger.warning("Metrics are not being recorded: %s", error)
            self._problem = f"Metrics are not being recorded: {error}"
        if self.export is not None:
            await self.export.take(snapshot)

    def problems(self) -> list[str]:
        """Return what keeps metrics from being recorded or exported."""
        return list(filter(None, (self._problem, self.export.problem if self.export else "")))

    async def close(self) -> None:
        """Flush the open blocks, and close the files."""
        await self._tasks.close()
        if self.export is not None:
            await self.export.close()
        try:
            await asyncio.to_thread(self.store.close)
        except PlatformError as error:
            logger.warning("The latest metrics were not recorded: %s", error)


def _open_store(path: Path, retention: Retention) -> SeriesStore:
    """Open the store. A damaged file is renamed, because it must not stop flows from running."""
    try:
        return SeriesStore(path, retention)
    except PlatformError as error:
        if not path.is_file():
            raise
        for suffix in ("", "-wal", "-shm"):
            with contextlib.suppress(FileNotFoundError):
                Path(f"{path}{suffix}").replace(f"{path}.unreadable{suffix}")
        logger.warning(
            "%s It was renamed to %s.unreadable; metrics start from scratch.", error, path.name
        )
        return SeriesStore(path, retention)


def _server(settings: SeriesSettings) -> Influx:
    password, token = settings.influx_password, settings.influx_token
    return Influx(
        settings.influx_url,
        _VERSIONS[settings.influx_version],
        "" if settings.influx_version == "victoria" else settings.influx_database,
        org=settings.influx_org,
        user=settings.influx_user,
        password=password.get_secret_value() if password else "",
        token=token.get_secret_value() if token else "",
        timeout_s=30.0,
    )
