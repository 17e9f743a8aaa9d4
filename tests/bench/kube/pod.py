"""A process that stands in for a pod: the container's own command, variables, volumes and probe.

What a container has for itself is imitated by rewriting its arguments and variables: a mount
becomes a folder, ``0.0.0.0`` the pod's own address on loopback, the name of a Service its address.
Images are this environment's Python; users, limits and network policies are not enforced.
"""

from __future__ import annotations

import base64
import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
import threading
from pathlib import Path
from typing import Any

import httpx
import psutil

from kube.control_plane import NAMESPACE, ControlPlane

Json = dict[str, Any]

REPORT_ATTEMPTS = 5
"""A pod whose only report was lost would never be ready. All pods share one pool of connections."""


class Pod:
    """Keeps one container running until `ending` is set.

    Attributes:
        process: The container's, while one runs.
        may_start: Cleared, it keeps a container that has ended from starting again.
    """

    def __init__(self, plane: ControlPlane, pod: Json, address: str) -> None:
        self._plane = plane
        self._pod = pod
        self._container = pod["spec"]["containers"][0]
        self.name = pod["metadata"]["name"]
        self.address = address
        self.log = plane.folder / f"{self.name}.log"
        self._folder = plane.folder / "pods" / pod["metadata"]["uid"][:8]
        self._mounts: dict[str, Path] = {}
        self.process: subprocess.Popen[bytes] | None = None
        self.ending, self.may_start = threading.Event(), threading.Event()
        self.may_start.set()

    def run(self) -> None:
        while not self.ending.is_set():
            if self.may_start.is_set():
                try:
                    self._live()
                except (LookupError, OSError, httpx.HTTPError) as error:  # a kubelet tries again
                    with self.log.open("a") as log:
                        log.write(f"the container cannot be created: {error!r}\n")
                self.report(is_ready=False)
            self.ending.wait(0.5)

    def report(self, *, is_ready: bool) -> None:
        ready = {"type": "Ready", "status": str(is_ready)}
        status = {"phase": "Running", "podIP": self.address, "conditions": [ready]}
        identity = {"uid": self._pod["metadata"]["uid"]}  # not its successor of the same name
        changes = {"metadata": identity, "status": status}
        for _ in range(REPORT_ATTEMPTS):
            with contextlib.suppress(httpx.TransportError):
                self._plane.patch("pods", f"{self.name}/status", changes)
                return
            self.ending.wait(0.2)

    def execute(self, *command: str) -> str:
        """Do what ``kubectl exec`` does."""
        variables, folder = self._variables(), self._local(self._container["workingDir"])
        return subprocess.check_output(command, env=variables, cwd=folder, text=True)

    def kill(self) -> None:
        """End the container and all in it at once."""
        if (process := self.process) is not None:
            with contextlib.suppress(psutil.NoSuchProcess):
                for member in psutil.Process(process.pid).children(recursive=True):
                    with contextlib.suppress(psutil.NoSuchProcess):
                        member.kill()
            process.kill()

    def _live(self) -> None:
        self._mount()
        variables = self._variables()
        command = [self._local(_expanded(part, variables)) for part in self._container["args"]]
        for port in self._container["ports"]:
            socket.create_server((self.address, port["containerPort"])).close()  # it is free
        with self.log.open("ab") as log:
            process = self.process = subprocess.Popen(
                command, env=variables, cwd=self._local(self._container["workingDir"]),
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True,
            )  # fmt: skip
        try:
            is_ready = False
            while process.poll() is None and not self.ending.wait(0.1):
                if not is_ready and (is_ready := self._passes_probe()):
                    self.report(is_ready=True)
            process.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(self._pod["spec"]["terminationGracePeriodSeconds"])
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
            self.process = None

    def _passes_probe(self) -> bool:
        probe = self._container["readinessProbe"]
        action = probe.get("httpGet") or probe["tcpSocket"]
        ports = {port["name"]: port["containerPort"] for port in self._container["ports"]}
        place = self.address, ports[action["port"]]
        with contextlib.suppress(OSError), socket.create_connection(place, 10) as connection:
            if "path" not in action:
                return True
            request = f"GET {action['path']} HTTP/1.1\r\nHost: {self.address}\r\n\r\n"
            connection.sendall(request.encode())
            return b" 200 " in connection.recv(4096).partition(b"\r\n")[0]
        return False

    def _mount(self) -> None:
        volumes = {volume["name"]: volume for volume in self._pod["spec"]["volumes"]}
        for mount in self._container["volumeMounts"]:
            volume, folder = volumes[mount["name"]], self._folder / mount["name"]
            if "persistentVolumeClaim" in volume:
                folder = self._plane.folder / volume["persistentVolumeClaim"]["claimName"]
            folder = self._mounts[mount["mountPath"]] = folder / mount.get("subPath", "")
            folder.mkdir(parents=True, exist_ok=True)
            files = {}
            if "secret" in volume:
                files = self._data("secrets", volume["secret"]["secretName"])
            elif "configMap" in volume:
                files = self._data("configmaps", volume["configMap"]["name"])
            for name, text in files.items():
                (folder / name).write_text(text)

    def _variables(self) -> dict[str, str]:
        fields = {"metadata.name": self.name, "status.podIP": self.address}
        labels = self._pod["metadata"]["labels"]
        fields |= {f"metadata.labels['{key}']": value for key, value in labels.items()}
        variables: dict[str, str] = {}
        for source in self._container.get("envFrom", ()):
            variables |= self._data("secrets", source["secretRef"]["name"])
        for row in self._container["env"]:
            source = row.get("valueFrom", {})
            if reference := source.get("secretKeyRef"):
                value = self._data("secrets", reference["name"])[reference["key"]]
            elif "fieldRef" in source:
                value = fields[source["fieldRef"]["fieldPath"]]
            else:
                value = self._local(_expanded(row.get("value", ""), variables))
            variables[row["name"]] = value
        variables["PATH"] = f"{Path(sys.executable).parent}{os.pathsep}{os.defpath}"
        variables.setdefault("VGD_HTTP_HOST", self.address)  # a real pod has its own loopback
        if self._pod["spec"].get("automountServiceAccountToken", True):
            variables["KUBECONFIG"] = str(self._service_account())
        return variables

    def _service_account(self) -> Path:
        """Return a kubeconfig with a token of the pod's account, and so the chart's rights."""
        path = self._plane.path("serviceaccounts", self._pod["spec"]["serviceAccountName"])
        answer = self._plane.http.post(f"{path}/token", json={"spec": {}}).raise_for_status()
        token = answer.json()["status"]["token"]
        return self._plane.write_kubeconfig(self._folder / "kubeconfig", token)

    def _data(self, plural: str, name: str) -> dict[str, str]:
        data = self._existing(plural, name).get("data", {})
        if plural == "secrets":
            return {key: base64.b64decode(text).decode() for key, text in data.items()}
        return dict(data)

    def _existing(self, plural: str, name: str) -> Json:
        if (stored := self._plane.get(plural, name)) is None:
            raise LookupError(f"{plural}/{name}")
        return stored

    def _local(self, text: str) -> str:
        mounts = "|".join(map(re.escape, self._mounts))
        text = re.sub(rf"(?<![\w./])({mounts})(?![\w-])", lambda m: str(self._mounts[m[1]]), text)
        return re.sub(
            rf"([a-z0-9-]+)\.{NAMESPACE}\.svc",
            lambda match: self._existing("services", match[1])["spec"]["clusterIP"],
            text.replace("0.0.0.0", self.address),
        )


def _expanded(text: str, variables: dict[str, str]) -> str:
    return re.sub(r"\$\((\w+)\)", lambda match: variables.get(match[1], match[0]), text)
