"""The client of a Jupyter server with VGD: plain JSON in and out, blocking calls."""

from __future__ import annotations

import os
import re
import time
import warnings
from collections.abc import Mapping
from pathlib import Path
from types import TracebackType
from typing import Any, Self
from urllib.parse import quote

import httpx

from vgd_kernel.engine.differences import DeployKind
from vgd_kernel.features.community.palette.questions import CHANGING
from vgd_kernel.features.deployments.client import RolloutCalls
from vgd_kernel.features.deployments.rollouts.model import Rollout
from vgd_kernel.features.healing.client import HealingCalls
from vgd_kernel.features.hub.client import SharingCalls
from vgd_kernel.features.monitoring.client import AlertCalls
from vgd_kernel.model.errors import ServerError
from vgd_kernel.model.faults import SOURCES_S, shown
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import installed
from vgd_kernel.model.well_formed import well_formed
from vgd_kernel.services.client_administration import AdministrationCalls
from vgd_kernel.services.client_kept import POLL_S, Json, KeptThings
from vgd_kernel.services.client_operations import OperationCalls
from vgd_kernel.services.client_refusals import refusal
from vgd_kernel.services.finding import (
    LocalServer,
    ServerPlace,
    find_server,
    find_space,
    local_servers,
    servers_with,
)
from vgd_kernel.services.headless import HeadlessServer, Order

TIMEOUT_S = 30.0
"""Time for an answer, on top of what a call itself waits."""

_UNKNOWN_PATHS = re.compile(r'field "(source|folder)": Extra inputs')
"""How a server of release 0.2.0 refuses the fields ``source`` and ``folder``."""


class Client(
    AdministrationCalls,
    AlertCalls,
    HealingCalls,
    KeptThings,
    OperationCalls,
    RolloutCalls,
    SharingCalls,
):
    """Talks to one server. Thread-safe; close it, or use it as a context manager.

    Every method raises `ServerError` when the server cannot be reached or refuses; its text says
    what was seen and what to do, its ``status`` is the HTTP status.
    """

    def __init__(
        self, url: str, token: str = "", *, transport: httpx.BaseTransport | None = None
    ) -> None:
        """Prepare for a server; nothing is sent yet.

        Args:
            url: Base URL of the Jupyter server.
            token: Its token; empty when it needs none.
            transport: For tests.
        """
        self.url = url if url.endswith("/") else url + "/"
        headers = {"Authorization": f"token {token}"} if token else {}
        self._http = httpx.Client(
            base_url=self.url + "vgd/api/",
            headers=headers,
            timeout=TIMEOUT_S,
            transport=transport,
            trust_env=False,  # a proxy for the internet is no way to a server on this machine
        )
        self._server: HeadlessServer | None = None
        self._found: LocalServer | None = None

    # -- finding one ---------------------------------------------------------------------------

    @classmethod
    def connect(
        cls, environment: Mapping[str, str], *, near: Path | None = None, lasting: bool = False
    ) -> Self:
        """Return a client of the server that this process belongs to.

        Args:
            environment: Variables that may name the server; those of this process are
                ``vgd_kernel.settings.whole_environment()``.
            near: When this process belongs to none (for scripts and the command line): take the
                server of this user on this machine whose folder has this one in it, else the only
                one.
            lasting: Take none that ends with another process, which has started it for itself.

        Raises:
            ServerError: There is none, or several have the same right.
        """
        place = find_server(environment, os.getppid())
        if place is not None:
            return cls(place.url, place.token)
        servers = [] if near is None else [s for s in local_servers() if s.lasts or not lasting]
        having = servers_with(near, servers) if near is not None else []
        found = next(filter(_answers, having), None)
        if found is None:
            others = [server for server in servers if server not in having and _answers(server)]
            if len(others) > 1:
                named = ", ".join(f"{server.root} ({server.place.url})" for server in others)
                raise ServerError(
                    f"no server runs for the folder {near}, and several run for other folders: "
                    f"{named}; expected one for this folder. Change to the folder of the one that "
                    "you mean, or set VGD_SERVER_URL and VGD_SERVER_TOKEN."
                )
            found = next(iter(others), None)
        if found is not None:
            client = cls(found.place.url, found.place.token)
            client._found = found
            return client
        raise ServerError(
            "no VisualGridDev server was found that keeps flows and jobs running; expected one "
            f"for the folder {near or Path.cwd()}. Start `vgd serve` or JupyterLab there, or set "
            "VGD_SERVER_URL and VGD_SERVER_TOKEN."
        )

    @classmethod
    def in_space(cls, environment: Mapping[str, str], name: str) -> Self:
        """Return a client of a space of this process's JupyterHub; raises as `find_space` does."""
        place = find_space(environment, name)
        return cls(place.url, place.token)

    @classmethod
    def embedded(cls, root: Path | str | None = None) -> Self:
        """Start a headless server for the life of this process and return its client.

        Args:
            root: Its folder; the working directory when absent.

        Raises:
            ServerError: It does not start.
        """
        server = HeadlessServer(Order(str(Path(root or Path.cwd()).resolve())))
        client = cls(server.place.url, server.place.token)
        client._server = server
        return client

    @property
    def place(self) -> ServerPlace:
        """Where the server is, for handing it to another process."""
        token = self._http.headers.get("Authorization", "").removeprefix("token ")
        return ServerPlace(self.url, token)

    @property
    def has_ended(self) -> bool:
        """Whether the server was started or found by this process, and is not there any more."""
        if self._server is not None:
            return self._server.has_ended
        return self._found is not None and self._found not in local_servers()

    def answers(self) -> bool:
        """Tell whether the server is there and has VGD."""
        try:
            self.me()
        except ServerError:
            return False
        return True

    def close(self) -> None:
        """Close connections, and the server if it was started here."""
        self._http.close()
        if self._server is not None:
            self._server.close()

    def __enter__(self) -> Self:
        """Return itself."""
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Close."""
        self.close()

    # -- who and what --------------------------------------------------------------------------

    def me(self) -> Json:
        """Return ``{username, name, permissions}``."""
        return self._call("GET", "me")

    def palette(self) -> list[Json]:
        """Return the node types of the server."""
        return list(self._call("GET", "palette")["types"])

    def packages(
        self, question: str, arguments: Mapping[str, Any], *, in_space: bool = False
    ) -> Json:
        """Ask the palette manager of the server, or of its user's space in a hub."""
        path, query = f"packages/{question}", {"space": "1"} if in_space else {}
        if question in CHANGING:
            return self._call("POST", path, params=query, json=dict(arguments))
        return self._call("GET", path, params={**arguments, **query})

    def workers(self) -> list[Json]:
        """Return the workers; the first call starts the server's own."""
        return list(self.cluster()["workers"])

    def cluster(self) -> Json:
        """Return the workers, the scheduler's address, and what keeps more from being found."""
        return self._call("GET", "workers")

    def mesh(self, at_s: float | None = None) -> Json:
        """Return machines and links, now or at a wall-clock time of the last day."""
        return self._call("GET", "mesh", params={} if at_s is None else {"at": at_s})

    def mesh_history(self) -> Json:
        """Return since when the server has pictures of the mesh, and what has changed since."""
        return self._call("GET", "mesh/history")

    def drain(self, worker: str, *, on: bool = True) -> Json:
        """Move what runs on a worker elsewhere and place nothing new there, or use it again."""
        return self._call("POST", f"workers/{quote(worker, safe='')}/drain", json={"on": on})

    # -- deployments ---------------------------------------------------------------------------

    def deploy(
        self,
        name: str,
        entries: list[Entry],
        placement: Mapping[str, Any] | None = None,
        environment: Mapping[str, str] | None = None,
        *,
        strict: bool = False,
        kind: DeployKind = "nodes",
        rollout: Rollout = "at-once",
        source: str | Path | None = None,
        folder: str | Path | None = None,
    ) -> Json:
        """Deploy a flow under a name: a new revision, which is started.

        Args:
            name: Of the deployment.
            entries: Of the flow.
            placement: What it asks of its workers: ``labels``, ``resources``, ``replicas``,
                ``partition_key``; see `vgd_kernel.model.placement`. As before when None.
            environment: Environment values of its nodes; as before when None.
            strict: Start nothing when anything is wrong; then what runs goes on.
            kind: What may be restarted of what runs.
            rollout: How it takes the place of what runs; see `deployments.rollouts.model`.
            source: Its flow file or notebook: absolute, or relative to the server's root folder.
            folder: Where its relative paths start; the folder of the source when None. When both
                are None, they stay as before.
        """
        body: Json = {"flow": installed().pinned(entries), "strict": strict, "kind": kind}
        if rollout != "at-once":
            body["rollout"] = rollout
        if placement is not None:
            body["placement"] = dict(placement)
        if environment is not None:
            body["environment"] = dict(environment)
        paths = {key: str(path) for key, path in (("source", source), ("folder", folder)) if path}
        try:
            return self._call("PUT", _path(name), json=body | paths)
        except ServerError as error:
            if not paths or error.status != 400 or not _UNKNOWN_PATHS.search(str(error)):
                raise
        warnings.warn(
            f"The server at {self.url} is too old to run a flow in its own folder, so relative "
            "paths start at the server's folder. Upgrade and restart the server.",
            stacklevel=2,
        )
        return self._call("PUT", _path(name), json=body)

    def amended(self, name: str, placement: Json) -> Json | None:
        """Return the placement for `deploy` of these fields; ``when_alone`` alone moves nothing."""
        if placement.keys() == {"when_alone"}:
            before = (each["placement"] for each in self.deployments() if each["name"] == name)
            return {**next(before, {}), **placement}
        return placement or None

    def deployments(self) -> list[Json]:
        """Return all deployments."""
        return list(self._call("GET", "deployments")["deployments"])

    def deployment(self, name: str) -> Json:
        """Return one deployment."""
        return self._call("GET", _path(name))

    def status(self, name: str) -> Json:
        """Return one deployment with counters and status of each node under ``nodes``."""
        return self._call("GET", _path(name, "status"))

    def settle(self, name: str, *, timeout_s: float = 30.0) -> Json:
        """Wait until a deployment runs, has failed or is stopped; after the time, however it is.

        Once it runs, sources that are still starting are waited for too, unless the time is 0.
        They have a limit of their own.
        """
        deadline = time.monotonic() + timeout_s
        after, is_extended = 0, timeout_s <= 0
        while True:
            found = self.deployment(name)
            runs = found["state"] == "running"
            if runs and not is_extended:
                deadline, is_extended = max(deadline, time.monotonic() + SOURCES_S), True
            left_s = deadline - time.monotonic()
            if shown(found)["state"] not in ("starting", "waiting") or left_s <= 0:
                return found
            # every change of state is a line of the log; a source that is ready is none
            after = self.logs(name, after=after, wait_s=min(0.1 if runs else 1.0, left_s))["next"]

    def start(self, name: str) -> Json:
        """Want a deployment running."""
        return self._call("POST", _path(name, "start"))

    def stop(self, name: str) -> Json:
        """Want a deployment stopped."""
        return self._call("POST", _path(name, "stop"))

    def scale(self, name: str, replicas: int, partition: str = "main") -> Json:
        """Have another number of copies of a partition, while the others run on."""
        body = {"replicas": replicas, "partition": partition}
        return self._call("POST", _path(name, "scale"), json=body)

    def rollback(self, name: str, revision: int) -> Json:
        """Deploy an older revision again, as a new revision."""
        return self._call("POST", _path(name, "rollback"), json={"revision": revision})

    def revisions(self, name: str) -> list[Json]:
        """Return the revisions of a deployment, oldest first, without their flows."""
        return list(self._call("GET", _path(name, "revisions"))["revisions"])

    def revision(self, name: str, number: int) -> Json:
        """Return one revision with its flow."""
        return self._call("GET", _path(name, "revisions", str(number)))

    def remove(self, name: str) -> None:
        """Stop a deployment and forget it."""
        self._call("DELETE", _path(name))

    def send(self, name: str, node: str, msg: Mapping[str, Any] | None = None) -> str:
        """Hand a message to a node (id or name) of a running deployment; return the node's id."""
        body = {"node": node, "msg": dict(msg or {})}
        return str(self._call("POST", _path(name, "messages"), json=body)["node"])

    def ask(self, name: str, node: str, question: str, args: Mapping[str, Any]) -> Any:
        """Return what a node (id or name) of a running deployment answers to a question."""
        body = {"node": node, "question": question, "args": dict(args)}
        return self._call("POST", _path(name, "questions"), json=body)["value"]

    def messages(
        self,
        name: str,
        node: str | None = None,
        *,
        after: int = 0,
        wait_s: float = 0.0,
        exact: bool = False,
        numbers: str = "null",
    ) -> Json:
        """Return ``{messages, next}``: what reached the debug nodes after a number, oldest first.

        Args:
            name: The deployment.
            node: Only this debug node (id or name).
            after: Only messages with a higher ``seq``; ``next`` is the value for the next call.
            wait_s: When there is none yet, wait so long for the first one.
            exact: With what Python makes the values of again; see `vgd_kernel.services.exact`.
            numbers: The form of NaN and infinities: ``null``, or ``marked`` for objects such as
                ``{"$vgd": "number", "text": "NaN"}``.
        """
        query = {"after": after, "node": node or "", **({"exact": "true"} if exact else {})}
        if numbers != "null":
            query["numbers"] = numbers
        return self._poll(_path(name, "messages"), "messages", query, wait_s)

    def logs(self, name: str, *, after: int = 0, wait_s: float = 0.0) -> Json:
        """Return ``{logs, next}``: the lines of the log; arguments as in `messages`."""
        return self._poll(_path(name, "logs"), "logs", {"after": after}, wait_s)

    # -- transport -----------------------------------------------------------------------------

    def _poll(self, path: str, key: str, query: Mapping[str, Any], wait_s: float) -> Json:
        deadline = time.monotonic() + wait_s
        while True:
            part_s = min(POLL_S, max(0.0, deadline - time.monotonic()))
            found = self._call("GET", path, params={**query, "wait_s": part_s}, wait_s=part_s)
            if found[key] or part_s == 0.0:
                return found

    def _call(self, method: str, path: str, *, wait_s: float = 0.0, **request: Any) -> Json:
        answer = self._send(method, path, wait_s=wait_s, **request)
        try:
            data = answer.json()
        except ValueError:
            return {}
        return data if isinstance(data, dict) else {}

    def _send(
        self, method: str, path: str, *, wait_s: float = 0.0, **request: Any
    ) -> httpx.Response:
        if "json" in request:
            request["json"] = well_formed(request["json"])
        try:
            answer = self._http.request(method, path, timeout=TIMEOUT_S + wait_s, **request)
        except httpx.HTTPError as error:
            raise ServerError(
                f"the Jupyter server at {self.url} is not responding ({error or type(error)}); "
                "expected it to run. Start it, or correct VGD_SERVER_URL."
            ) from None
        if not answer.is_success:
            raise refusal(self.url, answer)
        return answer


def _answers(server: LocalServer) -> bool:
    with Client(server.place.url, server.place.token) as client:
        return client.answers()


def _path(name: str, *parts: str) -> str:
    return "/".join(["deployments", quote(name, safe=""), *parts])


__all__ = ("TIMEOUT_S", "Client")
