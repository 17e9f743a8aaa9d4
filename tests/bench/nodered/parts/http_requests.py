"""http in, function, http response, under wrk."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Iterator, Mapping

from figures import Row

from nodered.contest import Contest, require_python_engine, rows_of
from nodered.flow_files import read
from nodered.runtimes import HOST, Runtime, RuntimeFailedError

_MILLISECONDS = {"us": 1e-3, "ms": 1.0, "s": 1e3}
SLOWEST = ", 99th percentile of latency"


def http(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """An HTTP endpoint.

    The flow is *http in*, a JavaScript function that builds a small JSON object, and *http
    response*. For each sample, `wrk` sends requests for four seconds over 1, 10 or 50 connections
    at once. Node-RED and VGD's Python engine take turns, after one round that warms them up. A
    failed request fails the run.
    """
    contest = Contest(repetitions)
    seconds = 1 if quick else 4

    for connections in (1, 10, 50):

        def measure(runtime: Runtime, connections: int = connections) -> Mapping[str, float]:
            require_python_engine(runtime)
            return _wrk(runtime, connections, seconds)

        values = contest.in_turn(read("http"), measure, in_python=False)
        yield from rows_of(f"{connections} at once", "requests/s", values)
        yield from rows_of(f"{connections} at once", "ms", values, SLOWEST)


def _wrk(runtime: Runtime, connections: int, seconds: int) -> dict[str, float]:
    url = f"http://{HOST}:{runtime.port}/bench?q=1"
    command = ["wrk", "-t1", f"-c{connections}", f"-d{seconds}s", "--latency", url]
    said = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    rate = re.search(r"Requests/sec:\s+([\d.]+)", said)
    slow = re.search(r"\s99%\s+([\d.]+)(us|ms|s)", said)
    if rate is None or slow is None or "Non-2xx" in said or "Socket errors" in said:
        raise RuntimeFailedError(f"wrk said: {said}")
    return {"": float(rate[1]), SLOWEST: float(slow[1]) * _MILLISECONDS[slow[2]]}
