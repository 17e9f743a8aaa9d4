"""A real etcd, API server and controller manager on loopback, with kubectl and Helm to use them."""

from __future__ import annotations

import contextlib
import json
import os
import random
import secrets
import shutil
import ssl
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any, TypeVar

import dialing
import httpx
import programs
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from patience import PATIENCE_S, server_variables
from ports import free_port
from processes import Processes
from waiting import wait_until

from vgd_kernel.services.security.certificates import key_to_pem, new_key

ROOT = Path(__file__).parents[3]
CHART = ROOT / "server_ext/deploy/chart"
NAMESPACE = "flows"

PROGRAMS = ("etcd", "kube-apiserver", "kube-controller-manager", "kubectl", "helm")

"""For anything that other processes have to do; a busy machine is no failure."""

T = TypeVar("T")


def program(name: str) -> str | None:
    programs.add_to_path()
    return shutil.which(name)


def missing_programs() -> list[str]:
    return [name for name in PROGRAMS if program(name) is None]


class ControlPlane:
    """Runs until `close`.

    Attributes:
        url: Of the API server.
        http: Its client, with all rights.
        tls: Trusts its certificate.
    """

    host = "127.0.0.1"
    service_range = ""
    api_options: tuple[str, ...] = (
        "--endpoint-reconciler-type=none", "--disable-admission-plugins=ServiceAccount"
    )  # fmt: skip
    controller_options: tuple[str, ...] = (
        "--controllers=statefulset,deployment,replicaset,garbagecollector",
    )

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self._processes = Processes(folder)
        self._token = secrets.token_hex(16)
        self._closing = contextlib.ExitStack()
        self._closing.callback(self._processes.end)
        self.url = f"https://{self.host}:{free_port()}"
        self.certificate = folder / "certificates/apiserver.crt"
        # the addresses of Services are on loopback, so that a process can listen on one
        loopback = f"127.{random.randrange(64, 255)}.{random.randrange(255)}.0/24"
        self.services = self.service_range or loopback
        dialing.set_up(self.services)
        self._kubeconfig = self.write_kubeconfig(folder / "kubeconfig", self._token)

    def start(self) -> None:
        clients, peers = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
        self._start(
            "etcd", "--data-dir=etcd", f"--listen-client-urls={clients}",
            f"--advertise-client-urls={clients}", f"--listen-peer-urls={peers}",
            f"--initial-advertise-peer-urls={peers}", f"--initial-cluster=default={peers}",
        )  # fmt: skip
        key = new_key()
        public = key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)
        (self.folder / "accounts.key").write_bytes(key_to_pem(key))
        (self.folder / "accounts.pub").write_bytes(public)
        (self.folder / "tokens.csv").write_text(f"{self._token},admin,admin,system:masters\n")

        self._api_server = self._start(
            "kube-apiserver", f"--etcd-servers={clients}", f"--bind-address={self.host}",
            f"--advertise-address={self.host}", f"--secure-port={self.url.rpartition(':')[2]}",
            "--cert-dir=certificates", "--token-auth-file=tokens.csv", "--authorization-mode=RBAC",
            "--service-account-key-file=accounts.pub", f"--service-account-issuer={self.url}",
            "--service-account-signing-key-file=accounts.key", *self.api_options,
            f"--service-cluster-ip-range={self.services}",
        )  # fmt: skip
        wait_until((self.certificate.with_suffix(".key")).exists, "the API server's certificate")
        self.tls = ssl.create_default_context(cafile=self.certificate)
        self.http = self._closing.enter_context(
            httpx.Client(
                base_url=self.url,
                headers={"Authorization": f"Bearer {self._token}"},
                verify=self.tls,
                timeout=PATIENCE_S,
                trust_env=False,
            )
        )
        wait_until(self._is_ready, "the API server")
        self._start(
            "kube-controller-manager", f"--kubeconfig={self._kubeconfig}", "--secure-port=0",
            "--leader-elect=false", *self.controller_options,
        )  # fmt: skip
        labels = {"pod-security.kubernetes.io/enforce": "restricted"}
        namespace = {"metadata": {"name": NAMESPACE, "labels": labels}}
        self.http.post("api/v1/namespaces", json=namespace).raise_for_status()

    def close(self) -> None:
        self._closing.close()

    def restart_api_server(self) -> None:
        self._api_server.kill()
        self._api_server.wait()
        self._api_server = self._processes.start(*self._api_server.args)
        wait_until(self._is_ready, "the API server")

    def install(self, chart: Path, *values: str) -> None:
        """Install or upgrade the release ``vgd``, and wait until its kind of resource is served."""
        steady = (f"env.{name}={value}" for name, value in server_variables().items())
        options = [f"--set={value}" for value in (*steady, *values)]
        self.run("helm", "upgrade", "--install", "vgd", str(chart), *options)
        wait_until(
            lambda: "visualgriddevflows" in self.http.get("apis/visualgriddev.io/v1").text,
            "the definition",
        )

    def write_kubeconfig(self, file: Path, token: str) -> Path:
        cluster = {"server": self.url, "certificate-authority": str(self.certificate)}
        context = {"cluster": "local", "user": "user", "namespace": NAMESPACE}
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "local", "cluster": cluster}],
            "users": [{"name": "user", "user": {"token": token}}],
            "contexts": [{"name": "local", "context": context}],
            "current-context": "local",
        }
        file.write_text(json.dumps(config))
        return file

    def run(self, name: str, *arguments: str, text: str = "") -> str:
        """Run kubectl or Helm and return what it printed; `AssertionError` when it fails."""
        done = subprocess.run(
            [str(program(name)), *arguments],
            input=text,
            env={"KUBECONFIG": str(self._kubeconfig), "HOME": str(self.folder), "PATH": os.defpath},
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, f"{name} {' '.join(arguments)}: {done.stderr}"
        return done.stdout

    def apply(self, *manifests: dict[str, Any]) -> None:
        listing = {"apiVersion": "v1", "kind": "List", "items": manifests}
        self.run(
            "kubectl",
            "apply",
            "--server-side",
            "--force-conflicts",
            "-f-",
            text=json.dumps(listing),
        )

    def path(self, plural: str, name: str = "") -> str:
        groups = {"visualgriddevflows": "apis/visualgriddev.io/v1", "statefulsets": "apis/apps/v1"}
        return f"{groups.get(plural, 'api/v1')}/namespaces/{NAMESPACE}/{plural}/{name}".rstrip("/")

    def get(self, plural: str, name: str = "") -> Any:
        """Return an object or a list; None when there is none."""
        answer = self.http.get(self.path(plural, name))
        return None if answer.status_code == 404 else answer.raise_for_status().json()

    def patch(self, plural: str, name: str, changes: dict[str, Any]) -> httpx.Response:
        headers = {"Content-Type": "application/merge-patch+json"}
        return self.http.patch(self.path(plural, name), json=changes, headers=headers)

    def _start(self, name: str, *arguments: str) -> subprocess.Popen[bytes]:
        return self._processes.start(str(program(name)), *arguments)

    def _is_ready(self) -> bool:
        with contextlib.suppress(httpx.TransportError):
            return self.http.get("readyz").is_success
        return False


@contextlib.contextmanager
def control_plane(folder: Path) -> Iterator[ControlPlane]:
    """Give a control plane; what goes wrong in the block carries the ends of all logs."""
    folder.mkdir(parents=True)
    with contextlib.closing(ControlPlane(folder)) as plane:
        try:
            plane.start()
            yield plane
        except Exception as error:
            for log in sorted(folder.glob("*.log")):
                error.add_note(f"--- {log.name}\n{log.read_text(errors='replace')[-2500:]}")
            raise
