"""The influxdb out node: writes points."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from vgd_kernel.features.monitoring.influx import Influx, line
from vgd_kernel.features.monitoring.nodes._influx import COLOR, Connection, nanoseconds, points_of
from vgd_kernel.model import (
    Context,
    Label,
    Message,
    Node,
    NodeSpec,
    Receive,
    config_field,
    text_field,
)
from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.js.values import to_text
from vgd_kernel.toolkit.values.well_formed import well_formed

_UNITS = {"ns": "nanoseconds", "us": "microseconds", "ms": "milliseconds", "s": "seconds"}


class InfluxdbOut(Node):
    """Writes `payload` to InfluxDB or VictoriaMetrics.

    **Input**: `payload` is a value (the field `value`), an object of fields, `[fields, tags]`, a
    list of such pairs, or a DataFrame with a point in each row. The field `time` is the time of the
    point: a date, an ISO string or a number. Without it, the point gets the time at which the
    message arrived here, or at an *outbox*. Numbers are floats; `"20i"` is an integer.
    `msg.measurement`, `msg.precision` and `msg.retentionPolicy` override the form.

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
            "precisionV18FluxV20": hint(widget="choice", labels=_UNITS),
            "precision": hint(
                section="InfluxDB 1",
                widget="choice",
                open=True,
                labels={"": "nanoseconds", "u": "microseconds", "ms": _UNITS["ms"], "s": "seconds"},
            ),
            "retentionPolicy": hint(section="InfluxDB 1"),
            "database": hint(section="InfluxDB 1.8 with Flux", half=True),
            "retentionPolicyV18Flux": hint(section="InfluxDB 1.8 with Flux", half=True),
            "org": hint(section="InfluxDB 2", half=True),
            "bucket": hint(section="InfluxDB 2", half=True),
        },
    )

    influxdb: str = config_field("influxdb", title="Server", required=True)
    measurement: Text = text_field("", title="Measurement")
    unit: Text = text_field(
        "ms",
        alias="precisionV18FluxV20",
        title="Time precision",
        description="Unit of a numeric time field. InfluxDB 1 has its own setting below.",
    )
    precision: Text = text_field("", title="Time precision (InfluxDB 1)")
    policy: Text = text_field("", alias="retentionPolicy", title="Retention policy")
    database: Text = text_field("database", title="Database")
    flux_policy: Text = text_field("", alias="retentionPolicyV18Flux", title="Retention policy")
    org: Text = text_field("organisation", title="Organization")
    bucket: Text = text_field("bucket", title="Bucket")

    def start(self, ctx: Context) -> Receive:
        connection = Connection(ctx, self.influxdb)
        server = self._target(connection.server)
        unit = (self.precision or "ns") if server.version == "1.x" else (self.unit or "ms")
        last_ns = 0

        def arrival_ns(msg: Message) -> int:
            """Return a time that no other message has: points of one time replace each other."""
            nonlocal last_ns
            stored = msg.get("outbox")
            if isinstance(stored, Mapping) and isinstance(stored.get("number"), int):
                return nanoseconds(stored.get("stored"), "ms") + int(stored["number"]) % 1000
            now_ns = int(ctx.time() * 1e9)
            last_ns = last_ns + 1 if 0 <= last_ns - now_ns < 10**8 else now_ns
            return last_ns

        async def work(msg: Message) -> None:
            name, lines = to_text(msg.get("measurement") or self.measurement), []
            own_unit, now_ns = to_text(msg.get("precision") or unit), arrival_ns(msg)
            try:
                for fields, tags in points_of(msg.get("payload")):
                    values = dict(fields)
                    time = values.pop("time", None)
                    time_ns = now_ns if time is None else nanoseconds(time, own_unit)
                    lines.append(line(name, tags, values, time_ns))
            except MessageError as error:
                raise connection.failure(str(error), 400, msg) from None
            if lines:
                target = replace(server, policy=to_text(msg.get("retentionPolicy", server.policy)))
                await connection.ask(target.write(well_formed("\n".join(lines)).encode()), msg)

        return ctx.parallel(work, at_once=8)

    def _target(self, server: Influx) -> Influx:
        if server.version == "2.0":
            return replace(server, org=self.org, database=self.bucket)
        if server.version == "1.8-flux":
            return replace(server, database=self.database, policy=self.flux_policy or "autogen")
        return replace(server, policy=self.policy)
