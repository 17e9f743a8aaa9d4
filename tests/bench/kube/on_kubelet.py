"""The chart on a real kubelet, under load: ``node.sh FOLDER python -m kube.on_kubelet FOLDER``.

`tests/install/test_kubelet.py` prepares the folder and runs this.
"""

from __future__ import annotations

import contextlib
import itertools
import json
import subprocess
import sys
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import httpx
import nbformat
from ports import free_port
from releases import PREVIOUS, RELEASES

from kube.control_plane import CHART, NAMESPACE, ROOT
from kube.flows import FLOWS, Json, holder, ready, resource, server
from kube.images import TAG
from kube.node import ADDRESS, Node
from kube.spaces import SERVICE_TOKEN, running_hub

STEP_LIMIT_S = 600
USER = "ada@plant.org"
SERVER_IMAGE = f"localhost/visualgriddev-server:{TAG}"


def chain(path: str, *steps: tuple[str, Json]) -> list[Json]:
    """Return the nodes of a route."""
    nodes = [("http in", {"url": f"/{path}", "method": "get"}), *steps, ("http response", {})]
    wires = [[[f"{path}{n}"]] for n in range(1, len(nodes))] + [[]]
    return [
        {"type": type, "id": f"{path}{n}", "config": {**config, "wires": wires[n]}}
        for n, (type, config) in enumerate(nodes)
    ]


TABLE = {"table": "seen", "columns": "n: text"}
ROWS = chain("add", ("table", TABLE)) + chain("all", ("table", {**TABLE, "action": "read"}))
SLOW = chain("add", ("delay", {"pauseType": "delay", "timeout": "1", "timeoutUnits": "seconds"}))
ONE_ROW = {"rules": [{"t": "set", "p": "payload", "pt": "msg", "to": '[{"a": 7}]', "tot": "json"}]}
REPORT = chain(
    "write", ("change", ONE_ROW), ("write table", {"path": "out.xlsx"}), ("change", ONE_ROW)
)
REPORT += [
    # without an input, the next node would read the file before it is written
    {"type": "inject", "id": "button", "config": {"wires": [["read"]]}},
    {"type": "read table", "id": "read", "config": {"path": "out.xlsx", "wires": [["report"]]}},
    {"type": "report", "id": "report", "config": {"title": "T", "text": "**bold**"}},
]
RECEIVER = ADDRESS, 9099
POST = {"method": "POST", "url": "http://{}:{}/".format(*RECEIVER)}
ORDERS = [
    *chain("add"),
    {"type": "outbox", "id": "box", "config": {"wires": [["post"]]}},
    {"type": "http request", "id": "post", "config": POST},
]
ORDERS[0]["config"]["wires"][0].insert(0, "box")


def start_receiver() -> set[str]:
    """Accept what `ORDERS` delivers, and return the growing set of its numbers."""
    numbers: set[str] = set()

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            numbers.add(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["n"])
            self.send_response_only(204)
            self.end_headers()

    receiver = ThreadingHTTPServer(RECEIVER, Handler)
    threading.Thread(target=receiver.serve_forever, daemon=True).start()
    return numbers


def wait_for(look: Callable[[], Any], what: str) -> Any:
    """Poll slowly: the pods need the processor."""
    until_s = time.monotonic() + STEP_LIMIT_S
    while not (result := look()):
        assert time.monotonic() < until_s, f"timed out waiting for {what}"
        time.sleep(1)
    return result


class Scenario:
    """The steps; each builds on those before it."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.http = httpx.Client(timeout=60, trust_env=False, headers={"Connection": "close"})
        self.numbers = itertools.count()
        self.accepted: defaultdict[str, set[str]] = defaultdict(set)

    def install_the_previous_release(self) -> None:
        (chart := self.node.folder / "previous-chart").mkdir()
        tree = f"{RELEASES[PREVIOUS]}:server_ext/deploy/chart"
        archive = subprocess.check_output(["git", "archive", tree], cwd=ROOT)
        subprocess.run(["tar", "-x"], input=archive, cwd=chart, check=True)
        self.node.add_volumes("server")
        self.helm("install", chart, "image.registry=localhost", f"image.tag={PREVIOUS}")
        self.node.run("kubectl", "wait", "--for=condition=Established", "crd", "--all")
        self.node.apply(resource("rows", nodes=ROWS), resource("swapped", nodes=ORDERS))
        self.await_pods("rows", 1)
        self.await_pods("swapped", 1)
        self.scale(rows=2, swapped=2)
        # That release gives replica 0 to whichever pod joins first, so both orders are tested.
        with server(self.node) as api:

            def hosts() -> list[str]:
                replicas = api.get("deployments/swapped").json()["partitions"]
                return [each["worker"] for each in replicas if each["state"] == "running"]

            api.post("deployments/swapped/move", json={"replica": 0}).raise_for_status()
            wait_for(lambda: hosts() == ["flow-swapped-1", "flow-swapped-0"], "swapped replicas")

    def upgrade_to_volumes(self) -> None:
        before, swapped = self.pod_ids("rows"), self.pod_ids("swapped")
        with (  # these pods cannot drain a connection or a replica yet
            self.load("rows", keeps_alive=False),
            self.load("swapped", keeps_alive=False, interruptions=1),
        ):
            former = "sandbox.access=nodeTypes", "networkPolicy.webhooks=anywhere"
            self.helm("upgrade", CHART, f"image.tag={TAG}", *former)
            self.await_reason("rows", "WaitingForVolume")
            assert self.pod_ids("rows") == before
            self.node.add_volumes(*(f"volume-{n}" for n in range(10)))
            self.await_pods("rows", 2, without=before)
            self.await_pods("swapped", 2, without=swapped)
        self.check_rows()
        delivered = start_receiver()
        wait_for(lambda: delivered >= self.accepted["swapped"], "the messages in the outboxes")
        self.node.run("kubectl", "delete", "vgdflow/swapped")

    def scale_up(self) -> None:
        self.node.apply(resource("slow", nodes=SLOW, public=True))
        self.await_pods("slow", 1)
        assert self.node.get("persistentvolumeclaims", "home-flow-slow-0") is None
        with self.load("rows", "slow"):
            self.scale(slow=2, rows=3)

    def scale_down(self) -> None:
        with self.load("rows", "slow"):
            self.scale(rows=2)
        assert "home-flow-rows-2" in self.await_reason("rows", "Running")["message"]

    def apply_what_the_image_cannot_run(self) -> None:
        before = self.pod_ids("slow")
        with self.load("slow"):
            self.node.apply(resource("slow", nodes=SLOW + REPORT, replicas=2, public=True))
            assert "Revision 1 keeps" in self.await_reason("slow", "MissingPackages")["message"]
            served = len(self.accepted["slow"])
            wait_for(lambda: len(self.accepted["slow"]) > served + 100, "more responses")
            self.node.apply(resource("slow", nodes=SLOW, replicas=2, public=True))
            self.await_pods("slow", 2)
        assert self.pod_ids("slow") == before

    def delete_and_evict_pods(self) -> None:
        def evict(pod: str) -> int:
            eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
            path = self.node.path("pods", f"{pod}/eviction")
            return self.node.http.post(path, json=eviction).status_code

        with self.load("rows", "slow"):
            assert (evict("flow-slow-0"), evict("flow-slow-1")) == (201, 429)
            self.node.run("kubectl", "delete", "pod", "flow-rows-0")
            self.await_pods("rows", 2)
            self.await_pods("slow", 2)

    def upgrade(self) -> None:
        """Replace the server, the operator and all pods, whose metrics then need a token."""
        before = self.pod_ids("rows") | self.pod_ids("slow")
        with self.load("rows", "slow"):
            self.helm("upgrade", CHART, "env.TZ=UTC", "worker.env.VGD_METRICS_TOKEN=secret")
            self.await_pods("rows", 2, without=before)
            self.await_pods("slow", 2, without=before)
            self.scale(rows=3)
        self.check_rows()
        self.node.run("kubectl", "delete", "vgdflows", "rows", "slow")

    def run_excel_and_a_report(self) -> None:
        self.node.apply(resource("report", nodes=REPORT, public=True))
        assert "spec.image" in self.await_reason("report", "MissingPackages")["message"]
        self.node.apply(resource("report", nodes=REPORT, image=SERVER_IMAGE, public=True))
        self.await_pods("report", 1)
        self.http.get(f"{self.url('flow-report')}/write").raise_for_status()
        self.node.run(
            "kubectl", "exec", "vgd-server-0", "--", "vgd", "send", "report", "read", "{}"
        )
        show = ("exec", "flow-report-0", "--", "sh", "-c", "cat t.report.html || true")
        page = wait_for(lambda: self.node.run("kubectl", *show), "the report")
        assert "<strong>bold</strong>" in page
        assert ">7<" in page
        self.node.apply(resource("report", nodes=[{"type": "vector store"}]))
        assert "SERVER_EXTRAS=" in self.await_reason("report", "InvalidFlow")["message"]
        self.node.run("kubectl", "delete", "vgdflow/report")

    def use_a_space(self) -> None:
        node, port = self.node, free_port()
        node.apply(holder("Secret", "hub", {"hub.services.vgd.apiToken": SERVICE_TOKEN}))
        self.helm(
            "upgrade", CHART, "hub.enabled=true", f"hub.apiUrl=http://{ADDRESS}:{port}/hub/api",
            "hub.spaces.userClaims=true", "hub.env.VGD_HUB_LOOK_EVERY_S=5",
        )  # fmt: skip
        with running_hub(node, port) as hub:
            token = hub.post(f"hub/api/users/{USER}/tokens").raise_for_status().json()["token"]
            hub.headers["Authorization"], hub.timeout = f"token {token}", STEP_LIMIT_S
            wait_for(lambda: hub.get("services/vgd/").is_success, "the service")
            api = f"services/vgd/spaces/{USER}/vgd/api"
            flow = [{"id": n["id"], "type": n["type"], "z": "t", **n["config"]} for n in SLOW]
            request = {"flow": [{"id": "t", "type": "tab"}, *flow]}
            hub.put(f"{api}/deployments/hook", json=request).raise_for_status()
            self.start_user_pod()  # after her space, which must notice the new volume
            job = {"name": "own", "target": "own.ipynb"}
            form = f"{api}/jobs/form?target=own.ipynb"
            wait_for(lambda: hub.get(form).is_success, "her notebook")
            job = hub.post(f"{api}/jobs", json=job).raise_for_status().json()
            hub.post(f"{api}/jobs/{job['id']}/runs", json={}).raise_for_status()
            wait_for(lambda: "answer-42" in self.as_user("ls", "/home/jovyan"), "her job")
            hook = f"{api}/deployments/hook"
            wait_for(lambda: hub.get(hook).json()["state"] == "running", "her flow")
            (url,) = (each["url"] for each in hub.get(hook).json()["urls"])
            assert url.endswith(f".{NAMESPACE}.svc:1880/add")
            call = f"import urllib.request as r; print(r.urlopen('{url}?n=1').read().decode())"
            assert json.loads(self.as_user("python", "-c", call)) == {"n": "1"}

    def start_user_pod(self) -> None:
        """Create a claim as KubeSpawner does, and a pod that saves a notebook on it."""
        metadata = {
            "name": "claim-ada",
            "labels": {"component": "singleuser-storage"},
            "annotations": {"hub.jupyter.org/username": USER},
        }
        size = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "10Gi"}}}
        like = self.node.get("pods", "vgd-server-0")["spec"]
        container = {key: like["containers"][0][key] for key in ("image", "securityContext")}
        mounts = [{"name": "home", "mountPath": "/home/jovyan"}]
        container |= {"name": "notebook", "args": ["sleep", "86400"], "volumeMounts": mounts}
        pod = {
            "containers": [container],
            "securityContext": like["securityContext"],
            "volumes": [{"name": "home", "persistentVolumeClaim": {"claimName": "claim-ada"}}],
        }
        self.node.apply(
            {
                "apiVersion": "v1",
                "kind": "PersistentVolumeClaim",
                "metadata": metadata,
                "spec": size,
            },
            {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "jupyter-ada"}, "spec": pod},
        )
        self.node.run("kubectl", "wait", "--for=condition=Ready", "--timeout=5m", "pod/jupyter-ada")
        cell = nbformat.v4.new_code_cell("open(f'/home/jovyan/answer-{6 * 7}', 'w').close()")
        kernel = {"name": "python3", "display_name": "Python"}
        notebook = nbformat.writes(
            nbformat.v4.new_notebook(cells=[cell], metadata={"kernelspec": kernel})
        )
        self.as_user("sh", "-c", 'printf %s "$0" > /home/jovyan/own.ipynb', notebook)

    def as_user(self, *command: str) -> str:
        return self.node.run("kubectl", "exec", "jupyter-ada", "--", *command)

    def helm(self, verb: str, chart: Path, *values: str) -> None:
        reuse = ["--reset-then-reuse-values"] if verb == "upgrade" else []
        self.node.run("helm", verb, "vgd", str(chart), *reuse, *(f"--set={v}" for v in values))

    def scale(self, **replicas: int) -> None:
        for flow, count in replicas.items():
            self.node.run("kubectl", "scale", f"{FLOWS}/{flow}", f"--replicas={count}")
        for flow, count in replicas.items():
            self.await_pods(flow, count)

    def pods(self, flow: str) -> list[Json]:
        return self.node.get("pods", f"?labelSelector=visualgriddev.io/flow={flow}")["items"]

    def pod_ids(self, flow: str) -> frozenset[str]:
        return frozenset(pod["metadata"]["uid"] for pod in self.pods(flow))

    def await_reason(self, flow: str, reason: str) -> Json:
        wait_for(lambda: ready(self.node, flow).get("reason") == reason, f"{flow}: {reason}")
        return ready(self.node, flow)

    def await_pods(self, flow: str, count: int, without: frozenset[str] = frozenset()) -> None:
        def serves(pod: Json) -> bool:
            is_old = pod["metadata"]["uid"] in without or "deletionTimestamp" in pod["metadata"]
            is_ready = any(each["ready"] for each in pod["status"].get("containerStatuses", ()))
            return is_ready and not is_old

        def is_routed() -> bool:
            rules = subprocess.check_output(["iptables-save", "-t", "nat"], text=True)
            return rules.count(f"/flow-{flow}:http -> ") == count

        wait_for(lambda: [*map(serves, self.pods(flow))] == [True] * count, f"{flow}: {count} pods")
        self.await_reason(flow, "Running")
        wait_for(is_routed, "kube-proxy")

    def url(self, service: str) -> str:
        return f"http://{self.node.get('services', service)['spec']['clusterIP']}:1880"

    @contextlib.contextmanager
    def load(self, *flows: str, keeps_alive: bool = True, interruptions: int = 0) -> Iterator[None]:
        """Send each Service ten requests a second, half over reused connections; never retry.

        None may fail, except those that are open together at one of the ``interruptions``.
        """
        failed_spans: list[tuple[float, float]] = []
        urls, done, requests = {f: self.url(f"flow-{f}") for f in flows}, threading.Event(), []

        def send(client: httpx.Client, flow: str, number: str) -> str:
            sent_s = time.monotonic()
            try:
                client.get(f"{urls[flow]}/add?n={number}").raise_for_status()
            except httpx.HTTPError as error:
                failed_spans.append((time.monotonic(), sent_s))
                return f"{time.strftime('%X')} {flow}: {error!r}"
            self.accepted[flow].add(number)
            return ""

        def pace() -> None:
            began_s = time.monotonic()
            for tick in itertools.count():
                if done.wait(began_s + tick / 10 - time.monotonic()):
                    return
                client = lasting if keeps_alive and tick % 2 else self.http
                number = str(next(self.numbers))
                requests.extend(pool.submit(send, client, flow, number) for flow in flows)

        limits = httpx.Limits(keepalive_expiry=2)  # below the server's, as for any client
        with (
            httpx.Client(timeout=60, trust_env=False, limits=limits) as lasting,
            ThreadPoolExecutor(100) as pool,
        ):
            pacing = pool.submit(pace)
            try:
                wait_for(lambda: len(requests) >= 30, "requests on every pod")
                yield
            finally:
                done.set()
                pacing.result()
        failures = [text for request in requests if (text := request.result())]
        print(*flows, f"{len(requests)} requests, {len(failures)} failed", flush=True)
        moments_s: list[float] = []
        for ended_s, sent_s in sorted(failed_spans):
            if not moments_s or sent_s > moments_s[-1]:
                moments_s.append(ended_s)
        assert len(moments_s) <= interruptions, "\n".join(failures[:20])

    def check_rows(self) -> None:
        urls = (f"http://{pod['status']['podIP']}:1880/all" for pod in self.pods("rows"))
        rows = [row["n"] for url in urls for row in self.http.get(url).json()]
        written = self.accepted["rows"]
        print(f"{len(written)} rows written, {len(written - set(rows))} lost", flush=True)
        assert sorted(rows) == sorted(written)


STEPS = (
    "install_the_previous_release", "upgrade_to_volumes", "scale_up", "scale_down",
    "apply_what_the_image_cannot_run", "delete_and_evict_pods", "upgrade",
    "run_excel_and_a_report", "use_a_space",
)  # fmt: skip


def main(folder: Path) -> None:
    node = Node(folder)
    node.start()  # it ends with the namespaces
    scenario = Scenario(node)
    try:
        for step in STEPS:
            print(time.strftime("%X"), step.replace("_", " "), flush=True)
            getattr(scenario, step)()
    except Exception:
        print(node.run("kubectl", "get", "events,pods,vgdflows", "--output=wide")[-8000:])
        raise


if __name__ == "__main__":
    main(Path(sys.argv[1]))
