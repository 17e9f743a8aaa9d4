"""The WebSocket route that streams a deployment's frames and takes commands and queries."""

from __future__ import annotations

import asyncio
import json
from typing import TYPE_CHECKING, Any

from jupyter_server.base.handlers import JupyterHandler
from jupyter_server.base.websocket import WebSocketMixin
from tornado import web, websocket
from vgd_server.access import allowed_socket, has_permission
from vgd_server.base import BodyError, describe_error, wants_marked_numbers
from vgd_server.forwarding import (
    ElsewhereError,
    Forwarder,
    changing_action,
    enter_named_space,
    identity_headers,
    relay,
)
from vgd_server.people import may_change

from vgd_kernel.app import Platform
from vgd_kernel.features.audit.extension import note
from vgd_kernel.features.deployments.service import Deployments
from vgd_kernel.model.errors import FlowError, VgdError
from vgd_kernel.services.inspection import describe, read_only_questions
from vgd_kernel.toolkit.values.preview import with_null_cells
from vgd_kernel.toolkit.values.serialize import with_null_numbers

if TYPE_CHECKING:
    import aiohttp


class StreamHandler(WebSocketMixin, websocket.WebSocketHandler, JupyterHandler):  # type: ignore[misc]  # jupyter_server has no types here
    auth_resource = "vgd"
    _pump: asyncio.Task[None] | None = None
    _name = ""
    only_looks = False
    _marks_numbers = False
    _elsewhere: aiohttp.ClientWebSocketResponse | None = None

    @allowed_socket("deployments:read", share="deployment")
    async def get(self, name: str) -> None:
        """Upgrade to a WebSocket, when there is such a deployment."""
        self.only_looks = not may_change(self)
        try:
            self._marks_numbers = wants_marked_numbers(self)
        except BodyError as error:
            raise web.HTTPError(400, "%s", error) from None
        try:
            enter_named_space(self)
            platform: Platform = await self.settings["vgd_platform"].get()
            platform[Deployments].describe(name)
        except ElsewhereError as elsewhere:
            self._elsewhere = await self._connect(elsewhere)
        except VgdError as error:
            raise web.HTTPError(404, str(error)) from None
        self._name = name
        self._subscribed, self._is_confirmed = asyncio.Event(), False
        await super().get(name)

    async def _connect(self, elsewhere: ElsewhereError) -> aiohttp.ClientWebSocketResponse:
        """Open the stream of the server that runs the deployment; frames are relayed as is."""
        forwarder: Forwarder = self.settings["vgd_forwarder"]
        place = elsewhere.place
        try:
            return await forwarder.connect(self, place, identity_headers(self, place))
        except VgdError as error:
            raise web.HTTPError(404, str(error)) from None

    def open(self, *arguments: str) -> None:
        super().open(*arguments)
        frames = self._send_frames() if self._elsewhere is None else relay(self._elsewhere, self)
        self._pump = asyncio.get_running_loop().create_task(frames)
        self._pump.add_done_callback(lambda _: self._subscribed.set())

    async def _send_frames(self) -> None:
        platform: Platform = await self.settings["vgd_platform"].get()
        try:
            async with platform[Deployments].watch(self._name) as frames:
                self._subscribed.set()
                while True:
                    await self._write_frame(await frames.get())
        except websocket.WebSocketClosedError:
            return
        except VgdError as error:
            self.close(1011, str(error)[:120])

    async def _write_frame(self, frame: dict[str, Any]) -> None:
        if not self._marks_numbers:
            # A replay holds whole messages. Other frames hold previews, a format of marked values
            # in which only the cells of tables are plain JSON.
            frame = with_null_numbers(frame) if frame.get("replay") else with_null_cells(frame)
        await self.write_message(json.dumps(frame))

    async def on_message(self, message: str | bytes) -> None:
        """Execute a command or a query.

        An error of a command is answered with a frame ``{"kind": "notice", ...}``.
        """
        # a hub's service sees only a token, so it cannot know that this request used a cookie
        if self._elsewhere is not None and not (self.only_looks and changing_action(message)):
            await self._elsewhere.send_str(str(message))
            return
        try:
            frame = json.loads(message)
            if frame["kind"] == "ask":
                await self._answer(frame)
            else:
                await self._command(frame)
        except VgdError as error:
            await self._send_error(describe_error(400, error))
        except (ValueError, KeyError, TypeError, AttributeError) as error:
            text = (
                f'Invalid frame ({type(error).__name__}: {error}). Send {{"kind": "command", '
                '"command": NAME, ...}.'
            )
            await self._send_error({"message": text, "reason": "BadFrame"})

    async def _answer(self, frame: dict[str, Any]) -> None:
        """Run a query; a read-only user may run only read-only queries."""
        answer: dict[str, Any] = {"kind": "answer", "id": str(frame["id"])}
        question = str(frame["question"])
        try:
            if question not in read_only_questions() and not await has_permission(
                self, "deployments:run"
            ):
                text = (
                    f"You can view this deployment, but {question} is not allowed. Ask its owner "
                    "for access."
                )
                raise FlowError(text)
            deployments = (await self.settings["vgd_platform"].get())[Deployments]
            answer["value"] = await deployments.ask(self._name, question, dict(frame["args"]))
        except VgdError as error:
            answer["error"] = describe(error)
        await self._write_frame(answer)

    async def _command(self, frame: dict[str, Any]) -> None:
        command = frame["command"]
        if not await has_permission(self, "deployments:run"):
            text = (
                f"You can view this deployment, but {command} is not allowed. Ask its owner for "
                "access."
            )
            if self.only_looks:
                text = (
                    f"{command} requires a connection with a token. Reload the page, or send a "
                    "token."
                )
            await self._send_error({"message": text, "reason": "Forbidden"})
            return
        deployments = (await self.settings["vgd_platform"].get())[Deployments]
        if command in ("press", "send") and not self._is_confirmed:
            # a message that overtook the subscription would have its events in no frame
            self._is_confirmed = True
            await self._subscribed.wait()
            await deployments.confirm_watch(self._name)
        match command:
            case "run" | "deploy":
                await deployments.set_desired(self._name, running=True)
            case "stop":
                await deployments.set_desired(self._name, running=False)
            case "press":
                await deployments.send(self._name, str(frame["node"]), {})
            case "send":
                await deployments.send(self._name, str(frame["node"]), dict(frame["msg"]))
            case _:
                raise ValueError(f"unknown command {command!r}")
        note(self, "deployments:run", f"{command} {self.request.path}", 200)

    async def _send_error(self, error: dict[str, Any]) -> None:
        await self.write_message(json.dumps({"kind": "notice", "level": "error", **error}))

    def on_close(self) -> None:
        if self._pump is not None:
            self._pump.cancel()
        super().on_close()


ROUTES = [("/deployments/{name}/stream", StreamHandler)]
