"""The plot node: a chart of the rows of a message, or of the last ones of a stream."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Any, ClassVar

from pydantic import Field

from vgd_kernel.features.tables.nodes._chart_rows import (
    express_code,
    figure_of,
    guesses_of,
    plain_rows,
)
from vgd_kernel.features.tables.nodes._figure import Chart, Json, Kind, Summary
from vgd_kernel.features.tables.nodes._frames import names, to_frame
from vgd_kernel.features.tables.nodes._table import PandasCode, Table
from vgd_kernel.features.tables.preview import Arrival, Preview
from vgd_kernel.model import Context, Label, Message, Node, NodeSpec, Receive, paths, text_field
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import PathText, Text, field
from vgd_kernel.model.form import hint
from vgd_kernel.model.table_values import own_rows

MIME = "application/vnd.plotly.v1+json"
"""MIME type under which Jupyter draws a Plotly figure."""

_KINDS = {
    "line": "Line", "scatter": "Scatter", "bar": "Bar", "histogram": "Histogram", "box": "Box",
    "area": "Area", "heatmap": "Heat map", "map": "Map",
}  # fmt: skip
_SUMMARIES = {
    "": "Automatic", "sum": "Sum", "mean": "Mean", "median": "Median", "min": "Minimum",
    "max": "Maximum", "count": "Number of rows",
}  # fmt: skip
_MAP = {"kind": ["map"]}
_COLOURED = {"kind": ["map", "heatmap"]}


def _unless(*kinds: str) -> dict[str, list[str]]:
    return {"kind": [kind for kind in _KINDS if kind not in kinds]}


class Plot(Node):
    """Draws a chart with Plotly, next to the node, in the notebook and in a report.

    **Input**: a DataFrame, a list of rows, a dict of columns, CSV text, one row, or a number.

    **Summary** makes one mark of the rows with the same X; by itself a bar shows their sum, and a
    heat map or a map of countries their mean. A **heat map** has X across, Y down and **Value** as
    colour; without a value it colours the Y columns as they stand. A **map** takes latitude and
    longitude, or countries by English name or three-letter code. **Panels by** repeats the chart
    for each value of a column. Of a table with more than 20,000 rows a line keeps its highs and
    lows, and points are a sample; the chart says so.

    **Window**: with 0 each message gets its own chart; with *n* the chart shows the last *n* rows
    of all messages, so that a stream moves through it. `msg.reset` clears the chart.

    **Output**: the message with the figure (a dict, as Plotly's JSON) in its property.
    """

    spec = NodeSpec(
        type="plot",
        category="data",
        color="#B8D8BA",
        icon="chart",
        reaches="nothing",
        shares="nothing",
        displays=True,
        labels=(Label("{title}"),),
        modules=("plotly",),
        form={
            "kind": hint(labels=_KINDS, half=True),
            "title": hint(half=True),
            "xColumn": hint("", "", widget="column", empty="the row number", when=_unless("map")),
            "yColumns": hint("", "", widget="columns", empty="all numbers", when=_unless("map")),
            "latitude": hint(
                widget="column", types=["number"], empty="by its name", when=_MAP, half=True
            ),
            "longitude": hint(
                widget="column", types=["number"], empty="by its name", when=_MAP, half=True
            ),
            "region": hint(widget="column", types=["text"], empty="by its name", when=_MAP),
            "value": hint(widget="column", types=["number"], empty="automatic", when=_COLOURED),
            "summary": hint(labels=_SUMMARIES, when=_unless("histogram", "box")),
            "color": hint(
                "", "", widget="column", empty="none", when=_unless("heatmap"), half=True
            ),
            "facet": hint("", "", widget="column", empty="none", half=True),
            "stacked": hint(when={"kind": ["bar", "histogram"]}),
            "property": hint(section="Messages", half=True),
            "window": hint(section="Messages", half=True),
        },
        tags=(
            "plotly",
            "chart",
            "figure",
            "graph",
            "draw",
            "line",
            "bar",
            "scatter",
            "histogram",
            "box",
            "heatmap",
            "geo",
            "facets",
        ),
    )
    always_returns: ClassVar[bool] = True

    kind: Kind = Field(default="line", title="Kind")
    property: PathText = text_field("payload", title="Property")
    xColumn: Text = text_field(  # noqa: N815 - `x` and `y` are the node's place on the canvas
        "", title="X", description="Column; empty: the index."
    )
    yColumns: Text = text_field(  # noqa: N815 - likewise
        "", title="Y", description="Columns, comma-separated; empty: all numbers."
    )
    color: Text = text_field("", title="Colour by", description="Column.")
    title: Text = text_field("", title="Title")
    window: int = Field(default=0, ge=0, le=1_000_000, title="Window", description="Rows; 0: none.")
    facet: Text = text_field("", title="Panels by", description="Column; a chart for each value.")
    summary: Summary = Field(default="", title="Summary", description="Of rows with the same X.")
    stacked: bool = Field(default=False, title="Stack the bars")
    value: Text = text_field("", title="Value", description="Column that gives the colour.")
    latitude: Text = text_field("", title="Latitude")
    longitude: Text = text_field("", title="Longitude")
    region: Text = text_field("", title="Or countries")

    def _chart(self, table: Any = None) -> Chart:
        is_one = self.yColumns in getattr(table, "columns", ())  # a name with a comma in it
        y = (self.yColumns,) if is_one else tuple(names(self.yColumns))
        return Chart(
            self.kind, self.xColumn, y, self.color, self.facet, self.value, self.latitude,
            self.longitude, self.region, self.summary, self.stacked, self.title,
        )  # fmt: skip

    def preview(self, arrivals: Sequence[Arrival]) -> Preview:
        """Return the figure of the table that arrives."""
        path = paths.parse_message_path(self.property or "payload")
        table = self._table(paths.get(dict(arrivals[0].msg), path) if arrivals else None)
        chart = self._chart(table)
        return Preview(figure=figure_of(table, chart)[0], guesses=guesses_of(table, chart))

    def to_pandas(self, tables: Sequence[Table], result: str) -> PandasCode:
        """Return the call of plotly.express."""
        if self.window or self.property not in ("", "payload"):
            raise ExpressionError("it draws a stream, or another property than the payload.")
        return express_code(tables[0], self._chart(tables[0].frame), result)

    def _table(self, value: Any) -> Any:
        is_number = isinstance(value, (int, float))
        return {[*names(self.yColumns), "value"][0]: value} if is_number else value

    def start(self, ctx: Context) -> Receive:
        """Bind the property; rows of a window are state and survive a restart."""
        with field(ctx, "property"):
            path = paths.parse_message_path(self.property or "payload")
        put, send, state, chart = paths.setter(path), ctx.send, ctx.state, self._chart()

        def show(msg: Message, figure: Json, count: int) -> Message:
            ctx.display({MIME: figure, "text/plain": f"{self.kind} chart of {count} rows"})
            put(msg, figure)
            return msg

        def of_stream(msg: Message) -> None:
            if "reset" in msg:
                state["rows"] = []
                return
            value = self._table(paths.get(msg, path))
            rows = plain_rows(value) or own_rows(to_frame(value))
            state["rows"] = rows = [*state.get("rows", []), *rows][-self.window :]
            send(show(msg, *figure_of(rows, chart)))

        async def of_table(msg: Message) -> Message | None:
            if "reset" in msg:
                return None
            value = self._table(paths.get(msg, path))
            if plain_rows(value) is not None and not chart.summary:
                return show(msg, *figure_of(value, chart))
            return show(msg, *await asyncio.to_thread(figure_of, value, self._chart(value)))

        return of_stream if self.window else ctx.parallel(of_table, at_once=1)
