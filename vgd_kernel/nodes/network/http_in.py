"""The http in node: creates a message for each HTTP request to a URL."""

import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import ByField, Context, Label, Message, Node, NodeSpec, text_field
from vgd_kernel.model.errors import FlowError, ThrownError
from vgd_kernel.model.fields import Flag, Text
from vgd_kernel.model.form import hint
from vgd_kernel.model.node import hidden_field
from vgd_kernel.nodes.network._http_backlog import RequestBacklog
from vgd_kernel.toolkit.net.http import (
    HttpRequest,
    HttpResponse,
    HttpRoute,
    HttpServer,
    status_counts,
    unguarded,
)
from vgd_kernel.toolkit.runtime.platform_context import platform

_PATTERN = re.compile(r"[:*?+()\[\]{}]")
"""Matches wildcards in a path. Node-RED always parses the bodies sent to such paths."""


class HttpIn(Node):
    """Creates a message for each HTTP request to a URL.

    - **URL**: a path. Named parameters such as `:name` are available in `msg.req.params`
    - `msg.payload`: the query parameters for a GET request, otherwise the body: an object for JSON
      or form data, a string for text, or a buffer for anything else
    - `msg.req`: the request: `headers`, `query`, `params`, `cookies`, `body`, `files`, …
    - `msg.res`: used by the **http response** node. Every request needs a response from that node,
      or from a function node that calls `msg.res.send(…)` or similar (deprecated in Node-RED)
    - **Accept file uploads**: the files of a `multipart/form-data` POST are in `msg.req.files`
    - **Do not parse the body**: `msg.payload` is always a buffer

    Malformed JSON gets the status 400 (500 outside a custom admin root, as in Node-RED), and a body
    that is too large gets 413. The node logs a warning. If a node after this one has a backlog, a
    request waits for up to 10 seconds, and then gets 503.

    All deployments on a server share one address, on port 1880 by default (the `http_port`
    setting). The URL is shown when you deploy. A live run uses the same port. If a server is
    already using it, the run picks a free port and shows it in the node's status.

    It has no login of its own. Where the port is open to the network, a deploy needs the port's
    password (`http_node_auth`) or `public=True`.

    A second deployment with an overlapping route, such as `/a/list` beside `/a/:id`, is rejected.
    If the two are stages of one flow or require different labels, it is served under `/@NAME`
    instead, which breaks pages with absolute links. Requests wait up to 10 seconds for a flow that
    is starting or moving. Requests for a page from one IP address go to the same replica.
    """

    spec = NodeSpec(
        type="http in",
        category="network",
        color="#E7E7AE",
        icon="globe",
        reaches="nothing",
        shares="nothing",
        inputs=0,
        gives={"payload": ByField("method", {"get": ("object",)})},
        tags=("server", "rest", "api", "webhook", "request", "webhook trigger"),
        best_for=("webhook",),
        form={
            "method": hint(
                labels={
                    "get": "GET",
                    "post": "POST",
                    "put": "PUT",
                    "delete": "DELETE",
                    "patch": "PATCH",
                }
            ),
            "url": hint(),
            "upload": hint(when={"method": ["post"]}),
            "skipBodyParsing": hint(when={"method": ["post", "put", "patch", "delete"]}),
        },
        labels=(Label("[{method}] {url}"),),
    )
    passes_once: ClassVar[bool] = True

    method: Literal["get", "post", "put", "delete", "patch"] = Field(default="get", title="Method")
    url: Text = text_field("", title="URL", description="For example, /things/:id.")
    upload: Flag = Field(default=False, title="Accept file uploads")
    skipBodyParsing: Flag = Field(  # noqa: N815 - Node-RED's name
        default=False, title="Do not parse the body"
    )
    swaggerDoc: Text = hidden_field("")  # noqa: N815 - Node-RED's name

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Lowercase the method, which older flows may omit."""
        return {**raw, "method": str(raw.get("method") or "get").lower()}

    def start(self, ctx: Context) -> None:
        if not self.url:
            ctx.log("missing path", level="warn")
            ctx.report_fault("it has no URL. Enter the path to listen on.")
            return
        send, body = ctx.send, self.method != "get"
        on_request_end = platform(ctx).on_request_end

        def warn(text: str) -> None:
            ctx.log(text, level="warn")

        def count_status(status: int) -> None:
            platform(ctx).count(status_counts(status))

        def end_request(msg: Message, reason: str) -> None:
            warn(f"A request received no response from the flow. {reason}")
            with suppress(ThrownError):  # the request has timed out
                msg["res"].answer(500, [], b"the flow ended without a response; see the flow's log")

        def handle(request: HttpRequest, response: HttpResponse) -> None:
            if fault := ctx.obstacle(_responds):  # the caller would wait for its timeout
                warn(f"A request was rejected with status 503. {fault}")
                response.answer(503, [], b"a node of the flow is not running; see the flow's log")
                return
            response.warn, response.count_status = warn, count_status
            msg: dict[str, Any] = {"_msgid": ctx.new_id(), "req": request, "res": response}
            if body:
                msg["payload"] = request.get("body", "")
            else:
                msg["payload"] = request["query"]
            on_request_end(msg, end_request)
            send(msg)

        url = self.url if self.url[0] == "/" else "/" + self.url
        route = HttpRoute(
            self.method,
            url,
            RequestBacklog(platform(ctx), handle).take,
            warn,
            upload=self.upload,
            raw=self.skipBodyParsing and not _PATTERN.search(url),
            run=ctx.context("global"),
            access=unguarded,
        )
        server = ctx.service(HttpServer)  # type: ignore[type-abstract]  # by protocol
        try:
            ctx.on_close(server.add_route(route))
        except FlowError as error:
            ctx.status("red", "ring", error.seen)
            ctx.error(error)
            return
        if server.detour:
            ctx.status("yellow", "dot", f"on port {server.port}")
            ctx.log(server.detour, level="warn")


def _responds(entry: Mapping[str, Any]) -> bool:
    return bool(entry["type"] == "http response")
