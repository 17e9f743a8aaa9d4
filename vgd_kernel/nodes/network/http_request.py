"""The http request node: sends an HTTP request and outputs the response."""

import re
import ssl
from base64 import b64encode
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, ClassVar, Literal
from urllib.parse import unquote, urlsplit

from pydantic import Field

from vgd_kernel.model import (
    UNDEFINED,
    ByField,
    Context,
    Message,
    NodeSpec,
    Receive,
    config_field,
    text_field,
)
from vgd_kernel.model.errors import ExpressionError, FlowError, RequestError, ThrownError
from vgd_kernel.model.fields import Flag, Text
from vgd_kernel.model.form import hint
from vgd_kernel.model.node import hidden_field
from vgd_kernel.nodes.network._headers import MARK, Header, drop_unchanged, mark_of, update
from vgd_kernel.nodes.network._http_call import (
    check_url,
    clean_url,
    get_body,
    make_body,
    response_cookies,
    take_cookies,
    with_query,
    with_user,
    without_user,
)
from vgd_kernel.toolkit.js.kinds import ErrorValue
from vgd_kernel.toolkit.js.mustache import compile_template
from vgd_kernel.toolkit.js.values import to_number, to_text, truthy
from vgd_kernel.toolkit.net.http import (
    HttpAnswer,
    HttpCall,
    HttpSession,
    NetworkTimes,
    http_session,
)
from vgd_kernel.toolkit.net.proxies import is_direct, proxy_of
from vgd_kernel.toolkit.runtime.append_log import recorder_of
from vgd_kernel.toolkit.runtime.circuits import Circuits
from vgd_kernel.toolkit.security.confinement import SandboxError
from vgd_kernel.toolkit.security.credentials import Credentials, NodeWithCredentials
from vgd_kernel.toolkit.security.guard import Reach, hosts_named
from vgd_kernel.toolkit.telemetry.tracing import TraceContext
from vgd_kernel.toolkit.values.typed_inputs import parse_json
from vgd_kernel.toolkit.values.well_formed import to_utf8

_NOT_IN_HEADER = re.compile(r"[^\t\x20-\x7e\x80-\xff]")
_OVERRIDE = (
    "Warning: msg properties can no longer override set node properties. "
    "See bit.ly/nr-override-msg-props"
)

_AFTER_HOST = re.compile("[/?#]")

MAX_TIMEOUT_MS = 2**31 - 1
"""The maximum timeout in Node.js."""


class HttpRequestNode(NodeWithCredentials):
    """Sends HTTP requests and passes on the response.

    - **URL**: can contain `{{name}}` placeholders for message properties. If empty, `msg.url` is
      used
    - **Method**: a fixed method, or the one in `msg.method`
    - `msg.payload`: the request body. An object is sent as JSON, or form-encoded if the content
      type requires it. For GET requests, it is ignored, appended to the query string, or sent as
      the body
    - `msg.headers`, `msg.cookies`: added to the headers set here
    - `msg.requestTimeout`: milliseconds; `msg.followRedirects`: false returns the first response;
      `msg.rejectUnauthorized`: false accepts any certificate

    **Output**: `msg.payload` (a string, buffer or object), `msg.statusCode`, `msg.headers`,
    `msg.responseUrl`, `msg.responseCookies` and `msg.redirectList`. If there is no response, the
    error is sent to *catch* nodes. Unless **Only send errors to catch nodes** is selected, the
    message is also passed on, with the error code in `msg.statusCode`. The username and password
    are stored as credentials.

    As in Node-RED, a response with a status of 400 or more is passed on like any other. With **Fail
    on an error status**, it goes to *catch* nodes instead. For a table from an API, use *read api*.
    """

    spec = NodeSpec(
        type="http request",
        category="network",
        color="#E7E7AE",
        icon="globe",
        reaches="network",
        guarded=True,
        shares="nothing",
        gives={"payload": ByField("ret", {"txt": ("string",), "bin": ("buffer",)})},
        tags=(
            "client",
            "rest",
            "api",
            "fetch",
            "curl",
            "get",
            "post",
            "graphql",
            "download",
            "get request",
        ),
        best_for=("http", "api"),
        form={
            "method": hint(description="", labels={"use": "- set by msg.method -"}),
            "url": hint(),
            "paytoqs": hint(
                "Payload",
                "",
                labels={
                    "ignore": "Ignore it",
                    "query": "Append to the query string",
                    "body": "Send as the body",
                },
                when={"method": ["GET"]},
            ),
            "ret": hint(
                "Return",
                "",
                labels={"txt": "a string", "bin": "a buffer", "obj": "a parsed JSON object"},
            ),
            "headers": hint(),
            "failOnStatus": hint(),
            "authType": hint(
                labels={"": "None", "basic": "Basic", "digest": "Digest", "bearer": "Bearer"},
                section="Security",
            ),
            "tls": hint("TLS", "", section="Security"),
            "proxy": hint("Proxy", "", section="Security"),
            "persist": hint(section="More"),
            "insecureHTTPParser": hint(section="More"),
            "senderr": hint(section="More"),
        },
    )
    passes_once: ClassVar[bool] = True

    method: Literal["GET", "POST", "PUT", "DELETE", "PATCH", "HEAD", "OPTIONS", "use"] = Field(
        default="GET", title="Method", description='"use" takes the method from msg.method.'
    )
    ret: Literal["txt", "bin", "obj"] = Field(
        default="txt", title="Return", description="A string, a buffer, or a parsed JSON object."
    )
    paytoqs: Literal["ignore", "query", "body"] = Field(
        default="ignore", title="Payload for GET requests"
    )
    url: Text = text_field("", title="URL", description="Leave empty to use msg.url.")
    tls: Text = config_field("tls-config", title="TLS configuration")
    persist: Flag = Field(default=False, title="Enable keep-alive")
    proxy: Text = config_field("http proxy", title="Proxy")
    insecureHTTPParser: Flag = Field(  # noqa: N815 - Node-RED's name
        default=False,
        title="Accept invalid headers",
        description="Headers that violate the HTTP standard are always accepted.",
    )
    authType: Literal["", "basic", "digest", "bearer"] = Field(  # noqa: N815 - Node-RED's name
        default="", title="Authentication"
    )
    senderr: Flag = Field(default=False, title="Only send errors to catch nodes")
    headers: list[Header] = Field(default_factory=list, title="Headers")
    useAuth: Flag = hidden_field(False)  # noqa: N815 - Node-RED's name
    fail_on_status: Flag = Field(
        default=False,
        alias="failOnStatus",
        title="Fail on an error status",
        description="A status of 400 or more is an error. Node-RED ignores this option.",
    )

    @classmethod
    def upgrade(cls, raw: Mapping[str, Any]) -> dict[str, Any]:
        """Convert the settings of older flows."""
        entry = {key: value for key, value in raw.items() if value is not None}
        method = str(entry.get("method") or "GET")
        entry["method"] = method if method == "use" else method.upper()
        entry["ret"] = entry.get("ret") or "txt"
        old = {True: "query", False: "ignore", "": "ignore", "true": "query", "false": "ignore"}
        entry["paytoqs"] = old.get(entry.get("paytoqs", False), entry.get("paytoqs"))
        if not isinstance(entry.get("headers"), list):
            entry["headers"] = []
        return entry

    def reach(self) -> Reach:
        """Return its host, unless messages name it."""
        return Reach(hosts=hosts_named(self.url))

    @property
    def is_query(self) -> bool:
        """Whether its method only reads from the server."""
        return self.method in ("GET", "HEAD")

    def start(self, ctx: Context) -> Receive:
        """Run each request as a task. Connections are reused until the node stops."""
        session = http_session(ctx.service)
        ctx.on_close(session.close)
        times = ctx.service(NetworkTimes)
        requester = Requester(self, self._credentials, ctx, session, times.http_request_timeout_s)
        ctx.on_close(ctx.status)

        async def receive(msg: Message) -> None:
            await requester.handle(msg)

        return receive


class Requester:
    def __init__(
        self,
        config: HttpRequestNode,
        credentials: Credentials,
        ctx: Context,
        session: HttpSession,
        timeout_s: float,
    ) -> None:
        self._config = config
        self._credentials = credentials
        self._ctx = ctx
        self._session = session
        self._timeout_s = timeout_s
        self._tls = ctx.config_node(config.tls) if config.tls else None
        self._context = self._tls.client_context() if self._tls is not None else None
        self._proxy = ctx.config_node(config.proxy) if config.proxy else None
        template = "{{" in config.url
        self._render = compile_template(config.url, lambda name: "") if template else None
        self._open = 0
        self._invalid_headers: set[str] = set()
        self._circuits = Circuits(ctx)
        self._recorder = recorder_of(ctx)

    async def handle(self, msg: Message) -> None:
        """Send the request, and output the response or the error.

        As in Node-RED, a request that is rejected before it is sent counts as open forever, so the
        status is never cleared.
        """
        self._open += 1
        self._ctx.status("blue", "dot", "httpin.status.requesting")
        call = self._call(msg)
        if call is None:
            return
        if self._recorder:  # a request may have its effect although no answer arrives
            self._recorder.requested(call.url, call.method, template=self._config.url)
        try:
            answer = await self._attempt(call)
        except RequestError as error:
            self._failed(error, call, msg)
        except SandboxError as error:
            self._ctx.status("red", "ring", "refused by the sandbox")
            self._ctx.error(error, msg)
        else:
            self._send_response(answer, call.url, msg)
        self._open -= 1

    def _call(self, msg: Message) -> HttpCall | None:
        """Build a message's request. Return None after reporting a warning or an error."""
        config, ctx = self._config, self._ctx
        url = config.url or _string_property(msg, "url", "indexOf")
        if msg.get("url") and config.url and config.url != msg["url"]:
            ctx.log(_OVERRIDE, level="warn", msg=msg)
        if self._render is not None:
            url = self._render(msg)
        if not url:
            ctx.error("No url specified", msg)
            return None
        if "://" in url and not url.startswith("http"):
            ctx.log("non-http transport requested", level="warn", msg=msg)
            ctx.status("red", "ring", "httpin.errors.invalid-transport")
            return None
        url = clean_url(url, secure=self._tls is not None)
        method: str = config.method
        if msg.get("method"):
            if method == "use":
                method = _string_property(msg, "method", "toUpperCase").upper()
            else:
                ctx.log(_OVERRIDE, level="warn", msg=msg)
        headers = self._headers(msg)
        cookies = take_cookies(headers, msg)
        check_url(url)
        body = None
        payload = msg.get("payload", UNDEFINED)
        if payload is not UNDEFINED:
            if method not in ("GET", "HEAD"):
                body = make_body(headers, payload)
            elif method == "GET" and config.paytoqs == "query":
                try:
                    url = with_query(url, payload)
                except FlowError:
                    ctx.error("Invalid payload", msg)
                    return None
            elif method == "GET" and config.paytoqs == "body":
                body = get_body(payload)
        self._authorise(url, headers)
        follow = msg.get("followRedirects", UNDEFINED)
        return HttpCall(
            method.upper(),
            url,
            {
                name: self._header_text(name, value)
                for name, value in headers.items()
                if not (isinstance(value, list) and not value)
            },
            body,
            {name: self._header_text("Cookie", value) for name, value in cookies.items()},
            self._timeout(msg),
            follow is UNDEFINED or truthy(follow),
            self._proxy_of(url),
            self._context or self._unverified_tls(msg),
            self._tls.server_name("") if self._tls is not None else "",
        )

    def _headers(self, msg: Message) -> dict[str, Any]:
        headers: dict[str, Any] = {}
        drop_unchanged(msg)
        msg_headers = msg.get("headers")
        if isinstance(msg_headers, dict):
            for name, value in msg_headers.items():
                update(headers, name, value)
        for header in self._config.headers:
            name, value = header.read(self._ctx, msg)
            if name:
                if not isinstance(name, str):
                    raise ThrownError("name.toLowerCase is not a function", kind="TypeError")
                update(headers, name, value)
        if (trace := TraceContext.carried(msg)) is not None:
            for name, value in trace.headers().items():
                update(headers, name, value)
        return headers

    def _header_text(self, name: str, value: Any) -> str:
        """Return the text to send, and warn once of a header that Node.js does not allow."""
        text = to_text(value)
        if _NOT_IN_HEADER.search(text) and name not in self._invalid_headers:
            self._invalid_headers.add(name)
            self._ctx.log(
                f'The header "{name}" has a character that Node-RED rejects. '
                "Encode the value, for example with encodeURIComponent.",
                level="warn",
            )
        elif isinstance(value, list) and value[1:] and name not in self._invalid_headers:
            self._invalid_headers.add(name)
            self._ctx.log(
                f'The values of the header "{name}" are sent in one line, unlike in Node-RED.'
            )
        return to_utf8(text).decode()

    def _authorise(self, url: str, headers: dict[str, Any]) -> None:
        """Set the Authorization header for basic and bearer authentication."""
        kind = self._config.authType or "basic"
        user, password = self._user(url)
        if kind == "bearer" and self._credentials:
            headers["Authorization"] = f"Bearer {password}"
        elif kind == "basic" and (user or password):
            token = b64encode(to_utf8(f"{user}:{password}")).decode()
            headers["Authorization"] = f"Basic {token}"

    def _user(self, url: str) -> tuple[str, str]:
        """Return user and password: the credentials', or those of the URL."""
        try:
            parts = urlsplit(url)
        except ValueError:
            return self._credentials["user"], self._credentials["password"]
        return (
            self._credentials["user"] or unquote(parts.username or ""),
            self._credentials["password"] or unquote(parts.password or ""),
        )

    def _timeout(self, msg: Message) -> float:
        value = msg.get("requestTimeout", UNDEFINED)
        if value is UNDEFINED:
            return self._timeout_s
        number = to_number(value)
        if number != number:  # NaN
            self._ctx.log("Timeout value is not a valid number, ignoring", level="warn", msg=msg)
        elif number < 1:
            self._ctx.log("Timeout value is negative, ignoring", level="warn", msg=msg)
        else:
            return min(number, MAX_TIMEOUT_MS) / 1000
        return self._timeout_s

    def _unverified_tls(self, msg: Message) -> ssl.SSLContext | None:
        """Return a context without certificate verification, if the message asks for one."""
        value = msg.get("rejectUnauthorized", True)
        if isinstance(value, str) and value.lower() in ("true", "false"):
            value = value.lower() == "true"
        if not isinstance(value, bool):
            text = "msg.rejectUnauthorized should be a boolean"
            self._ctx.log(text, level="warn", msg=msg)
        if value is not False:
            return None
        context = ssl.create_default_context()
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
        return context

    def _proxy_of(self, url: str) -> str:
        if self._proxy is None:
            return proxy_of(url, self._ctx.env)
        return "" if is_direct(url, self._proxy.noproxy) else str(self._proxy.address())

    async def _attempt(self, call: HttpCall) -> HttpAnswer:
        """Send through the host's circuit breaker, for which any status counts as success."""
        scheme, _, rest = call.url.partition("://")
        host = _AFTER_HOST.split(rest, maxsplit=1)[0].rpartition("@")[2]
        with self._circuits.attempt(f"{scheme}://{host}") as attempt:
            try:
                return await self._request(call)
            except RequestError as error:
                attempt.is_alive = error.name == "MaxRedirectsError"
                raise

    async def _request(self, call: HttpCall) -> HttpAnswer:
        digest = self._user(call.url) if self._config.authType == "digest" else None
        return await self._session.request(replace(call, url=without_user(call.url), digest=digest))

    def _send_response(self, answer: HttpAnswer, url: str, msg: Message) -> None:
        ctx, kind = self._ctx, self._config.ret
        headers = answer.headers
        for step in answer.redirects:
            if "cookies" in step:
                step["cookies"] = response_cookies(step["cookies"])
        cookies = response_cookies(headers.get("set-cookie"))
        msg["statusCode"] = answer.status
        msg["headers"] = {**headers, MARK: mark_of(headers)}
        msg["responseUrl"] = answer.url if answer.redirects else with_user(answer.url, url)
        msg["payload"] = answer.body if kind == "bin" else answer.body.decode("utf-8", "replace")
        msg["redirectList"] = answer.redirects
        msg["retry"] = 0
        if "set-cookie" in headers:
            msg["responseCookies"] = cookies
        has_failed = self._config.fail_on_status and answer.status >= 400
        if kind == "obj":
            try:
                msg["payload"] = {} if answer.status == 204 else parse_json(msg["payload"])
            except ExpressionError:
                if not has_failed:  # an error page is often HTML
                    ctx.log("JSON parse error", level="warn", msg=msg)
        if has_failed:
            address = without_user(answer.url).partition("?")[0]  # the query may hold a key
            ctx.status("red", "ring", f"HTTP {answer.status}")
            failure = FlowError(f"{address} responded with HTTP {answer.status}.")
            failure.original_type = f"HTTP {answer.status}"  # for the failure email of a job
            ctx.error(failure, msg)
            return
        if self._open == 1:
            ctx.status()
        ctx.send(msg)

    def _failed(self, error: RequestError, call: HttpCall, msg: Message) -> None:
        ctx = self._ctx
        if error.code == "ETIMEDOUT":
            ctx.error("no response from server", msg)
            ctx.status("red", "ring", "common.notification.errors.no-response")
        else:
            error.cause = _cause(error)  # type: ignore[attr-defined] # set only on failures
            ctx.error(error, msg)
            ctx.status("red", "ring", error.code)
        msg["payload"] = f"{error.name}: {error} : {call.url}"
        msg["statusCode"] = error.code
        if not self._config.senderr:
            ctx.send(msg)


def _cause(error: RequestError) -> dict[str, Any]:
    """Return the system error behind a failed request. Too many redirects have none."""
    if error.name != "RequestError":
        return {}
    return ErrorValue(str(error), code=error.code)


def _string_property(msg: Message, key: str, function: str) -> str:
    """Return a string property, or raise the TypeError that Node-RED raises for other types."""
    value = msg.get(key) or ""
    if not isinstance(value, str):
        raise ThrownError(f"{key}.{function} is not a function", kind="TypeError")
    return value
