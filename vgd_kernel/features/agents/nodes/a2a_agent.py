"""The ``a2a agent`` config node: connects to a remote A2A agent, and offers it as tools."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any, Self
from urllib.parse import quote

from pydantic import Field

from vgd_kernel.features.agents.addresses import Address, address_hosts
from vgd_kernel.features.agents.calls import Call, CallFailedError
from vgd_kernel.features.agents.nodes._calling import COLOR, router_of
from vgd_kernel.features.agents.nodes._target_config import (
    TARGET_FORM,
    TargetConfig,
    check_address,
    own_url_field,
)
from vgd_kernel.features.agents.router import Link
from vgd_kernel.model import Context, NodeSpec, text_field
from vgd_kernel.model.catalog.labels import Label
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import checked
from vgd_kernel.model.form import hint
from vgd_kernel.toolkit.llm.questions import DURABLE_PREFIX
from vgd_kernel.toolkit.llm.tools import Tool, ToolResult, reset_of, shortened, tool_name
from vgd_kernel.toolkit.net.http import HttpServer, unguarded
from vgd_kernel.toolkit.security.guard import Reach
from vgd_kernel.toolkit.telemetry.tracing import TraceContext

MAX_WAITING = 1_000
"""Limit of tasks that wait for a model's answer; the oldest is forgotten."""

_KEY = f"{DURABLE_PREFIX}waiting:"
"""State key prefix of a conversation; the value is the ID of its task that needs input."""

_WAITING = "[The agent is waiting for an answer to this. Your next message to it is the answer.]"


class A2aAgent(TargetConfig):
    """A remote agent that speaks A2A 1.0 or 0.3, for *a2a send* nodes and for an *agent*.

    **URL**: the agent's base URL, which serves `.well-known/agent-card.json`, or the URL of the
    card itself. Credentials go to this host only, unless you trust the addresses in the card.

    **Push notifications**: the agent notifies the flow's HTTP port when a task has changed, so the
    results of long-running tasks arrive immediately. Each task has its own token, and a
    notification only makes the flow query the agent. Tasks are also polled, with or without
    notifications.

    **Agents**: list this node among the tools of an *agent*, which can then delegate work to it;
    the card's description and skills tell the model when. If the remote agent asks a question, the
    model's next message in that session continues the task. Retries and the circuit breaker work as
    in *endpoint*.
    """

    spec = NodeSpec(
        type="a2a agent",
        category="agents",
        color=COLOR,
        icon="robot",
        reaches="network",
        guarded=True,
        inputs=0,
        outputs=0,
        config=True,
        modules=("a2a", "httpx2"),
        extra="agents",
        labels=(Label("{url}"),),
        form={
            "url": hint(),
            **TARGET_FORM,
            "trust_card": hint(section="Connection"),
            "push": hint(section="Long tasks"),
            "own_url": hint(section="Long tasks", when={"push": [True]}),
            "look_every": hint(section="Long tasks"),
        },
    )

    url: str = text_field(title="URL", description="The URL of the agent or its agent card.")
    trust_card: bool = Field(
        default=False, title="Send credentials to hosts listed in the agent card"
    )
    push: bool = Field(default=False, title="Request push notifications")
    own_url: str = own_url_field()
    look_every: float = Field(default=30, gt=0, le=86400, title="Maximum polling interval (s)")

    @checked
    def _check_urls(self) -> Self:
        check_address("url", self.url, "a2a")
        check_address("own_url", self.own_url)
        return self

    def reach(self) -> Reach:
        return Reach(hosts=address_hosts(self.url, "a2a"))

    def start(self, ctx: Context) -> None:
        """Share the agent, and listen for its notifications if they are asked for."""
        address = Address.parse(self.url, protocol="a2a")
        target = self._target(address, ctx, trusts_card=self.trust_card)
        agent = RemoteAgent(ctx, router_of(ctx.service).link(target, ctx), self.look_every)
        if self.push:
            agent.listen(self.own_url.rstrip("/ "))
        ctx.share(agent)


_SCHEMA = {
    "type": "object",
    "properties": {
        "message": {
            "type": "string",
            "description": "A complete request, or the answer to the agent's question.",
        },
        "new_task": {"type": "boolean", "description": "True leaves its question unanswered."},
    },
    "required": ["message"],
}


class RemoteAgent:
    """The object that an ``a2a agent`` shares; implements `vgd_kernel.toolkit.llm.tools.Toolbox`.

    Attributes:
        look_every_s: The maximum polling interval for a task.
        push_url: The URL for push notifications; empty if none are requested.
        listeners: The notification callback of each open task, by token.
    """

    def __init__(self, ctx: Context, link: Link, look_every_s: float) -> None:
        self.link = link
        self.look_every_s = look_every_s
        self.push_url = ""
        self.listeners: dict[str, Callable[[], None]] = {}
        self._ctx = ctx
        self._caller = router_of(ctx.service).caller(ctx)

    def call_of(self, operation: str, payload: Any = None, **options: Any) -> Call:
        return Call(replace(self.link.target.address, operation=operation), payload, options)

    def listen(self, own_url: str) -> None:
        """Take notifications on the flows' port until the node stops."""
        ctx, path = self._ctx, f"/vgd-a2a-push/{self._ctx.id}"
        server = ctx.service(HttpServer)  # type: ignore[type-abstract]  # by protocol
        try:
            ctx.on_close(server.add_app(path, self._notified, unguarded))  # it has its own tokens
        except FlowError as error:  # tasks are still polled
            ctx.error(error)
        else:
            self.push_url = (own_url or f"{server.scheme}://127.0.0.1:{server.port}") + quote(path)

    async def _notified(self, scope: Any, receive: Any, send: Any) -> None:
        """Wake the task with the request's token. The body is ignored: the task is polled."""
        if scope["type"] != "http":
            return
        headers = dict(scope["headers"])
        token = headers.get(b"x-a2a-notification-token") or headers.get(b"authorization", b"")
        wake = self.listeners.get(token.decode("latin-1").removeprefix("Bearer "))
        if wake is not None:
            wake()
        # notifications often come after the end of their task; an error would have them repeated
        await send({"type": "http.response.start", "status": 204 if token else 401, "headers": []})
        await send({"type": "http.response.body", "body": b""})

    async def tools(self) -> Sequence[Tool]:
        """Return the agent as one tool, described by its card."""
        card = (await self.link.call(self.call_of("card"))).payload
        skills = [
            f"- {each.get('name')}: {each.get('description')}" for each in card.get("skills", ())
        ]
        description = shortened("\n".join((card.get("description", ""), *skills)), 4000)
        name = tool_name(self._ctx.name or card.get("name", "")) or "agent"
        return [Tool(name, description, _SCHEMA, self._run, is_untrusted=True)]

    async def _run(self, arguments: dict[str, Any], properties: Mapping[str, Any]) -> ToolResult:
        session = reset_of(properties) or str(properties.get("session") or "")
        state = self._ctx.state
        trace = TraceContext.parse(properties)  # without a session, a task lasts for one question
        conversation = session or (trace.trace_id if trace else self._ctx.new_id())
        key = f"{_KEY}{properties.get('caller')!r}:{conversation}"
        is_answer = key in state and not arguments.get("new_task")
        ids = {"contextId": session} | (await self._waiting(state[key]) if is_answer else {})
        call = self.call_of("", arguments["message"], **ids)
        reply = await self._caller.call(self.link, call, dict(properties))
        task, parts = reply.properties["task"], reply.parts
        changed = [key] if state.pop(key, None) else []
        if task["state"].endswith("-required"):
            state[key], parts = task["id"], [_WAITING, *parts]
            stale = [each for each in state if each.startswith(_KEY)][:-MAX_WAITING]
            for each in stale:
                del state[each]
            changed = [key, *stale]
        if changed:
            await self._ctx.persist(*changed)
        return ToolResult(reply.payload, is_untrusted=True, parts=parts)

    async def _waiting(self, id: str) -> dict[str, str]:
        """Return the options that continue a task; none if it has ended meanwhile."""
        try:
            reply = await self.link.call(self.call_of(f"task:{id}", patience_s=0))
        except CallFailedError as error:
            if error.code in ("ETASK", "ENOTASK"):
                return {}
            raise
        task = reply.properties["task"]
        is_waiting = task["state"].endswith("-required")
        return {"contextId": task["contextId"], "taskId": id} if is_waiting else {}
