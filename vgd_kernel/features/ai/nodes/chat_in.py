"""The chat in node: sends each message that a user types in a chat into the flow."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import fields
from typing import TYPE_CHECKING, ClassVar, Literal

from pydantic import Field

from vgd_kernel.model import Context, Label, NodeSpec, Receive, text_field
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.form import Browse, hint
from vgd_kernel.toolkit.net.http import HttpServer
from vgd_kernel.toolkit.security.credentials import NodeWithCredentials
from vgd_kernel.toolkit.security.guard import Reach

if TYPE_CHECKING:
    from vgd_kernel.features.ai.nodes._chat_conversations import Conversations


class ChatIn(NodeWithCredentials):
    """Sends what a user types in the *Chat* panel, in `flow.chat()` or on the chat's own page.

    Wire it to a *chat*, *agent* or any other nodes, and those to a *chat out* node. The chat shows
    streamed answers, tools, sources, cost and errors, and the questions of *ask a person*. Without
    a *chat out* in the flow, the first whole answer of a model is the reply.

    **Output**: the text in `msg.payload`; the conversation in `msg.session`, which models use for
    conversation memory; its last 20 exchanges in `msg.history`; an attached image (3 MB at most) in
    `msg.images`; `msg.chat` for *chat out*.

    **Documents** (5 MB at most) stay with their conversation, as passages in
    `msg.attached_documents`. *retrieve* searches them; *chat* and *agent* read them whole.
    Page visitors can attach them only if **Accept documents** is *Always*.

    **Stream responses** shows what any model writes for the message. Turn it off when later nodes
    check or filter the answer.

    **Page**: a path such as `/chat` serves the chat on the port of the *http in* nodes. Each
    browser sees only its own conversations and may send 20 messages a minute, with a total limit of
    120. It opens only for your account on this machine, until it has a **password** or is
    **Public**. Visitors answer questions and approve tools only if you turn that on.

    **API path**: a path such as `/v1` serves `/v1/chat/completions` and `/v1/models` for OpenAI's
    clients, which must send the **API key**. The model's name is that of this node, or of its tab.
    A request's `user` and `metadata` are in `msg.parameters`. Tokens are streamed only if a *chat*,
    *agent* or *answer* node leads directly to *chat out*. `usage` adds up all model nodes, if
    visitors may see the cost. If the flow fails, the client gets status 500 or an error event, and
    a client that disconnects cancels its request.

    **File**: conversations and ratings are stored in SQLite, on the machine where the node runs; in
    `TAB.chats.sqlite` unless a file is named. A conversation has at most 200 messages, and the
    page's 2,000 newest conversations are kept. In Python: `flow.chat().ratings()`.

    **In a deployment** it runs as one replica, on the same worker as *chat out*. The chat sees only
    the final answer of nodes on other workers, and cannot stop them.
    """

    spec = NodeSpec(
        type="chat in",
        category="ai",
        roles=("conversation",),
        color="#B9DDF2",
        icon="chat",
        reaches="files",
        guarded=True,
        reaches_if="file",
        inputs=0,
        gives={"payload": ("string",)},
        labels=(Label("chat in {page}"),),
        tags=("chat input", "trigger", "conversation", "playground", "assistant", "bot"),
        form={
            "greeting": hint(),
            "page": hint(),
            "documents": hint(
                labels={
                    "auto": "From you, if a retrieve node follows",
                    "always": "Always, also from page visitors",
                    "never": "Never",
                }
            ),
            "public": hint(section="Page visitors"),
            "visitors_details": hint(section="Page visitors"),
            "visitors_answer": hint(section="Page visitors"),
            "most_characters": hint(section="Limits and storage", half=True),
            "timeout_s": hint(section="Limits and storage", half=True),
            "file": hint(section="Limits and storage"),
            "api": hint(section="OpenAI-compatible API", half=True),
            "api_per_minute": hint(section="OpenAI-compatible API", half=True),
        },
        browse={"file": Browse("new")},
    )
    credential_fields: ClassVar[Mapping[str, Literal["text", "password"]]] = {
        "key": "password",
        "password": "password",
    }

    greeting: str = text_field("How can I help?", title="Greeting")
    page: str = text_field(
        title="Page", description="A path such as /chat. Leave empty to serve no page."
    )
    api: str = text_field(title="API path", description="A path such as /v1. Requires an API key.")
    api_per_minute: int = Field(default=120, ge=1, title="API requests per minute")
    stream: bool = Field(default=True, title="Stream responses")
    images: bool = Field(default=True, title="Accept images")
    visitors_details: bool = Field(default=True, title="See tool calls, cost and error details")
    visitors_answer: bool = Field(default=False, title="Answer questions and approve tools")
    most_characters: int = Field(default=20_000, ge=1, le=500_000, title="Maximum message length")
    timeout_s: float = Field(
        default=600,
        gt=0,
        title="Timeout (seconds)",
        description="Maximum time without output from the flow.",
    )
    file: str = text_field(title="File", description="Default: TAB.chats.sqlite.")
    documents: Literal["auto", "always", "never"] = Field(default="auto", title="Accept documents")
    public: bool = Field(
        default=False,
        title="Public",
        description="Anyone who can reach the port can open the page, without a password.",
    )

    def reach(self) -> Reach:
        return Reach(write=[self.file] if self.file else [])

    def start(self, ctx: Context) -> Receive:
        """Serve the chat; a message from a test case passes through unrecorded."""
        from vgd_kernel.features.ai.nodes._chat_backend import (
            OWNER_OPERATIONS,
            READ_OPERATIONS,
            WRITE_OPERATIONS,
            ChatBackend,
        )
        from vgd_kernel.features.ai.nodes._chat_conversations import ChatSettings, Conversations
        from vgd_kernel.features.tables.reports.pages.page_node import check_access

        if self._credentials["password"] or self.public:
            check_access(self.page.strip(), self._credentials["password"], is_public=self.public)
        values = {field.name: getattr(self, field.name) for field in fields(ChatSettings)}
        chat = Conversations(ctx, ChatSettings(**values))
        ctx.share(chat)
        backend = ChatBackend(chat)
        for name in (*READ_OPERATIONS, *OWNER_OPERATIONS, *WRITE_OPERATIONS):
            ctx.offer(name, backend.question(name), reads=name not in WRITE_OPERATIONS)
        if self.page.strip():
            self._serve_page(ctx, chat)
        if self.api.strip():
            from vgd_kernel.features.ai.nodes._completions import serve_completions

            serve_completions(chat, self._credentials["key"])
        return ctx.send

    def _serve_page(self, ctx: Context, chat: Conversations) -> None:
        from vgd_kernel.features.ai.nodes._chat_page import ChatPage
        from vgd_kernel.system.first_hop import owner_link
        from vgd_kernel.system.http_access import Access

        password = self._credentials["password"]
        access = Access(password=password, is_public=self.public, uses_browser_prompt=True)
        server = ctx.service(HttpServer)  # type: ignore[type-abstract]  # by protocol
        path = "/" + self.page.strip().strip("/")
        try:
            ctx.on_close(server.add_app(path, ChatPage(chat), access))
        except FlowError as error:  # not fatal: a test may run beside a live run
            ctx.status("red", "ring", error.seen)
            ctx.log(f"The chat page is unavailable: {error}", level="warn")
        else:
            if server.detour:
                ctx.log(server.detour, level="warn")
            url = f"{server.scheme}://localhost:{server.port}{server.root}{path}"
            chat.url = url if password or self.public else owner_link(url)
            ctx.status("green", "dot", f"page on port {server.port}")
