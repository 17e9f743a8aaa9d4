"""The settings and the handler that *influxdb out* and *influxdb batch* share."""

import re
from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import date

from vgd_kernel.features.monitoring.influx import Influx, Version, is_integer, line
from vgd_kernel.features.monitoring.nodes._influx import Connection, nanoseconds
from vgd_kernel.features.monitoring.nodes._points import Point, refuse_overwrites
from vgd_kernel.model import Context, Message, Node, config_field, text_field
from vgd_kernel.model.errors import FlowError, MessageError
from vgd_kernel.model.fields import Text
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.js.values import to_text
from vgd_kernel.toolkit.runtime.append_log import recorder_of
from vgd_kernel.toolkit.values.well_formed import well_formed

POINTS_PER_REQUEST = 5000
"""The batch size that InfluxDB recommends. By default, version 1 refuses a body above 25 MB."""

_UNITS = {"ns": "nanoseconds", "us": "microseconds", "ms": "milliseconds", "s": "seconds"}
TARGET_FORM = {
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
}
_FLOAT_FIELD = re.compile(
    r'input field "(.+?)" on measurement "(.+?)" is type integer, already exists as type float'
)


class WritingNode(Node):
    """The fields that say where points are written."""

    influxdb: str = config_field("influxdb", title="Server", required=True)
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

    def target(self, server: Influx) -> Influx:
        """Return the server with the database or bucket of this node."""
        if server.version == "2.0":
            return replace(server, org=self.org, database=self.bucket)
        if server.version == "1.8-flux":
            return replace(server, database=self.database, policy=self.flux_policy or "autogen")
        return replace(server, policy=self.policy)


class Writer:
    """Writes the points of each message in requests of a limited size."""

    def __init__(
        self, node: WritingNode, ctx: Context, points_of: Callable[[Message, Version], list[Point]]
    ) -> None:
        self._ctx, self._points_of = ctx, points_of
        self._connection = Connection(ctx, node.influxdb)
        server = self._server = node.target(self._connection.server)
        self._unit = (node.precision or "ns") if server.version == "1.x" else (node.unit or "ms")
        self._last_ns = 0
        self._omitted: set[str] = set()
        self._float_fields: set[tuple[str, ...]] = set()

    async def write(self, msg: Message) -> None:
        unit, now_ns = to_text(msg.get("precision") or self._unit), self._arrival_ns(msg)
        try:
            points = self._points_of(msg, self._server.version)
            for point in points:
                point.time = now_ns if point.time is None else nanoseconds(point.time, unit)
            refuse_overwrites(points)
            for start in range(0, len(points), POINTS_PER_REQUEST):
                await self._send(points[start : start + POINTS_PER_REQUEST], msg)
        except MessageError as error:
            raise self._connection.failure(str(error), 400, msg) from None

    async def _send(self, points: list[Point], msg: Message) -> None:
        policy = to_text(msg.get("retentionPolicy", self._server.policy))
        target = replace(self._server, policy=policy)
        converted = set(self._float_fields)
        lines = well_formed("\n".join(map(self._line, points)))
        try:
            await self._connection.ask(target.write(lines.encode()), msg)
            if recorder := recorder_of(self._ctx):
                recorder.wrote(target.location, "append", len(points))
        except FlowError as error:
            # With version 1, Node-RED's package stores "6i" as a float, and a field keeps its type.
            conflict = _FLOAT_FIELD.search(str(error)) if target.version == "1.x" else None
            if conflict is None or conflict.groups() in converted:
                raise
            self._float_fields.add(conflict.groups())
            msg.pop("influx_error", None)
            await self._send(points, msg)  # points that were accepted only replace themselves

    def _line(self, point: Point) -> str:
        omits_objects = self._server.version in ("1.8-flux", "2.0")  # as Node-RED's package does
        fields = {}
        for name, value in point.fields.items():
            if omits_objects and isinstance(value, (Mapping, list, bytes, date)):
                self._warn_of_omission(name)
            elif (name, point.measurement) in self._float_fields and is_integer(value):
                fields[name] = float(value[:-1])
            else:
                fields[name] = value
        return line(point.measurement, point.tags, fields, point.time)

    def _warn_of_omission(self, name: str) -> None:
        if name not in self._omitted:
            self._omitted.add(name)
            self._ctx.log(
                f'The field "{name}" is left out, because it is not a number, string or boolean. '
                "To store it, flatten it or convert it to text.",
                level="warn",
            )

    def _arrival_ns(self, msg: Message) -> int:
        """Return a time that no other message has: points of one time replace each other."""
        stored = msg.get("outbox")
        if isinstance(stored, Mapping) and isinstance(stored.get("number"), int):
            return nanoseconds(stored.get("stored"), "ms") + int(stored["number"]) % 1000
        now_ns = int(self._ctx.time() * 1e9)
        self._last_ns = self._last_ns + 1 if 0 <= self._last_ns - now_ns < 10**8 else now_ns
        return self._last_ns
