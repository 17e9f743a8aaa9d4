"""The notebook API for the resource usage of spaces and flows."""

from __future__ import annotations

import html
from typing import TYPE_CHECKING, Any

from vgd_kernel.features.hub.usage import views
from vgd_kernel.notebook.server import connect
from vgd_kernel.services.client import Client
from vgd_kernel.services.server_discovery import find_hub
from vgd_kernel.settings import whole_environment

if TYPE_CHECKING:
    import pandas as pd
    import plotly.graph_objects as go


class Usage:
    """Current and past resource usage and limits per space and flow, displayed as a table.

    Attributes:
        report: The server's response. ``days`` contains the daily metrics.
    """

    def __init__(self, report: dict[str, Any]) -> None:
        """Wrap the server's response."""
        self.report = report

    @property
    def table(self) -> pd.DataFrame:
        """A DataFrame with one row per space and flow. Column names include the units."""
        import pandas as pd

        return pd.DataFrame(views.numbers(self.report))

    def figure(self) -> go.Figure:
        """Plot daily CPU, memory, runs and disk usage, by space for a hub or otherwise by flow."""
        return views.draw(self.report)

    def __repr__(self) -> str:
        """Return the table as text."""
        return f"{self._title()}\n{self._texts().to_string(index=False)}"

    def _repr_html_(self) -> str:
        notes = (f"{views.label_of(r)}, {r['note']}" for r in self.report["rows"] if r["note"])
        title, *below = (f"<p>{html.escape(text)}</p>" for text in (self._title(), *notes))
        return "".join([title, self._texts().to_html(index=False, border=0), *below])

    def _title(self) -> str:
        span = f"{self.report['first']} to {self.report['last']}"
        return f"Current usage / limit; cpu time and later columns cover {span}"

    def _texts(self) -> pd.DataFrame:
        import pandas as pd

        pairs = zip(views.texts(self.report), self.report["rows"], strict=True)
        return pd.DataFrame([{**cells, "name": views.label_of(row)} for cells, row in pairs])


def usage(during: str = "30 days", *, space: str = "", hub: bool = False) -> Usage:
    """Return current and past usage. Use ``.table`` for a DataFrame, ``.figure()`` for a chart.

    Args:
        during: A period such as ``"last month"``, ``"today"`` or ``"2026-11"``, in whole days.
        space: A hub space other than your own, such as ``"@plant"``.
        hub: Include all spaces, even those of deleted users. For administrators only.

    Raises:
        ServerError: The server was not found or rejected the request, or the period is invalid.
    """
    if not hub:
        return Usage(connect(space=space).usage(during))
    place = find_hub(whole_environment())
    with Client(place.url, place.token) as client:
        return Usage(client.usage(during))
