"""The tasks of a published A2A agent. Each tracks a call and is stored in the offer node's state.

A task or question is persisted before the caller learns of it, so it survives a move to another
worker.
"""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from a2a import types
from a2a.types import TaskState
from a2a.utils.proto_utils import to_stream_response
from google.protobuf.json_format import MessageToDict

from vgd_kernel.features.agents.calls import CallFailedError
from vgd_kernel.features.agents.offering.a2a_formats import (
    agent_message,
    data_part,
    legacy_notification,
    parts_of,
)
from vgd_kernel.features.agents.offering.a2a_push import Pusher
from vgd_kernel.features.agents.offering.calls import TURN, IncomingCall, Offering
from vgd_kernel.features.agents.offering.responses import Answer
from vgd_kernel.features.agents.offers import PROGRESS
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.llm.questions import DURABLE_PREFIX
from vgd_kernel.toolkit.llm.streaming import TEXT

MAX_FINISHED = 200
MAX_FINISHED_BYTES = 32_000_000
"""Limits on the finished tasks that can still be fetched; the oldest are evicted."""

ARTIFACT = "answer"

ENDS = (
    TaskState.TASK_STATE_COMPLETED,
    TaskState.TASK_STATE_FAILED,
    TaskState.TASK_STATE_CANCELED,
    TaskState.TASK_STATE_REJECTED,
)
RESTS = (*ENDS, TaskState.TASK_STATE_INPUT_REQUIRED)
"""States in which a blocking request returns."""

_ENDS_BY_CODE = {
    "ECANCELED": TaskState.TASK_STATE_CANCELED,
    "EDENIED": TaskState.TASK_STATE_REJECTED,
}
_KEY = f"{DURABLE_PREFIX}task:"


@dataclass(eq=False)
class TaskEntry:
    """An A2A task with its server-side state.

    Attributes:
        task: The task as callers see it.
        owner: The only caller who can access it.
        call: The flow's call; None once it has finished.
        pushes: Push notification configurations, by ID.
        legacy_pushes: The IDs of those that an A2A 0.3 client registered.
        listeners: Queues that receive its events, and None when the node stops.
        streamed: The text chunks that were sent as parts of its artifact.
        is_message: The flow responds with a message instead of a task.
        is_known: The caller has received its ID.
    """

    task: types.Task
    owner: str
    call: IncomingCall | None = None
    pushes: dict[str, types.TaskPushNotificationConfig] = field(default_factory=dict)
    legacy_pushes: set[str] = field(default_factory=set)
    listeners: list[asyncio.Queue[Any]] = field(default_factory=list)
    streamed: list[str] = field(default_factory=list)
    is_message: bool = False
    is_known: bool = True


class Tasks:
    """The tasks of one offer; ``jobs`` maps their IDs to them, oldest first."""

    def __init__(self, offering: Offering, pusher: Pusher) -> None:
        """Restore the tasks from the node's state."""
        self.jobs: dict[str, TaskEntry] = {}
        self._ctx, self._calls, self._pusher = offering.ctx, offering.calls, pusher
        self._finished: dict[str, int] = {}
        for key, record in list(self._ctx.state.items()):
            if key.startswith(_KEY):
                job = TaskEntry(types.Task.FromString(record["task"]), record["owner"])
                configs = map(types.TaskPushNotificationConfig.FromString, record["pushes"])
                job.pushes = {config.id: config for config in configs}
                job.legacy_pushes = set(record.get("legacy_pushes", ()))
                self.jobs[job.task.id] = job
        for job in sorted(self.jobs.values(), key=lambda job: job.task.status.timestamp.seconds):
            if job.task.status.state in ENDS:
                self._finished[job.task.id] = job.task.ByteSize()
            elif call := self._calls.get(job.task.id, job.owner, "a2a"):
                self._attach(job, call)
                self._turn(job, call)
            else:
                self._finish(job, TaskState.TASK_STATE_FAILED, "The task was lost in a restart.")

    def close(self) -> None:
        """Close the streams; the tasks resume when the node starts again."""
        for job in self.jobs.values():
            for queue in job.listeners:
                queue.put_nowait(None)

    def add(self, call: IncomingCall, message: types.Message, context_id: str) -> TaskEntry:
        task = types.Task(id=call.id, context_id=context_id)
        job = self.jobs[call.id] = TaskEntry(task, call.caller, is_known=False)
        self.note(job, message)
        task.status.state = TaskState.TASK_STATE_SUBMITTED
        task.status.timestamp.FromNanoseconds(int(self._ctx.time() * 1000) * 10**6)
        self._attach(job, call)
        return job

    def note(self, job: TaskEntry, message: types.Message) -> None:
        job.task.history.append(message)
        job.task.history[-1].task_id = job.task.id
        job.task.history[-1].context_id = job.task.context_id

    def _attach(self, job: TaskEntry, call: IncomingCall) -> None:
        job.call, call.listener = call, partial(self._on_event, job, call)

    async def persist(self, job: TaskEntry) -> None:
        job.is_known = True
        await self._ctx.persist(*self._store(job))

    def _store(self, job: TaskEntry) -> list[str]:
        if job.task.id not in self.jobs:
            return []
        pushes = [config.SerializeToString() for config in job.pushes.values()]
        record = {"owner": job.owner, "task": job.task.SerializeToString(), "pushes": pushes}
        record["legacy_pushes"] = sorted(job.legacy_pushes)
        self._ctx.state[_KEY + job.task.id] = record
        return [_KEY + job.task.id, *([self._calls.keep(job.call)] if job.call else [])]

    def listen(self, job: TaskEntry) -> asyncio.Queue[Any]:
        """Return a queue of the events from now on, for `events`."""
        job.listeners.append(asyncio.Queue())
        return job.listeners[-1]

    async def events(
        self, job: TaskEntry, queue: asyncio.Queue[Any], until: tuple[int, ...]
    ) -> AsyncIterator[Any]:
        """Yield the events of a queue up to one of these states, or until the node stops."""
        while (event := await queue.get()) is not None:
            is_status = isinstance(event, types.TaskStatusUpdateEvent)
            if is_status and event.status.state == TaskState.TASK_STATE_INPUT_REQUIRED:
                await self.persist(job)
            yield event
            if is_status and event.status.state in until:
                return

    def set_status(self, job: TaskEntry, state: Any, parts: list[types.Part] | None = None) -> None:
        task = job.task
        status = types.TaskStatus(
            state=state, message=agent_message(task, parts) if parts else None
        )
        status.timestamp.FromNanoseconds(int(self._ctx.time() * 1000) * 10**6)
        task.status.CopyFrom(status)
        ids = {"task_id": task.id, "context_id": task.context_id}
        self._publish(job, types.TaskStatusUpdateEvent(status=status, **ids))

    def _publish(self, job: TaskEntry, event: Any, *, is_pushed: bool = True) -> None:
        for queue in job.listeners:
            queue.put_nowait(event)
        if is_pushed:
            self._push(job, event)

    def _push(self, job: TaskEntry, event: Any) -> None:
        for config in job.pushes.values():
            if config.id not in job.legacy_pushes:
                self._pusher.push(config, MessageToDict(to_stream_response(event)))
            elif isinstance(event, types.TaskStatusUpdateEvent):
                self._pusher.push(config, legacy_notification(job.task))

    def _artifact(
        self, job: TaskEntry, parts: list[types.Part], *, append: bool, is_last: bool
    ) -> Any:
        return types.TaskArtifactUpdateEvent(
            task_id=job.task.id,
            context_id=job.task.context_id,
            artifact=types.Artifact(artifact_id=ARTIFACT, name=ARTIFACT, parts=parts),
            append=append,
            last_chunk=is_last,
        )

    def _on_event(self, job: TaskEntry, call: IncomingCall, kind: str, payload: Any) -> None:
        if kind == TURN:
            self._turn(job, call)
        elif kind == PROGRESS:
            text = payload["text"] or f"{payload['percent']:g} %"
            self.set_status(job, TaskState.TASK_STATE_WORKING, [types.Part(text=text)])
        elif kind == TEXT:
            parts, append = [types.Part(text=payload)], bool(job.streamed)
            job.streamed.append(payload)
            event = self._artifact(job, parts, append=append, is_last=False)
            self._publish(job, event, is_pushed=False)

    def _turn(self, job: TaskEntry, call: IncomingCall) -> None:
        outcome, question, state = call.outcome, call.question, job.task.status.state
        if isinstance(outcome, CallFailedError):
            self._finish(job, _ENDS_BY_CODE.get(outcome.code, TaskState.TASK_STATE_FAILED), outcome)
        elif outcome is not None:
            try:
                self._complete(job, outcome)
            except FlowError as error:
                self._finish(job, TaskState.TASK_STATE_FAILED, error)
        elif question is None or not call.is_asking:
            waits = [types.Part(text="Waiting for human input.")] if question else None
            self.set_status(job, TaskState.TASK_STATE_WORKING, waits)
        elif state != TaskState.TASK_STATE_INPUT_REQUIRED or self._is_new(job, question.id):
            choices = f" ({', '.join(question.choices)})" if question.choices else ""
            about = {"question": question.id, "choices": list(question.choices)}
            part = types.Part(text=question.text + choices)
            part.metadata.CopyFrom(
                data_part({**about, "details": question.details}).data.struct_value
            )
            self.set_status(job, TaskState.TASK_STATE_INPUT_REQUIRED, [part])
            job.task.history.append(job.task.status.message)
            self._ctx.spawn(self.persist(job))

    def _is_new(self, job: TaskEntry, question: str) -> bool:
        return bool(job.task.status.message.parts[0].metadata["question"] != question)

    def _complete(self, job: TaskEntry, answer: Answer) -> None:
        parts, streamed = parts_of(answer), "".join(job.streamed)
        if answer.reply in ("status", "message", "rejected"):
            job.is_message = answer.reply == "message"
            is_rejected = answer.reply == "rejected"
            state = TaskState.TASK_STATE_REJECTED if is_rejected else TaskState.TASK_STATE_COMPLETED
            self._finish(job, state, parts)
            return
        whole = self._artifact(job, parts, append=False, is_last=True)
        job.task.artifacts.append(whole.artifact)
        if streamed and isinstance(answer.value, str) and answer.value.startswith(streamed):
            rest = [
                types.Part(text=answer.value[len(streamed) :], metadata=parts[0].metadata or None)
            ]
            self._publish(
                job, self._artifact(job, rest, append=True, is_last=True), is_pushed=False
            )
            self._push(job, whole)
        else:
            self._publish(job, whole)
        self._finish(job, TaskState.TASK_STATE_COMPLETED, [])

    def _finish(self, job: TaskEntry, state: Any, remark: object) -> None:
        parts = remark if isinstance(remark, list) else [types.Part(text=str(remark))]
        self.set_status(job, state, parts)
        keys = [self._calls.release(job.call)] if job.call else []
        job.call, job.streamed = None, []
        keys += self._store(job)
        self._finished[job.task.id] = job.task.ByteSize()
        while len(self._finished) > 1 and (
            len(self._finished) > MAX_FINISHED or sum(self._finished.values()) > MAX_FINISHED_BYTES
        ):
            oldest = next(iter(self._finished))
            del self._finished[oldest], self.jobs[oldest]
            self._ctx.state.pop(_KEY + oldest, None)
        if job.is_known:  # else a restart would run it again
            self._ctx.spawn(self._ctx.persist(*keys))
