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

from __future__ import annotations

import base64
import csv
import io
import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Literal
from urllib.parse import urlencode

from vgd_kernel.model.errors import PeerError
from vgd_kernel.model.network import HttpAnswer, HttpCall

Version = Literal["1.x", "1.8-flux", "2.0", "3", "victoria"]

MOST_ANSWER_BYTES = 64 << 20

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
        version: The API version.
        database: The database; in version 2 the bucket.
        policy: The retention policy, in version 1.
        org: The organization, in version 2.
        user: The user name, if there is no token.
        password: The user's password.
        token: The API token.
        timeout_s: The timeout for each request.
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

    def write(self, lines: bytes) -> HttpCall:
        """Return the request that writes lines."""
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
            text: The query.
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
        limits: dict[str, Any] = {"timeout_s": self.timeout_s, "most_bytes": MOST_ANSWER_BYTES}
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
        except (ValueError, LookupError, TypeError, csv.Error):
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
    except (ValueError, LookupError, AttributeError):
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
