"""The chat out node: shows a message as the answer in the chat that it came from."""

from collections.abc import Mapping
from typing import ClassVar

from vgd_kernel.model import Context, Message, Node, NodeSpec, Receive
from vgd_kernel.model.catalog.type_names import builtin_type
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.llm.streaming import END, piece_of
from vgd_kernel.toolkit.runtime.platform_context import observer_context, platform


class ChatOut(Node):
    """Shows `msg.payload` as the answer in the chat that the message came from; see *chat in*.

    A string is shown as Markdown, in which HTML stays text and images are links; anything else is
    shown as JSON. `msg.sources`, `msg.tools` and `msg.usage` are shown with it.

    The first message that arrives for a question is its answer; an empty one is an error. Messages
    that no chat has sent are ignored. A *catch* node may be wired here: the chat then shows the
    error, or the new `msg.payload` if a node in between has set one.
    """

    spec = NodeSpec(
        type="chat out",
        category="ai",
        roles=("reply",),
        color="#B9DDF2",
        icon="chat",
        reaches="nothing",
        outputs=0,
        align_right=True,
        tags=("chat output", "reply", "respond", "conversation"),
    )
    matches_ids: ClassVar[bool] = True

    def start(self, ctx: Context) -> Receive:
        def origin(msg: Message) -> tuple[str, str] | None:
            """Return the chat in node and turn IDs, from ``msg.chat`` or else ``_msgid``."""
            mark, id = msg.get("chat"), str(msg.get("_msgid", ""))
            if isinstance(mark, Mapping) and mark.keys() == {"node", "turn"}:
                return str(mark["node"]), str(mark["turn"])
            for node, config in observer_context(ctx).configs().items():
                chat = ctx.shared(node) if builtin_type(config) == "chat in" else None
                if chat is not None and id in chat.answering:
                    return node, id
            return None

        async def receive(msg: Message) -> None:
            piece = piece_of(msg)
            if (piece is not None and piece.kind != END) or (place := origin(msg)) is None:
                return
            node, turn = place
            if (chat := ctx.shared(node)) is None:
                raise FlowError(
                    f'The chat in node "{platform(ctx).label_of(node)}" is not running in this '
                    "process. Give chat in and chat out the same placement."
                )
            answer = msg.get("payload")
            if answer is None or (isinstance(answer, str) and not answer.strip()):
                ctx.log("The chat gets an empty answer. Set msg.payload earlier.", level="warn")
            await chat.finish(turn, ctx.id, msg)

        return receive
