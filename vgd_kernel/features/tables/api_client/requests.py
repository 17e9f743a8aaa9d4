"""Sends the requests of *read api*, with credentials, redirects and retries."""

import asyncio
import copy
import json
import time
import zlib
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from http.client import responses
from itertools import count
from typing import Any
from urllib.parse import parse_qs, quote, unquote_plus, urljoin, urlsplit

from vgd_kernel.features.tables.api_client.rate_limits import requested_delay_s
from vgd_kernel.model.errors import FlowError, RequestError
from vgd_kernel.system.retry import backoff_s
from vgd_kernel.toolkit.net.http import HttpAnswer, HttpCall
from vgd_kernel.toolkit.net.proxies import proxy_of
from vgd_kernel.toolkit.security.guard import is_same_origin
from vgd_kernel.toolkit.security.redaction import redact

IN_BODY = "body."
"""The prefix of a parameter that goes into the JSON body instead of the query string."""

MAX_PAGE_BYTES = 512 * 2**20
MAX_REDIRECTS = 10
FIRST_DELAY_S, LONGEST_DELAY_S = 1.0, 60.0
LONGEST_RETRY_AFTER_S = 3600.0
"""Rate limits usually end within the hour. A longer wait is left to the job's next run."""

_HEADERS = {"accept": "application/json", "accept-encoding": "gzip"}
_REDIRECTS = (301, 302, 303, 307, 308)
_TRANSIENT = ("ETIMEDOUT", "ECONNRESET", "ECONNREFUSED", "EPIPE", "EAI_AGAIN")

Send = Callable[[HttpCall], Awaitable[HttpAnswer]]


@dataclass(frozen=True, slots=True)
class Request:
    """The request for one page: a POST if it has a body, and otherwise a GET."""

    url: str
    body: dict[str, Any] | None = None

    @property
    def address(self) -> str:
        """The URL for messages, without its user and query, which may hold a key."""
        parts = urlsplit(self.url)
        return redact(f"{parts.scheme}://{parts.netloc.rpartition('@')[2]}{parts.path}")

    def query_value(self, name: str) -> str:
        return parse_qs(urlsplit(self.url).query).get(name, [""])[0]

    def with_parameter(self, name: str, value: Any) -> Request:
        """Return the request with a parameter added or replaced; the others keep their spelling."""
        if name.startswith(IN_BODY):
            body = parent = copy.deepcopy(self.body or {})
            *parents, key = name.removeprefix(IN_BODY).split(".")
            for each in parents:
                if not isinstance(parent.get(each), dict):  # such as "variables": null
                    parent[each] = {}
                parent = parent[each]
            parent[key] = value
            return replace(self, body=body)
        parts = urlsplit(self.url)
        pairs = filter(None, parts.query.split("&"))
        others = [pair for pair in pairs if unquote_plus(pair.partition("=")[0]) != name]
        query = "&".join([*others, f"{quote(name, safe='$[]')}={quote(str(value), safe='')}"])
        return replace(self, url=parts._replace(query=query).geturl())


@dataclass(frozen=True, slots=True)
class ApiClient:
    """Fetches the pages of one API.

    Attributes:
        first: The first request. Only its origin gets the headers and a body.
        headers: The user's headers and credentials, with lowercase names.
        env: Looks up the variables that name a proxy.
        on_retry: Gets a sentence before each wait.
    """

    send: Send
    first: Request
    headers: Mapping[str, str]
    env: Callable[[str], Any]
    timeout_s: float
    retries: int = 0
    on_retry: Callable[[str], None] = lambda text: None

    async def fetch(self, request: Request, number: int) -> HttpAnswer:
        """Return the successful response for a page, with its body decompressed.

        Raises:
            FlowError: There is none, even after the retries.
        """
        page = f"Page {number:,} of {request.address}"
        for attempt in count():
            delay_s = backoff_s(attempt, FIRST_DELAY_S, LONGEST_DELAY_S)
            try:
                answer = await self._follow_redirects(request)
            except RequestError as error:
                cause, details = str(error), "Check the URL and the network."
                kind = error.name
                is_transient = error.code in _TRANSIENT
            else:
                if 200 <= answer.status < 300:
                    return answer
                cause = kind = f"HTTP {answer.status} {responses.get(answer.status, '')}".strip()
                requested_s = requested_delay_s(answer, time.time())
                is_limited = answer.status == 429 or (
                    answer.status == 403 and requested_s is not None
                )
                is_transient = is_limited or answer.status >= 500
                details = self._explain(answer, is_limited=is_limited)
                if requested_s is not None:
                    delay_s = requested_s
                    details = f"The server asks to wait {_describe_wait(delay_s)}. {details}"
                if is_limited:
                    cause += " (rate limit)"
            if not is_transient or attempt >= self.retries or delay_s > LONGEST_RETRY_AFTER_S:
                break
            self.on_retry(f"{page}: {cause}. Retrying in {delay_s:.0f} s.")
            await asyncio.sleep(delay_s)
        failed = f"failed {attempt + 1} times" if attempt else "failed"
        failure = FlowError(f"{page} {failed}: {cause}. {details}".strip())
        failure.original_type = kind  # for the failure email of a job
        raise failure

    async def _follow_redirects(self, request: Request) -> HttpAnswer:
        # the HTTP client would pass on every header but Authorization, such as X-API-Key
        for _ in range(MAX_REDIRECTS):
            answer = await self.send(self._call(request))
            if answer.status not in _REDIRECTS or "location" not in answer.headers:
                return _decompressed(answer)
            body = None if answer.status == 303 else request.body
            request = Request(urljoin(request.url, answer.headers["location"]), body)
        raise RequestError(f"it redirects {MAX_REDIRECTS} times", code="ERR_TOO_MANY_REDIRECTS")

    def _call(self, request: Request) -> HttpCall:
        headers, body = dict(_HEADERS), None
        if is_same_origin(request.url, self.first.url):
            if request.body is not None:
                headers["content-type"] = "application/json"
                body = json.dumps(request.body).encode()
            headers.update(self.headers)
        return HttpCall(
            "GET" if body is None else "POST",
            request.url,
            headers,
            body,
            timeout_s=self.timeout_s,
            follow=False,
            proxy=proxy_of(request.url, self.env),
            max_bytes=MAX_PAGE_BYTES,
        )

    def _explain(self, answer: HttpAnswer, *, is_limited: bool) -> str:
        response = f"The response was: {excerpt(answer.body)}" if answer.body.strip() else ""
        if is_limited or answer.status not in (401, 403):
            return response
        if is_same_origin(answer.url, self.first.url):
            return f"Check the credentials. {response}"
        other = Request(answer.url).address
        return f"The credentials were not sent to {other}, which is another server. {response}"


def _describe_wait(delay_s: float) -> str:
    try:
        end = datetime.now(UTC) + timedelta(seconds=delay_s)
    except OverflowError:
        return f"{delay_s:,.0f} s"
    return f"{delay_s:,.0f} s, until {end:%Y-%m-%d %H:%M:%S} UTC"


def excerpt(body: bytes) -> str:
    """Return the beginning of a response on one line, without secrets."""
    text = " ".join(redact(body[:20_000].decode(errors="replace")).split())
    return text if len(text) <= 200 else f"{text[:200]}…"


def _decompressed(answer: HttpAnswer) -> HttpAnswer:
    if answer.headers.get("content-encoding", "").lower() != "gzip":
        return answer
    stream = zlib.decompressobj(wbits=31)  # with gzip's header
    try:
        body = stream.decompress(answer.body, MAX_PAGE_BYTES)
    except zlib.error as error:
        raise RequestError(f"its gzip data is damaged ({error})", code="Z_DATA_ERROR") from None
    if stream.unconsumed_tail:
        raise RequestError(f"the body exceeds {MAX_PAGE_BYTES} bytes", code="ETOOLARGE")
    return replace(answer, body=body)
