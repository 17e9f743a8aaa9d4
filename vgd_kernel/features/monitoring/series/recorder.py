"""Records every snapshot in the time series store, and exports it to an external database."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import math
import time
import zlib
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING

from vgd_kernel.features.monitoring.alerts import Alerts
from vgd_kernel.features.monitoring.influx import MAX_NS, Influx, InfluxError, Version, check, line
from vgd_kernel.features.monitoring.series.levels import (
    ALL_FLOWS,
    FLOW_SERIES,
    LevelCache,
    levels_of,
)
from vgd_kernel.features.monitoring.series.store import (
    DAY_S,
    Key,
    Retention,
    SeriesStore,
    series_key,
)
from vgd_kernel.features.monitoring.settings import SeriesSettings
from vgd_kernel.model.errors import PlatformError, RequestError
from vgd_kernel.services.network.http_client import AiohttpSession
from vgd_kernel.services.telemetry.snapshot import Snapshot
from vgd_kernel.system.tasks import TaskSet
from vgd_kernel.toolkit.net.http import HttpSession
from vgd_kernel.toolkit.values.well_formed import well_formed

if TYPE_CHECKING:
    from vgd_kernel.features.edge.model import Queue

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
        self._levels = LevelCache()
        self.export: MetricsExport | None = None
        if settings.influx_url:
            from vgd_kernel.features.edge.outbox import Outbox

            self.export = MetricsExport(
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
        if self.export is not None:
            self._tasks.spawn(self.export.run())

    async def take(self, snapshot: Snapshot, more: Iterable[tuple[Key, float]] = ()) -> None:
        try:
            points = chain(levels_of(snapshot, self._levels), more)
            await asyncio.to_thread(self.store.append, snapshot.time_s, points)
            self._problem = ""
        except PlatformError as error:
            if not self._problem:
                logger.warning("Metrics are not being recorded: %s", error)
            self._problem = f"Metrics are not being recorded: {error}"
        if self.export is not None:
            await self.export.take(snapshot)

    def problems(self) -> list[str]:
        """Return the problems that prevent metrics from being recorded or exported."""
        return list(filter(None, (self._problem, self.export.problem if self.export else "")))

    async def close(self) -> None:
        """Flush the open blocks, and close the files."""
        await self._tasks.close()
        if self.export is not None:
            await self.export.close()
        try:
            await asyncio.to_thread(self._close_store)
        except PlatformError as error:
            logger.warning("The latest metrics were not recorded: %s", error)

    def _close_store(self) -> None:
        with contextlib.closing(self.store):
            if FLOW_SERIES["up"] in self.store.names():  # a moment without flows marks the end
                end = series_key(FLOW_SERIES["queued"], flow=ALL_FLOWS), 0
                self.store.append(time.time(), [end])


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


LINES = 5000
"""Lines per request, as InfluxDB's documentation advises."""


def lines_of(snapshot: Snapshot) -> list[str]:
    """Return the points of a snapshot; none while the clock shows a time that cannot be written."""
    time_ns = round(snapshot.time_s * 1000) * 10**6
    if abs(time_ns) > MAX_NS:
        return []
    points: dict[tuple[str, tuple[tuple[str, str], ...]], dict[str, float]] = defaultdict(dict)
    for name, labels, value in snapshot.samples:
        *measurement, field = name.split("_", 2)
        if measurement and math.isfinite(value):
            points["_".join(measurement), tuple(labels.items())][field] = value
    return [line(name, dict(tags), fields, time_ns) for (name, tags), fields in points.items()]


class MetricsExport:
    """Exports metrics to InfluxDB or VictoriaMetrics, through an outbox that bridges outages.

    ``vgd_flow_errors_total`` becomes the field ``errors_total`` of the measurement ``vgd_flow``.
    VictoriaMetrics joins the two again, so rules and dashboards for Prometheus work there
    unchanged.

    Attributes:
        problem: Why the last request failed; empty if it did not.
        lost: Requests that were rejected, or dropped from a full outbox.
    """

    def __init__(
        self,
        server: Influx,
        outbox: Queue,
        session: HttpSession,
        size_bytes: int,
        on_problem: Callable[[str], None],
    ) -> None:
        """Set up the export; ``on_problem`` is called when `problem` changes or clears."""
        self.problem = ""
        self.lost = 0
        self._server, self._outbox, self._session = server, outbox, session
        self._size_bytes = size_bytes
        self._on_problem = on_problem
        self._effect = ""
        self._has_more = asyncio.Event()

    @property
    def waiting(self) -> int:
        """Requests in the outbox."""
        return self._outbox.count

    async def take(self, snapshot: Snapshot) -> None:
        """Put a snapshot into the outbox."""
        try:
            self.lost += await asyncio.to_thread(self._put, snapshot)
        except PlatformError as error:
            self._report(f"Metrics for {self._server.url} were lost", str(error))
        self._has_more.set()

    def _put(self, snapshot: Snapshot) -> int:
        lines = lines_of(snapshot)
        texts = ("\n".join(lines[at : at + LINES]) for at in range(0, len(lines), LINES))
        items = [(snapshot.time_s, zlib.compress(well_formed(it).encode(), 1)) for it in texts]
        if items:
            self._outbox.put(items)
        return self._outbox.trim(self._size_bytes)

    async def run(self) -> None:
        """Send until canceled; while the database is down, retry once for each new snapshot."""
        while True:
            self._has_more.clear()
            with contextlib.suppress(PlatformError):  # the disk is full, which `take` reports
                await self.send()
            await self._has_more.wait()

    async def send(self) -> None:
        """Send until the outbox is empty or the database fails."""
        rejection, has_sent = "", False
        while items := await asyncio.to_thread(self._outbox.first, 1):
            call = self._server.write(zlib.decompress(items[0].data))
            try:
                check(await self._session.request(call))
            except (InfluxError, RequestError) as error:
                if not (isinstance(error, InfluxError) and error.is_final):
                    self._report(f"Metrics for {self._server.url} are being buffered", str(error))
                    return
                rejection = str(error)
                self.lost += 1
            await asyncio.to_thread(self._outbox.remove, [items[0].number])
            has_sent = True
        if rejection:
            self._report(f"{self._server.url} rejected metrics, which were lost", rejection)
        elif has_sent:
            self._report("")

    def _report(self, effect: str, cause: str = "") -> None:
        """Record a problem, or its end. Only a new effect is logged, because the causes vary."""
        is_new, self._effect = effect != self._effect, effect
        self.problem = problem = f"{effect}: {cause}" if effect else ""
        if is_new:
            logger.warning("%s", problem or f"{self._server.url} is accepting metrics again")
            self._on_problem(problem)

    async def close(self) -> None:
        """Close the connection and the outbox; the rest is sent after the next start."""
        await self._session.close()
        await asyncio.to_thread(self._outbox.close)
