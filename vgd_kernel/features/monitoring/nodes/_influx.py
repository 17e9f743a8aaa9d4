"""Shared code of the InfluxDB nodes: sends requests, and converts times."""

import datetime
import math
from dataclasses import replace
from decimal import Decimal
from functools import cached_property
from typing import Any
from urllib.parse import urlsplit

from vgd_kernel.features.monitoring.influx import Influx, InfluxError, check
from vgd_kernel.model import Context, Message
from vgd_kernel.model.errors import FlowError, MessageError, RequestError
from vgd_kernel.nodes.network._tls import Material, Tls, client_tls
from vgd_kernel.toolkit.net.http import HttpAnswer, HttpCall, http_session
from vgd_kernel.toolkit.runtime.circuits import Circuits

COLOR = "#B9C4F2"
UNITS_NS = {
    "n": 1, "ns": 1, "u": 10**3, "us": 10**3, "ms": 10**6, "s": 10**9, "m": 60 * 10**9,
    "h": 3600 * 10**9, "d": 86_400 * 10**9, "w": 604_800 * 10**9,
}  # fmt: skip
_EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)


class Connection:
    """One node's connection to its database.

    Attributes:
        server: The database of the config node.
    """

    def __init__(self, ctx: Context, id: str) -> None:
        """Find the config node; nothing is opened yet.

        Raises:
            FlowError: There is none, or its address is no URL.
        """
        self._ctx, self._config = ctx, ctx.config_node(id)
        if self._config is None:
            raise FlowError(
                f'The server "{id}" was not found. Choose an influxdb server in the node.'
            )
        self.server: Influx = self._config.server()
        if not self.server.url.startswith(("http://", "https://")):
            raise FlowError(
                f'Invalid server URL "{self.server.url}". Use a URL such as http://localhost:8086 '
                "in the influxdb node."
            )
        self._session = http_session(ctx.service, ctx.shared(id))
        self._circuits = Circuits(ctx)
        self._has_failed = False
        ctx.on_close(self._session.close)

    @cached_property
    def _tls(self) -> Tls | None:
        config = self._config
        if not self.server.url.startswith("https:"):
            return None
        if config.tls or config.verifies or config.version == "1.x":
            return client_tls(self._ctx, config.tls, urlsplit(self.server.url).hostname or "")
        return Tls(Material(verify=False).client(), "")

    async def ask(self, call: HttpCall, msg: Message) -> HttpAnswer:
        """Make a request; when it fails, ``msg.influx_error`` has the status.

        Raises:
            FlowError: There was no answer, or a refusal.
        """
        if self._tls is not None:
            call = replace(call, tls=self._tls.context, server_name=self._tls.name)
        msg.pop("influx_error", None)
        try:
            answer = await self._request(call)
            check(answer)
        except InfluxError as error:
            raise self.failure(str(error), error.status, msg) from None
        except RequestError as error:
            text = (
                f"No response from {self.server.url}: {error}. Start the database, or correct the "
                "address."
            )
            raise self.failure(text, 503, msg) from None
        if self._has_failed:
            self._has_failed = False
            self._ctx.status()
        return answer

    async def _request(self, call: HttpCall) -> HttpAnswer:
        with self._circuits.attempt(urlsplit(call.url).netloc.rpartition("@")[2]) as attempt:
            attempt.is_alive = False
            answer = await self._session.request(call)
            attempt.is_alive = answer.status < 500
        return answer

    def failure(self, text: str, status: int, msg: Message) -> FlowError:
        """Mark message and node as failed; return the error to raise."""
        msg["influx_error"] = {"statusCode": status, "errorMessage": text}
        self._has_failed = True
        self._ctx.status("red", "ring", text.partition(". ")[0][:60])
        return FlowError(text)


def nanoseconds(time: Any, unit: str) -> int:
    """Convert a datetime, an ISO string or a number in some unit to nanoseconds since 1970.

    Raises:
        MessageError: It is none of these.
    """
    try:
        if isinstance(time, str):
            is_count = time.lstrip("-").isdecimal()
            time = int(time) if is_count else datetime.datetime.fromisoformat(time)
        if type(time) is datetime.date:
            time = datetime.datetime.combine(time, datetime.time())
        if isinstance(time, datetime.datetime):
            rest_ns = 0
            if hasattr(time, "to_pydatetime"):  # a Timestamp of pandas
                time, rest_ns = time.to_pydatetime(warn=False), getattr(time, "nanosecond", 0)
            since = (time if time.tzinfo else time.astimezone()) - _EPOCH
            return int(since // datetime.timedelta(microseconds=1)) * 1000 + rest_ns
        if not isinstance(time, bool) and math.isfinite(time):
            return int(Decimal(str(time)) * UNITS_NS[unit])
    except ValueError, TypeError, KeyError, OverflowError:
        pass  # reported below
    raise MessageError(
        f'Invalid time {time!r:.60} with the unit "{unit}". Use a date, an ISO 8601 string, or a '
        f"number in one of these units: {', '.join(UNITS_NS)}."
    )
