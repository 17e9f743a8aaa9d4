"""Hands the metrics to InfluxDB or VictoriaMetrics, through an outbox that bridges outages.

``vgd_flow_errors_total`` becomes the field ``errors_total`` of the measurement ``vgd_flow``.
VictoriaMetrics joins the two again, so rules and dashboards for Prometheus work there as they are.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import math
import zlib
from collections import defaultdict
from collections.abc import Callable

from vgd_kernel.features.edge.model import Queue
from vgd_kernel.features.monitoring.influx import Influx, InfluxError, check
from vgd_kernel.features.monitoring.line_protocol import MOST_NS, line
from vgd_kernel.model.errors import PlatformError, RequestError
from vgd_kernel.model.network import HttpSession
from vgd_kernel.model.well_formed import well_formed
from vgd_kernel.services.telemetry.snapshot import Snapshot

LINES = 5000
"""Lines per request, as InfluxDB's documentation advises."""

logger = logging.getLogger(__name__)


def lines_of(snapshot: Snapshot) -> list[str]:
    """Return the points of a snapshot; none while the clock shows a time that cannot be written."""
    time_ns = round(snapshot.time_s * 1000) * 10**6
    if abs(time_ns) > MOST_NS:
        return []
    points: dict[tuple[str, tuple[tuple[str, str], ...]], dict[str, float]] = defaultdict(dict)
    for name, labels, value in snapshot.samples:
        *measurement, field = name.split("_", 2)
        if measurement and math.isfinite(value):
            points["_".join(measurement), tuple(labels.items())][field] = value
    return [line(name, dict(tags), fields, time_ns) for (name, tags), fields in points.items()]


class Export:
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
            self._tell(f"Metrics for {self._server.url} were lost: {error}")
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
                    self._tell(f"Metrics for {self._server.url} are being buffered: {error}")
                    return
                rejection = f"{self._server.url} rejected metrics, which were lost: {error}"
                self.lost += 1
            await asyncio.to_thread(self._outbox.remove, [items[0].number])
            has_sent = True
        if has_sent:
            self._tell(rejection)

    def _tell(self, problem: str) -> None:
        is_news = problem.partition(": ")[0] != self.problem.partition(": ")[0]
        self.problem = problem
        if is_news:
            logger.warning("%s", problem or f"{self._server.url} is accepting metrics again")
            self._on_problem(problem)

    async def close(self) -> None:
        """Close the connection and the outbox; the rest is sent after the next start."""
        await self._session.close()
        await asyncio.to_thread(self._outbox.close)
