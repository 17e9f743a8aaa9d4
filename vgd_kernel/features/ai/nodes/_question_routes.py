"""HTTP routes for open questions: ``GET URL`` lists them, ``POST URL/ID`` answers one."""

from __future__ import annotations

import hmac
import json
from collections.abc import Callable
from typing import Any

from vgd_kernel.model import Context, text_field
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.llm.questions import Question, UnknownQuestionError
from vgd_kernel.toolkit.net.http import HttpRequest, HttpResponse, HttpRoute, HttpServer

_JSON = (("Content-Type", "application/json; charset=utf-8"), ("Cache-Control", "no-store"))


def url_field() -> Any:
    return text_field(
        title="HTTP path for answers",
        description="A path on the flows' port, such as /questions. Leave empty to disable.",
    )


def serve_questions(
    ctx: Context, url: str, token: str, is_served: Callable[[Question], bool]
) -> None:
    """Serve open questions of the run until the node stops.

    Args:
        url: The path; nothing is served when it is empty.
        token: What requests must have as ``Authorization: Bearer``; empty: anybody may ask.
        is_served: Selects the questions to serve.
    """
    if not url.strip():
        return
    path = url.strip().strip("/")
    expected = f"Bearer {token}".encode()

    def served() -> list[Question]:
        return [question for question in ctx.open_questions() if is_served(question)]

    def admits(request: HttpRequest, response: HttpResponse) -> bool:
        header = str(request["headers"].get("authorization", "")).encode()
        if token and not hmac.compare_digest(header, expected):
            error = "Missing or invalid token. Send the header Authorization: Bearer TOKEN."
            _reply(response, 401, {"error": error}, ("WWW-Authenticate", "Bearer"))
        return not response.is_answered

    def show(request: HttpRequest, response: HttpResponse) -> None:
        if admits(request, response):
            _reply(response, 200, [question.to_json() for question in served()])

    async def answer(id: str, body: Any, response: HttpResponse) -> None:
        try:
            if not isinstance(body, dict) or "answer" not in body:
                raise FlowError(
                    'The request body has no answer. Send JSON such as {"answer": "yes"}.'
                )
            if all(question.id != id for question in served()):
                raise UnknownQuestionError(id)
            await ctx.answer_question(id, body["answer"])
        except FlowError as error:
            status = 404 if isinstance(error, UnknownQuestionError) else 400
            _reply(response, status, {"error": str(error)})
        else:
            _reply(response, 200, {"answered": id})

    def take(request: HttpRequest, response: HttpResponse) -> None:
        if admits(request, response):
            ctx.spawn(answer(request["params"]["id"], request.get("body"), response))

    def warn(text: str) -> None:
        ctx.log(text, level="warn")

    server = ctx.service(HttpServer)  # type: ignore[type-abstract]  # by protocol
    try:
        ctx.on_close(server.add_route(HttpRoute("get", f"/{path}", show, warn)))
        one = f"/{path}/:id" if path else "/:id"
        ctx.on_close(server.add_route(HttpRoute("post", one, take, warn)))
    except FlowError as error:  # the canvas and Python still can answer
        ctx.error(error)


def _reply(response: HttpResponse, status: int, body: Any, *headers: tuple[str, str]) -> None:
    response.answer(status, (*_JSON, *headers), json.dumps(body).encode())
