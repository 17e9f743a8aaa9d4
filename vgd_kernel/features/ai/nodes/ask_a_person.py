"""The ``ask a person`` node: holds a message until a user answers a question about it."""

from collections.abc import Mapping
from typing import Any, ClassVar, Literal
from urllib.parse import urlencode

from pydantic import Field

from vgd_kernel.features.ai.nodes._question_routes import path_of, serve_questions, url_field
from vgd_kernel.features.tables.reports.pages.page_node import check_access
from vgd_kernel.model import UNDEFINED, Context, Message, NodeSpec, OutputsFrom, Receive, text_field
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import field
from vgd_kernel.model.form import hint
from vgd_kernel.model.message import clone_value
from vgd_kernel.toolkit.js.mustache import compile_template
from vgd_kernel.toolkit.llm.questions import DURABLE_PREFIX, Question
from vgd_kernel.toolkit.net.http import HttpServer, PageServer
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.credentials import NodeWithCredentials
from vgd_kernel.toolkit.security.redaction import redact
from vgd_kernel.toolkit.values import paths

SUBJECT_CHARACTERS = 120
"""The length of a link's ``topic``, which becomes a title or an email's subject."""


class AskAPerson(NodeWithCredentials):
    """Holds each message until a person answers a question about it, however long that takes.

    **Question**: a Mustache template, such as `Send this to {{to}}?`. With **options** the answer
    is one of them, without them it is free text. **Show** selects the data that is displayed with
    the question.

    **Output**: the same message with the answer in `msg.answer`; route on it with a *switch*.
    `msg.answered_by` names the user, after a login.

    **Answering**: in the *Questions* panel of the canvas; in Python with `run.questions()` and
    `run.answer(id, "yes")`, on a deployment too; or at its **path**, once that is set.

    **Page**: a browser gets the open questions with their buttons. Anyone but you needs a
    **password**, a **token** or **Public**. A login replaces the password, but not the token.

    **JSON**: `GET PATH` lists the open questions, `POST PATH/ID` with `{"answer": "yes"}` answers
    one. The same rules apply; send the token or password as `Authorization: Bearer`.

    **Links**: a second output sends each new question, for *notify* or *send email*.
    It has `topic`, `payload`, `link` and `question`. In a graph, the nodes after it are not steps.

    Open questions survive edits of the node. They survive restarts where the flow's state is
    stored: in a deployment, also on another worker, and with `flow.run(state="FILE")`. After a
    *langgraph* node, the question interrupts its thread. At most 10,000 are open at a time.
    """

    spec = NodeSpec(
        type="ask a person",
        category="ai",
        color="#F4C7A1",
        icon="person",
        reaches="nothing",
        keeps=True,
        tags=("human", "approve", "approval", "interrupt", "review", "wait", "human in the loop"),
        outputs=OutputsFrom("outputs"),
        output_labels=("answer", "link to a new question"),
        form={
            "question": hint(),
            "options": hint(widget="texts"),
            "show": hint(),
            "output": hint(),
            "url": hint(),
            "outputs": hint(
                "Link to each question",
                widget="choice",
                number=True,
                labels={"1": "do not send", "2": "send to a second output"},
            ),
        },
    )
    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {
        "token": "password",
        "password": "password",
    }

    question: str = text_field("Go on?", title="Question", description="A Mustache template.")
    options: list[str] = Field(
        default=["yes", "no"], title="Options", description="Leave empty to accept any text."
    )
    show: str = text_field("payload", title="Show", description="A message property. Optional.")
    output: str = text_field("answer", title="Store answer in", description="A message property.")
    url: str = url_field()
    public: bool = Field(
        default=False,
        title="Public",
        description="Anyone who can reach the port can read and answer its questions.",
    )
    outputs: int = Field(
        default=1, ge=1, le=2, title="Outputs", description="The second sends each question's link."
    )

    def _check_page(self) -> None:
        password = self._credentials["password"]
        if password or self.public:
            check_access(self.url.strip(), password, is_public=self.public)
            if self._credentials["token"]:
                raise FlowError(
                    "A page with a token always requires it. Remove the password or Public."
                )
        if self.outputs == 2 and not self.url.strip():
            raise FlowError("A link needs a page. Set the HTTP path, such as /approvals.")

    def start(self, ctx: Context) -> Receive:
        """Restore stored questions, and ask one for each message."""
        self._check_page()
        with field(ctx, "question"):
            render = compile_template(self.question, lambda name: UNDEFINED, escape=False)
        with field(ctx, "show"):
            shown = paths.getter(self.show) if self.show else lambda msg: UNDEFINED
        with field(ctx, "output"):
            put = paths.setter(self.output or "answer")
        choices = [choice.strip() for choice in self.options if choice.strip()]

        def note_user(question: Question, user: str) -> None:
            ctx.state.setdefault(_users_key(question), []).append(user)
            ctx.spawn(ctx.persist(_users_key(question)))

        async def resume(question: Question, answer: Any) -> None:
            question.msg.pop("answered_by", None)  # that of an earlier question
            if users := ctx.state.pop(_users_key(question), None):
                question.msg["answered_by"] = users.pop(0)
                if users:
                    ctx.state[_users_key(question)] = users
            put(question.msg, answer)
            ctx.send(question.msg)

        def show_count(count: int) -> None:
            ctx.status(*(("yellow", "ring", f"{count} waiting") if count else ()))

        people = ctx.people(resume, on_change=show_count)
        serve_questions(
            ctx,
            self.url,
            self._credentials["token"],
            lambda question: question.node == ctx.id,
            password=self._credentials["password"],
            is_public=self.public,
            on_answer=note_user,
        )
        if self.outputs == 2:
            _send_links(ctx, path_of(self.url))

        async def receive(msg: Message) -> None:
            value = shown(msg)
            details = None if value is UNDEFINED else value
            await people.ask(msg, render(msg), choices=choices, details=details)

        return receive


def _users_key(question: Question) -> str:
    """Return the state's key for who has answered, until the node resumes with that answer.

    It has the message's ID, because a graph opens a step's question under another ID.
    """
    return f"{DURABLE_PREFIX}answered by:{question.msg.get('_msgid')}"


def _send_links(ctx: Context, path: str) -> None:
    """Send a link once a question can be answered, which in a graph is after its step."""
    server = ctx.service(HttpServer)  # type: ignore[type-abstract]  # by protocol
    if not isinstance(server, PageServer):
        raise FlowError("A link needs a page. Start vgd serve without --processes.")

    def send_link(question: Question | None) -> None:
        if question is None or question.node != ctx.id:
            return
        link = f"{server.link_to(path)}?{urlencode({'question': question.id})}"
        text = redact(question.text)
        msg = {
            "_msgid": ctx.new_id(),
            "topic": " ".join(text.split())[:SUBJECT_CHARACTERS],
            "payload": f"{text}\n\n{link}",
            "link": link,
            "question": clone_value({**question.to_json(), "text": text}),
        }
        ctx.outputs[1](msg)

    platform(ctx).watch_questions(send_link)
