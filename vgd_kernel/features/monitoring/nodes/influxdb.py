"""The influxdb config node: the address and credentials of a time series database."""

from collections.abc import Mapping
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.features.monitoring.influx import Influx, Version
from vgd_kernel.model import Context, Label, NodeSpec, config_field, text_field
from vgd_kernel.model.fields import Flag, Text, number
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.security.credentials import NodeWithCredentials
from vgd_kernel.toolkit.security.guard import Reach, guard_of, hosts_named

_FIRST = {"influxdbVersion": ["1.x"]}
_LATER = {"influxdbVersion": ["1.8-flux", "2.0", "3", "victoria"]}
_VERSIONS = {
    "1.x": "InfluxDB 1 (InfluxQL)",
    "1.8-flux": "InfluxDB 1.8 (Flux)",
    "2.0": "InfluxDB 2 (Flux)",
    "3": "InfluxDB 3 (SQL)",
    "victoria": "VictoriaMetrics (MetricsQL)",
}


class Influxdb(NodeWithCredentials):
    """A connection to InfluxDB 1, 2 or 3 or VictoriaMetrics, used by the *influxdb* nodes.

    Version 1 takes a username and a password, versions 2 and 3 a token, VictoriaMetrics either.

    These nodes have the fields of the package node-red-contrib-influxdb, so its flows run
    without it. Where that package is installed, its nodes run instead; they support versions 1 and
    2.
    """

    spec = NodeSpec(
        type="influxdb",
        category="storage",
        color="#C0C0C0",
        icon="database",
        reaches="network",
        guarded=True,
        inputs=0,
        outputs=0,
        config=True,
        gives_way=True,
        labels=(Label("{hostname}:{port}/{database}", _FIRST), Label("{url}")),
        form={
            "influxdbVersion": hint(labels=_VERSIONS),
            "hostname": hint(when=_FIRST, half=True),
            "port": hint(when=_FIRST, half=True),
            "url": hint(when=_LATER),
            "database": hint(when={"influxdbVersion": ["1.x", "3"]}),
            "usetls": hint(when=_FIRST),
            "tls": hint(),
            "rejectUnauthorized": hint(when=_LATER),
        },
    )
    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {
        "username": "text",
        "password": "password",
        "token": "password",
    }

    version: Version = Field(default="1.x", alias="influxdbVersion", title="Version")
    hostname: Text = text_field("127.0.0.1", title="Host")
    port: Text = text_field("8086", title="Port")
    url: Text = text_field("http://localhost:8086", title="URL")
    database: Text = text_field("database", title="Database")
    usetls: Flag = Field(default=False, title="Use TLS")
    tls: Text = config_field("tls-config", title="TLS")
    verifies: Flag = Field(
        default=True, alias="rejectUnauthorized", title="Verify server certificate"
    )
    timeout: Text = text_field("10", title="Timeout (s)")

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Older entries have no version, and ask for TLS by their protocol."""
        entry = {**raw, "influxdbVersion": raw.get("influxdbVersion") or "1.x"}
        return entry | ({"usetls": True} if raw.get("protocol") == "https" else {})

    def reach(self) -> Reach:
        return Reach(hosts=hosts_named(self.server().url))

    def start(self, ctx: Context) -> None:
        """Share its guard, under which its users connect."""
        ctx.share(guard_of(ctx.service))

    def server(self) -> Influx:
        """Return the server, with the database of this node."""
        url = self.url.strip()
        if self.version == "1.x":
            host = self.hostname.strip()
            host = f"[{host}]" if ":" in host and not host.startswith("[") else host
            url = f"{'https' if self.usetls else 'http'}://{host}:{self.port.strip()}"
        secrets = self._credentials
        return Influx(
            url,
            self.version,
            "" if self.version == "victoria" else self.database,
            user=secrets["username"],
            password=secrets["password"],
            token=secrets["token"],
            timeout_s=number(self.timeout, 10) or 10,
        )
