"""A real InfluxDB 1 and a real VictoriaMetrics, on free ports of the loopback interface."""

from __future__ import annotations

import contextlib
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
import programs
from ports import free_port
from waiting import wait_until

_HTTP = {"trust_env": False, "verify": False, "timeout": 30}  # plain HTTP: no certificates to load


@contextlib.contextmanager
def _running(command: list[str], ready: str, environment: dict[str, str]) -> Iterator[None]:
    def answers() -> bool:
        assert process.poll() is None, f"{command[0]} has ended"
        with contextlib.suppress(httpx.TransportError):
            return httpx.get(ready, **_HTTP).is_success
        return False

    quiet = subprocess.DEVNULL
    with subprocess.Popen(
        command, env=os.environ | environment, stdout=quiet, stderr=quiet
    ) as process:
        try:
            wait_until(answers)
            yield
        finally:
            process.kill()


@contextlib.contextmanager
def influxdb(folder: Path, port: int = 0, **limits: int) -> Iterator[str]:
    """Give the URL of an InfluxDB; limits are those of its table ``data``."""
    programs.require("influxdb")
    address = f"127.0.0.1:{port or free_port()}"
    settings = {
        "REPORTING_ENABLED": "false",
        "REPORTING_DISABLED": "true",
        "MONITOR_STORE_ENABLED": "false",
        "BIND_ADDRESS": "127.0.0.1:0",
        "HTTP_BIND_ADDRESS": address,
        "META_DIR": folder / "meta",
        "DATA_DIR": folder / "data",
        "DATA_WAL_DIR": folder / "wal",
        **{f"DATA_{name.upper()}": value for name, value in limits.items()},
    }
    environment = {f"INFLUXDB_{name}": str(value) for name, value in settings.items()}
    with _running(["influxd", "-config", os.devnull], f"http://{address}/ping", environment):
        yield f"http://{address}"


def influxql(url: str, query: str, database: str = "") -> list[list[Any]]:
    """Return the rows of a statement."""
    answer = httpx.post(f"{url}/query", data={"q": query, "db": database}, **_HTTP)
    (result,) = answer.json()["results"]
    assert "error" not in result, result
    return [row for series in result.get("series", ()) for row in series["values"]]


@contextlib.contextmanager
def victoria(folder: Path) -> Iterator[str]:
    """Give the URL of a VictoriaMetrics that shows points as soon as they are flushed."""
    programs.require("victoria-metrics")
    address = f"127.0.0.1:{free_port()}"
    command = [
        "victoria-metrics",
        f"-httpListenAddr={address}",
        f"-storageDataPath={folder}",
        "-search.latencyOffset=0s",
        "-search.disableCache",
        "-memory.allowedBytes=64MB",
    ]
    with _running(command, f"http://{address}/health", {}):
        yield f"http://{address}"


def metricsql(url: str, query: str) -> list[dict[str, Any]]:
    """Return the series of a query, after all that was written has been flushed."""
    httpx.get(f"{url}/internal/force_flush", **_HTTP)
    answer = httpx.get(f"{url}/api/v1/query", params={"query": query}, **_HTTP)
    return answer.json()["data"]["result"]
