"""An agent of the official SDK that does what the text of a message says."""

from __future__ import annotations

import threading
from typing import Any

import httpx
from a2a import types
from a2a.server import routes, tasks
from a2a.server.agent_execution import AgentExecutor
from a2a.server.request_handlers import DefaultRequestHandler
from starlette.applications import Starlette
from waiting import until


class Agent(AgentExecutor):
    """Shouts words back one by one; ``wait``, ``ask``, ``fail`` and ``huge`` do as they say.

    Attributes:
        may_end: Lets the tasks of ``wait`` end.
        status: Answers every request but that for the card with it; 0: none.
        heard: Text, context and headers of each message.
        cancelled: Ids of tasks.
        refused: How many requests got the status.
    """

    def __init__(self, binding: str = "JSONRPC", *, streaming: bool = True, version: str = "1.0"):
        self.may_end, self.status, self.refused = threading.Event(), 0, 0
        self.heard: list[tuple[str, str, Any]] = []
        self.cancelled: list[str] = []
        self.url = ""
        self._binding, self._streaming, self._version = binding, streaming, version

    def app(self, url: str) -> Any:
        self.url = url
        where = f"{url}/rpc" if self._binding == "JSONRPC" else f"{url}/rest"
        interface = types.AgentInterface(
            url=where, protocol_binding=self._binding, protocol_version=self._version
        )
        can = types.AgentCapabilities(streaming=self._streaming, push_notifications=True)
        card = types.AgentCard(
            name="Town crier",
            description="Shouts.",
            supported_interfaces=[interface],
            capabilities=can,
        )
        addresses = tasks.InMemoryPushNotificationConfigStore()
        once = httpx.AsyncClient(limits=httpx.Limits(max_keepalive_connections=0), verify=False)
        handler = DefaultRequestHandler(
            agent_executor=self,
            task_store=tasks.InMemoryTaskStore(),
            agent_card=card,
            push_config_store=addresses,
            push_sender=tasks.BasePushNotificationSender(once, addresses),
        )
        app = Starlette(
            routes=[
                *routes.create_agent_card_routes(card),
                *routes.create_jsonrpc_routes(handler, "/rpc", enable_v0_3_compat=True),
                *routes.create_rest_routes(handler, path_prefix="/rest"),
            ]
        )

        async def gate(scope, receive, send):
            if not self.status or scope["type"] != "http" or scope["path"].endswith(".json"):
                return await app(scope, receive, send)
            self.refused += 1
            await send({"type": "http.response.start", "status": self.status})
            return await send({"type": "http.response.body"})

        return gate

    async def cancel(self, context, event_queue):
        self.cancelled.append(context.task_id)
        await tasks.TaskUpdater(event_queue, context.task_id, context.context_id).cancel()

    async def execute(self, context, event_queue):
        text, part = context.get_user_input(), context.message.parts[0]
        self.heard.append((text, context.context_id, context.call_context.state["headers"]))
        update = tasks.TaskUpdater(event_queue, context.task_id, context.context_id)
        if not context.current_task:
            status = types.TaskStatus(state=types.TaskState.TASK_STATE_SUBMITTED)
            task = types.Task(id=context.task_id, context_id=context.context_id, status=status)
            await event_queue.enqueue_event(task)
        if text in ("ask", "fail"):
            words = update.new_agent_message(
                [types.Part(text="Which town?" if text == "ask" else "hoarse")]
            )
            return await (update.requires_input if text == "ask" else update.failed)(words)
        await update.start_work()
        if text == "wait":
            await until(self.may_end.is_set)
        if not text:
            await update.add_artifact([part])
        for number, word in enumerate(["x" * 2**19] * 4 if text == "huge" else text.split()):
            shouted = types.Part(text=" " * bool(number) + word.upper())
            await update.add_artifact([shouted], artifact_id="cry", append=bool(number))
        return await update.complete()
