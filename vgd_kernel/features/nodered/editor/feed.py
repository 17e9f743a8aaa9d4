"""Sends the state of the runtime and the live frames of its run to the open editors.

A client sends one message, its token or an empty text. It is disconnected when that token no longer
grants access.
"""

import asyncio
import logging
from collections.abc import Mapping
from itertools import count
from typing import Any

from vgd_kernel.engine.measurement.live_frames import FRAMES_PER_SECOND
from vgd_kernel.features.nodered.admin.access import UnauthorizedError
from vgd_kernel.features.nodered.admin.api import AdminApi
from vgd_kernel.features.nodered.editor.viewer import Viewer
from vgd_kernel.model.errors import VgdError
from vgd_kernel.services.json_text import write_json
from vgd_kernel.system.http import is_own_origin
from vgd_kernel.toolkit.net.http import MessageSocket
from vgd_kernel.toolkit.telemetry.faults import Fault, summarize

logger = logging.getLogger(__name__)

PERMISSIONS = ("flows.read", "status.read")
"""The permissions required to open the editor."""

_HEARTBEAT_FRAMES = 15 * FRAMES_PER_SECOND
"""Proxies close a silent connection."""


class Feed:
    def __init__(self, api: AdminApi, viewer: Viewer) -> None:
        """Follow the runs of a runtime."""
        self._access, self._runtime, self._viewer = api.access, api.runtime, viewer
        self._tokens: dict[MessageSocket, str] = {}
        self._sending: asyncio.Task[None] | None = None
        self._is_outdated = True
        self._runtime.events.observe_notices(lambda id, payload: self._refresh())
        self._refresh()

    def _refresh(self) -> None:
        run = self._runtime.run
        self._viewer.follow(getattr(run, "main", run))
        self._is_outdated = True

    async def serve(self, socket: MessageSocket, headers: Mapping[str, Any]) -> None:
        is_own = is_own_origin(headers.get("origin"), str(headers.get("host", "")))
        try:
            async for message in socket:
                token = self._access.custom_token(headers if is_own else {}) or str(message)
                await self._access.look_up(token)
                # CORS does not cover WebSockets, so any site could read what anonymous users may
                is_stranger = self._access.is_guarded and not token and not is_own
                if is_stranger or not self._admits(token):
                    return
                self._tokens[socket] = token
                self._refresh()
                if self._sending is None or self._sending.done():
                    self._sending = asyncio.create_task(self._send_frames())
        finally:
            self._tokens.pop(socket, None)

    def _admits(self, token: str) -> bool:
        try:
            users = [self._access.user(token, permission) for permission in PERMISSIONS]
        except UnauthorizedError:
            return False
        return not (token and users[0] is not None and users[0].anonymous)

    async def _send_frames(self) -> None:
        while self._tokens:  # an editor may connect while the frames are ended
            try:
                await self._stream()
            except Exception:  # boundary: the editors show that they are disconnected
                logger.exception("The editor's live frames failed")
                await self._disconnect(list(self._tokens))
            await self._ask_all("live.end")

    async def _stream(self) -> None:
        state = None
        for tick in count():
            if not self._tokens:
                return
            whole, self._is_outdated = self._is_outdated, False
            frames = await self._ask_all("live.next", whole=whole)
            if whole or tick % FRAMES_PER_SECOND == 0:
                before, state = state, await self._state()
                if whole or state != before or tick % _HEARTBEAT_FRAMES == 0:
                    frames.insert(0, state)
            await self._disconnect([s for s, t in self._tokens.items() if not self._admits(t)])
            for frame in frames:
                text = write_json(frame).decode()
                for socket in self._tokens:
                    socket.send(text)
            await asyncio.sleep(1 / FRAMES_PER_SECOND)

    async def _disconnect(self, sockets: list[MessageSocket]) -> None:
        for socket in sockets:
            self._tokens.pop(socket, None)
            await socket.close()

    async def _ask_all(self, question: str, **args: Any) -> list[Any]:
        """Return the answers of all processes, without empty ones."""
        if self._viewer.run is None:
            return []
        answers = [await self._viewer.questions.answer(question, args)]
        if (pool := self._runtime.pool) is not None:
            requests = (pool.inspect(number, question, args) for number in pool.numbers())
            for answer in await asyncio.gather(*requests, return_exceptions=True):
                if isinstance(answer, dict):
                    answer.pop("debugger", None)  # only the main process has breakpoints
                if isinstance(answer, VgdError):
                    self._is_outdated = True
                elif isinstance(answer, BaseException):
                    raise answer
                else:
                    answers.append(answer)
        return [answer for answer in answers if answer]

    async def _state(self) -> dict[str, Any]:
        answers = await self._ask_all("live.faults")
        faults = [Fault.from_json(fault) for answer in answers for fault in answer]
        runtime, run = self._runtime, self._runtime.run
        problems, message = runtime.events.refusal, "Not started"
        if run is not None:
            problems, message = run.problems, summarize(faults) or "Running"
        elif runtime.state == "stop":
            problems, message = (), "Stopped"
        return {
            "kind": "state",
            "where": "deployment",
            "running": run is not None,
            "degraded": bool(faults),
            "problems": [problem.to_json() for problem in problems],
            "message": message,
            "rev": runtime.revision,
        }
