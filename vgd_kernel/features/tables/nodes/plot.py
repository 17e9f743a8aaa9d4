"""The plot node: a chart of the rows of a message, or of the last ones of a stream."""

import asyncio
import time
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Any, ClassVar

from pydantic import Field

from vgd_kernel.features.tables.charts.figure import MIME, Chart, Json, Kind, Summary
from vgd_kernel.features.tables.charts.group_key import group_key
from vgd_kernel.features.tables.charts.rows import (
    aggregates_of,
    express_code,
    figure_of,
    guesses_of,
    plain_rows,
)
from vgd_kernel.features.tables.http_errors import warn_of_http_error
from vgd_kernel.features.tables.preview import Arrival, Preview
from vgd_kernel.features.tables.steps.file_rows import input_jumps, numbered_by
from vgd_kernel.features.tables.steps.frames import names, to_frame
from vgd_kernel.features.tables.steps.gap_notes import Gaps, received_gaps
from vgd_kernel.features.tables.steps.table import OUTPUT_COLOR, PandasCode, Table
from vgd_kernel.features.tables.steps.text_order import label_order_form
from vgd_kernel.model import Context, Label, Message, Node, NodeSpec, Phrase, Receive, text_field
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.fields import PathText, Text, field
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.runtime.path_templates import Lookup, expand_text_dates
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.runtime.reuse import reuse_of
from vgd_kernel.toolkit.values import paths
from vgd_kernel.toolkit.values.table_values import native_rows

_KINDS = {
    "auto": "Automatic", "line": "Line", "scatter": "Scatter", "bar": "Bar",
    "histogram": "Histogram", "box": "Box", "area": "Area", "heatmap": "Heatmap", "map": "Map",
    "pie": "Pie",
}  # fmt: skip
_SUMMARIES = {
    "": "Automatic", "sum": "Sum", "mean": "Mean", "median": "Median", "min": "Minimum",
    "max": "Maximum", "count": "Row count",
}  # fmt: skip
_MAP = {"kind": ["map"]}
_COLORED = {"kind": ["map", "heatmap"]}


def _unless(*kinds: str) -> dict[str, list[str]]:
    return {"kind": [kind for kind in _KINDS if kind not in kinds]}


def _dated(chart: Chart, lookup: Lookup, now_s: float) -> Chart:
    title = expand_text_dates(chart.title, lookup, now_s)
    return chart if title == chart.title else replace(chart, title=title)


def _group_key(ctx: Context) -> str:
    """Return the group key of a plot's input. An edit of a step does not restart the plot."""
    nodes = platform(ctx).upstream()
    return group_key(
        ctx.id, lambda id: {sender: nodes[sender].config for sender in nodes[id].senders}
    )


class Plot(Node):
    """Draws a chart with Plotly, next to the node, in the notebook and in a report.

    **Input**: a DataFrame, a list of rows, a dict of columns, CSV text, one row, or a number.

    An **automatic** chart has bars if X is text, and else a line. With **X** empty, automatic,
    bar and pie charts use the key by which a table step has grouped the rows, or else the only
    column of text or dates. A **pie** has a slice for each X. The **Title** may contain a date,
    such as `{date-1mo:%B %Y}`.

    **Aggregation** combines the rows with the same X; by default a bar shows their sum, and a
    heatmap or a map of countries their mean. A **heatmap** has X across, Y down and **Value** as
    color; without a value it colors the Y columns directly. A **map** takes latitude and longitude,
    or countries by English name or three-letter code. **Facet by** repeats the chart for each value
    of a column. Above 20,000 rows, lines are downsampled with their peaks preserved, and points are
    sampled; the chart says so.

    With **Order labels by**, labels such as month names follow the earliest of their dates in that
    column. These are the labels of X, unless you name those of the colors or facets.

    **Window**: with 0 each message gets its own chart; with *n* the chart shows the last *n* rows
    of all messages, as a sliding window. `msg.reset` clears the chart.

    **Output**: the message with the figure (a dict, as Plotly's JSON) in its property.
    """

    spec = NodeSpec(
        type="plot",
        category="data",
        color=OUTPUT_COLOR,
        icon="chart",
        summary=(
            Phrase("map[ of {value}][ by {region}]", {"kind": ["map"]}),
            Phrase("{yColumns}[ by {xColumn}]", {"kind": ["auto"]}),
            Phrase("automatic chart[ by {xColumn}]", {"kind": ["auto"]}),
            Phrase("{kind}: {yColumns}[ by {xColumn}]"),
            Phrase("{kind}: {xColumn}"),
            Phrase("{kind} chart"),
        ),
        reaches="nothing",
        shares="nothing",
        displays=True,
        labels=(Label("{title}"),),
        modules=("plotly",),
        form={
            "kind": hint(labels=_KINDS, half=True),
            "title": hint(half=True),
            "xColumn": hint("", "", widget="column", empty="automatic", when=_unless("map")),
            "yColumns": hint(
                "", "", widget="columns", empty="all numeric columns", when=_unless("map")
            ),
            "latitude": hint(
                widget="column", types=["number"], empty="detect by name", when=_MAP, half=True
            ),
            "longitude": hint(
                widget="column", types=["number"], empty="detect by name", when=_MAP, half=True
            ),
            "region": hint(widget="column", types=["text"], empty="detect by name", when=_MAP),
            "value": hint(widget="column", types=["number"], empty="automatic", when=_COLORED),
            "summary": hint(labels=_SUMMARIES, when=_unless("histogram", "box")),
            "color": hint(
                "", "", widget="column", empty="none", when=_unless("heatmap", "pie"), half=True
            ),
            "facet": hint("", "", widget="column", empty="none", when=_unless("pie"), half=True),
            "stacked": hint(when={"kind": ["bar", "histogram"]}),
            **label_order_form(_unless("map")),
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
            "pie",
            "geo",
            "facets",
            "output",
            "visualization",
            "bar chart",
            "line plot",
            "scatter plot",
        ),
        best_for=("chart",),
    )
    always_returns: ClassVar[bool] = True
    free_text_fields: ClassVar[Sequence[str]] = ("title",)

    kind: Kind = Field(default="line", title="Chart type")
    property: PathText = text_field("payload", title="Property")
    xColumn: Text = text_field(  # noqa: N815 - `x` and `y` are the node's place on the canvas
        "", title="X", description="A column. Leave empty for the default."
    )
    yColumns: Text = text_field(  # noqa: N815
        "", title="Y", description="Comma-separated columns. Leave empty for all numeric columns."
    )
    color: Text = text_field("", title="Color by", description="Column.")
    title: Text = text_field("", title="Title")
    window: int = Field(default=0, ge=0, le=1_000_000, title="Window", description="Rows; 0: none.")
    facet: Text = text_field(
        "", title="Facet by", description="Draws one chart for each value in this column."
    )
    summary: Summary = Field(
        default="", title="Aggregation", description="Combines rows that have the same X value."
    )
    stacked: bool = Field(default=False, title="Stack bars")
    value: Text = text_field("", title="Value", description="Column that determines the color.")
    latitude: Text = text_field("", title="Latitude")
    longitude: Text = text_field("", title="Longitude")
    region: Text = text_field("", title="Or country column")
    order_by: Text = Field(default="", alias="orderBy", title="Order labels by")
    order_labels: Text = Field(default="", alias="orderLabels", title="Labels to order")

    def _chart(self, table: Any, key: str = "") -> Chart:
        is_one = self.yColumns in getattr(table, "columns", ())  # a name with a comma in it
        y = (self.yColumns,) if is_one else tuple(names(self.yColumns))
        kind = "line" if self.kind == "auto" and self.window else self.kind
        return Chart(
            kind, self.xColumn, y, self.color, self.facet, self.value, self.latitude,
            self.longitude, self.region, self.summary, self.stacked, self.title, key,
            self.order_by, self.order_labels,
        )  # fmt: skip

    def preview(self, arrivals: Sequence[Arrival], key: str = "") -> Preview:
        """Return the figure of the table that arrives, whose group key is ``key``."""
        path = paths.parse_message_path(self.property or "payload")
        table = self._table(paths.get(dict(arrivals[0].msg), path) if arrivals else None)
        chart = _dated(self._chart(table, key), lambda name: None, time.time())
        return Preview(figure=figure_of(table, chart)[0], guesses=guesses_of(table, chart))

    def to_pandas(self, tables: Sequence[Table], result: str, key: str = "") -> PandasCode:
        """Return the plotly.express call."""
        if self.window or self.property not in ("", "payload"):
            raise ExpressionError("it plots a stream or a property other than the payload.")
        return express_code(tables[0], self._chart(tables[0].frame, key), result)

    def aggregates(self, table: Any, key: str) -> tuple[list[str], list[str], str]:
        """Return the columns that it aggregates in a table, its keys, and the aggregation."""
        return aggregates_of(table, self._chart(table, key))

    def is_pure(self) -> bool:
        """Return whether it has no window, which collects the rows of earlier messages."""
        return not self.window

    def _table(self, value: Any) -> Any:
        is_number = isinstance(value, (int, float))
        return {[*names(self.yColumns), "value"][0]: value} if is_number else value

    def _check_sums(self, table: Any, chart: Chart, gaps: Gaps) -> None:
        from vgd_kernel.features.tables.steps.join_gaps import check_column_sums  # imports pandas

        check_column_sums(table, gaps, *aggregates_of(table, chart))

    def start(self, ctx: Context) -> Receive:
        """Bind the property; rows of a window are state and survive a restart."""
        with field(ctx, "property"):
            path = paths.parse_message_path(self.property or "payload")
        put, send, state, chart = paths.setter(path), ctx.send, ctx.state, self._chart(None)

        def show(msg: Message, figure: Json, count: int) -> Message:
            is_bar = any(trace["type"] == "bar" for trace in figure["data"])
            kind = self.kind
            if kind == "auto":
                kind = "bar" if is_bar else "line"
            ctx.display({MIME: figure, "text/plain": f"{kind} chart of {count} rows"})
            put(msg, figure)
            return msg

        def of_stream(msg: Message) -> None:
            if "reset" in msg:
                state["rows"] = []
                return
            value = self._table(paths.get(msg, path))
            rows = plain_rows(value) or native_rows(to_frame(value))
            state["rows"] = rows = [*state.get("rows", []), *rows][-self.window :]
            send(show(msg, *figure_of(rows, _dated(chart, ctx.env, ctx.time()))))

        async def of_table(msg: Message) -> Message | None:
            if "reset" in msg:
                return None
            warn_of_http_error(ctx, msg)
            value = self._table(paths.get(msg, path))
            if plain_rows(value) is not None and not (
                chart.summary or chart.order_by or chart.kind in ("auto", "pie")
            ):
                return show(msg, *figure_of(value, _dated(chart, ctx.env, ctx.time())))
            key = "" if self.xColumn or value is not msg.get("payload") else _group_key(ctx)
            settings = _dated(self._chart(value, key), ctx.env, ctx.time())
            draw = partial(figure_of, value, settings)
            with numbered_by(jumps := input_jumps(ctx, msg)):
                figure, count = await asyncio.to_thread(
                    reuse_of(ctx, self), draw, inputs=(value, jumps, key, settings.title)
                )
            if count and value is msg.get("payload") and (gaps := received_gaps(ctx, msg)):
                with numbered_by(jumps):
                    await asyncio.to_thread(self._check_sums, value, settings, gaps)
            return show(msg, figure, count)

        return of_stream if self.window else ctx.parallel(of_table, at_once=1)
