"""REST routes for the Operations panel and ``vgd top``: health, time series and plotly.js."""

import asyncio
import math
import time
from typing import Any, cast

from vgd_server.access import allowed
from vgd_server.base import BodyError, VGDHandler

from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.features.monitoring.alerts import Alerts
from vgd_kernel.features.monitoring.collector import Collector
from vgd_kernel.features.monitoring.series.blocks import Statistic
from vgd_kernel.features.monitoring.series.overview import overview_at, overview_now
from vgd_kernel.features.monitoring.series.recorder import Recorder
from vgd_kernel.features.monitoring.series.store import STEPS_S, SeriesStore
from vgd_kernel.features.tables.charts.plotly_script import plotly_script

LATEST_S = 1e11
"""The latest time in a query: the year 5138."""
MAX_POINTS = 2000
"""Limit per series in a response; a longer range gets a coarser step."""
MAX_NAMES, MAX_FLOWS, MAX_SERIES = 20, 50, 500


class OperationsHandler(VGDHandler):
    @allowed("deployments:read")
    async def get(self) -> None:
        """Return the health and metrics of every flow, now or at the time ``at``."""
        at_s = self.query_number("at", 0, most=LATEST_S)
        platform = await self.platform()
        if at_s:
            within_s = 3 * platform[Collector].interval_s
            work = asyncio.to_thread(overview_at, platform[SeriesStore], at_s, within_s=within_s)
        else:
            facts = (platform[Deployments].all(), platform[Alerts].overview()["alerts"])
            work = asyncio.to_thread(overview_now, platform[Collector].latest, *facts)
        self.answer(await work | {"problems": platform[Recorder].problems()})


class SeriesHandler(VGDHandler):
    @allowed("deployments:read")
    async def get(self) -> None:
        """Return recorded series, or without a name, the available names."""
        names, flows, workers = map(self.get_query_arguments, ("name", "flow", "worker"))
        statistic = self.get_query_argument("statistic", "mean")
        end_s = self.query_number("end", time.time(), most=LATEST_S)
        start_s = max(end_s - self.query_number("span", 3600, most=LATEST_S, unit="s"), 0)
        points = max(self.query_number("points", 360, most=MAX_POINTS), 1)
        if len(names) > MAX_NAMES or len(flows) + len(workers) > MAX_FLOWS:
            raise BodyError(
                f"The query has {len(names)} names and {len(flows) + len(workers)} flows and "
                f"workers, but the limits are {MAX_NAMES} and {MAX_FLOWS}. Split the request.",
                [],
            )
        if statistic not in ("mean", "min", "max"):
            raise BodyError(
                f"Invalid query parameter statistic={statistic!r}. Use mean, min or max.", []
            )
        platform = await self.platform()
        step_s = _step_s((end_s - start_s) / points, platform[Collector].interval_s)
        labels = [*({"flow": it} for it in flows), *({"worker": it} for it in workers)] or [{}]
        how: dict[str, Any] = {"start_s": start_s, "end_s": end_s, "step_s": step_s}

        def read() -> list[dict[str, Any]]:
            of = cast("Statistic", statistic)
            every = (
                platform[SeriesStore].read(n, it, **how, statistic=of)
                for n in names
                for it in labels
            )
            answer: list[dict[str, Any]] = []
            for series in every:
                answer += [
                    {"name": it.name, "labels": it.labels, "times": it.times, "values": it.values}
                    for it in series
                ]
                if len(answer) > MAX_SERIES:
                    raise BodyError(
                        f"The query matches more than {MAX_SERIES} series. Filter by flow or "
                        "worker.",
                        [],
                    )
            return answer

        known = [] if names else await asyncio.to_thread(platform[SeriesStore].names)
        series = await asyncio.to_thread(read)
        self.answer(
            {"start": start_s, "end": end_s, "step": step_s, "series": series, "names": known}
        )


def _step_s(least_s: float, interval_s: float) -> float:
    """Return a whole multiple of the coarsest unit that fits, so that buckets are equally full."""
    unit_s = max(step_s for step_s in (interval_s, *STEPS_S) if step_s <= max(least_s, interval_s))
    return max(math.ceil(least_s / unit_s), 1) * unit_s


class PlotlyHandler(VGDHandler):
    @allowed("deployments:read", verbatim=True)
    async def get(self) -> None:
        """Return the plotly.js that comes with the Python package, so that no CDN is needed."""
        code = await asyncio.to_thread(plotly_script)
        self.set_header("Cache-Control", "private, max-age=86400")
        await self.finish(code, set_content_type="text/javascript; charset=utf-8")


ROUTES = [
    ("/operations", OperationsHandler),
    ("/series", SeriesHandler),
    ("/plotly.js", PlotlyHandler),
]
