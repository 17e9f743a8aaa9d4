"""Sends A2A push notifications, and blocks private hosts unless the offer allows them.

A URL is checked without DNS when a caller registers it, and again on each connection against the
resolved IP addresses. Redirects are not followed. The router is not used, because it trusts its
targets, which the flow's author chooses.
"""

import asyncio
import contextlib
import ipaddress
import socket
from collections import deque
from collections.abc import Sequence
from typing import Any

import aiohttp
from a2a import types
from aiohttp.abc import ResolveResult
from yarl import URL

from vgd_kernel.features.agents.calls import CallFailedError
from vgd_kernel.model.context import Context
from vgd_kernel.services.network.http_client import default_tls
from vgd_kernel.system.retry import backoff_s

ATTEMPTS = 4

TIMEOUT_S = 10.0

MAX_QUEUED = 20
"""Queue limit per URL; the oldest notification is dropped, as later ones supersede it."""


class PushGuard(aiohttp.ThreadedResolver):
    """A DNS resolver that rejects private addresses."""

    def __init__(self, allowed: Sequence[str]) -> None:
        """``allowed`` lists the private hosts and networks that are exempt."""
        super().__init__()
        self._names = set(allowed)
        self._networks = []
        for text in allowed:
            with contextlib.suppress(ValueError):  # a name
                self._networks.append(ipaddress.ip_network(text, strict=False))

    def check_url(self, text: str) -> None:
        """Check a URL without resolving its host.

        Raises:
            CallFailedError: It is not an HTTP URL, or its host is private.
        """
        try:
            url = URL(text)
            host = (url.host or "") if url.scheme in ("http", "https") else ""
        except ValueError:
            host = ""
        if not host:
            raise CallFailedError(f"Invalid push URL {text!r:.80}.", "EINVAL")
        if f".{host}".rstrip(".").endswith(".localhost"):
            self._check(host, "127.0.0.1")
        with contextlib.suppress(OSError, ValueError):  # a name
            self._check(host, host if ":" in host else socket.inet_ntoa(socket.inet_aton(host)))

    def _check(self, host: str, number: str) -> None:
        address = ipaddress.ip_address(number.partition("%")[0])
        address = getattr(address, "ipv4_mapped", None) or address
        is_public = address.is_global and not (address.is_multicast or address.is_reserved)
        if not (is_public or host in self._names or any(address in n for n in self._networks)):
            raise CallFailedError(
                f"The push host {host} is on the agent's private network. Use a public host, or "
                'ask the owner to add it to "Allowed private push hosts" in the offer node.',
                "EDENIED",
            )

    async def resolve(
        self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_INET
    ) -> list[ResolveResult]:
        """Return the IP addresses of a host, if all of them are allowed."""
        results = await super().resolve(host, port, family)
        for result in results:
            self._check(host, result["host"])
        return results


class Pusher:
    """Sends the notifications of one offer, in order for each task and address."""

    def __init__(self, ctx: Context, guard: PushGuard) -> None:
        self._ctx = ctx
        self._guard = guard
        connector = aiohttp.TCPConnector(resolver=guard, use_dns_cache=False, ssl=default_tls())
        self._session = aiohttp.ClientSession(
            connector=connector,
            timeout=aiohttp.ClientTimeout(total=TIMEOUT_S),
            cookie_jar=aiohttp.DummyCookieJar(),
        )
        self._waiting: dict[tuple[str, str], deque[Any]] = {}

    async def close(self) -> None:
        await self._session.close()

    def push(self, config: types.TaskPushNotificationConfig, event: Any) -> None:
        """Send a ``StreamResponse`` or a 0.3 task as JSON; a failure reaches the catch nodes."""
        key = (config.task_id, config.id)
        if key not in self._waiting:
            self._waiting[key] = deque(maxlen=MAX_QUEUED)
            self._ctx.spawn(self._drain(key, config))
        self._waiting[key].append(event)

    async def _drain(self, key: tuple[str, str], config: types.TaskPushNotificationConfig) -> None:
        waiting = self._waiting[key]
        try:
            while waiting:
                event = waiting.popleft()
                try:
                    await self._post(config, event)
                except CallFailedError as error:
                    msg = {"_msgid": self._ctx.new_id(), "topic": config.task_id, "payload": event}
                    self._ctx.error(error, msg)
        finally:
            del self._waiting[key]

    async def _post(self, config: types.TaskPushNotificationConfig, event: Any) -> None:
        self._guard.check_url(config.url)
        is_legacy = event.get("kind") == "task"
        headers = {"Content-Type": "application/json" if is_legacy else "application/a2a+json"}
        if config.token:
            headers["X-A2A-Notification-Token"] = config.token
        if (login := config.authentication).scheme and login.credentials:
            headers["Authorization"] = f"{login.scheme} {login.credentials}"
        for attempt in range(ATTEMPTS):
            if attempt:
                await asyncio.sleep(backoff_s(attempt - 1, 1, 25, factor=5))
            try:
                async with self._session.post(
                    config.url, json=event, headers=headers, allow_redirects=False
                ) as response:
                    status = response.status
            except (aiohttp.ClientError, TimeoutError) as error:
                reason = type(error).__name__
            except ValueError:
                reason = "the token is not a valid header value"
                break
            else:
                if status < 300:
                    return
                reason = f"status {status}"
                if status < 500 and status != 429:
                    break
        raise CallFailedError(
            f"The push notification to {URL(config.url).host} failed ({reason}). The caller can "
            "still poll the task.",
            "EPUSH",
        )
