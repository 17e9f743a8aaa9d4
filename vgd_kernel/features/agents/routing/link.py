"""The router's link to one target: credentials, timeouts, retries, circuit breaker, sign-ins."""

import asyncio
import base64
import json
import logging
import re
import secrets
import time
from collections.abc import Callable, Mapping, Sequence
from importlib.metadata import EntryPoint, entry_points
from pathlib import Path
from random import SystemRandom
from typing import Any, Self
from urllib.parse import quote_plus, urlencode

from vgd_kernel.features.agents.addresses import AddressError
from vgd_kernel.features.agents.calls import (
    MEGABYTE,
    Call,
    CallFailedError,
    Connect,
    Connection,
    Reply,
    Target,
)
from vgd_kernel.features.agents.routing.retries import Retries, network_failure, status_failure
from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import RequestError
from vgd_kernel.model.node import FindService
from vgd_kernel.system.rpc import PendingRequests
from vgd_kernel.toolkit.llm.questions import Question
from vgd_kernel.toolkit.net.http import HttpAnswer, HttpCall, http_session
from vgd_kernel.toolkit.runtime.circuits import Breaker
from vgd_kernel.toolkit.security.redaction import conceal, redact
from vgd_kernel.toolkit.telemetry.tracing import TraceContext

logger = logging.getLogger(__name__)


_SENDABLE = re.compile(r"[\x20-\x7e]+")
_LIFE_USED = 0.9
"""The fraction of a token's lifetime after which it is refreshed, so none expires in transit."""


class Credentials:
    """The authentication headers of one target; fetches, caches and refreshes OAuth tokens."""

    def __init__(self, target: Target, service: FindService) -> None:
        self._target = target
        self._service = service
        self._fetching = asyncio.Lock()
        self._token = ""
        self._until_s = 0.0

    @property
    def can_renew(self) -> bool:
        """Whether a new token can be fetched after a rejection."""
        return self._target.login.kind == "client"

    def forget(self) -> None:
        """Treat the current token as expired."""
        self._until_s = 0.0

    async def headers(self) -> Mapping[str, str]:
        """Return the authentication headers.

        Raises:
            CallFailedError: The secret is missing, or the token endpoint gives no token.
        """
        login = self._target.login
        match login.kind:
            case "token":
                return {"Authorization": f"Bearer {_sendable(login.secret)}"}
            case "key":
                return {login.name or "X-API-Key": _sendable(login.secret)}
            case "password":
                return _basic(login.name, login.secret)
            case "client":
                async with self._fetching:
                    if time.monotonic() >= self._until_s:
                        await self._fetch()
                return {"Authorization": f"Bearer {self._token}"}
        return {}

    async def _fetch(self) -> None:
        """Get a token by the client credentials grant (RFC 6749, 4.4)."""
        login, address = self._target.login, self._target.address
        form = {"grant_type": "client_credentials"}
        if login.scopes:
            form["scope"] = login.scopes
        if address.protocol == "mcp":  # whose servers require RFC 8707
            form["resource"] = address.url
        answer = await self._post(form, _basic(quote_plus(login.name), quote_plus(login.secret)))
        if answer.status in (400, 401):  # 2.3.1 lets servers take the secret in the body instead
            answer = await self._post(
                form | {"client_id": login.name, "client_secret": login.secret}, {}
            )
        body = answer.body.decode("utf-8", "replace")
        try:
            issued = json.loads(body)
            token, life_s = issued["access_token"], float(issued.get("expires_in") or "inf")
        except ValueError, TypeError, KeyError, RecursionError:
            if status_failure(answer.status, answer.headers).outcome != "refused":
                text = f"The token endpoint returned HTTP {answer.status} instead of a token."
                raise CallFailedError(text, "ESTATUS", "unsent") from None
            shown = f" ({body:.200})" if answer.status >= 400 else ""
            raise CallFailedError(
                f"{login.url} did not return an access_token: HTTP {answer.status}{shown}. Check "
                "the token URL, client ID, secret and scopes.",
                "EAUTH",
            ) from None
        self._token = _sendable(str(token))
        conceal(self._token)
        self._until_s = time.monotonic() + life_s * _LIFE_USED

    async def _post(self, form: Mapping[str, str], headers: Mapping[str, str]) -> HttpAnswer:
        target, session = self._target, http_session(self._service)
        call = HttpCall(
            "POST",
            target.login.url,
            {**headers, "Content-Type": "application/x-www-form-urlencoded"},
            urlencode(form).encode(),
            follow=False,
            tls=target.tls() if target.tls else None,
            max_bytes=MEGABYTE,
        )
        try:
            answer: HttpAnswer = await session.request(call)
        except RequestError as error:
            raise network_failure(f"Token endpoint: {error}", error.code) from None
        finally:
            await session.close()
        return answer


def _basic(user: str, password: str) -> dict[str, str]:
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


def _sendable(secret: str) -> str:
    """Return a secret without the line break that pasting often brings along."""
    if not _SENDABLE.fullmatch(secret.strip()):
        seen = (
            "contains characters that are not allowed in a header" if secret.strip() else "is empty"
        )
        raise CallFailedError(
            f"The secret {seen}. Enter a token or key in the config node.", "EAUTH"
        )
    return secret.strip()


class RouterLink:
    """Implements `vgd_kernel.features.agents.router.Link` and `ConnectionContext`.

    Attributes:
        ctx: The context of the owning node; None for a form.
        user_prompts: Asks the user questions during a call; None if that is not possible.
    """

    def __init__(
        self,
        target: Target,
        service: FindService,
        ctx: Context | None,
        token_folder: Path,
        breaker: Breaker | None = None,
    ) -> None:
        """Connect to nothing yet.

        Raises:
            AddressError: No such protocol is installed.
        """
        self.target = target
        self.service = service
        self.ctx = ctx
        self.user_prompts = UserPrompts(ctx) if ctx and target.options.get("asks_people") else None
        self.token_folder = token_folder
        self._protocol = find_protocol(target.address.protocol)
        self._breaker = breaker or Breaker(target.policy)
        self._now = ctx.now if ctx is not None else time.monotonic
        self._credentials = Credentials(target, service)
        self._connection: Connection | None = None
        self._last_failure = ""
        self._watchers: list[Callable[[], None]] = []

    async def credentials(self) -> Mapping[str, str]:
        return await self._credentials.headers()

    def announce(self, text: str) -> None:
        if self.ctx is not None:
            self.ctx.log(text)
        for on_change in tuple(self._watchers):
            on_change()

    def watch(self, on_change: Callable[[], None]) -> Callable[[], None]:
        self._watchers.append(on_change)
        return lambda: self._watchers.remove(on_change)

    def try_now(self) -> None:
        self._breaker.reset()

    async def close(self) -> None:
        connection, self._connection = self._connection, None
        if connection is not None:
            await connection.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *ended: object) -> None:
        await self.close()

    async def call(self, call: Call, trace: TraceContext | None = None) -> Reply:
        trace = trace or TraceContext(secrets.token_hex(16), secrets.token_hex(8))
        call.key = call.key or secrets.token_hex(16)
        retries = Retries(self.target.policy, self._credentials.can_renew)
        attempts: list[dict[str, Any]] = []
        began_s = time.monotonic()

        def summary() -> dict[str, Any]:
            address = redact(str(call.address))
            ms = _ms(time.monotonic() - began_s)
            return {"address": address, "traceId": trace.trace_id, "ms": ms, "attempts": attempts}

        while True:
            span = trace if trace.is_recorded else trace.child(secrets.token_hex(8))
            started_s = time.monotonic()
            call.trace = span.headers()
            result = await self._attempt(call)
            attempts.append(
                attempt := {"spanId": span.span_id, "startMs": _ms(started_s - began_s)}
            )
            attempt["ms"] = _ms(time.monotonic() - started_s)
            if isinstance(result, Reply):
                properties = {**result.properties, "call": summary()}
                return Reply(result.payload, properties, parts=result.parts)
            attempt |= {"code": result.code, "error": f"{result!s:.500}"}
            is_repeatable = self._connection is not None and self._connection.is_repeatable(call)
            chance = SystemRandom().random()
            pause_s = retries.after(result, is_repeatable=is_repeatable, chance=chance)
            if pause_s is None or self._breaker.until_s is not None:
                raise _final(result, summary())
            await asyncio.sleep(pause_s)

    async def _attempt(self, call: Call) -> Reply | CallFailedError:
        permit = self._breaker.admit(self._now())
        if permit == "open":
            return self._refusal()
        is_alive, is_sent = None, False
        try:
            if self._connection is None:  # loading libraries is not the target's time
                connect = await asyncio.to_thread(load_protocol, self._protocol)
                self._connection = self._connection or connect(self.target, self)
            async with asyncio.timeout(self.target.policy.timeout_s):
                await self._connection.open()
                await self.credentials()
                is_sent = True
                reply = await self._connection.call(call)
            is_alive = None if reply.is_cached else True
            return reply
        except Exception as error:  # noqa: BLE001 - the boundary of a protocol
            failure = self._failure(error, is_sent=is_sent)
            is_alive = failure.outcome == "refused"
            if not is_alive:
                self._last_failure = failure.seen
            if failure.code == "EAUTH":
                self._credentials.forget()
            return failure
        finally:
            self._breaker.settle(permit, self._now(), is_alive=is_alive)

    def _failure(self, error: Exception, *, is_sent: bool) -> CallFailedError:
        if isinstance(error, TimeoutError):
            error = CallFailedError(
                f"No {'response' if is_sent else 'connection'} within "
                f"{self.target.policy.timeout_s:g} s. Check the service, or increase the timeout "
                "in the config node.",
                "ETIMEDOUT",
                "unknown",
            )
        elif not isinstance(error, CallFailedError):
            logger.debug("A protocol handler failed", exc_info=error)
            text = f"Invalid response ({type(error).__name__}: {error!s:.500})."
            error = CallFailedError(
                text, "EPROTO", "unknown" if isinstance(error, OSError) else "refused"
            )
        if error.outcome == "unknown" and not is_sent:
            error.outcome = "unsent"
        return error

    def _refusal(self) -> CallFailedError:
        left_s = self._breaker.left_s(self._now())
        why = "the circuit breaker was opened"
        if self._breaker.failures:
            why = f"the last {self._breaker.failures} attempts failed ({self._last_failure:.200})"
        return CallFailedError(
            f"The call was skipped because {why}. The circuit breaker allows a trial call in "
            f"{left_s:.0f} s.",
            "ECIRCUITOPEN",
            "unsent",
        )


def _final(error: CallFailedError, summary: dict[str, Any]) -> CallFailedError:
    """Build a call's final error from the last attempt's error and a summary of all attempts."""
    count = len(summary["attempts"])
    text = f"{summary['address']:.200}{f' ({count} attempts)' if count > 1 else ''}: {error}"
    final = CallFailedError(text, error.code, error.outcome)
    final.cause = {**error.cause, **summary, "outcome": error.outcome}
    return final


def _ms(seconds: float) -> float:
    return round(seconds * 1000, 2)


class UserPrompts:
    """Questions to the user that block a call: a sign-in, or a server's elicitation.

    They last only as long as the call, so any left from before a restart are withdrawn.
    """

    def __init__(self, ctx: Context) -> None:
        """``ctx`` must belong to a node that asks users no other questions."""
        self._ctx = ctx
        self._pending = PendingRequests()
        self._people = ctx.people(self._take)
        for question in self._people.open():
            ctx.spawn(self._people.withdraw(question.id))

    async def ask(self, text: str, *, choices: Sequence[str] = (), details: Any = None) -> Any:
        """Return a person's answer; cancelling withdraws the question."""
        ctx = self._ctx
        question = Question(ctx.new_id(), ctx.id, text, choices, details, ctx.time())
        try:
            with self._pending.expect(question.id) as answer:
                await self._people.put(question)
                return await answer
        finally:
            await self._people.withdraw(question.id)

    async def _take(self, question: Question, answer: Any) -> None:
        self._pending.settle(question.id, answer)


GROUP = "vgd.protocols"

_CALLING = "vgd_kernel.features.agents.calling"
_OWN = {
    name: EntryPoint(name, f"{_CALLING}.{name}_connection:{name.capitalize()}Connection", GROUP)
    for name in ("a2a", "http", "mcp", "mqtt")
}


def find_protocol(name: str) -> EntryPoint:
    """Return the entry point of a protocol; nothing is imported.

    Raises:
        AddressError: There is none.
    """
    points: Mapping[str, EntryPoint] = _OWN
    if name not in points:
        points = {**{point.name.lower(): point for point in entry_points(group=GROUP)}, **_OWN}
    if name not in points:
        raise AddressError(
            f"Unknown protocol {name!r}; expected one of {', '.join(sorted(points))}. Correct the "
            "address, or install the package that provides it."
        )
    return points[name]


def load_protocol(point: EntryPoint) -> Connect:
    """Import a protocol, which can take a second.

    Raises:
        CallFailedError: Its libraries are missing.
    """
    try:
        connect: Connect = point.load()
    except ImportError as error:
        package = '"visualgriddev[agents]"' if point.name in _OWN else "its package"
        raise CallFailedError(
            f"Could not load the protocol {point.name} ({error}). Install {package} with pip.",
            "ENOPROTOOPT",
        ) from None
    return connect
