"""Stands in for the kubelets: starts a process for each pod that the controllers create."""

from __future__ import annotations

import contextlib
import itertools
import json
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

import dialing
import httpx
from waiting import wait_until

from kube.control_plane import ControlPlane, control_plane
from kube.pod import Json, Pod


class Kubelet:
    """Runs until `close`.

    Attributes:
        pods: By name.
        is_hollow: Says which pods are only reported as ready, since a hundred do not fit here.
    """

    def __init__(self, plane: ControlPlane) -> None:
        self.plane = plane
        self.pods: dict[str, Pod] = {}
        self.is_hollow: Callable[[str], bool] = lambda name: False
        self._runs: dict[str, tuple[Pod, threading.Thread]] = {}
        self._holders: dict[str, threading.Thread] = {}  # the last one at each address
        self._addresses: dict[str, str] = {}
        self._numbers = itertools.count(1)
        self._closing = threading.Event()
        self._watcher = threading.Thread(target=self._watch)
        self._watcher.start()

    def named(self, beginning: str) -> Pod:
        """Return the pod whose name begins so."""
        return next(pod for name, pod in list(self.pods.items()) if name.startswith(beginning))

    def close(self) -> None:
        self._closing.set()
        self._watcher.join()
        for pod, _ in self._runs.values():
            pod.ending.set()
        for pod, thread in self._runs.values():
            while thread.is_alive():
                pod.kill()
                thread.join(0.1)

    def _watch(self) -> None:
        path, version = self.plane.path("pods"), "0"
        while not self._closing.wait(0.02):
            query = {"watch": "true", "resourceVersion": version, "timeoutSeconds": "1"}
            with (
                contextlib.suppress(httpx.TransportError),
                self.plane.http.stream("GET", path, params=query) as answer,
            ):
                for event in map(json.loads, answer.iter_lines() if answer.is_success else ()):
                    version = event["object"]["metadata"].get("resourceVersion", "0")
                    if event["type"] != "ERROR":
                        self._hear(event["object"], is_gone=event["type"] == "DELETED")

    def _hear(self, pod: Json, *, is_gone: bool) -> None:
        uid, name = pod["metadata"]["uid"], pod["metadata"]["name"]
        if uid in self._runs and is_gone:
            self._runs[uid][0].ending.set()
            self.pods.pop(name, None)
        elif uid not in self._runs and not is_gone:
            address = "127.0.0.1" if self.is_hollow(name) else self._address(pod)
            stand_in = self.pods[name] = Pod(self.plane, pod, address)
            thread = threading.Thread(target=self._run, args=(stand_in, self._holders.get(address)))
            self._runs[uid], self._holders[address] = (stand_in, thread), thread
            thread.start()

    def _run(self, pod: Pod, predecessor: threading.Thread | None) -> None:
        if self.is_hollow(pod.name):
            pod.report(is_ready=True)
            return
        if predecessor is not None:  # a pod without a node is deleted before its process has ended
            predecessor.join()
        pod.run()

    def _address(self, pod: Json) -> str:
        """Return a pod's address: that of its Service for the first of a StatefulSet."""
        metadata = pod["metadata"]
        name = metadata["labels"].get("statefulset.kubernetes.io/pod-name", "deployment")
        if name.endswith("-0"):
            own = pod["spec"]["subdomain"]
            service = wait_until(lambda: self.plane.get("services", own), f"the Service {own}")
            assert service["spec"]["selector"].items() <= metadata["labels"].items()
            return str(service["spec"]["clusterIP"])
        if name not in self._addresses:
            first, second, third, _ = self.plane.services.split(".")
            self._addresses[name] = f"{first}.{second}.{int(third) + 1}.{next(self._numbers)}"
            dialing.set_up(self._addresses[name])
        return self._addresses[name]


@contextlib.contextmanager
def cluster(folder: Path) -> Iterator[Kubelet]:
    with control_plane(folder) as plane, contextlib.closing(Kubelet(plane)) as kubelet:
        yield kubelet
