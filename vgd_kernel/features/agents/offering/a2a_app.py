"""Serves published tools over A2A: agent card, JSON-RPC (``/a2a``), HTTP+JSON (``/a2a/rest``)."""

import contextlib
import hashlib
import json
import uuid
from collections.abc import AsyncGenerator, AsyncIterator, Iterator
from email.utils import formatdate
from functools import partial
from typing import Any

from a2a import types
from a2a.server.context import ServerCallContext
from a2a.server.request_handlers.request_handler import RequestHandler, validate_request_params
from a2a.server.routes import create_jsonrpc_routes, create_rest_routes
from a2a.server.routes.common import DefaultServerCallContextBuilder
from a2a.server.tasks import InMemoryTaskStore
from a2a.types import TaskState
from a2a.utils import errors
from a2a.utils.task import apply_history_length, validate_history_length, validate_page_size
from starlette.applications import Starlette
from starlette.datastructures import Headers
from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from vgd_kernel.features.agents.offering.a2a_formats import (
    choose,
    is_legacy,
    request_of,
    with_final_mark,
    with_legacy_fields,
)
from vgd_kernel.features.agents.offering.a2a_push import Pusher, PushGuard
from vgd_kernel.features.agents.offering.a2a_tasks import ARTIFACT, ENDS, RESTS, TaskEntry, Tasks
from vgd_kernel.features.agents.offering.access_control import RefusalError
from vgd_kernel.features.agents.offering.calls import BASE, CALLER, CARD, STRICT_CARD, Offering
from vgd_kernel.features.agents.offering.catalogue import Entry
from vgd_kernel.features.agents.offering.responses import answer_from
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.net.http import AsgiApp
from vgd_kernel.toolkit.telemetry.tracing import TraceContext

_MODES = ["text/plain", "application/json"]
_OWN_TYPE = b"application/a2a+json"
_BINDINGS = (("JSONRPC", "/a2a", "1.0"), ("HTTP+JSON", "/a2a/rest", "1.0"))


MAX_PUSHES = 10
"""Limit of push notification URLs per task."""

Config = types.TaskPushNotificationConfig


class Handler(RequestHandler):
    """The A2A request handler of one offer; the specification describes each operation.

    The SDK's own handler ties a task to a coroutine of this process; these tasks outlive it.
    """

    def __init__(self, offering: Offering, tasks: Tasks, guard: PushGuard) -> None:
        self._offering = offering
        self._tasks = tasks
        self._guard = guard

    def _job(self, id: str, context: ServerCallContext) -> TaskEntry:
        job = self._tasks.jobs.get(id)
        if job is None or job.owner != context.state[CALLER]:
            raise errors.TaskNotFoundError
        return job

    @validate_request_params
    async def on_message_send(self, params: Any, context: ServerCallContext) -> Any:
        """Start or answer a task; by default, wait until it finishes or needs input."""
        is_immediate = params.configuration.return_immediately
        async with self._sending(params, context, returns_task=is_immediate) as (job, queue, _):
            if not is_immediate:
                async for _ in self._tasks.events(job, queue, RESTS):
                    pass
                if job.task.status.state not in RESTS and not job.is_known:
                    raise errors.InternalError(
                        "The flow has stopped. Send the message again when it is running."
                    )
        if job.is_message and not job.is_known:
            message = types.Message()
            message.CopyFrom(job.task.status.message)
            message.ClearField("task_id")
            return message
        return apply_history_length(_snapshot(job), params.configuration)

    @validate_request_params
    async def on_message_send_stream(
        self, params: Any, context: ServerCallContext
    ) -> AsyncGenerator[Any]:
        """Start or answer a task; stream its events until it finishes or needs input."""
        async with self._sending(params, context, returns_task=True) as (job, queue, before):
            yield apply_history_length(before, params.configuration)
            async for event in self._tasks.events(job, queue, RESTS):
                yield event

    @contextlib.asynccontextmanager
    async def _sending(
        self, params: Any, context: ServerCallContext, *, returns_task: bool
    ) -> AsyncGenerator[tuple[TaskEntry, Any, types.Task]]:
        """Send a message to the flow; yield the job, its event queue and the prior task."""
        validate_history_length(params.configuration)
        calls, tasks, message = self._offering.calls, self._tasks, params.message
        request, push = request_of(message), params.configuration.task_push_notification_config
        if push.url:
            self._check_push(push, context)
        skill, answer = None, None
        with _as_protocol_error():
            if message.task_id:
                job = self._job(message.task_id, context)
                answer = _answer_in(job, message, request)
                tasks.note(job, message)
            else:
                skill, arguments = choose(await self._offering.catalogue.entries("tool"), request)
                context_id = message.context_id or uuid.uuid4().hex
                trace = TraceContext.parse(context.state["headers"])
                who = context.state[CALLER]
                new = calls.new(
                    skill, arguments, caller=who, request=request, session=context_id, trace=trace
                )
                job = tasks.add(new, message, context_id)
        if push.url:
            _add_push(job, push, context)
        call, before, queue = job.call, _snapshot(job), tasks.listen(job)
        assert call is not None, "the task has not ended"
        try:
            if skill is None:
                before.status.CopyFrom(types.TaskStatus(state=TaskState.TASK_STATE_WORKING))
                with _as_protocol_error():
                    await calls.answer(call, answer, request)
            else:
                tasks.set_status(job, TaskState.TASK_STATE_WORKING)
                calls.send(call, skill)
            if returns_task or push.url:
                await tasks.persist(job)
            yield job, queue, before
        finally:
            job.listeners.remove(queue)

    @validate_request_params
    async def on_subscribe_to_task(
        self, params: Any, context: ServerCallContext
    ) -> AsyncGenerator[Any]:
        """Yield a task, and its events until it ends."""
        job = self._job(params.id, context)
        if job.task.status.state in ENDS:
            raise errors.UnsupportedOperationError("The task has finished. Fetch it instead.")
        queue = self._tasks.listen(job)
        try:
            yield _snapshot(job)
            until = RESTS if is_legacy(context.state["headers"]) else ENDS
            async for event in self._tasks.events(job, queue, until):
                yield event
        finally:
            job.listeners.remove(queue)

    @validate_request_params
    async def on_get_task(self, params: Any, context: ServerCallContext) -> types.Task:
        validate_history_length(params)
        return apply_history_length(_snapshot(self._job(params.id, context)), params)

    @validate_request_params
    async def on_list_tasks(self, params: Any, context: ServerCallContext) -> Any:
        validate_history_length(params)
        if params.HasField("page_size"):
            validate_page_size(params.page_size)
        store = InMemoryTaskStore(use_copying=False)  # for its filters and pages
        for job in tuple(self._tasks.jobs.values()):
            if job.owner == context.state[CALLER]:
                await store.save(job.task, context)
        page = await store.list(params, context)
        for task in page.tasks:
            if not params.include_artifacts:
                task.ClearField("artifacts")
            if (shortened := apply_history_length(task, params)) is not task:
                task.CopyFrom(shortened)
        return page

    @validate_request_params
    async def on_cancel_task(self, params: Any, context: ServerCallContext) -> types.Task:
        job = self._job(params.id, context)
        if job.call is None:
            raise errors.TaskNotCancelableError
        self._offering.calls.cancel(job.call)
        return _snapshot(job)

    def _check_push(self, config: Config, context: ServerCallContext) -> None:
        try:
            self._guard.check_url(config.url)
        except FlowError as error:
            self._offering.audit.refusal(context.state[CALLER], str(error))
            raise errors.InvalidParamsError(str(error)) from None

    @validate_request_params
    async def on_create_task_push_notification_config(
        self, params: Config, context: ServerCallContext
    ) -> Config:
        job = self._job(params.task_id, context)
        self._check_push(params, context)
        config = _add_push(job, params, context)
        await self._tasks.persist(job)
        return config

    @validate_request_params
    async def on_get_task_push_notification_config(
        self, params: Any, context: ServerCallContext
    ) -> Config:
        if (config := self._job(params.task_id, context).pushes.get(params.id)) is None:
            raise errors.TaskNotFoundError(
                "The push notification configuration was not found for this task."
            )
        return config

    @validate_request_params
    async def on_list_task_push_notification_configs(
        self, params: Any, context: ServerCallContext
    ) -> Any:
        configs = self._job(params.task_id, context).pushes.values()
        return types.ListTaskPushNotificationConfigsResponse(configs=configs)

    @validate_request_params
    async def on_delete_task_push_notification_config(
        self, params: Any, context: ServerCallContext
    ) -> None:
        job = self._job(params.task_id, context)
        job.pushes.pop(params.id, None)
        await self._tasks.persist(job)

    async def on_get_extended_agent_card(self, params: Any, context: ServerCallContext) -> Any:
        """Refuse: all callers get the same card."""
        raise errors.UnsupportedOperationError("This agent has no extended card.")


def _answer_in(job: TaskEntry, message: types.Message, request: dict[str, Any]) -> Any:
    """Parse a follow-up message as the answer to the task's open question."""
    if message.context_id not in ("", job.task.context_id):
        raise FlowError(f"The task belongs to context {job.task.context_id}. Use that context.")
    if job.call is None or job.call.question is None or not job.call.is_asking:
        state = "has finished" if job.call is None else "is not waiting for input"
        raise errors.UnsupportedOperationError(
            f"The task {state}. Send the message without taskId."
        )
    value = request["text"] if request["data"] is None else request["data"]
    return job.call.question.accept(answer_from(job.call.question, value))


def _add_push(job: TaskEntry, config: Config, context: ServerCallContext) -> Config:
    stored = Config()
    stored.CopyFrom(config)
    stored.task_id, stored.id = job.task.id, config.id or job.task.id
    if stored.id not in job.pushes and len(job.pushes) >= MAX_PUSHES:
        raise errors.InvalidParamsError(
            f"The task has reached the limit of {MAX_PUSHES} push URLs. Delete one."
        )
    job.pushes[stored.id] = stored
    job.legacy_pushes &= job.pushes.keys() - {stored.id}
    if is_legacy(context.state["headers"]):
        job.legacy_pushes.add(stored.id)
    return stored


def _snapshot(job: TaskEntry) -> types.Task:
    task = types.Task()
    task.CopyFrom(job.task)
    if job.streamed:
        parts = [types.Part(text="".join(job.streamed))]
        task.artifacts.append(types.Artifact(artifact_id=ARTIFACT, name=ARTIFACT, parts=parts))
    return task


@contextlib.contextmanager
def _as_protocol_error() -> Iterator[None]:
    try:
        yield
    except RefusalError as error:
        raise errors.InternalError(str(error)) from None
    except FlowError as error:
        raise errors.InvalidParamsError(str(error)) from None


class _Contexts(DefaultServerCallContextBuilder):
    def build(self, request: Request) -> ServerCallContext:
        context = super().build(request)
        context.state[CALLER] = request.scope[CALLER].name
        return context


@contextlib.asynccontextmanager
async def serving(offering: Offering) -> AsyncIterator[AsgiApp]:
    """Yield the application."""
    guard = PushGuard(offering.terms.push_hosts)
    pusher = Pusher(offering.ctx, guard)
    tasks = Tasks(offering, pusher)
    handler, contexts = Handler(offering, tasks, guard), _Contexts()
    changed_s: dict[str, float] = {}

    async def card(request: Request, *, is_strict: bool = False) -> Response:
        skills = [_skill(entry) for entry in await offering.catalogue.entries("tool")]
        if (version := json.dumps(skills)) not in changed_s:
            changed_s.clear()
            changed_s[version] = offering.ctx.time()
        fields = _card(offering, request, skills)
        is_strict = is_strict or not is_legacy(request.headers)
        body = json.dumps(fields if is_strict else with_legacy_fields(fields)).encode()
        headers = {
            "ETag": f'"{hashlib.sha256(body).hexdigest()[:32]}"',
            "Last-Modified": formatdate(changed_s[version], usegmt=True),
            "Cache-Control": "private, max-age=60",
            "Vary": "A2A-Version",
        }
        if request.headers.get("if-none-match") == headers["ETag"]:
            return Response(None, 304, headers)
        return Response(body, 200, headers, "application/json")

    routes = [
        Route(CARD, card),
        Route(STRICT_CARD, partial(card, is_strict=True)),
        *create_jsonrpc_routes(handler, "/a2a", contexts, enable_v0_3_compat=True),
        *create_jsonrpc_routes(handler, "/a2a/", contexts, enable_v0_3_compat=True),
        *create_rest_routes(handler, contexts, enable_v0_3_compat=True, path_prefix="/a2a/rest"),
    ]
    try:
        yield partial(_by_media_type, Starlette(routes=routes))
    finally:
        tasks.close()
        await pusher.close()


async def _by_media_type(app: AsgiApp, scope: Any, receive: Any, send: Any) -> None:
    """Reject non-JSON JSON-RPC; use A2A's media type only for clients that name it."""
    headers = dict(scope["headers"])
    sent = headers.get(b"content-type", b"").lower()
    if scope["path"].rstrip("/").endswith("/a2a") and sent and b"json" not in sent:
        error = {
            "code": -32005,
            "message": "The request body is not JSON; expected application/json.",
        }
        await JSONResponse({"jsonrpc": "2.0", "id": None, "error": error})(scope, receive, send)
        return

    async def send_plain(message: Any) -> None:
        if message["type"] == "http.response.start":
            plain = {(b"content-type", _OWN_TYPE): (b"content-type", b"application/json")}
            message["headers"] = [plain.get(pair, pair) for pair in message["headers"]]
        elif message.get("more_body") and is_legacy(Headers(scope=scope)):
            message["body"] = with_final_mark(message["body"])
        await send(message)

    knows_own = _OWN_TYPE in sent + headers.get(b"accept", b"")
    await app(scope, receive, send if knows_own else send_plain)


def _card(offering: Offering, request: Request, skills: list[dict[str, Any]]) -> dict[str, Any]:
    terms, base = offering.terms, request.scope[BASE]
    card: dict[str, Any] = {
        "name": terms.name,
        "description": terms.description or (skills[0]["description"] if skills else terms.name),
        "version": "1",
        "supportedInterfaces": [
            {"url": base + path, "protocolBinding": binding, "protocolVersion": version}
            for binding, path, version in _BINDINGS
        ],
        "capabilities": {"streaming": True, "pushNotifications": True},
        "defaultInputModes": _MODES,
        "defaultOutputModes": _MODES,
        "skills": skills,
    }
    if terms.key or request.scope[CALLER].is_by_server:
        card["securitySchemes"] = {"token": {"httpAuthSecurityScheme": {"scheme": "Bearer"}}}
        card["securityRequirements"] = [{"schemes": {"token": {"list": []}}}]
    return card


def _skill(entry: Entry) -> dict[str, Any]:
    """Return a tool as a skill; a card has no place for a schema, so the description has it."""
    properties = entry.schema.get("properties", {})
    takes_text = len(entry.schema.get("required") or properties) <= 1
    schema = json.dumps(entry.schema, ensure_ascii=False)
    return {
        "id": entry.name,
        "name": entry.name.replace("_", " "),
        "description": entry.description + ("" if takes_text else f"\nSend JSON: {schema}"),
        "tags": ["flow", *properties],
        "inputModes": _MODES if takes_text else _MODES[1:],
    }
