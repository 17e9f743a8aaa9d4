"""`Chat`: the notebook object for conversing with a flow, in a cell's widget or in code."""

from __future__ import annotations

import base64
import mimetypes
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, fields
from pathlib import Path
from typing import TYPE_CHECKING, Any

from vgd_kernel.model.document.cases import FlowCase, add_case, cases_of, parse_case
from vgd_kernel.model.errors import CallError, FlowError, VgdError
from vgd_kernel.notebook.front_ends import reconnect
from vgd_kernel.notebook.output import _is_watched
from vgd_kernel.toolkit.units.times import Duration, to_seconds

if TYPE_CHECKING:
    import pandas as pd

    from vgd_kernel.features.ai.notebook.chat_widget import ChatWidget
    from vgd_kernel.notebook.base_flow import BaseFlow

AskNode = Callable[[str, Mapping[str, Any]], Any]
"""Asks the *chat in* node a question, with its arguments, and waits for the answer."""

_RATINGS = ("time", "conversation", "text", "answer", "rating", "sources", "tools")


@dataclass(frozen=True, slots=True, repr=False)
class ChatReply:
    """A chat message and the flow's response to it.

    Attributes:
        text: The user's message.
        answer: The response, as Markdown.
        state: ``done``, ``waiting`` (for `Chat.reply`), ``working``, ``stopped`` or ``failed``.
        tools: The calls: ``name``, ``args``, ``result``, ``failed``.
        sources: The cited sources: ``number``, ``title``, ``text``, ``url``.
        questions: The flow's questions: ``text``, ``choices``, ``details``, ``answer``.
        usage: ``input_tokens``, ``output_tokens`` and ``cost``, if known; ``is_estimate`` if true.
        rating: 1 for thumbs up, -1 for thumbs down, else 0.
        document: The name of the attached document.
        gaps: The parts of that document that could not be read.
        is_truncated: The answer, or one that led to it, was cut off at a model's token limit.
    """

    id: str
    text: str
    answer: str
    state: str
    error: str
    tools: list[dict[str, Any]]
    sources: list[dict[str, Any]]
    questions: list[dict[str, Any]]
    usage: dict[str, float]
    seconds: float
    rating: int
    document: str = ""
    gaps: str = ""
    is_truncated: bool = False

    @classmethod
    def of(cls, turn: Mapping[str, Any]) -> ChatReply:
        """Create a reply from the node's record of a turn."""
        return cls(**{each.name: turn[each.name] for each in fields(cls) if each.name in turn})

    def __repr__(self) -> str:
        """Give the answer as plain text, with the tools before it and the sources after it."""
        return "\n".join(
            filter(
                None,
                [
                    self.gaps and f"[{self.document} was partly read: {self.gaps}]",
                    *(f"[tool {call['name']}]" for call in self.tools),
                    *(f"[asks: {q['text']} {q['answer'] or '(open)'}]" for q in self.questions),
                    self.answer,
                    "[cut off at the token limit]" if self.is_truncated else "",
                    *(f"[{source['number']}] {source['title']}" for source in self.sources),
                    self.error and f"[failed: {self.error}]",
                ],
            )
        )


class Chat:
    """A chat with a flow; see `Flow.chat`. Code and the cell's output share one conversation."""

    def __init__(self, ask: AskNode, *, flow: BaseFlow | None = None, height: int = 480) -> None:
        """Take a connection to the *chat in* node, and the flow to add test cases to."""
        self._conversation = ""
        self._ask = ask
        self._flow = flow
        self._height = height
        self._widget: ChatWidget | None = None

    @property
    def conversation(self) -> str:
        """The current conversation's ID. Set it to one from `conversations` to resume that one."""
        return self._conversation

    @conversation.setter
    def conversation(self, id: str) -> None:
        self._conversation = id
        self._show()

    @property
    def url(self) -> str:
        """The chat page's URL on the machine that runs the node, or empty if there is no page."""
        return str(self._ask("about", {})["url"])

    def ask(
        self,
        text: str,
        *,
        image: str | Path | None = None,
        document: str | Path | None = None,
        timeout_s: Duration = 600.0,
    ) -> ChatReply:
        """Send a message and wait for the response or a follow-up question; see `reply`.

        Args:
            image: A PNG, JPEG, GIF or WebP file to attach.
            document: A file that the *load* node can read. It stays with the conversation.
            timeout_s: The timeout in seconds. A timeout or an interrupt cancels the response.

        Raises:
            CallError: The flow failed or timed out.
            FlowError: The message was rejected.
        """
        timeout_s = to_seconds(timeout_s)
        args = {"text": text, "conversation": self.conversation}
        if document:
            file = Path(document)
            args |= {"document": _data_url(file, "document"), "filename": file.name}
        turn = self._ask("say", {**args, "image": _data_url(Path(image)) if image else ""})
        self._conversation = turn["conversation"]
        return self._wait(turn, timeout_s)

    def reply(self, answer: str, *, timeout_s: Duration = 600.0) -> ChatReply:
        """Answer the flow's question, such as an approval request, and wait like `ask`."""
        timeout_s = to_seconds(timeout_s)
        last = self._last()
        question = next((each for each in last.questions if each["answer"] is None), None)
        if question is None:
            raise FlowError("The flow has no pending question. Send a message with chat.ask(text).")
        args = {"turn": last.id, "question": question["id"], "answer": answer}
        return self._wait(self._ask("reply", args), timeout_s)

    def _wait(self, turn: Mapping[str, Any], timeout_s: float) -> ChatReply:
        self._show()
        deadline = time.monotonic() + timeout_s
        try:
            while turn["state"] == "working":
                if (left_s := deadline - time.monotonic()) <= 0:
                    raise CallError(f"No response within {timeout_s:g} s. Increase timeout_s.")
                look = {"turn": turn["id"], "after": turn["revision"], "wait_s": min(left_s, 1.0)}
                turn = self._ask("watch", look)
        finally:
            if turn["state"] == "working":
                with suppress(VgdError):  # the flow is gone, which the first error says
                    self._ask("stop", {"turn": turn["id"]})
        if turn["state"] == "failed":
            raise CallError(turn["error"])
        return ChatReply.of(turn)

    def rate(self, rating: int) -> None:
        """Rate the last response thumbs up (1) or down (-1), or clear the rating (0)."""
        self._ask("rate", {"turn": self._last().id, "rating": rating})
        self._show()

    def new(self) -> None:
        """Start a new conversation."""
        self.conversation = ""

    def turns(self) -> list[ChatReply]:
        """Return the current conversation, oldest message first."""
        return list(map(ChatReply.of, self._ask("turns", {"conversation": self.conversation})))

    def _last(self) -> ChatReply:
        if turns := self.turns():
            return turns[-1]
        raise FlowError("The conversation is empty. Send a message with chat.ask(text).")

    def conversations(self) -> pd.DataFrame:
        """Return the 200 most recent conversations, including those of page visitors."""
        return _frame(self._ask("conversations", {}), ("id", "title", "time", "of_visitor"))

    def ratings(self) -> pd.DataFrame:
        """Return the rated responses from all conversations. ``rating`` is 1 or -1."""
        return _frame(self._ask("ratings", {}), _RATINGS)

    def case(self, name: str, *, live: bool = False) -> FlowCase:
        """Return the current conversation as a test case; see `add_case`."""
        args = {"conversation": self.conversation, "name": name, "live": live}
        return parse_case(self._ask("case", args))

    def add_case(self, name: str, *, live: bool = False) -> FlowCase:
        """Add the current conversation as a test case, replacing any with the same name.

        Run it with ``flow.test()``, or with ``vgd test`` after ``flow.save()``. In a notebook, it
        is stored with the canvas changes.

        Args:
            name: The test name, describing the expected behavior.
            live: Call the models again and expect identical responses. By default, the recorded
                responses are replayed, and the test checks the prompts and what reaches *chat out*.

        Raises:
            FlowError: The conversation has no finished answer, or this is a deployment's chat.
        """
        if self._flow is None:
            raise FlowError(
                "A deployment cannot be modified. Get the case with chat.case(name), and add it "
                "to the flow with vgd_kernel.model.document.cases.add_case."
            )
        case = self.case(name, live=live)
        self._flow.take_edits()
        with self._flow.drawing():  # stored as a canvas change, since no cell recreates it
            add_case(self._flow, case)
        return case

    def _show(self) -> None:
        if self._widget is not None:
            self._widget.show(self.conversation)

    def _answer(self, question: str, args: Mapping[str, Any]) -> Any:
        """Handle a request from the chat widget."""
        if question == "shown":
            self._conversation = str(args["conversation"])
            return None
        if question == "present":
            return self.conversation
        if question == "add_case" and self._flow is not None:
            if any(case.name == args["name"] for case in cases_of(self._flow)):
                raise FlowError(
                    f"The flow already has a test case named {args['name']!r}. Choose a different "
                    "name."
                )
            self.add_case(str(args["name"]), live=bool(args["live"]))
            return None
        return self._ask(question, args)

    def __repr__(self) -> str:
        """Give the present conversation as plain text."""
        try:
            turns = self.turns()
        except VgdError as error:
            return f"<Chat: {error}>"
        return (
            "\n\n".join(f"> {turn.text}\n{turn!r}" for turn in turns) or "<Chat: no messages yet>"
        )

    def _repr_mimebundle_(self, **_: Any) -> tuple[dict[str, Any], dict[str, Any]]:
        """Display the chat widget, or the transcript if there is no frontend."""
        plain = {"text/plain": repr(self)}
        if not _is_watched():
            return plain, {}
        if self._widget is None:
            from vgd_kernel.features.ai.notebook.chat_widget import ChatWidget

            self._widget = ChatWidget(self._answer, self._height, has_flow=self._flow is not None)
        reconnect(self._widget)
        shown, metadata = self._widget._repr_mimebundle_()
        return {**shown, **plain}, metadata


def _frame(rows: list[dict[str, Any]], columns: tuple[str, ...]) -> pd.DataFrame:
    import pandas as pd

    frame = pd.DataFrame(rows, columns=list(columns))
    return frame.assign(time=pd.to_datetime(frame["time"], unit="s", utc=True))


def _data_url(file: Path, noun: str = "image") -> str:
    try:
        data = file.read_bytes()
    except OSError as error:
        raise FlowError(
            f"Could not read the {noun} {file}: {error.strerror}. Check the path."
        ) from None
    kind = mimetypes.guess_type(file)[0] or f"image/{file.suffix[1:].lower()}"
    return f"data:{kind};base64,{base64.b64encode(data).decode()}"
