"""HTTP routes for open questions: ``GET URL`` lists them, ``POST URL/ID`` answers one.

A browser gets a page at ``GET URL`` instead, whose WebSocket is at ``URL/socket``.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

from vgd_kernel.model import Context, text_field
from vgd_kernel.model.errors import FlowError
from vgd_kernel.system.http import prefers_html
from vgd_kernel.toolkit.llm.questions import Question, UnknownQuestionError
from vgd_kernel.toolkit.net.http import (
    PAGE_KEY,
    AsgiApp,
    HttpRequest,
    HttpResponse,
    HttpRoute,
    HttpServer,
    PageServer,
    unguarded,
)

if TYPE_CHECKING:
    from vgd_kernel.features.tables.reports.pages.app import PageApp
    from vgd_kernel.system.http_access import Access

_JSON = (("Content-Type", "application/json; charset=utf-8"), ("Cache-Control", "no-store"))


def url_field() -> Any:
    return text_field(
        title="HTTP path for answers",
        description="A path on the flows' port, such as /questions, where a browser gets a page. "
        "Leave empty to disable.",
    )


def path_of(url: str) -> str:
    return "/" + url.strip().strip("/")


def serve_questions(
    ctx: Context,
    url: str,
    token: str,
    is_served: Callable[[Question], bool],
    *,
    password: str = "",
    is_public: bool = False,
    on_answer: Callable[[Question, str], None] = lambda question, user: None,
) -> None:
    """Serve open questions of the run until the node stops.

    Args:
        url: The path; nothing is served when it is empty.
        token: What requests must have as ``Authorization: Bearer``, and what every visitor of the
            page must enter. Without it and a password, only the owner is admitted.
        is_served: Selects the questions to serve.
        password: Like a token, except that a login of the server or hub replaces it on the page.
        is_public: Anyone is admitted without either.
        on_answer: See `QuestionPage`.
    """
    if not url.strip():
        return
    from vgd_kernel.features.ai.question_page.page import FILES, QuestionPage
    from vgd_kernel.features.tables.reports.pages.app import PageApp
    from vgd_kernel.features.tables.reports.pages.page_node import page_key
    from vgd_kernel.system.http_access import Access

    def questions() -> list[Question]:
        return [question for question in ctx.open_questions() if is_served(question)]

    def warn(text: str) -> None:
        ctx.log(text, level="warn")

    path = path_of(url)
    prefix = path.rstrip("/")
    server = ctx.service(HttpServer)  # type: ignore[type-abstract]  # by protocol
    key = page_key(ctx, path)
    access = Access(password=password, token=token, is_public=is_public, key=key)
    routes = _Routes(ctx, questions, access)
    try:
        for route in (("get", path, routes.show), ("post", f"{prefix}/:id", routes.take)):
            ctx.on_close(server.add_route(HttpRoute(*route, warn, access=routes.admit)))
    except FlowError as error:  # the canvas and Python still can answer
        ctx.error(error)
        return
    if not isinstance(server, PageServer):
        return
    page = PageApp(access, QuestionPage(ctx, questions, on_answer, server.login).serve, FILES)
    ctx.on_close(page.close)  # after its route is gone, so that no visitor comes meanwhile
    try:
        ctx.on_close(server.add_app(f"{prefix}/socket", partial(page.serve, "socket"), unguarded))
    except FlowError as error:
        warn(f"The page is unavailable: {error}")
        return
    routes.page = page
    ctx.offer(PAGE_KEY, lambda: key)


class _Routes:
    """The handlers of the two routes.

    Attributes:
        page: Serves browsers, once it has its socket.
    """

    def __init__(
        self, ctx: Context, questions: Callable[[], list[Question]], access: Access
    ) -> None:
        self.page: PageApp | None = None
        self._ctx = ctx
        self._questions = questions
        self._access = access

    async def admit(self, scope: Any, receive: Any, send: Any, proceed: AsgiApp) -> None:
        """Leave a browser to the page, which asks for the password itself."""
        is_post = scope["method"] == "POST"
        accept = dict(scope["headers"]).get(b"accept", b"").decode("latin-1")
        if self.page is not None and is_post and scope["path"].endswith("/socket"):
            await self.page.serve("socket", scope, receive, send)
        elif self.page is not None and not is_post and prefers_html(accept):
            await self.page.serve("", scope, receive, send)
        else:
            await self._access(scope, receive, send, proceed)

    def show(self, request: HttpRequest, response: HttpResponse) -> None:
        _reply(response, 200, [question.to_json() for question in self._questions()])

    def take(self, request: HttpRequest, response: HttpResponse) -> None:
        self._ctx.spawn(self._answer(request["params"]["id"], request.get("body"), response))

    async def _answer(self, id: str, body: Any, response: HttpResponse) -> None:
        try:
            if not isinstance(body, dict) or "answer" not in body:
                raise FlowError(
                    'The request body has no answer. Send JSON such as {"answer": "yes"}.'
                )
            if all(question.id != id for question in self._questions()):
                raise UnknownQuestionError(id)
            await self._ctx.answer_question(id, body["answer"])
        except FlowError as error:
            status = 404 if isinstance(error, UnknownQuestionError) else 400
            _reply(response, status, {"error": str(error)})
        else:
            _reply(response, 200, {"answered": id})


def _reply(response: HttpResponse, status: int, body: Any) -> None:
    response.answer(status, _JSON, json.dumps(body).encode())
