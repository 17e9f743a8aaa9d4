"""The influxdb in node: queries a time series database."""

import asyncio
import json
import time
from collections.abc import Mapping
from dataclasses import replace

from pydantic import Field

from vgd_kernel.features.monitoring.influx import InfluxError
from vgd_kernel.features.monitoring.nodes._influx import COLOR, Connection
from vgd_kernel.model import (
    Context,
    Message,
    Node,
    NodeSpec,
    Receive,
    code_field,
    config_field,
    text_field,
)
from vgd_kernel.model.errors import MessageError
from vgd_kernel.model.fields import Flag, Text
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.js.values import to_json_text, to_text, truthy
from vgd_kernel.toolkit.runtime.append_log import recorder_of
from vgd_kernel.toolkit.values.well_formed import well_formed


class InfluxdbIn(Node):
    """Queries InfluxDB or VictoriaMetrics for each incoming message.

    The query is InfluxQL for version 1, Flux for 2, SQL for 3 and MetricsQL for VictoriaMetrics.

    **Input**: `msg.query` overrides the query of the form. Pass values in the object `msg.params`,
    and refer to them in InfluxQL and SQL as `$name`, which prevents injection. Flux has them as
    `params.name`, but only in InfluxDB Cloud.

    **Output**: `payload` is a list of rows, each an object of columns and tags; for several
    InfluxQL statements, a list of such lists. Times are dates in InfluxDB 1, ISO strings in 2 and
    3, and milliseconds in VictoriaMetrics. Responses are limited to 64 MiB.

    A *catch* node can handle failures. The status code is in `msg.influx_error.statusCode`.
    """

    spec = NodeSpec(
        type="influxdb in",
        category="storage",
        color=COLOR,
        icon="database",
        reaches="nothing",
        gives_way=True,
        tags=("time series", "victoriametrics", "query", "flux", "influxql", "database"),
        form={
            "influxdb": hint(description=""),
            "query": hint(),
            "rawOutput": hint(section="InfluxDB 1"),
            "precision": hint(
                section="InfluxDB 1",
                when={"rawOutput": [True]},
                widget="choice",
                open=True,
                labels={
                    "": "ISO 8601 string",
                    "u": "microseconds",
                    "ms": "milliseconds",
                    "s": "seconds",
                },
            ),
            "retentionPolicy": hint(section="InfluxDB 1"),
            "org": hint(section="InfluxDB 2"),
        },
    )

    influxdb: str = config_field("influxdb", title="Server", required=True)
    query: Text = code_field("", title="Query", language="text")
    precision: Text = text_field("", title="Time format")
    policy: Text = text_field("", alias="retentionPolicy", title="Retention policy")
    is_raw: Flag = Field(default=False, alias="rawOutput", title="Raw output")
    org: Text = text_field("organisation", title="Organization")

    def start(self, ctx: Context) -> Receive:
        connection = Connection(ctx, self.influxdb)
        version = connection.server.version

        async def work(msg: Message) -> Message:
            query, parameters = to_text(msg.get("query") or self.query), msg.get("params") or {}
            if not query.strip():
                raise MessageError("Enter a query in the node, or send it in msg.query.")
            if not isinstance(parameters, Mapping):
                raise MessageError("msg.params must be an object of names and values.")
            server = replace(
                connection.server,
                policy=to_text(msg.get("retentionPolicy", self.policy)),
                org=self.org if version == "2.0" else "",
            )
            is_raw = version == "1.x" and truthy(msg.get("rawOutput", self.is_raw))
            epoch = to_text(msg.get("precision", self.precision)) if is_raw else ""
            call = server.query(well_formed(query), json.loads(to_json_text(parameters)), epoch)
            began_s = time.time()
            answer = await connection.ask(call, msg)
            try:
                msg["payload"] = await asyncio.to_thread(server.rows, answer)
            except InfluxError as error:
                raise connection.failure(str(error), error.status, msg) from None
            if recorder := recorder_of(ctx):
                recorder.read(server.location, began_s, len(msg["payload"]))
            if is_raw:
                msg["payload"] = json.loads(answer.body)
            return msg

        return ctx.parallel(work, at_once=4)
