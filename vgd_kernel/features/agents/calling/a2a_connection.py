"""The client for ``a2a://`` addresses: A2A 1.0 and 0.3 over JSON-RPC or HTTP+JSON, using the SDK.

Without an operation, the payload is sent as a message, and its task is followed until it finishes
or needs input. Once the task ID is known, a retry resumes that task. The operations ``task:ID`` and
``cancel:ID`` follow and cancel a task, and ``card`` returns the agent card.

Call options: ``contextId`` and ``taskId`` of the message; ``push`` (``url``, ``token``);
``patience_s``, after which an unfinished task is returned; ``said``, the number of characters
already streamed. Chunks are ``text``, and ``task`` on each state change.
"""

import asyncio
import contextlib
import json
import time
from collections.abc import AsyncIterator, Mapping
from typing import Any

import httpx2
from a2a import types
from a2a.client import Client, ClientConfig, ClientFactory
from a2a.client.card_resolver import parse_agent_card
from a2a.client.errors import A2AClientError
from a2a.utils.errors import A2AError, InternalError, TaskNotFoundError, UnsupportedOperationError
from google.protobuf.json_format import MessageToDict, ParseDict, ParseError

from vgd_kernel.features.agents.addresses import Address, AddressError
from vgd_kernel.features.agents.calling.a2a_task import TaskView
from vgd_kernel.features.agents.calling.payloads import as_json
from vgd_kernel.features.agents.calling.sdk_http import (
    Exchange,
    SiteAuth,
    exchange,
    open_client,
    wire_failure,
)
from vgd_kernel.features.agents.calls import (
    Call,
    CallFailedError,
    ConnectionContext,
    Reply,
    Target,
    too_large,
)
from vgd_kernel.system.retry import backoff_s
from vgd_kernel.toolkit.llm.tools import NO_RESULT, shortened
from vgd_kernel.toolkit.security.guard import guard_of

CARD_PATH = ".well-known/agent-card.json"
BINDINGS = ["JSONRPC", "HTTP+JSON"]

_MIN_POLL_S, _MAX_POLL_S = 0.02, 2.0
"""Polling intervals for an agent that does not stream; they double."""

_FAILED = ("failed", "rejected", "canceled")
_NO_ANSWER = "the agent sent no answer. It may have done the work, so check before you resend."


class A2aConnection:
    """Implements `vgd_kernel.features.agents.calls.Connection`."""

    def __init__(self, target: Target, site: ConnectionContext) -> None:
        self._target = target
        self._site = site
        self._opening = asyncio.Lock()
        self._http: httpx2.AsyncClient | None = None
        self._agent: tuple[types.AgentCard, Client] | None = None
        self._is_card_stale = True

    async def open(self) -> None:
        """Fetch the agent card on first use, and again after a connection failure."""
        async with self._opening:
            if not self._is_card_stale:
                return
            self._http = self._http or await open_client(
                self._target, SiteAuth(self._site), guard_of(self._site.service)
            )
            url = self._target.address.url
            if not url.partition("?")[0].endswith(".json"):
                url = self._target.address.join(CARD_PATH).url
            with exchange({}) as wire:
                try:
                    card = parse_agent_card((await self._http.get(url)).raise_for_status().json())
                except (httpx2.HTTPError, ValueError, ParseError, RecursionError) as error:
                    failure = wire.failure or wire_failure(error)
                    if failure and (failure.code != "ESTATUS" or failure.outcome != "refused"):
                        raise failure from None
                    seen = failure.seen if failure else str(error)
                    raise _wrong_card(f"{url} is not an agent card ({seen:.200})") from None
            self._agent = card, self._client_of(card)
            self._is_card_stale = False

    def _client_of(self, card: types.AgentCard) -> Client:
        usable = [each for each in card.supported_interfaces if each.protocol_binding in BINDINGS]
        if not usable:
            offered = ", ".join(each.protocol_binding for each in card.supported_interfaces)
            raise _wrong_card(f"The agent card provides {offered or 'no interface':.200}")
        target = self._target
        for interface in usable:
            try:
                origin = Address.parse(interface.url, protocol="a2a").origin
            except AddressError:
                raise _wrong_card(
                    f"The agent card's interface is at {interface.url!r:.200}"
                ) from None
            is_trusted = target.login.kind == "none" or target.options.get("trusts_card")
            if origin != target.address.origin and not is_trusted:
                raise CallFailedError(
                    f"The agent card points to {origin}, but the credentials are for "
                    f"{target.address.origin}. To send them to that host, allow it in the a2a "
                    "agent node.",
                    "ECARD",
                )
        config = ClientConfig(httpx_client=self._http, supported_protocol_bindings=BINDINGS)
        config.polling = not card.capabilities.streaming  # so that the task is known at once
        try:
            return ClientFactory(config).create(card)
        except ValueError:
            raise _wrong_card("The agent card has no supported protocol version") from None

    def is_repeatable(self, call: Call) -> bool:
        """Return whether a retry is safe, because it would not send the message again."""
        view = call.notes.get("view")
        return bool(call.address.operation or (view and view.task.id))

    async def call(self, call: Call) -> Reply:
        assert self._agent is not None, "it was opened"
        card, client = self._agent
        operation, _, id = call.address.operation.partition(":")
        if operation == "card":
            return Reply(MessageToDict(card), is_cached=True)
        if operation and not (id and operation in ("task", "cancel")):
            text = (
                f"Unknown agent operation {operation!r:.80}. Use card, task:ID or cancel:ID, or "
                "leave it empty."
            )
            raise CallFailedError(text, "EADDRESS")
        view = call.notes.setdefault("view", TaskView(id, streamed=call.options.get("said", 0)))
        with exchange(call.trace) as wire:
            try:
                if operation == "cancel":
                    view.take_task(await client.cancel_task(types.CancelTaskRequest(id=id)))
                else:
                    await _TaskFollower(self._target, card, client, call, view).run()
            except (A2AError, ParseError, ValueError, httpx2.HTTPError) as error:
                raise self._failure(error, wire) from None
        task = {**view.to_json(), "agent": self._target.address.url}
        is_empty = view.state == "completed" and not (view.parts() or NO_RESULT in view.notes())
        if (view.state in _FAILED or is_empty) and operation != "cancel":
            reason = _NO_ANSWER if is_empty else shortened(view.remark, 2000)
            failure = CallFailedError(f"The task is {view.state}: {reason}", "ETASK")
            failure.cause["task"] = task
            raise failure
        return Reply(view.answer(), {"task": task, "untrusted": True}, parts=view.whole())

    async def close(self) -> None:
        if self._http is not None:
            await self._http.aclose()

    def _failure(self, error: Exception, wire: Exchange) -> CallFailedError:
        if isinstance(error, TaskNotFoundError):
            text = "The agent no longer has this task. Send it again."
            return CallFailedError(text, "ENOTASK")
        if isinstance(error, A2AError) and not isinstance(error, A2AClientError):
            if wire.failure is not None and wire.failure.code == "EAUTH":
                return wire.failure
            outcome: Any = "unknown" if isinstance(error, InternalError) else "refused"
            return CallFailedError(
                f"The agent rejected the request: {error!s:.2000}", "EREFUSED", outcome
            )
        failure = wire.failure or wire_failure(error)
        self._is_card_stale = True  # the agent may have moved
        return failure or CallFailedError(f"Invalid A2A response: {error!s:.500}.", "EPROTO")


class _TaskFollower:
    """One attempt: sends the message unless its task is known, and follows the task."""

    def __init__(
        self, target: Target, card: types.AgentCard, client: Client, call: Call, view: TaskView
    ) -> None:
        self._target = target
        self._capabilities = card.capabilities
        self._client = client
        self._call = call
        self._view = view
        self._until_s = time.monotonic() + call.options.get("patience_s", float("inf"))
        self._shown: tuple[str, str] | None = None

    async def run(self) -> None:
        view, client, polls = self._view, self._client, 0
        if not view.task.id:
            if waiting := self._call.options.get("taskId"):
                request = types.GetTaskRequest(id=waiting, history_length=0)
                view.answered = (await client.get_task(request)).status
            await self._read(client.send_message(self._request()))
            if not view.task.id and view.message is None:
                text = "The stream ended without a task or a message."
                raise CallFailedError(text, "ECONNRESET", "unknown")
        else:
            await self._poll()
            if view.is_at_work and (push := self._push()):
                push.task_id = view.task.id
                await client.create_task_push_notification_config(push)
        while view.is_at_work and (left_s := self._until_s - time.monotonic()) > 0:
            await asyncio.sleep(min(backoff_s(polls, _MIN_POLL_S, _MAX_POLL_S), left_s))
            polls += 1
            if self._capabilities.streaming:
                with contextlib.suppress(UnsupportedOperationError):  # it has ended meanwhile
                    await self._read(
                        client.subscribe(types.SubscribeToTaskRequest(id=view.task.id))
                    )
            if view.is_at_work:
                await self._poll()
        if view.task.id and not (view.is_at_work or view.state in _FAILED or view.stated()):
            with contextlib.suppress(A2AError):  # the answer may be in a history, if it keeps one
                task = await client.get_task(types.GetTaskRequest(id=view.task.id))
                if task.history or task.artifacts:
                    self._stream(view.take_task(task))

    async def _poll(self) -> None:
        request = types.GetTaskRequest(id=self._view.task.id, history_length=0)
        self._stream(self._view.take_task(await self._client.get_task(request)))

    async def _read(self, events: AsyncIterator[types.StreamResponse]) -> None:
        """Read events until the task finishes, needs input, or ``patience_s`` elapses."""
        view, loop = self._view, asyncio.get_running_loop()
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(None) as timeout, contextlib.aclosing(events):  # type: ignore[type-var]  # a generator
                async for event in events:
                    self._stream(view.take(event))
                    if not view.is_at_work:  # reading to the end keeps the connection usable
                        timeout.reschedule(loop.time() + 0.1)
                    elif timeout.when() is None and self._until_s != float("inf"):
                        timeout.reschedule(loop.time() + self._until_s - time.monotonic())

    def _stream(self, text: str) -> None:
        view, on_piece = self._view, self._call.on_piece
        if view.size_bytes > self._target.policy.max_bytes:
            raise too_large(self._target)
        if on_piece is None:
            return
        if view.task.id and self._shown != (shown := (view.state, view.remark)):
            self._shown = shown
            about = {"id": view.task.id, "contextId": view.task.context_id}
            on_piece({**about, "state": view.state, "text": view.remark}, "task")
        if text:
            on_piece(text, "text")

    def _request(self) -> types.SendMessageRequest:
        call, options = self._call, self._call.options
        request = types.SendMessageRequest()
        message = request.message
        message.role, message.message_id = types.Role.ROLE_USER, call.key
        message.context_id, message.task_id = (
            options.get("contextId", ""),
            options.get("taskId", ""),
        )
        part = message.parts.add()
        if isinstance(call.payload, (bytes, bytearray)):
            part.raw, part.media_type = bytes(call.payload), "application/octet-stream"
        elif isinstance(data := as_json(call.payload), (dict, list)):
            ParseDict(data, part.data)
        else:
            part.text = data if isinstance(data, str) else json.dumps(data)
        if push := self._push():
            request.configuration.task_push_notification_config.CopyFrom(push)
        return request

    def _push(self) -> types.TaskPushNotificationConfig | None:
        push: Mapping[str, str] | None = self._call.options.get("push")
        if not push or not self._capabilities.push_notifications:
            return None
        proof = types.AuthenticationInfo(scheme="Bearer", credentials=push["token"])
        return types.TaskPushNotificationConfig(
            id="vgd", url=push["url"], token=push["token"], authentication=proof
        )


def _wrong_card(seen: str) -> CallFailedError:
    return CallFailedError(
        f"{seen}; expected a card with a JSON-RPC or HTTP+JSON interface at an http(s) URL. Check "
        "the agent's address.",
        "ECARD",
    )
