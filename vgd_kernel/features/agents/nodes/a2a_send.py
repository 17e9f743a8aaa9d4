"""The ``a2a send`` node: sends a message to an A2A agent, and tracks its task to the end."""

import asyncio
import secrets
from dataclasses import dataclass, field
from typing import Any

from pydantic import Field

from vgd_kernel.features.agents.calls import CallFailedError, Reply
from vgd_kernel.features.agents.nodes._calling import (
    CALLING_FORM,
    COLOR,
    CallingNode,
    answered,
    router_of,
)
from vgd_kernel.features.agents.nodes._target_config import shared_by
from vgd_kernel.features.agents.nodes.a2a_agent import RemoteAgent
from vgd_kernel.model import Context, Message, NodeSpec, Receive
from vgd_kernel.model.form import hint
from vgd_kernel.model.message import clone_value
from vgd_kernel.model.node import config_field
from vgd_kernel.system.retry import backoff_s
from vgd_kernel.system.tasks import wait_for_event
from vgd_kernel.toolkit.llm.questions import DURABLE_PREFIX
from vgd_kernel.toolkit.llm.streaming import TEXT, Pieces

MAX_TASKS = 10_000
"""Limit of open tasks per node; further messages wait, which slows the flow's sources."""

MAX_STREAM_S = 10.0
"""Longest time for which a stream is held open; most tasks end within it."""

_KEY = f"{DURABLE_PREFIX}a2a task:"
"""State key prefix of a task's token; the value has ``id``, ``token``, ``time`` and ``msg``."""

_AT_WORK = ("unspecified", "submitted", "working")
_FINAL = ("ETASK", "ENOTASK", "ETOOLARGE")
"""Error codes after which a task is no longer polled."""


class A2aSend(CallingNode):
    """Sends `payload` to an A2A agent and passes on its response, even if that takes days.

    **Input**: a string, an object (sent as data) or bytes (sent as a file). Messages with the same
    `msg.session` are one conversation.

    **Output 1**, when the task is completed: `payload` is its text, data or file, or a list of
    them; `msg.task` has `id`, `contextId`, `state` and `artifacts`. Responses are sent as they
    arrive.

    **Output 2**, when the agent needs input: `payload` is its question. Send the message back in
    with the answer in `payload`, for example through *ask a person*, and the task continues.

    Open tasks survive edits of the node. They survive restarts in a deployment, also on another
    worker, and with `flow.run(state="FILE")`. While the agent is unreachable, they wait.
    `run.ask(NODE, "tasks")` lists them, and `run.cancel(msgid)` cancels one at the agent.

    A task that fails or is rejected is an error (`ETASK`); errors, retries and dead letters work as
    in *call*. A message is never sent twice once the agent has returned a task ID.
    """

    spec = NodeSpec(
        type="a2a send",
        category="agents",
        color=COLOR,
        icon="robot",
        reaches="nothing",
        outputs=2,
        output_labels=("answer", "needs input"),
        modules=("a2a", "httpx2"),
        extra="agents",
        tags=("agent2agent", "remote agent", "task", "delegate"),
        form={"agent": hint(), "days": hint(), **CALLING_FORM},
    )

    agent: str = config_field(
        "a2a agent", title="Agent", required=True, description="The agent's URL and credentials."
    )
    days: float = Field(
        default=30,
        gt=0,
        title="Task timeout (days)",
        description="The task is canceled after this time.",
    )

    def writes(self) -> bool:
        """Return True, because the remote agent may act on any message."""
        return True

    def start(self, ctx: Context) -> Receive:
        agent = shared_by(ctx, self.agent, "a2a agent")
        return OpenTasks(ctx, self, agent, self.days * 86400).receive


# A message counts as handled once its task is in the node's state. The task is then followed in the
# background, across restarts and moves, even if the agent is unreachable or rejects the token. That
# stops only when the task finishes, is canceled or times out.


@dataclass(slots=True)
class _Task:
    """A message and its remote task.

    Attributes:
        token: The key in the state, which also authenticates push notifications.
        time: When it was sent, in epoch seconds.
        id: The agent's task ID; empty until it is known.
        said: Characters of the response that were already streamed.
        known: Set when the task is stored or has finished.
        notified: Set by a push notification.
    """

    msg: Message
    token: str
    time: float
    id: str = ""
    state: str = "submitted"
    said: int = 0
    known: asyncio.Event = field(default_factory=asyncio.Event)
    notified: asyncio.Event = field(default_factory=asyncio.Event)


class OpenTasks:
    """The unfinished A2A tasks of one node; ``receive`` is the node's handler."""

    def __init__(self, ctx: Context, node: CallingNode, agent: RemoteAgent, limit_s: float) -> None:
        """Resume stored tasks; each is canceled after ``limit_s``."""
        self._ctx = ctx
        self._stream = node.stream
        self._agent = agent
        self._limit_s = limit_s
        self._slots = asyncio.Semaphore(MAX_TASKS)
        self._open: dict[str, _Task] = {}
        self.receive = ctx.parallel(self._admit, at_once=node.at_once, in_order=False)
        self._caller = router_of(ctx.service).caller(ctx, self.receive if node.keep else None)
        ctx.offer("tasks", self._list, reads=True)
        for key, record in tuple(ctx.state.items()):
            if key.startswith(_KEY):
                ctx.spawn(self._follow(_Task(**clone_value(record))))

    def _list(self) -> list[dict[str, Any]]:
        return [
            {"id": task.id, "state": task.state, "time": task.time, "msgid": task.msg.get("_msgid")}
            for task in self._open.values()
            if task.known.is_set()
        ]

    async def _admit(self, msg: Message) -> None:
        task = _Task(dict(msg), secrets.token_urlsafe(24), self._ctx.time())
        self._ctx.spawn(self._follow(task))
        await task.known.wait()

    async def _follow(self, task: _Task) -> None:
        """Follow a task to its end. A stop leaves it in the state; ``ctx.cancel`` cancels it."""
        ctx, has_ended = self._ctx, False

        async def work(msg: Message) -> list[Message | None]:
            nonlocal has_ended
            with ctx.pieces(msg, send=self._stream) as pieces:
                reply = await self._finish(task, pieces)
                has_ended, result = True, pieces.end(answered(msg, reply))
            return [result] if task.state == "completed" else [None, result]

        async with self._slots:
            self._open[task.token] = task
            self._agent.listeners[task.token] = task.notified.set
            if task.id:
                task.known.set()
                self._show()
            try:
                await ctx.parallel(work, at_once=1)(task.msg)
            except Exception as error:  # noqa: BLE001 - the boundary of a node
                if isinstance(error, CallFailedError):
                    await self._caller.keep(task.msg, error)
                    has_ended = error.code in ("ETASK", "ENOTASK")
                ctx.error(error, task.msg)
            finally:
                del self._open[task.token], self._agent.listeners[task.token]
        self._show()
        if ctx.state.pop(_KEY + task.token, None) is not None:
            await ctx.persist(_KEY + task.token)
        task.known.set()
        if task.id and not has_ended:
            await self._cancel(task)

    async def _finish(self, task: _Task, pieces: Pieces) -> Reply:
        """Return the reply with which a task has ended, or asks for input."""

        def on_piece(payload: Any, kind: str) -> None:
            if kind == TEXT:
                task.said += len(payload)
            else:
                is_new, task.id, task.state = not task.id, payload["id"], payload["state"]
                if is_new and task.state in _AT_WORK:
                    self._remember(task)
            pieces.add(payload, kind)

        agent = self._agent
        push = {"url": agent.push_url, "token": task.token} if agent.push_url else None
        patience_s = min(MAX_STREAM_S, agent.link.target.policy.timeout_s / 2)
        first_s, polls, last_code = 0.25, 0, ""
        while True:
            follows = pieces.is_heard or not (task.id or push)
            wait_s = patience_s if follows else 0.0
            options = {"push": push, "patience_s": wait_s, "said": task.said}
            if task.id:
                call = agent.call_of(f"task:{task.id}", **options)
            else:
                call = agent.call_of(
                    "", task.msg.get("payload"), **options, **self._thread(task.msg)
                )
            call.on_piece = on_piece
            task.notified.clear()
            try:
                reply = await self._caller.call(agent.link, call, task.msg)
            except CallFailedError as error:
                if not task.id or error.code in _FINAL:
                    raise
                if last_code != error.code:
                    self._ctx.log(f"{error} The task remains open.", level="warn", msg=task.msg)
                last_code, follows = error.code, False
            else:
                task.state = reply.properties["task"]["state"]
                if task.state not in _AT_WORK:
                    return reply
                push, last_code = None, ""  # the agent has the address now
                if agent.push_url:
                    first_s = agent.look_every_s
            left_s = task.time + self._limit_s - self._ctx.time()
            if left_s <= 0:
                raise CallFailedError(
                    f"Task {task.id} is still {task.state} after {self._limit_s / 86400:g} days "
                    'and was canceled. Increase "Task timeout" if needed.',
                    "ETIMEDOUT",
                )
            if not (follows and pieces.is_heard):
                pause_s = backoff_s(polls, first_s, agent.look_every_s)
                await wait_for_event(task.notified, min(pause_s, left_s))
                polls += 1

    def _thread(self, msg: Message) -> dict[str, str]:
        """Return the A2A context that a message continues, and the task that it answers."""
        task = msg.get("task")
        if isinstance(task, dict) and task.get("agent") == self._agent.link.target.address.url:
            waits = str(task.get("state")).endswith("-required")
            task_id = str(task.get("id")) if waits else ""
            return {"contextId": str(task.get("contextId")), "taskId": task_id}
        return {"contextId": str(msg.get("session") or "")}

    def _remember(self, task: _Task) -> None:
        ctx, key = self._ctx, _KEY + task.token
        msg = self._caller.serializable_copy(task.msg)
        ctx.state[key] = {"id": task.id, "token": task.token, "time": task.time, "msg": msg}

        async def write() -> None:
            await ctx.persist(key)
            task.known.set()
            self._show()

        ctx.spawn(write())

    async def _cancel(self, task: _Task) -> None:
        try:
            await self._agent.link.call(self._agent.call_of(f"cancel:{task.id}"))
        except CallFailedError as error:
            self._ctx.log(f"Could not cancel the task: {error}", level="warn", msg=task.msg)

    def _show(self) -> None:
        count = len(self._open)
        noun = "tasks" if count > 1 else "task"
        self._caller.show(f"{count} open {noun}" if count else "")
