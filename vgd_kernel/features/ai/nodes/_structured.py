"""Asks a model for JSON that matches a schema, with one retry after a validation error."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from vgd_kernel.features.ai.chat_models import ModelClient, ModelError, Reply, Turn, Usage
from vgd_kernel.features.ai.nodes._turns import system_turns
from vgd_kernel.model import Context
from vgd_kernel.system.json_schema import schema_validator

ATTEMPTS = 2
"""A model that has been shown its mistake once seldom does better the next time."""


async def ask_for_json(
    client: ModelClient, ctx: Context, turns: Sequence[Turn], schema: Mapping[str, Any]
) -> tuple[Any, Usage]:
    value, reply = await ask_for_object(client, ctx, turns, schema)
    return value, reply.usage


async def ask_for_object(
    client: ModelClient, ctx: Context, turns: Sequence[Turn], schema: Mapping[str, Any]
) -> tuple[Any, Reply]:
    """Return an object that matches a schema, and its reply with the usage of all attempts.

    The schema is in the prompt as well: llama.cpp enforces it without showing it to the model, and
    other servers ignore it.

    Raises:
        ModelError: There is no answer, or none that matches (``no-json``).
        BudgetError: The flow's budget is used up.
    """
    rule = f"Answer with one JSON object of this schema: {json.dumps(schema, ensure_ascii=False)}"
    instructions = [turn["content"] for turn in turns if turn["role"] == "system"]
    talk = [*system_turns(*instructions, rule), *(t for t in turns if t["role"] != "system")]
    validator, usage = schema_validator(schema), Usage()
    for _ in range(ATTEMPTS):
        reply = await client.ask(ctx, talk, schema=schema)
        usage += reply.usage
        try:
            return validator.read(reply.text), replace(reply, usage=usage)
        except ValueError as error:
            reason = str(error)
        if reply.is_truncated:
            raise ModelError(
                f"The JSON was truncated at the token limit: {reply.text[-80:]!r}. Increase "
                '"Maximum output tokens" in the chat model.',
                code="no-json",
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
    )
