"""How long the operator needs to catch up after its API server was away, or turned it away."""

from __future__ import annotations

import contextlib
import signal
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from figures import Row
from waiting import wait_until

from kube.control_plane import NAMESPACE, ControlPlane
from kube.flows import FLOWS, ask, greeter, ready, resource, server, status_when
from kube.kubelet import Kubelet
from kube.scaling import installed

FLOW_CONTROL = "flowcontrol.apiserver.k8s.io/v1"

NO_SEATS = {
    "apiVersion": FLOW_CONTROL,
    "kind": "PriorityLevelConfiguration",
    "metadata": {"name": "no-seats"},
    "spec": {
        "type": "Limited",
        "limited": {
            "nominalConcurrencyShares": 0,
            "borrowingLimitPercent": 0,
            "limitResponse": {"type": "Reject"},
        },
    },
}
EVERYTHING = {"verbs": ["*"], "apiGroups": ["*"], "resources": ["*"], "namespaces": ["*"]}
OPERATOR = {"name": "vgd-operator", "namespace": NAMESPACE}
THROTTLE = {
    "apiVersion": FLOW_CONTROL,
    "kind": "FlowSchema",
    "metadata": {"name": "throttle"},
    "spec": {
        "matchingPrecedence": 50,
        "priorityLevelConfiguration": {"name": "no-seats"},
        "rules": [
            {
                "subjects": [{"kind": "ServiceAccount", "serviceAccount": OPERATOR}],
                "resourceRules": [EVERYTHING],
            }
        ],
    },
}
"""Leaves the operator's account one request at a time; further ones get 429."""


def fault_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Faults of the API server.

    A flow changes while a real API server throttles the operator or restarts. The figure is the
    time from the end of the fault until the change runs. Local processes stand in for pods.
    """
    length_s = 3.0 if quick else 15.0
    with installed() as kubelet:
        plane = kubelet.plane
        plane.apply(resource("hello", **greeter("'first'")))
        status_when(plane, "hello", "Running")
        operator = kubelet.named("vgd-operator").process

        with _throttled(plane) as end:
            caught_up_s = _change_s(kubelet, "throttled", length_s, end)
        counters = plane.http.get("metrics").text.splitlines()
        rejected = [c for c in counters if "rejected_requests_total{" in c and "no-seats" in c]
        count = sum(float(line.rpartition(" ")[2]) for line in rejected)
        assert count, "the API server has throttled nothing"
        yield Row(f"caught up after {length_s:g} s of 429", "s", caught_up_s)
        yield Row("requests that it sent meanwhile", "", count)

        # stopped, it misses the change; the new API server has forgotten where its watches were
        operator.send_signal(signal.SIGSTOP)
        plane.restart_api_server()
        plane.apply(resource("hello", **greeter("'gap'")))
        plane.restart_api_server()
        caught_up_s = _change_s(kubelet, "gap", 0.0, lambda: operator.send_signal(signal.SIGCONT))
        yield Row("caught up after a gap and a new API server", "s", caught_up_s)
        assert kubelet.named("vgd-operator").process is operator, "the operator has ended"


@contextlib.contextmanager
def _throttled(plane: ControlPlane) -> Iterator[Callable[[], None]]:
    """Take the one seat of the operator's account by a slow request; give what ends that."""
    plane.apply(NO_SEATS, THROTTLE)
    plane.run("kubectl", "wait", "--for=condition=Dangling=False", "flowschema/throttle")
    ending = threading.Event()
    headers = {"Impersonate-User": f"system:serviceaccount:{NAMESPACE}:vgd-operator"}

    def body() -> Iterator[bytes]:
        yield b"{"
        ending.wait()

    def is_taken() -> bool:
        lines = plane.http.get("metrics").text.splitlines()
        seats = (line for line in lines if "current_executing_requests{" in line)
        return any("no-seats" in line and line.endswith(" 1") for line in seats)

    with ThreadPoolExecutor(1) as thread:
        thread.submit(plane.http.post, plane.path("events"), content=body(), headers=headers)
        try:
            wait_until(is_taken, "the seat to be taken")
            yield ending.set
        finally:
            ending.set()


def _change_s(kubelet: Kubelet, greeting: str, length_s: float, end: Callable[[], object]) -> float:
    address = kubelet.pods["flow-hello-0"].address
    kubelet.plane.apply(resource("hello", **greeter(f"'{greeting}'")))
    time.sleep(length_s)
    assert ask(address)[0] != greeting, "the fault has had no effect"
    end()
    began_s = time.monotonic()
    status_when(kubelet.plane, "hello", "Running")
    assert ask(address)[0] == greeting
    return time.monotonic() - began_s


def repair_rows(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Repairs by the operator.

    A pod, a deployment and certificates are deleted, and VGD's server is killed. The figure is the
    time until the desired state holds again. The API server is real, and local processes stand in
    for pods.
    """
    with installed() as kubelet:
        plane = kubelet.plane
        plane.apply(resource("hello", **greeter("'hello'"), replicas=2))
        status_when(plane, "hello", "Running")
        with server(plane) as api:

            def spread() -> list[str]:
                copies = api.get("deployments/hello").json().get("partitions", ())
                return sorted(copy["worker"] for copy in copies if copy["state"] == "running")

            both = ["flow-hello-0", "flow-hello-1"]
            plane.http.delete(plane.path("pods", "flow-hello-1"))
            wait_until(lambda: spread() != both, "the pod's end")
            yield _timed("a pod is deleted: each has a replica again", lambda: spread() == both)
            api.delete("deployments/hello").raise_for_status()
            yield _timed("its deployment is deleted: runs again", lambda: spread() == both)
            plane.http.delete(plane.path("secrets", "flow-hello"))
            yield _timed("its certificates are deleted", lambda: plane.get("secrets", "flow-hello"))

            server_pod, first = kubelet.pods["vgd-server-0"], kubelet.pods[both[0]].address
            server_pod.may_start.clear()
            server_pod.kill()
            status_when(plane, "hello", "ServerUnavailable")
            count = ask(first)[1]
            server_pod.may_start.set()
            yield _timed(
                "the server is killed, the flow keeps running: ready again",
                lambda: ready(plane, "hello")["status"] == "True",
            )
            assert ask(first)[1] == count + 1

            rollout = {"strategy": "judged", "durationSeconds": 600}
            plane.apply(resource("hello", **greeter("'bad'"), replicas=2, rollout=rollout))
            status_when(plane, "hello", "RollingOut", revision=2)
            api.post("deployments/hello/rollout/abort").raise_for_status()
            status_when(plane, "hello", "RolledBack", revision=3)
            assert "hello" in kubelet.pods["vgd-server-0"].execute("vgd", "ps")
            plane.patch(FLOWS, "hello", {"spec": {"replicas": 0}})
            yield _timed("replicas: 0, and no pod is left", lambda: both[0] not in kubelet.pods)
            stopped = api.get("deployments/hello").json()
            assert (stopped["state"], stopped["revision"]) == ("stopped", 3)


def _timed(name: str, claim: Callable[[], object]) -> Row:
    began_s = time.monotonic()
    wait_until(claim, name, every_s=0.05)
    return Row(name, "s", time.monotonic() - began_s)
