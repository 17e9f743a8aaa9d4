"""The influxdb batch node: writes points of several measurements."""

from collections.abc import Mapping
from typing import Any

from vgd_kernel.features.monitoring.influx import PlainText, Version, is_integer
from vgd_kernel.features.monitoring.nodes._influx import COLOR
from vgd_kernel.features.monitoring.nodes._points import Point
from vgd_kernel.features.monitoring.nodes._writer import TARGET_FORM, Writer, WritingNode
from vgd_kernel.model import Context, Message, NodeSpec, Receive
from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.js.values import to_text


class InfluxdbBatch(WritingNode):
    """Writes points of several measurements to InfluxDB or VictoriaMetrics.

    **Input**: `payload` is a list of objects with `measurement`, `fields`, and optionally `tags`
    and `timestamp`. Values, times and failures are handled as in *influxdb out*, except that
    `"20i"` stays a string with InfluxDB 1, as in Node-RED.
    """

    spec = NodeSpec(
        type="influxdb batch",
        category="storage",
        color=COLOR,
        icon="database",
        reaches="nothing",
        outputs=0,
        align_right=True,
        gives_way=True,
        tags=("time series", "victoriametrics", "line protocol"),
        form={"influxdb": hint(description=""), **TARGET_FORM},
    )

    def start(self, ctx: Context) -> Receive:
        return ctx.parallel(Writer(self, ctx, _points).write, at_once=8)


def _points(msg: Message, version: Version) -> list[Point]:
    payload = msg.get("payload")
    if not isinstance(payload, list):
        raise _invalid(payload)
    return [_point(item, version) for item in payload]


def _point(item: Any, version: Version) -> Point:
    if not isinstance(item, Mapping) or not item.get("measurement"):
        raise _invalid(item)
    fields, tags = item.get("fields"), item.get("tags") or {}
    if not isinstance(fields, Mapping) or not isinstance(tags, Mapping):
        raise _invalid(item)
    values = dict(fields)
    time = values.pop("time", None)
    if item.get("timestamp") is not None:
        time = item["timestamp"]
    if version == "1.x":
        values |= {name: PlainText(value) for name, value in values.items() if is_integer(value)}
    return Point(to_text(item["measurement"]), values, dict(tags), time)


def _invalid(value: Any) -> MessageError:
    return MessageError(
        f"Cannot write {value!r:.80}. Send a list of objects, each with a measurement and an "
        "object of fields."
    )
