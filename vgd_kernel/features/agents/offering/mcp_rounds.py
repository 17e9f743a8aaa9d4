"""Serves one incoming MCP call: relays its progress, logs and questions to the client.

Up to 2025-11-25 the server sends requests of its own while the call is open. Since 2026-07-28 it
answers "input required", and the client calls again with the responses and ``requestState``. That
names the call and its question; only that caller can use it, on whichever worker has the flow then.
"""

from collections.abc import Mapping
from typing import Any

from mcp import MCPError, types
from mcp.server import ServerRequestContext
from mcp.shared.message import ServerMessageMetadata
from mcp.types.version import MODERN_PROTOCOL_VERSIONS
from pydantic import BaseModel, ValidationError

from vgd_kernel.features.agents.calls import CallFailedError
from vgd_kernel.features.agents.offering.calls import CALLER, IncomingCall, Offering
from vgd_kernel.features.agents.offering.catalogue import Entry
from vgd_kernel.features.agents.offering.responses import (
    ANSWER,
    Answer,
    RequestedInput,
    is_for_caller,
    needs_of,
)
from vgd_kernel.features.agents.offers import LOG, PROGRESS
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.llm.questions import Question
from vgd_kernel.toolkit.telemetry.tracing import TraceContext

SAMPLED_TOKENS = 1000
"""The token limit of a sampling request to the caller's model."""

_CAPABILITIES = {"person": "elicitation", "model": "sampling", "roots": "roots"}
_RESULTS: dict[str, type[BaseModel]] = {
    "person": types.ElicitResult,
    "model": types.CreateMessageResult,
    "roots": types.ListRootsResult,
}

Request = ServerRequestContext[Any, Any]


class Round:
    """One client request, which starts or resumes a call."""

    def __init__(self, offering: Offering, request: Request, *, wants_logs: bool) -> None:
        """Take the request, and whether its client wants log lines of the level ``info``."""
        self._offering = offering
        self._request = request
        self._wants_logs = wants_logs
        self._progress = -1.0

    async def run(self, entry: Entry, arguments: Any) -> Answer | types.InputRequiredResult:
        """Return the answer, or what the client must supply first.

        Raises:
            FlowError: The call was refused, or failed.
            MCPError: The client cannot supply what is needed, or names a call that is not open.
        """
        calls, params = self._offering.calls, self._request.params or {}
        call, responses = self._call(entry, arguments), params.get("inputResponses") or {}
        is_resumed = params.get("requestState") is not None
        if is_resumed and params["requestState"] != _state_of(call):
            responses = {}  # they answer an earlier question
        stays_open = False
        try:
            while True:
                while news := await call.news():
                    await self._pass_on(*news)
                if isinstance(call.outcome, CallFailedError):
                    raise call.outcome
                if call.outcome is not None:
                    return call.outcome
                assert call.question is not None, "a call rests only at its end or at a question"
                question, needs = call.question, self._possible(call.question)
                if self._request.protocol_version not in MODERN_PROTOCOL_VERSIONS:
                    responses = {key: await self._ask(question, needs[key]) for key in needs}
                elif not needs.keys() <= responses.keys():
                    await self._offering.ctx.persist(calls.keep(call))
                    requests = {key: _request_of(question, need) for key, need in needs.items()}
                    stays_open = True
                    state = _state_of(call)
                    return types.InputRequiredResult(input_requests=requests, request_state=state)
                stays_open = is_resumed  # a wrong answer can be corrected
                values = {key: _value_of(need, responses[key]) for key, need in needs.items()}
                await self._answer(call, question, values)
                responses, stays_open = {}, False
        finally:
            if not stays_open:
                calls.release(call)

    def _call(self, entry: Entry, arguments: Any) -> IncomingCall:
        calls, params, http = (
            self._offering.calls,
            self._request.params or {},
            self._request.request,
        )
        assert http is not None, "offers are served over HTTP"
        caller = http.scope[CALLER].name
        if (state := params.get("requestState")) is not None:
            call = calls.get(str(state).partition(".")[2], caller, "mcp")
            if call is None or (call.name, call.arguments) != (entry.name, arguments):
                text = (
                    "requestState does not match an open call and may have expired. Call again "
                    "without it."
                )
                raise MCPError(types.INVALID_PARAMS, text)
            if call.outcome is None and not call.is_asking:
                raise MCPError(types.INVALID_PARAMS, "This call is already in progress.")
            return call
        meta = params.get("_meta") or {}
        session = meta.get("session") or http.query_params.get("session")
        call = calls.new(
            entry,
            arguments,
            caller=caller,
            request={"protocol": "mcp"},
            session=str(session or http.headers.get("mcp-session-id", ""))[:200],
            trace=TraceContext.parse(meta) or TraceContext.parse(http.headers),
        )
        calls.send(call, entry)
        return call

    async def _answer(
        self, call: IncomingCall, question: Question, values: Mapping[str, Any]
    ) -> None:
        calls = self._offering.calls
        if call.question is not question:
            return  # a canvas user answered first
        if is_for_caller(question):
            await calls.answer(call, dict(values))
        elif values[ANSWER] is not None or "no" in question.choices:
            await calls.answer(call, "no" if values[ANSWER] is None else values[ANSWER])
        else:
            calls.cancel(call, "The question was declined.")

    async def _pass_on(self, kind: str, payload: Any) -> None:
        session = self._request.session
        if kind == LOG:
            if self._wants_logs:
                line = types.LoggingMessageNotificationParams(level="info", data=payload)
                notification = types.LoggingMessageNotification(params=line)
                await session.send_notification(notification, self._request.request_id)
        elif kind == PROGRESS:
            if payload["percent"] > self._progress:  # "MUST increase with each notification"
                self._progress = payload["percent"]
                await session.report_progress(self._progress, 100, payload["text"] or None)
        else:
            self._progress = max(self._progress, 0) + 0.001
            await session.report_progress(self._progress, None, payload)

    def _possible(self, question: Question) -> dict[str, RequestedInput]:
        """Return the requested inputs that the client supports; raise if a required one is not."""
        needs, capabilities = needs_of(question), self._request.session.client_capabilities
        possible = {
            key: need
            for key, need in needs.items()
            if getattr(capabilities, _CAPABILITIES[need.kind], None) is not None
        }
        unsupported = [need for key, need in needs.items() if need.required and key not in possible]
        if unsupported:
            names: dict[str, Any] = {_CAPABILITIES[need.kind]: {} for need in unsupported}
            raise MCPError(
                types.MISSING_REQUIRED_CLIENT_CAPABILITY,
                f"The flow asks {question.text!r:.200}, which requires a client that supports "
                f"{', '.join(names)}.",
                {"requiredCapabilities": names},
            )
        return possible

    async def _ask(self, question: Question, need: RequestedInput) -> Any:
        related = ServerMessageMetadata(related_request_id=self._request.request_id)
        request, session = _request_of(question, need), self._request.session
        return await session.send_request(request, _RESULTS[need.kind], 3600, related)


def _state_of(call: IncomingCall) -> str:
    return f"{call.question.id if call.question else ''}.{call.id}"


def _request_of(question: Question, need: RequestedInput) -> Any:
    if need.kind == "roots":
        return types.ListRootsRequest()
    if need.kind == "model":
        turn = types.SamplingMessage(role="user", content=types.TextContent(text=need.text))
        sample = types.CreateMessageRequestParams(messages=[turn], max_tokens=SAMPLED_TOKENS)
        return types.CreateMessageRequest(params=sample)
    choices = {"enum": list(question.choices)} if question.choices else {}
    text = {"type": "string", "title": "Answer", **choices}
    form = need.form or {"type": "object", "properties": {ANSWER: text}, "required": [ANSWER]}
    return types.ElicitRequest(
        params=types.ElicitRequestFormParams(message=need.text, requested_schema=dict(form))
    )


def _value_of(need: RequestedInput, response: Any) -> Any:
    try:
        result = _RESULTS[need.kind].model_validate(response)
        if isinstance(result, types.ListRootsResult):
            return [{"uri": str(root.uri), "name": root.name} for root in result.roots]
        if isinstance(result, types.CreateMessageResult):
            return getattr(result.content, "text", None)
        assert isinstance(result, types.ElicitResult), "the third kind"
        values = (result.content or {}) if result.action == "accept" else None
        need.check(values)
    except (ValidationError, FlowError) as error:
        raise MCPError(types.INVALID_PARAMS, f"Invalid response: {error!s:.500}") from None
    return values if need.form or values is None else values.get(ANSWER)
