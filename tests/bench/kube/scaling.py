"""From 1 to 100 pods by the depth of a real queue, beside a StatefulSet that is scaled by hand."""

from __future__ import annotations

import contextlib
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import httpx
import psutil
from figures import Row
from waiting import wait_until

from kube.control_plane import CHART
from kube.flows import resource, server, status_when
from kube.kubelet import Kubelet, cluster

PODS = 100


def _set(expression: str) -> dict[str, object]:
    rule = {"t": "set", "p": "payload", "pt": "msg", "to": expression, "tot": "jsonata"}
    return {"type": "change", "config": {"rules": [rule]}}


BURST = resource(
    "burst",
    nodes=[
        {"type": "http in", "config": {"url": "/burst", "method": "get"}},
        {"type": "http response"},
        _set("[1..20000]"),
        {"type": "split"},
        _set("$sum($map([1..5000], function($n) {$n * $n}))"),
    ],
    connections=[{"from": a, "to": b} for a, b in ((0, 1), (0, 2), (2, 3), (3, 4))],
    autoscaling={"maxReplicas": PODS, "queuedPerReplica": 50},
    public=True,
)
"""One request leaves 20,000 slow messages waiting."""


@contextlib.contextmanager
def installed(*values: str) -> Iterator[Kubelet]:
    """Give a cluster with the chart in it."""
    with (
        tempfile.TemporaryDirectory(prefix="vgd-") as folder,
        cluster(Path(folder, "k")) as kubelet,
    ):
        kubelet.plane.install(CHART, *values)
        yield kubelet


def scaling_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Scaling to 100 pods.

    A backlog makes the operator scale a flow on a real API server with its controllers. The first
    pod is a worker process, and the other 99 are only reported as ready. The operator's time
    includes two seconds in which it confirms the backlog. The rest is that of the StatefulSet
    controller, which may send 20 requests a second.
    """
    with installed() as kubelet:
        plane = kubelet.plane
        kubelet.is_hollow = lambda name: name[:5] in ("flow-", "peer-") and name != "flow-burst-0"

        def pods(name: str) -> tuple[int, int]:
            stored = plane.get("statefulsets", name)
            return stored["spec"]["replicas"], stored["status"].get("readyReplicas", 0)

        plane.apply(BURST)
        status_when(plane, "burst", "Running")
        peer_s = _by_hand_s(kubelet)
        operator = psutil.Process(kubelet.named("vgd-operator").process.pid)
        with server(plane) as api:
            address = kubelet.pods["flow-burst-0"].address
            httpx.get(f"http://{address}:1880/burst", timeout=60, trust_env=False)
            wait_until(
                lambda: api.get("deployments/burst").json()["partitions"][0]["queued"] > 5000,
                "the queue",
                every_s=0.05,
            )
            began_s, busy_s = time.monotonic(), sum(operator.cpu_times()[:2])
            wait_until(lambda: pods("flow-burst")[0] == PODS, "the decision", every_s=0.05)
            own_s = time.monotonic() - began_s
            wait_until(lambda: pods("flow-burst")[1] == PODS, "the pods", every_s=0.1)
            all_s, busy_s = time.monotonic() - began_s, sum(operator.cpu_times()[:2]) - busy_s
            assert len(api.get("worker-certificates").json()["workers"]) == PODS
        yield Row("1 to 100 pods: from backlog to certificates and scale request", "s", own_s)
        yield Row("1 to 100 pods: from backlog to all ready", "s", all_s)
        yield Row("1 to 100 pods: a manually scaled StatefulSet", "s", peer_s)
        yield Row("1 to 100 pods: CPU time of the operator", "s", busy_s)
        yield Row("memory of the operator", "MiB", operator.memory_info().rss / 2**20)


def _by_hand_s(kubelet: Kubelet) -> float:
    plane = kubelet.plane
    spec = plane.get("statefulsets", "flow-burst")["spec"]
    spec["selector"]["matchLabels"] = spec["template"]["metadata"]["labels"] = {"app": "peer"}
    peer = {"metadata": {"name": "peer"}, "spec": {**spec, "replicas": PODS}}
    began_s = time.monotonic()
    plane.http.post(plane.path("statefulsets"), json=peer).raise_for_status()
    wait_until(
        lambda: plane.get("statefulsets", "peer")["status"].get("readyReplicas") == PODS,
        "the peer's pods",
        every_s=0.1,
    )
    return time.monotonic() - began_s
