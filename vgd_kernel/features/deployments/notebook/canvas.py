"""Shows and controls a flow's deployment from the canvas in a notebook.

The canvas shows the run in the kernel. Without one, it shows the deployment with the flow's name,
unless that is another notebook's: frames are relayed from the server, and commands and queries are
sent there.
"""

from __future__ import annotations

import asyncio
import json
import os
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Future
from contextlib import suppress
from functools import partial
from itertools import chain, count
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import quote
from weakref import WeakValueDictionary

from vgd_kernel.features.deployments.consents import Consent, harms_in
from vgd_kernel.features.deployments.notebook.revision_changes import (
    deployments_of,
    is_of_another_notebook,
    made_from,
    restart_kind,
)
from vgd_kernel.features.deployments.rollouts import DEFAULT_ROLLOUT
from vgd_kernel.model.errors import FlowError, FlowInvalidError, ServerError, VgdError
from vgd_kernel.model.flow import Change
from vgd_kernel.notebook.canvas_backend import CanvasBackend, RemoteRun
from vgd_kernel.notebook.change_detection import Modifications
from vgd_kernel.notebook.loop import engine_loop
from vgd_kernel.notebook.server import connect, known_server
from vgd_kernel.system.rpc import PendingRequests
from vgd_kernel.toolkit.telemetry.faults import shown

if TYPE_CHECKING:
    from vgd_kernel.services.client import Client

RECONNECT_S = 1.0
"""The delay before a deployment's stream is reopened."""

UNREACHABLE = "Unknown · the server is unreachable"

_NAME_NODES = (
    "events", "problems", "debugger", "breakpoints", "held", "delivery", "given", "expect",
)  # fmt: skip
"""The parts of frames and answers in which nodes are named."""

_following: WeakValueDictionary[tuple[str, str], DeploymentView] = WeakValueDictionary()
"""The canvas that follows each deployment: the newest, because rerunning a cell leaves old ones."""


class DeploymentView(RemoteRun):
    """The part of a canvas backend that talks to the server.

    It implements `Questions` by forwarding the queries about a run to the deployment.
    """

    def __init__(self, backend: CanvasBackend) -> None:
        super().__init__()
        self._flow = backend.flow
        self._folder: Callable[[], Path] = lambda: backend.folder
        self._post = backend.post
        self._notify = backend.notify
        self._name = ""
        self._status: dict[str, Any] | None = None
        self._edited = Modifications(backend.flow)
        self._deployed_ids: Mapping[str, str] = {}  # where they differ from those on the canvas
        self._task: Future[None] | None = None
        self._socket: Any = None
        self._pending = PendingRequests()
        self._forget = backend.flow.observe(self._changed)
        self._copies = backend.copies
        self._confirm: Callable[[], object] = lambda: None  # repeats the deploy that has asked
        self._is_unreachable = False
        backend.copies.finders["deployment"] = lambda: deployments_of(
            self._flow, self.space, self._hand_over
        )
        backend.questions.add(
            {
                "hosting.placement": self._placement,
                "hosting.name": lambda: self._name,
                "hosting.naming": self._naming,
                "hosting.labels": self._labels,
                "hosting.reach": self._reach,
            }
        )

    @property
    def is_shown(self) -> bool:
        """Whether the canvas shows a deployment that should be running."""
        status = self._status or {}
        return self._flow.live is None and status.get("desired") == "running"

    def close(self) -> None:
        """Stop observing the flow, and disconnect from the server."""
        self._forget()
        self._leave()

    # Commands from the canvas

    def take(self, command: Mapping[str, Any]) -> bool:
        """Execute a canvas command if it is for the deployment; return whether it was."""
        kind, node, name = command.get("command"), str(command.get("node", "")), self._name
        node = self._deployed_ids.get(node, node)
        if kind == "deploy" and command.get("confirmed"):
            confirm, self._confirm = self._confirm, lambda: None
            self._do(confirm)
        elif kind == "deploy":
            self._do(lambda: self._deploy(command))
        elif kind == "end-rollout":
            self._do(lambda: self._server().end_rollout(name, keep=command.get("verb") == "finish"))
        elif not self.is_shown:
            return False
        elif kind == "stop":
            self._do(lambda: self._server().stop(name))
        elif kind in ("press", "send"):
            self._do(lambda: self._server().send(name, node, command.get("msg")))
        else:
            return False
        return True

    def _do(self, work: Callable[[], object]) -> None:
        """Run a blocking server call in the background, and show its errors on the canvas."""

        async def carry_out() -> None:
            try:
                await asyncio.to_thread(work)
            except VgdError as error:
                if isinstance(error, FlowInvalidError):
                    problems = [problem.to_json() for problem in error.problems]
                    self._post({**_NOTHING, "problems": problems})
                self._notify("error", str(error))

        asyncio.run_coroutine_threadsafe(carry_out(), engine_loop().loop)

    def _server(self) -> Client:
        """Return the client for the server or space of the displayed deployment."""
        return connect(space=self.space)

    def _deploy(self, command: Mapping[str, Any]) -> None:
        connect(tell=lambda text: self._notify("info", text))
        space = str(command.get("space", self.space))
        client = connect(space=space)
        self._flow.stop()
        self._hand_over(
            command.get("name") or self._name or self._own_name(client, client.deployments()),
            confirm=["replace"] if command.get("name") else [],
            placement=command.get("placement"),
            kind=restart_kind(self._flow),
            rollout=command.get("rollout") or DEFAULT_ROLLOUT,
            space=space,
            sandbox=command.get("sandbox"),
            grants=command.get("grants"),
            public=command.get("public"),
            device_environment=command.get("device_environment"),
            device_secrets=command.get("device_secrets"),
        )

    def _hand_over(self, name: str, *, confirm: Sequence[Consent] = (), **options: Any) -> None:
        """Deploy the flow, unless the canvas has to ask for consent first."""
        try:
            self._flow.hand_over(name, confirm=confirm, **options)
        except ServerError as error:
            if not (harms := harms_in(error)):
                raise
            consents = [*confirm, *(harm.consent for harm in harms)]
            self._confirm = partial(self._hand_over, name, confirm=consents, **options)
            self._post({"kind": "consent", "message": " ".join(harm.text for harm in harms)})

    async def _reach(self, space: str | None = None, **access: Any) -> dict[str, Any]:
        """Return what the flow would access if deployed with these sandbox settings."""
        from vgd_kernel.notebook.access_preview import preview_reach
        from vgd_kernel.services.confinement.grants import Grants

        space, flow = self.space if space is None else space, self._flow
        origin: dict[str, Any] = {} if space else flow._origin()
        client = await asyncio.to_thread(lambda: connect(space=space) if space else known_server())
        if client is not None:
            return await asyncio.to_thread(
                client.reach, flow.name, flow.entries(), **origin, **access
            )
        grants = Grants(**access["grants"]) if "grants" in access else None
        return await asyncio.to_thread(
            preview_reach, flow.entries(), self._folder(), place="deployments", name=flow.name,
            sandbox=access.get("sandbox"), grants=grants,
        )  # fmt: skip

    async def _placement(self) -> dict[str, Any]:
        """Return the placement of the flow's deployment, and start following it."""
        client = await asyncio.to_thread(self._server if self.space else known_server)
        if client is None:
            return {}
        deployments = await asyncio.to_thread(client.deployments)  # most flows have none
        name = self._name or await asyncio.to_thread(self._own_name, client, deployments)
        status = next((each for each in deployments if each["name"] == name), None)
        if status is None:
            return {}
        if self._task is None:
            self.follow(name)
        return dict(status["placement"])

    async def _naming(self, space: str | None = None) -> dict[str, Any]:
        """Return the name of the flow's deployment in a space, and the names that are taken."""
        space = self.space if space is None else space
        client = await asyncio.to_thread(lambda: connect(space=space) if space else known_server())
        name, taken = self._name or self._flow.name, []
        if client is not None:
            deployments = await asyncio.to_thread(client.deployments)
            name = self._name or await asyncio.to_thread(self._own_name, client, deployments)
            taken = [each["name"] for each in deployments]
        return {"name": name, "isDeployed": name in taken, "taken": taken}

    def _own_name(self, client: Client, deployments: list[dict[str, Any]]) -> str:
        """Return the name that the flow is deployed under, or else an unused one. Blocks."""
        flow, names = self._flow, [each["name"] for each in deployments]
        namesake = next((each for each in deployments if each["name"] == flow.name), None)
        if not names or (namesake and not is_of_another_notebook(namesake, client)):
            return flow.name
        own = [status["name"] for status, _ in made_from(flow, client, deployments)]
        numbered = (f"{flow.name}-{number}" for number in count(2))
        unused = next(name for name in chain([flow.name], numbered) if name not in names)
        return own[0] if len(own) == 1 else unused

    async def _labels(self) -> list[tuple[str, str]]:
        client = await asyncio.to_thread(self._server if self.space else known_server)
        workers = [] if client is None else await asyncio.to_thread(client.workers)
        return [pair for worker in workers for pair in worker["labels"].items()]

    # Frames to the canvas

    def show(self) -> None:
        """Show the state of the deployment, unless the flow runs in the kernel."""
        status = self._status
        if status is None or self._flow.live is not None:
            return
        is_degraded = (status := shown(status))["state"] == "degraded"
        about = [status["state"].capitalize(), f"revision {status['revision']}"]
        about += [f"in {self.space}"] if self.space else []
        about += [f"on {status['worker']}"] if status["worker"] else []
        about += [status["reason"]] if status["reason"] else []
        is_wanted = status["desired"] == "running"
        if self._is_unreachable:
            unknown = {"running": is_wanted, "waits": True, "message": UNREACHABLE}
            self._post({**_NOTHING, "where": "deployment", **unknown})
            return
        self._post(
            {
                "kind": "state", "where": "deployment", "running": is_wanted,
                "waits": is_wanted and status["state"] in ("waiting", "failed"),
                "degraded": is_degraded,
                "problems": self._for_canvas(status["problems"]), "message": " · ".join(about),
                "edited": is_wanted and bool(self._edited),
                "rollout": status.get("rollout"), "verdict": status.get("verdict", ""),
                "urls": status.get("urls", []), "url_notes": status.get("url_notes", []),
            }
        )  # fmt: skip

    def show_again(self) -> None:
        """Show the deployment again, after a run in the kernel."""
        if self._task is not None:
            self.show()
            self.follow(self._name)  # a new stream starts with complete frames

    def follow(self, name: str) -> None:
        self._leave()
        if (before := _following.get((self.space, name))) is not None:
            before._leave()
        if name != self._name:
            self._edited.reset()
        self._name = name
        _following[self.space, name] = self
        ids = self._flow._program.fresh_ids() if self._flow._program else {}
        self._deployed_ids = {live: fresh for live, fresh in ids.items() if live != fresh}
        self._task = asyncio.run_coroutine_threadsafe(self._follow(name), engine_loop().loop)

    def deployed(self, name: str, space: str = "") -> None:
        """Show the deployment that was just created from the flow."""
        self.space = space
        self._edited.reset()
        self._copies.changed()
        self.follow(name)

    def _leave(self) -> None:
        if self._task is not None:
            self._task.cancel()
            self._task = None

    def _changed(self, change: Change) -> None:
        if self._status is not None and self._edited.note(change):
            self.show()

    async def _follow(self, name: str) -> None:
        """Relay the frames of a deployment until it is removed."""
        from websockets.asyncio.client import ClientConnection
        from websockets.asyncio.client import connect as open_socket
        from websockets.exceptions import WebSocketException

        class Connection(ClientConnection):
            async def ping(self, data: Any = None) -> Any:
                # the default payload would advance the user's `random` generator
                return await super().ping(data or os.urandom(4))

        while True:
            with suppress(OSError, WebSocketException, ServerError):
                place = (await asyncio.to_thread(self._server)).place
                api = f"{place.url.replace('http', 'ws', 1)}vgd/api"
                headers = {"Authorization": f"token {place.token}"} if place.token else {}
                async with open_socket(
                    f"{api}/deployments/{quote(name, safe='')}/stream?numbers=marked",
                    additional_headers=headers,
                    create_connection=Connection,
                    max_size=None,
                    proxy=None,
                ) as self._socket:
                    async for text in self._socket:
                        await self._take(name, json.loads(text))
            self._socket = None
            self._pending.cancel_all()
            self._is_unreachable = True
            self.show()
            try:
                await asyncio.to_thread(lambda: self._server().deployment(name))
            except ServerError as error:
                if error.status == 404:  # it was removed
                    self._status = None
                    self._copies.changed()
                    if self._flow.live is None:
                        self._post(_NOTHING)
                    return
            await asyncio.sleep(RECONNECT_S)

    async def _take(self, name: str, frame: dict[str, Any]) -> None:
        if frame["kind"] == "answer":
            self._pending.settle(frame["id"], frame)
        elif frame["kind"] == "state":
            self._status = await asyncio.to_thread(self._server().deployment, name)
            self._is_unreachable = False
            self._copies.changed()
            self.show()
        elif self._flow.live is None:
            self._post(self._for_canvas(frame))

    def _for_canvas(self, value: Any) -> Any:
        return _renamed(value, {fresh: live for live, fresh in self._deployed_ids.items()})

    async def answer(self, question: str, args: Mapping[str, Any]) -> Any:
        """Send a query to the deployment.

        Raises:
            FlowError: The query failed, or the server is unreachable.
        """
        if self._socket is None:
            raise FlowError("The deployment's server is unreachable. Try again.")
        id = f"canvas-{self._pending.next_number()}"
        args = _renamed(dict(args), self._deployed_ids)
        frame = {"kind": "ask", "id": id, "question": question, "args": args}
        with self._pending.expect(id) as future:
            await self._socket.send(json.dumps(frame))
            answer: dict[str, Any] = await future
        if error := answer.get("error"):
            raise FlowError(str(error["message"]))
        return self._for_canvas(answer.get("value"))


def _renamed(value: Any, ids: Mapping[str, str]) -> Any:
    """Return a frame or a request with other node IDs. The messages in it are unchanged."""
    if ids and isinstance(value, list):
        return [_renamed(item, ids) for item in value]
    if not ids or not isinstance(value, dict):
        return value
    renamed = dict(value)
    for key, item in value.items():
        if key in ("node", "source") and isinstance(item, str):
            renamed[key] = ids.get(item, item)
        elif key in ("nodes", "metrics", "received", "last") and isinstance(item, dict):
            renamed[key] = {ids.get(id, id): facts for id, facts in item.items()}
        elif key in _NAME_NODES:
            renamed[key] = _renamed(item, ids)
    return renamed


def attach(backend: CanvasBackend) -> None:
    """Let a canvas deploy its flow and show the deployment."""
    backend.hosting = DeploymentView(backend)


_NOTHING: Mapping[str, Any] = {
    "kind": "state", "where": "kernel", "running": False, "problems": [], "message": ""
}  # fmt: skip
