"""REST routes that relay requests to a user's open canvases, over each page's WebSocket."""

import asyncio
from typing import Any
from uuid import uuid4

from jupyter_server.base.handlers import JupyterHandler
from jupyter_server.base.websocket import WebSocketMixin
from pydantic import Field, ValidationError
from tornado import web, websocket
from vgd_server.access import allowed, allowed_socket
from vgd_server.base import Body, VGDHandler
from vgd_server.people import may_change, person_of

from vgd_kernel.features.assistants.settings import PAGE_TIMEOUT_S
from vgd_kernel.model.errors import FlowError

_NO_ANSWER = "The canvas did not respond. Make sure that its page is still open, and try again."


class PageFrame(Body):
    """From a page: the titles of its ``canvases`` by id, or the answer to the request ``id``."""

    canvases: dict[str, str] | None = None
    id: str = ""
    value: Any = None
    error: str = ""


class EditBody(Body):
    """The arguments of the tool ``edit_open_flow``."""

    canvas: str = ""
    nodes: list[dict[str, Any]] = Field(default_factory=list)
    remove: list[str] = Field(default_factory=list)


class PageHandler(WebSocketMixin, websocket.WebSocketHandler, JupyterHandler):  # type: ignore[misc]  # jupyter_server has no types here
    auth_resource = "vgd"

    @allowed_socket("flows:read")
    async def get(self) -> None:
        """Upgrade to a WebSocket, for a page of this server only."""
        if not may_change(self):
            raise web.HTTPError(403, "The _xsrf parameter is missing. Reload the page.")
        self.canvases: dict[str, str] = {}
        self._waiting: dict[str, asyncio.Future[PageFrame]] = {}
        self._pages = _pages_of(self)
        await super().get()

    def on_message(self, message: str | bytes) -> None:
        """Take the page's canvases, or an answer."""
        try:
            frame = PageFrame.model_validate_json(message)
        except ValidationError:
            self.close(1003, "Invalid frame.")
            return
        if frame.canvases is not None:
            self.canvases = frame.canvases
            self._pages.add(self)
        self._resolve(frame)

    def on_close(self) -> None:
        self._pages.discard(self)
        for id in self._waiting:
            self._resolve(PageFrame(id=id, error=_NO_ANSWER))

    def _resolve(self, frame: PageFrame) -> None:
        if (answer := self._waiting.get(frame.id)) and not answer.done():
            answer.set_result(frame)

    async def ask(self, canvas: str, edit: dict[str, Any] | None) -> Any:
        """Ask a canvas to propose an edit, or to return its flow if ``edit`` is None."""
        id = uuid4().hex
        answer = self._waiting[id] = asyncio.get_running_loop().create_future()
        try:
            await self.write_message({"id": id, "canvas": canvas, "edit": edit})
            frame = await asyncio.wait_for(answer, PAGE_TIMEOUT_S)
        except TimeoutError, websocket.WebSocketClosedError:
            raise FlowError(_NO_ANSWER) from None
        finally:
            del self._waiting[id]
        if frame.error:
            raise FlowError(frame.error)
        return frame.value


def _pages_of(handler: Any) -> set[PageHandler]:
    pages: dict[str, set[PageHandler]] = handler.settings.setdefault("vgd_canvas_pages", {})
    return pages.setdefault(person_of(handler).username, set())


async def _ask(handler: VGDHandler, canvas: str, edit: dict[str, Any] | None = None) -> Any:
    pages = {id: page for page in _pages_of(handler) for id in page.canvases}
    if not pages:
        raise FlowError(
            "No flow is open. Open a flow file in JupyterLab, or show one in a notebook."
        )
    matches = [id for id, page in pages.items() if canvas in ("", id, page.canvases[id])]
    if len(matches) != 1:
        choices = ", ".join(f"{id} ({page.canvases[id]})" for id, page in pages.items())
        cause = "Several flows are open" if matches else f"The canvas {canvas!r} is not open"
        raise FlowError(f"{cause}. Set canvas to one of these IDs: {choices}.")
    return await pages[matches[0]].ask(matches[0], edit)


class CanvasesHandler(VGDHandler):
    @allowed("flows:read")
    async def get(self) -> None:
        titles = {id: title for page in _pages_of(self) for id, title in page.canvases.items()}
        self.answer({"canvases": [{"id": id, "title": title} for id, title in titles.items()]})


class CanvasFlowHandler(VGDHandler):
    @allowed("flows:read")
    async def get(self) -> None:
        """Return the flow on a canvas, as a model may read it."""
        self.answer(await _ask(self, self.get_query_argument("canvas", "")))


class CanvasEditsHandler(VGDHandler):
    @allowed("flows:change")
    async def post(self) -> None:
        body = self.body(EditBody)
        self.answer(await _ask(self, body.canvas, body.model_dump(exclude={"canvas"})))


ROUTES = [
    ("/canvases", CanvasesHandler),
    ("/canvases/edits", CanvasEditsHandler),
    ("/canvases/flow", CanvasFlowHandler),
    ("/canvases/link", PageHandler),
]
