"""The influxdb out node: writes points."""

from pydantic import Field

from vgd_kernel.features.monitoring.influx import Version
from vgd_kernel.features.monitoring.nodes._influx import COLOR
from vgd_kernel.features.monitoring.nodes._points import Point, points_of
from vgd_kernel.features.monitoring.nodes._writer import TARGET_FORM, Writer, WritingNode
from vgd_kernel.model import Context, Label, Message, NodeSpec, Receive, text_field
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.js.values import to_text


class InfluxdbOut(WritingNode):
    """Writes `payload` to InfluxDB or VictoriaMetrics.

    **Input**: `payload` is a value (the field `value`), an object of fields, `[fields, tags]`, a
    list of such pairs, or a table with a point in each row. The field `time` is the time of the
    point: a date, an ISO string or a number. Without it, the point gets the time at which the
    message arrived here, or at an *outbox*. Numbers are floats; `"20i"` is an integer.
    `msg.measurement`, `msg.precision` and `msg.retentionPolicy` override the form.

    **Tables** are DataFrames or lists of row objects. A row's time is in the *Time column*. By
    default, that is `time`, or else a DataFrame's time index or its only datetime column. Times
    without a zone are local. InfluxDB keeps one point for each time and set of tags, so rows that
    would overwrite each other are refused. Name the columns that tell them apart as *Tag columns*.

    With InfluxDB 1.8 (Flux) and 2, nested objects and lists are left out, with a warning.

    A *catch* node can handle failures. The status code is in `msg.influx_error.statusCode`. To
    buffer writes during outages, put an *outbox* before this node.
    """

    spec = NodeSpec(
        type="influxdb out",
        category="storage",
        color=COLOR,
        icon="database",
        reaches="nothing",
        outputs=0,
        align_right=True,
        gives_way=True,
        labels=(Label("write {measurement}"),),
        tags=("time series", "victoriametrics", "line protocol", "database"),
        form={
            "influxdb": hint(description=""),
            "measurement": hint(),
            "time_column": hint(description="By default, the column time or the time index."),
            "tag_columns": hint(description="The columns that identify a series, such as sensor."),
            **TARGET_FORM,
        },
    )

    measurement: Text = text_field("", title="Measurement")
    time_column: Text = text_field("", title="Time column")
    tag_columns: list[str] = Field(default=[], title="Tag columns")

    def start(self, ctx: Context) -> Receive:
        return ctx.parallel(Writer(self, ctx, self._points).write, at_once=8)

    def _points(self, msg: Message, version: Version) -> list[Point]:
        measurement = to_text(msg.get("measurement") or self.measurement)
        return points_of(msg.get("payload"), measurement, self.time_column, self.tag_columns)
