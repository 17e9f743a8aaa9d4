"""Form fields, the message handler and status reporting for nodes that call a model."""

from collections.abc import Awaitable, Callable
from typing import Any

from pydantic import Field

from vgd_kernel.features.ai.attachments import ATTACHED
from vgd_kernel.features.ai.chat_models import ModelClient, ModelError, Reply, Usage
from vgd_kernel.features.ai.models.tool_usage import note_truncation
from vgd_kernel.model import Context, Message, Receive, code_field, config_field
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.form import Form, hint
from vgd_kernel.toolkit.llm.streaming import END, piece_of
from vgd_kernel.toolkit.runtime.platform_context import platform

MESSAGES_PER_SLOT = 4
"""Concurrent messages per model request slot, since some wait for a tool or a session."""


COLOR = "#C7B8EA"
IN_ORDER_FORM: Form = {"in_order": hint(section="Advanced")}
CHAT_FORM: Form = {
    "model": hint("", ""),
    "system": hint(),
    "stream": hint(),
    "memory": hint(section="Advanced"),
    **IN_ORDER_FORM,
}


def model_field() -> Any:
    return config_field("chat model", title="Model", required=True)


def system_field(title: str = "Instructions") -> Any:
    return code_field(title=title, language="text", description="The system prompt.")


def stream_field() -> Any:
    text = "For http response and websocket out. The chat and run.pieces() always stream."
    return Field(default=False, title="Stream the response in chunks", description=text)


def memory_field() -> Any:
    text = "Number of earlier question and answer pairs from msg.session that the model sees."
    return Field(default=20, ge=0, le=1_000, title="Conversation memory (turns)", description=text)


def in_order_field(*, default: bool) -> Any:
    """Declare whether answers wait for those before them."""
    text = "If off, each response is sent as soon as it is complete."
    return Field(default=default, title="Preserve message order", description=text)


def is_whole(msg: Message) -> bool:
    """Return whether a message is complete, not a chunk; strips a final chunk's marker."""
    piece = piece_of(msg)
    if piece is not None and piece.kind == END:
        del msg["piece"]
    return piece is None or piece.kind == END


def refuse_timestamp(ctx: Context, msg: Message) -> None:
    """Raise `FlowError` if ``map()`` got a record, so that the whole prompt would be the time."""
    if platform(ctx).has_default_timestamp(msg) and not msg.get("images"):
        raise FlowError(
            'map() sends a dictionary as a message. This one has no "payload", so the model would '
            "be asked about the inject node's timestamp. Pass strings, or "
            '[{"payload": row} for row in rows]. To label a table, set column="NAME" in this node '
            "and use call(table)."
        )


def handler(
    ctx: Context, client: ModelClient, work: Callable[[Message], Awaitable[Any]], *, in_order: bool
) -> Receive:
    """Return a handler that processes complete messages concurrently."""

    async def reporting(msg: Message) -> Any:
        if not is_whole(msg):
            return None
        refuse_timestamp(ctx, msg)
        try:
            return await work(msg)
        except ModelError as error:
            if error.code != "rows":  # that status has the counts
                ctx.status("red", "ring", f"failed: {error.code}")
            raise

    return ctx.parallel(reporting, at_once=client.at_once * MESSAGES_PER_SLOT, in_order=in_order)


def report(ctx: Context, msg: Message, usage: Usage, reply: Reply | None = None) -> None:
    """Add usage, reasoning, fallback and truncation to a message, and set the node's status."""
    warnings = []
    if reply is not None:
        for name, value in (("reasoning", reply.reasoning), ("fallback", reply.fallback)):
            if value:
                msg[name] = value
            elif "usage" in msg:  # it describes the answer of an earlier model
                msg.pop(name, None)
        if reply.is_truncated:
            msg["truncated"] = True
            warnings.append("truncated")
            note_truncation(ctx, msg)
        if reply.fallback:
            warnings.append("fallback")
    msg["usage"] = usage.to_json()
    facts = [f"{usage.input_tokens + usage.output_tokens:,} tokens", f"{usage.seconds:.1f} s"]
    facts += [f"cost {usage.cost:.2g}"] if usage.cost else []
    text = " · ".join(warnings + (facts if usage.requests else ["cached"]))
    ctx.status("yellow" if warnings else "green", "dot", text)


def replace_question(msg: Message, answer: Any) -> None:
    """Make the answer the payload; the rest of the question must not reach the next model."""
    for name in ("system", "images", ATTACHED, "history", "reset", "truncated"):
        msg.pop(name, None)
    msg["payload"] = answer
