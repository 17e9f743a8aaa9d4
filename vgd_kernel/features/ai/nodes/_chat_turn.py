"""The record of one chat turn: the user's message, the response, tool calls and sources.

Also builds the message that a turn sends into the flow, and formats the response as Markdown.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, fields
from typing import Any, Literal

from vgd_kernel.features.ai.attachments import ATTACHED, JUST_ATTACHED
from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.llm.details import MAX_DETAILS, detail_text, listed_sources
from vgd_kernel.toolkit.llm.sessions import MAX_EXCHANGES
from vgd_kernel.toolkit.values.serialize import to_jsonable
from vgd_kernel.toolkit.values.table_values import with_row_labels

State = Literal["working", "waiting", "done", "stopped", "failed"]
Json = dict[str, Any]

MAX_RESPONSE_CHARS = 200_000
"""Some 50,000 tokens; a longer answer is cut in the chat, not in the flow."""

HIDDEN_ERROR = "The flow could not respond. Try again later."


@dataclass(slots=True)
class ChatTurn:
    """One chat turn. All fields are stored, and all except `steps` are sent to chat clients.

    Attributes:
        id: Also the ``_msgid`` of its message.
        time: When it began, in epoch seconds.
        gaps: The parts of that document that could not be read.
        revision: Grows with each change.
        tools: ``id``, ``name``, ``args``, ``result`` (None until there is one), ``failed``.
        sources: ``number``, ``title``, ``text``, ``url``.
        questions: ``id``, ``text``, ``details``, ``choices``, ``answer`` (None while open).
        usage: ``input_tokens``, ``output_tokens``, ``cost``, and ``is_estimate`` if true.
        seconds: How long the flow worked; waits for the person do not count.
        is_truncated: The model stopped at its token limit.
        rating: 1 for thumbs up, -1 for thumbs down.
        is_untrusted: The answer rests on retrieved text, and so does all that follows it.
        steps: For test cases, what models and people answered: ``node``, ``kind`` (``model``,
            ``person`` or ``out``), ``got`` (of the message that came) and ``gave``.
    """

    id: str
    conversation: str
    time: float
    text: str
    has_image: bool = False
    state: State = "working"
    revision: int = 0
    answer: str = ""
    error: str = ""
    tools: list[Json] = field(default_factory=list)
    sources: list[Json] = field(default_factory=list)
    questions: list[Json] = field(default_factory=list)
    usage: Json = field(default_factory=dict)
    seconds: float = 0.0
    is_truncated: bool = False
    rating: int = 0
    is_untrusted: bool = False
    steps: list[Json] = field(default_factory=list)
    document: str = ""
    gaps: str = ""

    @property
    def is_open(self) -> bool:
        """Whether the flow still works on it, or waits for the person."""
        return self.state in ("working", "waiting")

    def to_text(self) -> str:
        """Return the record that is stored."""
        return json.dumps({each.name: getattr(self, each.name) for each in fields(self)})

    @classmethod
    def from_text(cls, text: str) -> ChatTurn:
        """Return the turn of a stored record; fields of later releases are skipped."""
        record = json.loads(text)
        return cls(**{each.name: record[each.name] for each in fields(cls) if each.name in record})

    def view(self, *, has_details: bool = True) -> Json:
        """Return a copy for a chat; without details it has no tools, usage or cause of an error."""
        view: Json = json.loads(self.to_text())
        del view["steps"]
        if not has_details:
            view |= {"tools": [], "usage": {}, "error": self.error and HIDDEN_ERROR}
        return view

    def take_tool(self, call: Any) -> None:
        """Record a tool call, or add a result to the pending call with the same ID."""
        if not isinstance(call, Mapping):
            return
        id = str(call.get("id") or len(self.tools))
        row = next((row for row in self.tools if row["id"] == id and row["result"] is None), None)
        if row is None:
            if len(self.tools) >= MAX_DETAILS:
                return
            row = {"id": id, "name": "", "args": "", "result": None, "failed": False}
            self.tools.append(row)
        row |= {key: detail_text(call[key]) for key in ("name", "args", "result") if key in call}
        if error := call.get("error"):
            row |= {"failed": True, "result": detail_text(error)}

    def take_details(self, msg: Message) -> None:
        """Copy a message's tool calls, sources, and truncated and untrusted flags."""
        if isinstance(msg.get("tools"), list) and not self.tools:  # else pieces have brought them
            for call in msg["tools"]:
                if isinstance(call, Mapping) and "args" in call:
                    self.take_tool(call)
        if isinstance(msg.get("sources"), list):
            self.sources = listed_sources(msg)
        self.is_truncated = msg.get("truncated") is True
        self.is_untrusted |= bool(self.sources or msg.get("untrusted"))

    def add_usage(self, usage: Any) -> None:
        if not isinstance(usage, Mapping):
            return
        for key in ("input_tokens", "output_tokens", "cost"):
            amount = usage.get(key)
            if isinstance(amount, (int, float)) and 0 <= amount < float("inf"):
                self.usage[key] = self.usage.get(key, 0) + amount
                if usage.get("is_estimate") is True:
                    self.usage["is_estimate"] = True


def chat_message(
    text: str,
    session: str,
    image: str,
    before: Sequence[ChatTurn],
    passages: Sequence[Json] = (),
    document: str = "",
) -> Message:
    """Return what a *chat in* node sends for a text that follows some turns."""
    exchanges = [turn for turn in before if turn.state == "done" and turn.answer][-MAX_EXCHANGES:]
    history = [
        {"role": role, "content": content}
        for turn in exchanges
        for role, content in (("user", turn.text or "[image]"), ("assistant", turn.answer))
    ]
    msg: Message = {"payload": text, "session": session, "history": history}
    if image:
        msg["images"] = [image]
    if passages:
        msg[ATTACHED] = list(passages)
    if document:
        msg[JUST_ATTACHED] = document
    if passages or any(turn.is_untrusted for turn in before):
        msg["untrusted"] = True
    return msg


def answer_text(payload: Any) -> str:
    """Return a payload as Markdown: a text as it is, objects and lists as a block of JSON."""
    if payload is None:
        return ""
    if isinstance(payload, (str, int, float)):
        return detail_text(payload, MAX_RESPONSE_CHARS)
    data = to_jsonable(with_row_labels(payload))
    text = detail_text(json.dumps(data, indent=2, ensure_ascii=False), MAX_RESPONSE_CHARS)
    return "\n\n".join((f"```json\n{text}\n```", *_row_notes(data)))


def _row_notes(data: Any) -> Iterator[str]:
    """Yield a sentence for each table in JSON data that has only its first rows."""
    match data:
        case {"type": "DataFrame", "data": list(rows), "rows": int(count)} if count > len(rows):
            yield f"Only the first {len(rows):,} of {count:,} rows are shown."
        case dict() | list():
            for item in data.values() if isinstance(data, dict) else data:
                yield from _row_notes(item)
