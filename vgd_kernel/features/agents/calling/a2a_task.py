"""Builds the client's view of an A2A task from the agent's events, without I/O."""

from collections.abc import Iterable
from itertools import pairwise, takewhile
from typing import Any

from a2a.types import Artifact, Message, Part, Role, StreamResponse, Task, TaskState, TaskStatus
from google.protobuf.json_format import MessageToDict

from vgd_kernel.toolkit.llm.tools import NOTE, File

_AT_WORK = ("unspecified", "submitted", "working")


class TaskView:
    """An A2A task, or the single message of an agent that responds without a task.

    Attributes:
        task: The last known state.
        message: The response, when there is no task.
        size_bytes: The total size of the artifacts and status messages.
        answered: The input-required status that was already answered. Agents keep reporting it for
            a while, and it must not be mistaken for their next question.
    """

    def __init__(self, id: str = "", *, streamed: int = 0) -> None:
        """Start with the ID, if known; ``streamed`` counts the characters already streamed."""
        self.task = Task(id=id)
        self.message: Message | None = None
        self.size_bytes = 0
        self.answered: TaskStatus | None = None
        self._streamed = streamed
        self._remarks: list[Message] = []

    @property
    def state(self) -> str:
        """The state's name in A2A 0.3, such as ``working`` or ``input-required``."""
        if self.message is not None:
            return "completed"
        state = self.task.status.state
        name = TaskState.Name(state) if state in TaskState.values() else "unspecified"
        return str(name).removeprefix("TASK_STATE_").lower().replace("_", "-")

    @property
    def is_at_work(self) -> bool:
        """Whether the task is still running and needs no input."""
        return self.state in _AT_WORK

    @property
    def remark(self) -> str:
        """The status message: progress, a question, or the reason for a failure."""
        return _text(self.task.status.message.parts)

    def take(self, event: StreamResponse) -> str:
        """Apply an event; return the text of the answer that is new with it."""
        match event.WhichOneof("payload"):
            case "task":
                return self.take_task(event.task)
            case "message":
                self.message = event.message
                self.task.context_id = self.task.context_id or event.message.context_id
                return "" if self._streamed else _text(event.message.parts)
            case "status_update":
                update = event.status_update
                self.task.id, self.task.context_id = update.task_id, update.context_id
                self.task.status.CopyFrom(update.status)
                self._note(update.status.message)
            case "artifact_update":
                return self._add(event.artifact_update.artifact, event.artifact_update.append)
        return ""

    def take_task(self, task: Task) -> str:
        """Replace the task with a full snapshot; return the text not yet streamed."""
        self.task = task
        if task.status == self.answered:
            task.status.CopyFrom(TaskStatus(state=TaskState.TASK_STATE_SUBMITTED))
        self.size_bytes = sum(artifact.ByteSize() for artifact in task.artifacts)
        self._note(task.status.message)
        text = _text(part for artifact in task.artifacts for part in artifact.parts)
        new, self._streamed = text[self._streamed :], max(self._streamed, len(text))
        return new

    def _note(self, remark: Message) -> None:
        if remark.parts and [remark] != self._remarks[-1:]:
            self._remarks.append(remark)
            self.size_bytes += remark.ByteSize()

    def _add(self, artifact: Artifact, is_appended: bool) -> str:
        self.size_bytes += artifact.ByteSize()
        id = artifact.artifact_id
        known = next((each for each in self.task.artifacts if each.artifact_id == id), None)
        if known is None:
            self.task.artifacts.append(artifact)
        elif is_appended:
            known.parts.extend(artifact.parts)
        else:  # streamed chunks cannot be retracted; the final result has the right text
            known.CopyFrom(artifact)
            return ""
        text = _text(artifact.parts)
        self._streamed += len(text)
        return text

    def stated(self) -> list[Any]:
        """Return the values of the artifacts, or else of the final message; files are `File`."""
        artifacts = self.task.artifacts if self.state == "completed" else ()
        values = [value for artifact in artifacts for value in _values(artifact.parts)]
        if _is_blank(values):
            values = _values((self.message or self.task.status.message).parts)
        return [] if _is_blank(values) else values

    def parts(self) -> list[Any]:
        """Return the `stated` values, or else what the agent said since the user's last message."""
        if (values := self.stated()) or self.is_at_work:
            return values
        history = takewhile(lambda each: each.role != Role.ROLE_USER, reversed(self.task.history))
        messages = max([*history][::-1], self._remarks, key=len)
        values = [value for message in messages for value in _values(message.parts)]
        texts = [value for value in values if isinstance(value, str)]
        if all(later.startswith(text) for text, later in pairwise(texts)):
            texts = texts[-1:]  # each status repeats the text so far
        are_chunks = any(text != text.strip() for text in texts)
        values = [
            ("" if are_chunks else "\n").join(texts),
            *(value for value in values if not isinstance(value, str)),
        ]
        return [value for value in values if not _is_blank([value])]

    def whole(self) -> list[Any]:
        """Return everything that a model needs: named artifacts, the status message and notes."""
        artifacts, values = self.task.artifacts, list[Any]()
        for each in artifacts:
            if each.description or any(other.name != each.name for other in artifacts):
                values.append(f"[{': '.join(filter(None, (each.name, each.description)))}]")
            values += _values(each.parts)
        if _is_blank([value for each in artifacts for value in _values(each.parts)]):
            return self.parts() + self.notes()
        if self.state != "completed":
            return [*self.parts(), "[Its results so far]", *values, *self.notes()]
        remarks = _values((self.message or self.task.status.message).parts)
        return values + [each for each in remarks if each not in values] + self.notes()

    def notes(self) -> list[str]:
        """Return the notes that an *offer* node put in the metadata of the `parts`."""
        holders: list[Artifact | Message] = [*self.task.artifacts, self.message or Message()]
        metadata = (part.metadata for each in holders for part in each.parts)
        return [str(each[NOTE]) for each in metadata if NOTE in each]

    def answer(self) -> Any:
        """Return the `parts` as a string, value or list."""
        values = _plain(self.parts())
        if all(isinstance(value, str) for value in values):
            return "\n".join(values)
        return values[0] if len(values) == 1 else values

    def to_json(self) -> dict[str, Any]:
        """Return the value of ``msg.task``."""
        task = self.task
        artifacts = [
            {"name": each.name, "parts": _plain(_values(each.parts))} for each in task.artifacts
        ]
        about = {"id": task.id, "contextId": task.context_id, "state": self.state}
        return {**about, "text": self.remark, "artifacts": artifacts}


def _text(parts: Iterable[Part]) -> str:
    return "".join(part.text for part in parts)


def _is_blank(values: list[Any]) -> bool:
    return all(isinstance(value, str) and not value.strip() for value in values)


def _plain(values: list[Any]) -> list[Any]:
    return [(each.url or each.data) if isinstance(each, File) else each for each in values]


def _values(parts: Iterable[Part]) -> list[Any]:
    """Convert A2A parts to values: adjacent texts are joined, and files become `File`."""
    values: list[Any] = []
    texts: list[str] = []
    for part in (*parts, None):
        kind = None if part is None else part.WhichOneof("content")
        if part is not None and kind == "text":
            texts.append(part.text)
            continue
        if texts:
            values.append("".join(texts))
            texts = []
        if part is not None and kind is not None:
            values.append(
                restore_integers(MessageToDict(part.data))
                if kind == "data"
                else File(part.filename, part.media_type, None if part.url else part.raw, part.url)
            )
    return values


def restore_integers(value: Any) -> Any:
    """Convert integral floats to ints, because Protocol Buffers values are all doubles."""
    if isinstance(value, dict):
        return {key: restore_integers(item) for key, item in value.items()}
    if isinstance(value, list):
        return [restore_integers(item) for item in value]
    is_whole = isinstance(value, float) and value.is_integer() and abs(value) <= 2**53
    return int(value) if is_whole else value
