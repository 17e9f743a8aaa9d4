"""The protocols of InfluxDB 1 to 3 and VictoriaMetrics: requests, responses and points. No I/O.

| version | writes to | asks at | in |
| --- | --- | --- | --- |
| ``1.x`` | ``/write`` | ``/query`` | InfluxQL |
| ``1.8-flux``, ``2.0`` | ``/api/v2/write`` | ``/api/v2/query`` | Flux |
| ``3`` | ``/api/v3/write_lp`` | ``/api/v3/query_sql`` | SQL |
| ``victoria`` | ``/write`` | ``/api/v1/query`` | MetricsQL |

Times are always written in nanoseconds. The first three names are those of the package
node-red-contrib-influxdb.
"""

import base64
import csv
import io
import json
import math
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from decimal import Decimal
from functools import lru_cache
from typing import Any, Literal
from urllib.parse import urlencode

from vgd_kernel.model.errors import MessageError, PeerError
from vgd_kernel.model.message import UNDEFINED
from vgd_kernel.toolkit.js.values import to_text
from vgd_kernel.toolkit.net.http import HttpAnswer, HttpCall

Version = Literal["1.x", "1.8-flux", "2.0", "3", "victoria"]

MAX_RESPONSE_BYTES = 64 << 20

_ADVICE = {
    400: "Correct the data or the query.",
    401: "Check the user name and password, or the token.",
    403: "Check the permissions of the user or token.",
    404: "Check the address and the version, and create the database or bucket.",
    413: "Send smaller batches.",
    422: "Correct the data.",
}
_FLUX_TYPES: Mapping[str, Callable[[str], Any]] = {
    "double": float,
    "long": int,
    "unsignedLong": int,
    "boolean": "true".__eq__,
}


class InfluxError(PeerError):
    """A time series database refused a request.

    Attributes:
        status: The HTTP status.
    """

    def __init__(self, text: str, *, status: int) -> None:
        super().__init__(text)
        self.status = status

    @property
    def is_final(self) -> bool:
        """Whether the data is at fault, so that a retry would fail again."""
        return self.status in (400, 413, 422)


@dataclass(frozen=True, slots=True)
class Influx:
    """The address and credentials of a database; builds requests and parses responses.

    Attributes:
        url: The server's URL, without the path of its API.
        database: The database; in version 2 the bucket.
        policy: The retention policy, in version 1.
        org: The organization, in version 2.
        user: The user name, if there is no token.
    """

    url: str
    version: Version
    database: str
    policy: str = ""
    org: str = ""
    user: str = ""
    password: str = field(default="", repr=False)
    token: str = field(default="", repr=False)
    timeout_s: float = 10.0

    @property
    def location(self) -> str:
        """The URL that names the database or bucket as a dataset."""
        return f"influxdb://{self.url.partition('://')[2].rstrip('/')}/{self.database}"

    def write(self, lines: bytes) -> HttpCall:
        match self.version:
            case "1.x" | "victoria":
                path, query = "write", {"db": self.database, "rp": self.policy}
            case "1.8-flux":
                path, query = "api/v2/write", {"bucket": f"{self.database}/{self.policy}"}
            case "2.0":
                path, query = "api/v2/write", {"bucket": self.database, "org": self.org}
            case "3":
                path, query = "api/v3/write_lp", {"db": self.database, "precision": "nanosecond"}
        return self._post(path, query, lines, "text/plain; charset=utf-8")

    def query(self, text: str, parameters: Mapping[str, Any], epoch: str = "") -> HttpCall:
        """Return the request of a query.

        Args:
            parameters: Values of ``$name`` in InfluxQL and SQL, of ``params.name`` in Flux.
            epoch: InfluxQL gives times as numbers of this unit; empty: as texts.
        """
        bound = {"params": parameters} if parameters else {}
        form = "application/x-www-form-urlencoded"
        match self.version:
            case "1.x":
                query = {"db": self.database, "rp": self.policy, "epoch": epoch}
                body = urlencode({"q": text, "params": json.dumps(parameters)})
                return self._post("query", query, body.encode(), form)
            case "victoria":
                return self._post("api/v1/query", {}, urlencode({"query": text}).encode(), form)
            case "3":
                path, query = "api/v3/query_sql", {}
                data = {"db": self.database, "q": text, "format": "json", **bound}
            case _:
                path, query = "api/v2/query", {"org": self.org}
                data = {"query": text, "dialect": {"annotations": ["datatype", "default"]}, **bound}
        return self._post(path, query, json.dumps(data).encode(), "application/json")

    def _post(self, path: str, query: Mapping[str, str], body: bytes, kind: str) -> HttpCall:
        headers = {"Content-Type": kind}
        login = f"{self.user}:{self.password}"
        if self.token:
            scheme = "Bearer" if self.version in ("3", "victoria") else "Token"
            headers["Authorization"] = f"{scheme} {self.token.strip()}"
        elif self.user and self.version == "1.8-flux":
            headers["Authorization"] = f"Token {login}"
        elif self.user:
            headers["Authorization"] = f"Basic {base64.b64encode(login.encode()).decode()}"
        pairs = urlencode({name: value for name, value in query.items() if value})
        url = f"{self.url.rstrip('/')}/{path}{'?' if pairs else ''}{pairs}"
        limits: dict[str, Any] = {"timeout_s": self.timeout_s, "max_bytes": MAX_RESPONSE_BYTES}
        return HttpCall("POST", url, headers, body, follow=False, **limits)

    def rows(self, answer: HttpAnswer) -> list[Any]:
        """Return the rows of an answer to a query; a list for each of several InfluxQL statements.

        Raises:
            InfluxError: The query was refused, or the answer is not that of this version.
        """
        check(answer)
        try:
            if self.version in ("1.8-flux", "2.0"):
                return _flux_rows(answer.body.decode())
            data = json.loads(answer.body)
            if self.version == "3":
                return [{**row} for row in data]
            if self.version == "victoria":
                return _metric_rows(data["data"])
            results = [_influxql_rows(result) for result in data["results"]]
        except ValueError, LookupError, TypeError, csv.Error:
            raise InfluxError(
                f"Unexpected response for version {self.version}, starting with "
                f"{answer.body[:60]!r}. Check the address and the version.",
                status=502,
            ) from None
        return results[0] if len(results) == 1 else results


def check(answer: HttpAnswer) -> None:
    """Raise `InfluxError` with the server's message and advice if a request failed."""
    if 200 <= answer.status < 300:
        return
    reason = answer.body.decode(errors="replace").strip()
    try:
        data = json.loads(reason)
        reason = str(data.get("message") or data["error"]) + _first_detail(data.get("data"))
    except ValueError, LookupError, AttributeError:
        pass  # then its text is the reason
    advice = _ADVICE.get(answer.status, "Check the address and the database's log.")
    if any(word in reason.lower() for word in ("exceed", "no space", "read-only")):
        advice = "The database is full. Increase that limit, or delete data."
    text = f"The database returned {answer.status}: {reason[:300]}. {advice}"
    raise InfluxError(text, status=answer.status)


def _first_detail(data: Any) -> str:
    """Return why version 3 rejected the first of some lines."""
    first = data[0] if isinstance(data, list) and data else data
    return f": {first.get('error_message')}" if isinstance(first, dict) else ""


def _refused(reason: str) -> InfluxError:
    return InfluxError(f"The query failed: {reason}. Correct it.", status=400)


def _influxql_rows(result: Mapping[str, Any]) -> list[dict[str, Any]]:
    if "error" in result:
        raise _refused(result["error"])
    rows = [
        dict(zip(series["columns"], values, strict=True)) | series.get("tags", {})
        for series in result.get("series", ())
        for values in series.get("values", ())
    ]
    for row in rows:
        if isinstance(row.get("time"), str):
            row["time"] = datetime.fromisoformat(row["time"])
    return rows


def _metric_rows(data: Mapping[str, Any]) -> list[dict[str, Any]]:
    is_scalar = data["resultType"] == "scalar"
    return [
        {**series.get("metric", {}), "time": round(time_s * 1000), "value": float(value)}
        for series in ([{"value": data["result"]}] if is_scalar else data["result"])
        for time_s, value in series.get("values") or [series["value"]]
    ]


def _flux_rows(text: str) -> list[dict[str, Any]]:
    """Return the records of annotated CSV; each table may have other columns."""
    rows: list[dict[str, Any]] = []
    annotations: dict[str, list[str]] = {}
    names: list[str] = []
    for first, *cells in filter(None, csv.reader(io.StringIO(text, newline=""))):
        if first.startswith("#"):
            annotations[first], names = cells, []
        elif not names:
            names = cells
        elif names[0] == "error":
            raise _refused(cells[0])
        else:
            defaults = annotations.get("#default") or [""] * len(cells)
            columns = zip(names, annotations["#datatype"], cells, defaults, strict=True)
            rows.append({name: _cell(kind, cell or usual) for name, kind, cell, usual in columns})
    if not annotations and text.strip():
        raise ValueError("no annotations")
    return rows


def _cell(kind: str, text: str) -> Any:
    return _FLUX_TYPES.get(kind, str)(text) if text or kind == "string" else None


# InfluxDB's line protocol, which VictoriaMetrics reads too.
#
# Source: InfluxData, "Line protocol reference". It cannot express a line break in a name or a tag,
# or a backslash at their end. So a break becomes the two characters ``\n``, as in the official
# clients, and such a backslash is followed by a space. No string can inject another tag or line.

MAX_NS = 2**63 - 2
"""The latest time that InfluxDB accepts, in the year 2262; the earliest is its negative."""

_BREAKS = {"\n": "\\n", "\r": "\\r", "\t": "\\t"}
_IN_MEASUREMENT = str.maketrans({",": "\\,", " ": "\\ ", **_BREAKS})
_IN_KEY = str.maketrans({",": "\\,", " ": "\\ ", "=": "\\=", **_BREAKS})
_IN_TEXT = str.maketrans({"\\": "\\\\", '"': '\\"', "\n": "\\n"})
_INTEGER = re.compile(r"-?[0-9]{1,19}i")


def line(measurement: str, tags: Mapping[str, Any], fields: Mapping[str, Any], time_ns: int) -> str:
    """Return one point in line protocol.

    Numbers are floats, so that 20 and 20.5 fit into one field; a string like ``"20i"`` is an
    integer. Empty tags and fields without a value (null, NaN, infinity) are omitted.

    Raises:
        MessageError: No field is left, or a name, a value or the time cannot be written.
    """
    if not measurement or measurement.startswith("#"):
        raise MessageError(
            f'Invalid measurement "{measurement}". Set a name that does not start with # in the '
            "node or in msg.measurement."
        )
    if abs(time_ns) > MAX_NS:
        raise MessageError(
            f"The timestamp is {time_ns / 1000000000.0:.4g} s after 1970, outside the years 1677 "
            "to 2262. Check the time unit and the clock."
        )
    values = [(key, _value(key, value)) for key, value in fields.items()]
    field_set = ",".join(f"{_key(str(key))}={text}" for key, text in values if text)
    if not field_set:
        raise MessageError(
            "The point has no field with a value. At least one must be a number, string or "
            "boolean. Filter out such messages."
        )
    return f"{series_key(measurement, tags)} {field_set} {time_ns}"


def series_key(measurement: str, tags: Mapping[str, Any]) -> str:
    """Return the start of a line. InfluxDB keeps one point for each such key and time."""
    pairs = sorted((str(key), to_text(tag)) for key, tag in tags.items() if not _is_empty(tag))
    tag_set = "".join(f",{_key(key)}={_key(tag)}" for key, tag in pairs)
    return _guard_backslash(measurement.translate(_IN_MEASUREMENT)) + tag_set


class PlainText(str):
    """A field value that is written as a string, even if it looks like ``"20i"``."""


def is_integer(value: Any) -> bool:
    """Return whether a field value is a string that stands for an integer."""
    is_text = isinstance(value, str) and not isinstance(value, PlainText)
    return is_text and _INTEGER.fullmatch(value) is not None


def _is_empty(value: Any) -> bool:
    return value is None or value is UNDEFINED or (isinstance(value, str) and not value)


@lru_cache(maxsize=16384)
def _key(text: str) -> str:
    if not text:
        raise MessageError("A tag or field has an empty name. Give it a name.")
    return _guard_backslash(text.translate(_IN_KEY))


def _guard_backslash(escaped: str) -> str:
    return f"{escaped}\\ " if escaped.endswith("\\") else escaped


def _value(key: str, value: Any) -> str:
    """Format a field's value; a missing one becomes an empty string."""
    if getattr(value, "shape", None) == ():  # a scalar of NumPy
        value = value.item()
    if value is None or value is UNDEFINED:
        return ""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, str):
        return value if is_integer(value) else f'"{value.translate(_IN_TEXT)}"'
    if isinstance(value, Decimal):
        value = float(value)
    if isinstance(value, (int, float)):
        return repr(float(value)) if abs(value) < 1e308 and not math.isnan(value) else ""
    raise MessageError(
        f'The field "{key}" is a {type(value).__name__}, but must be a number, string or boolean. '
        "Flatten it, or convert it to text with a json node."
    )
