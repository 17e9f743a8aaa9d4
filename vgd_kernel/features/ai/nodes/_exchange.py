"""One question-and-answer exchange with a model, as text or as JSON that matches a schema."""

import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from itertools import chain
from typing import Any
from weakref import WeakKeyDictionary

from vgd_kernel.features.ai.attachments import attachment_turns
from vgd_kernel.features.ai.chat_models import (
    OVERRIDES,
    ModelClient,
    ModelError,
    Reply,
    Turn,
    Usage,
    read_overrides,
)
from vgd_kernel.features.ai.nodes._model_nodes import replace_question, report
from vgd_kernel.features.ai.nodes._turns import is_untrusted, question_turn, system_turns
from vgd_kernel.features.ai.nodes._validators import Validators
from vgd_kernel.features.ai.step_totals import add_earlier_steps
from vgd_kernel.model import Context, Message
from vgd_kernel.system.json_schema import schema_validator
from vgd_kernel.toolkit.llm.sessions import Sessions, session_of
from vgd_kernel.toolkit.llm.streaming import Pieces
from vgd_kernel.toolkit.llm.tools import Tool

_accepted: WeakKeyDictionary[ModelClient, int] = WeakKeyDictionary()
"""The size of the largest prompt that each model has accepted, in characters."""


ATTEMPTS = 2
"""A model that has been shown its mistake once seldom does better the next time."""


@dataclass(slots=True)
class Exchange:
    """An exchange in progress, as plain data so that it can be stored during an approval.

    Attributes:
        history: The earlier exchanges of the session.
        turns: The question, and all that has followed.
        is_untrusted: Retrieved text has entered the conversation.
        usage: So far, as ``msg.usage``.
        overrides: The model parameters that the message set.
    """

    system: list[Turn]
    history: list[list[Turn]]
    turns: list[Turn]
    is_untrusted: bool
    usage: dict[str, Any] = field(default_factory=dict)
    overrides: dict[str, Any] = field(default_factory=dict)

    def include(self, usage: Any) -> None:
        """Count another node's ``msg.usage``."""
        with suppress(TypeError):  # there is none, or the flow uses the name for something else
            self.usage = (Usage(**self.usage) + Usage(**usage)).to_json()

    @classmethod
    async def begin(cls, msg: Message, system: str, sessions: Sessions) -> Exchange | None:
        """Return the exchange that a message begins; None when it only resets its session.

        Raises:
            FlowError: The message is no question.
        """
        if msg.get("reset") is True:
            await sessions.forget(session_of(msg))
            msg.pop("history", None)
            payload = msg.get("payload")
            if payload is None or (isinstance(payload, str) and not payload):
                return None
        history = sessions.recall(msg)
        return cls(
            [*system_turns(system, msg.get("system")), *attachment_turns(msg)],
            history.exchanges,
            [question_turn(msg)],
            history.is_untrusted or is_untrusted(msg),
            overrides=read_overrides(msg.get(OVERRIDES)),
        )

    async def ask(
        self, ctx: Context, client: ModelClient, pieces: Pieces, tools: Sequence[Tool] = ()
    ) -> Reply:
        """Add the model's next turn. History that does not fit is left out, oldest first.

        A request that is rejected for an unknown reason may be too long as well. It is repeated
        once, with no more history than the model is known to accept.

        Raises:
            ModelError: There is no answer.
            BudgetError: The flow's budget is used up.
        """
        on_text = pieces.add if pieces.is_heard else None
        rejection = None
        while True:
            turns = [*self.system, *chain.from_iterable(self.history), *self.turns]
            try:
                reply = await client.ask(
                    ctx, turns, on_text=on_text, tools=tools, overrides=self.overrides
                )
                break
            except ModelError as error:
                is_unexplained = error.status in (400, 422)
                if is_unexplained and rejection:
                    _accepted.pop(client, None)  # so that the next question is tried alone
                may_fit = error.code == "context" or (is_unexplained and not rejection)
                if not may_fit or not self.history or error.is_heard:
                    raise
                self.history = self.history[(len(self.history) + 1) // 2 :]
                if is_unexplained:
                    rejection = error
                    room = _accepted.get(client, 0) - _size(self.system, self.turns)
                    while self.history and _size(*self.history) > room:
                        del self.history[0]
        _accepted[client] = max(_accepted.get(client, 0), _size(turns))
        if rejection:
            ctx.log(f"The answer uses fewer earlier turns, because {rejection}", level="warn")
        self.turns.append(reply.turn)
        self.usage = (Usage(**self.usage) + reply.usage).to_json()
        return reply

    async def end(
        self,
        ctx: Context,
        msg: Message,
        reply: Reply,
        sessions: Sessions,
        pieces: Pieces,
        value: Any = None,
    ) -> Message:
        """Remember the exchange, end its stream, and return the message with the answer.

        A ``value`` is the answer in place of the reply's text.
        """
        await sessions.add(
            session_of(msg), self.turns, is_untrusted=self.is_untrusted, earlier=self.history
        )
        replace_question(msg, reply.text if value is None else value)
        if self.is_untrusted:
            msg["untrusted"] = True
        report(ctx, msg, Usage(**self.usage), reply)
        pieces.add(msg["usage"], "usage")
        return pieces.end(add_earlier_steps(msg))


def _size(*exchanges: list[Turn]) -> int:
    return sum(len(str(turn["content"])) for turn in chain(*exchanges))


async def ask_for_json(
    client: ModelClient, ctx: Context, turns: Sequence[Turn], schema: Mapping[str, Any]
) -> tuple[Any, Usage]:
    value, reply = await ask_for_object(client, ctx, turns, schema)
    return value, reply.usage


async def ask_for_object(
    client: ModelClient,
    ctx: Context,
    turns: Sequence[Turn],
    schema: Mapping[str, Any],
    *,
    in_bulk: bool = False,
    validators: Validators | None = None,
) -> tuple[Any, Reply]:
    """Return an object that matches a schema, and its reply with the usage of all attempts.

    The schema is in the prompt as well: llama.cpp enforces it without showing it to the model, and
    other servers ignore it. With ``validators``, the object is their result.

    Raises:
        ModelError: There is no answer, or none that matches (``no-json``).
        BudgetError: The flow's budget is used up.
    """
    rule = f"Answer with one JSON object of this schema: {json.dumps(schema, ensure_ascii=False)}"
    instructions = [turn["content"] for turn in turns if turn["role"] == "system"]
    talk = [*system_turns(*instructions, rule), *(t for t in turns if t["role"] != "system")]
    validator, usage = schema_validator(schema), Usage()
    if validators:
        await validators.load()
    for _ in range(ATTEMPTS):
        reply = await client.ask(ctx, talk, schema=schema, in_bulk=in_bulk)
        usage += reply.usage
        try:
            value, reason = validator.read(reply.text), ""
        except ValueError as error:
            value, reason = None, str(error)
        if validators and not reason:
            [(value, reason)] = await validators.validate([reply.text])
        if not reason:
            return value, replace(reply, usage=usage)
        if reply.is_truncated:
            raise ModelError(
                f"The JSON was truncated at the token limit: {reply.text[-80:]!r}. Increase "
                '"Maximum output tokens" in the chat model.',
                code="no-json",
                usage=usage,
            )
        correction = f"That answer is wrong: {reason}. Answer again, with the JSON object alone."
        talk += [
            reply.turn
            if reply.text and "tool_calls" not in reply.turn
            else {"role": "assistant", "content": reply.text or "(nothing)"},
            {"role": "user", "content": correction},
        ]
    raise ModelError(
        f"The model returned {reply.text[:200]!r}, and {reason}. It did not match the schema in "
        f"{ATTEMPTS} attempts. Improve the field descriptions, or choose a more capable model.",
        code="no-json",
        usage=usage,
    )
