"""The client for ``http(s)://`` addresses, built on that of the *http request* node.

Options of a call: ``method`` (POST) and ``headers``.
"""

from vgd_kernel.features.agents.calling.payloads import decode, encode
from vgd_kernel.features.agents.calls import Call, ConnectionContext, Reply, Target, too_large
from vgd_kernel.features.agents.routing.retries import network_failure, status_failure
from vgd_kernel.model.errors import RequestError
from vgd_kernel.toolkit.net.http import HttpCall, HttpSession, http_session

_WITHOUT_BODY = ("GET", "HEAD", "OPTIONS", "DELETE")
_IDEMPOTENT = (*_WITHOUT_BODY, "PUT")
"""RFC 9110, 9.2.2."""


class HttpConnection:
    """Implements `vgd_kernel.features.agents.calls.Connection`."""

    def __init__(self, target: Target, site: ConnectionContext) -> None:
        self._target = target
        self._site = site
        self._session: HttpSession = http_session(site.service)

    async def open(self) -> None:
        """Do nothing: the session connects as requests need it."""

    def is_repeatable(self, call: Call) -> bool:
        """Return whether the method is idempotent."""
        return _method(call) in _IDEMPOTENT

    async def call(self, call: Call) -> Reply:
        """Make a request; a status that is no success is an error."""
        target, method = self._target, _method(call)
        body, own = None, {}
        if method not in _WITHOUT_BODY:
            body, own["Content-Type"] = encode(call.payload)
        if method not in _IDEMPOTENT:
            own["Idempotency-Key"] = f'"{call.key}"'
        layers = (own, call.options.get("headers", {}), call.trace, await self._site.credentials())
        headers = {name.lower(): (name, value) for layer in layers for name, value in layer.items()}
        request = HttpCall(
            method,
            call.address.url,
            dict(headers.values()),
            body,
            timeout_s=target.policy.timeout_s + 1,  # the router's timeout fires first
            follow=target.login.kind != "key",  # a key would go along to any other host
            tls=target.tls() if target.tls else None,
            max_bytes=target.policy.max_bytes,
        )
        try:
            answer = await self._session.request(request)
        except RequestError as error:
            if error.code == "ETOOLARGE":
                raise too_large(target) from None
            raise network_failure(str(error), error.code) from None
        if answer.status >= 300:
            text = answer.body[:1000].decode("utf-8", "replace")
            raise status_failure(answer.status, answer.headers, text)
        payload = decode(answer.body, str(answer.headers.get("content-type", "")))
        return Reply(payload, {"statusCode": answer.status, "responseHeaders": answer.headers})

    async def close(self) -> None:
        await self._session.close()


def _method(call: Call) -> str:
    return str(call.options.get("method") or "POST").upper()
