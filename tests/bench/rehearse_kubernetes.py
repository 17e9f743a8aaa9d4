"""A flow's life on Kubernetes, without a container engine: install, run, scale, upgrade, kill.

    python tests/bench/rehearse_kubernetes.py [--previous CHART]

API server, controllers, Helm and kubectl are the real ones (`tests/tools/programs.py` installs
them); processes stand in for the pods (`kube.pod`). No chart has been released yet, so the version
before is this one with another number and a definition that has only nodes, connections and
replicas; ``--previous`` takes a released one.
"""

from __future__ import annotations

import argparse
import json
import re
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).parents[1] / "tools"))

import yaml
from kube.control_plane import CHART, missing_programs
from kube.flows import FLOWS, ask, events, greeter, holder, ready, resource, server, status_when
from kube.kubelet import Kubelet, cluster
from waiting import wait_until

DEBUG = {"type": "debug"}
FILE = {"configMapKeyRef": {"name": "files", "key": "flow.json"}}
SECRET = [{"variable": "WORD", "secretKeyRef": {"name": "words", "key": "word"}}]

BAD = {
    "typo": ({"nodes": [{"type": "injekt"}]}, "UnknownNodeType", "injekt"),
    "loose": (
        {"nodes": [DEBUG], "connections": [{"from": 0, "to": "nowhere"}]},
        "InvalidConnection",
        '"nowhere"',
    ),
    "no-file": ({"flowFrom": FILE}, "ConfigMapNotFound", '"files"'),
    "no-secret": ({"nodes": [DEBUG], "secrets": SECRET}, "SecretNotFound", '"words"'),
    "large": (
        {"nodes": [{"type": "comment", "config": {"info": "x" * 400_000}}]},
        "FlowTooLarge",
        "300,000 bytes",
    ),
}
"""Spec, reason and a part of the message, by name."""


def chart_before(folder: Path) -> Path:
    chart = Path(shutil.copytree(CHART, folder / "chart-before"))
    about = chart / "Chart.yaml"
    about.write_text(re.sub(r"(?m)^(version|appVersion): .*", r"\1: 0.0.1", about.read_text()))
    definition = yaml.safe_load((chart / "definition.yaml").read_text())
    spec = definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]
    del spec["x-kubernetes-validations"]
    fields = ("nodes", "connections", "replicas", "public")
    spec["properties"] = {name: spec["properties"][name] for name in fields}
    (chart / "definition.yaml").write_text(yaml.safe_dump(definition))
    return chart


class Rehearsal:
    """The steps; each builds on those before it."""

    def __init__(self, kubelet: Kubelet, previous: Path) -> None:
        self.kubelet, self.plane, self.previous = kubelet, kubelet.plane, previous

    def steps(self) -> list[Callable[[], str]]:
        return [
            self.install, self.apply, self.scale_up, self.kill_the_operator, self.scale_down,
            self.upgrade, self.refuse, self.mend, self.delete,
        ]  # fmt: skip

    def install(self) -> str:
        self.plane.install(self.previous)
        return self.plane.run("helm", "list")

    def apply(self) -> str:
        self.plane.apply(resource("hello", **greeter("'hello'")))
        status_when(self.plane, "hello", "Running", readyReplicas=1, revision=1)
        assert self.ask(0) == ["hello", 1]
        assert "flow-hello" in self.plane.run("kubectl", "get", "poddisruptionbudgets")
        table = self.plane.run("kubectl", "get", "vgdflows")
        assert re.search(r"READY +REASON .*\nhello +True +Running +1 +1 +\d+ +1 ", table), table
        return table

    def scale_up(self) -> str:
        self.plane.run("kubectl", "scale", "vgdflow/hello", "--replicas=2")
        status = status_when(self.plane, "hello", "Running", readyReplicas=2)
        assert (self.ask(0), self.ask(1)) == (["hello", 2], ["hello", 1])
        return str(status["message"])

    def kill_the_operator(self) -> str:
        before, operator = self.everything(), self.kubelet.named("vgd-operator")
        operator.may_start.clear()
        operator.kill()
        wait_until(lambda: operator.process is None, "the operator's end")
        assert (self.ask(0), self.ask(1)) == (["hello", 3], ["hello", 2])
        # what its successor has to restore shows when that has looked at everything
        self.plane.patch(FLOWS, "hello/status", {"status": {"conditions": []}}).raise_for_status()
        operator.may_start.set()
        status_when(self.plane, "hello", "Running", readyReplicas=2)
        assert self.everything() == before
        assert (self.ask(0), self.ask(1)) == (["hello", 4], ["hello", 3])
        return "The same pods, processes, certificates and revision; the counts went on."

    def scale_down(self) -> str:
        self.plane.run("kubectl", "scale", "vgdflow/hello", "--replicas=1")
        status = status_when(self.plane, "hello", "Running", readyReplicas=1, replicas=1)
        assert self.ask(0) == ["hello", 5]
        return str(status["message"])

    def upgrade(self) -> str:
        token = self.plane.get("secrets", "vgd-server")["data"]
        self.plane.install(CHART, "operator.maxFlowBytes=300000")
        tag = yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"]

        def are_new() -> bool:
            pods = self.plane.get("pods")["items"]
            images = [pod["spec"]["containers"][0]["image"] for pod in pods]
            states = [c["status"] for pod in pods for c in pod["status"].get("conditions", ())]
            return all(image.endswith(f":{tag}") for image in images) and states == ["True"] * 3

        wait_until(are_new, "the pods of the new version")
        assert self.ask(0)[0] == "hello"
        status = status_when(self.plane, "hello", "Running", readyReplicas=1, revision=1)
        assert self.plane.get("secrets", "vgd-server")["data"] == token
        # the variant beside a hub, checked by the API server and not installed
        beside_hub = self.plane.run("helm", "template", "vgd", str(CHART), "--set=hub.enabled=true")
        self.plane.run(
            "kubectl", "apply", "--server-side", "--force-conflicts", "--dry-run=server",
            "--validate=strict", "--warnings-as-errors", "-f-", text=beside_hub,
        )  # fmt: skip
        return f"All pods are of {tag}. {status['message']}"

    def refuse(self) -> str:
        """The fields of these resources came with the upgrade of the definition."""
        flows = self.plane.path(FLOWS)
        both = resource("both", nodes=[DEBUG], flowFrom=FILE)
        wait_until(
            lambda: (
                "either nodes or flowFrom"
                in self.plane.http.post(flows, params={"dryRun": "All"}, json=both).text
            ),
            "the new definition",
        )
        self.plane.apply(*(resource(name, **spec) for name, (spec, _, _) in BAD.items()))
        for name, (_, reason, cause) in BAD.items():
            message = status_when(self.plane, name, reason, status="False")["message"]
            assert cause in message
            assert ("Warning", reason, message) in events(self.plane, name)
            assert self.plane.get("statefulsets", f"flow-{name}") is None
        table = self.plane.run("kubectl", "get", "vgdflows", "--output=wide")
        self.plane.run("kubectl", "delete", "vgdflows", *BAD)
        return table

    def mend(self) -> str:
        with server(self.plane) as api:
            entries = api.get("deployments/hello/revisions/1").json()["flow"][:-1]
        text = json.dumps(entries).replace("'hello'", "$env('WORD')")
        self.plane.apply(resource("hello", flowFrom=FILE, secrets=SECRET, public=True))
        status_when(self.plane, "hello", "SecretNotFound")
        wait_until(lambda: "1 keeps running" in ready(self.plane, "hello")["message"], "revision 1")
        assert self.ask(0)[0] == "hello"
        self.plane.apply(
            holder("Secret", "words", {"word": "salut"}),
            holder("ConfigMap", "files", {"flow.json": text}),
        )
        wait_until(lambda: self.ask(0)[0] == "salut", "the secret in the flow")
        return str(status_when(self.plane, "hello", "Running", revision=2)["message"])

    def delete(self) -> str:
        self.plane.run("kubectl", "delete", "vgdflow/hello")
        with server(self.plane) as api:
            assert api.get("deployments").json() == {"deployments": []}
            assert api.get("worker-certificates").json()["workers"] == []
        return "Its deployment is gone, and its certificates are revoked."

    def ask(self, ordinal: int) -> list[Any]:
        def answer() -> Any:
            pod = self.kubelet.pods.get(f"flow-hello-{ordinal}")
            return pod and ask(pod.address)

        return list(wait_until(answer, f"the flow on pod {ordinal}"))

    def everything(self) -> dict[str, Any]:
        """Return what shows that nothing was made anew or written again."""
        owned = {kind: self.plane.get(kind, "flow-hello") for kind in ("secrets", "services")}
        with server(self.plane) as api:
            deployment = api.get("deployments/hello").json()
            workers = api.get("workers").json()["workers"]
        return {
            **owned,
            "generation": self.plane.get("statefulsets", "flow-hello")["metadata"]["generation"],
            "pods": sorted(pod["metadata"]["uid"] for pod in self.plane.get("pods")["items"]),
            "processes": [(worker["name"], worker["pid"]) for worker in workers],
            "deployment": [deployment[key] for key in ("revision", "updated", "worker")],
        }


def rehearse(folder: Path, previous: Path | None = None) -> None:
    """Go through all steps; `AssertionError` when something is not as it should be."""
    began_s = time.monotonic()
    with cluster(folder / "cluster") as kubelet:
        for step in Rehearsal(kubelet, previous or chart_before(folder)).steps():
            outcome = step().rstrip()
            title = step.__name__.replace("_", " ")
            print(f"\n[{time.monotonic() - began_s:3.0f} s] {title}\n{outcome}", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--previous", type=Path, metavar="CHART", help="the version before")
    previous = parser.parse_args().previous
    if missing := missing_programs():
        print(f"saw no {', '.join(missing)}; `python tests/tools/programs.py bench` installs them.")
        return 2
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # ends the pods, too
    with tempfile.TemporaryDirectory(prefix="vgd-") as folder:
        rehearse(Path(folder), previous)
    return 0


if __name__ == "__main__":
    sys.exit(main())
