"""`ChatRows`: asks a chat model about one row at a time, for text or for an object."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date
from typing import Any

from vgd_kernel.features.ai.chat_models import ModelClient, Turn, Usage
from vgd_kernel.features.ai.models.spending import cost_of
from vgd_kernel.features.ai.nodes._exchange import ask_for_object
from vgd_kernel.features.ai.nodes._turns import question_turn, system_turns
from vgd_kernel.features.ai.nodes._validators import Validators
from vgd_kernel.features.ai.rows.model import Answer, RowPrompt
from vgd_kernel.model import Context
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.llm.schemas import property_schemas

_ANSWER_SETTINGS = (
    "provider", "model", "url", "temperature", "max_tokens", "reasoning_effort", "thinking",
    "thinking_tokens", "num_ctx", "stop", "options", "headers", "api_version",
)  # fmt: skip
"""The settings that can change an answer. A new key, budget or timeout keeps the cache valid."""

_TRUNCATED = 'The answer reached the token limit. Increase "Maximum output tokens" in the model.'


class ChatRows:
    """Implements `vgd_kernel.features.ai.rows.model.RowModel`."""

    batch_size = 1

    def __init__(
        self,
        ctx: Context,
        client: ModelClient,
        instructions: Sequence[str],
        schema: Mapping[str, Any] | None = None,
        validators: Validators | None = None,
    ) -> None:
        """With a ``schema``, each of its properties is a cell. Otherwise the text is."""
        self._ctx, self._client = ctx, client
        self._instructions, self._schema = instructions, schema
        self._validators = validators
        self._properties = property_schemas(schema or {})
        self.name = client.settings.model or client.settings.provider
        self.at_once = client.at_once

    async def identity(self) -> Mapping[str, Any]:
        settings = {name: getattr(self._client.settings, name) for name in _ANSWER_SETTINGS}
        if self._validators:  # not their code, since they run again on cached answers
            settings["is_raw"] = True
        return settings | {"instructions": self._instructions, "schema": self._schema}

    async def ask(self, prompts: Sequence[RowPrompt]) -> list[Answer]:
        [prompt] = prompts
        try:
            question = question_turn({"payload": prompt.text})
        except FlowError as error:  # it is too long for any model
            return [Answer(error=str(error))]
        turns = [*system_turns(*self._instructions, prompt.system), question]
        if self._schema is None:
            return [await self._text(turns)]
        return [await self._object(turns, self._schema)]

    async def _text(self, turns: Sequence[Turn]) -> Answer:
        reply = await self._client.ask(self._ctx, turns, in_bulk=True)
        if reply.is_truncated:
            return Answer(usage=reply.usage, error=_TRUNCATED)
        return Answer([reply.text.strip()], reply.usage, fallback=reply.fallback)

    async def _object(self, turns: Sequence[Turn], schema: Mapping[str, Any]) -> Answer:
        value, reply = await ask_for_object(
            self._client, self._ctx, turns, schema, in_bulk=True, validators=self._validators
        )
        raw = reply.text if self._validators else ""
        return self._with_cells(Answer(usage=reply.usage, fallback=reply.fallback, raw=raw), value)

    async def revalidate(self, cached: Mapping[RowPrompt, Answer]) -> dict[RowPrompt, Answer]:
        """Return the cached answers that today's validators accept, with today's results."""
        if self._validators is None:
            return dict(cached)
        results = await self._validators.validate([answer.raw for answer in cached.values()])
        answers = {
            prompt: self._with_cells(answer, value)
            for (prompt, answer), (value, error) in zip(cached.items(), results, strict=True)
            if not error
        }
        return {prompt: answer for prompt, answer in answers.items() if not answer.error}

    def _with_cells(self, answer: Answer, value: Mapping[str, Any]) -> Answer:
        cells = []
        for name, declared in self._properties.items():
            cell = value.get(name, declared.get("default"))
            if declared.get("format") == "date" and isinstance(cell, str):
                try:  # JSON Schema does not check formats
                    cell = date.fromisoformat(cell).isoformat()
                except ValueError:
                    error = f'The model returned {cell!r:.80} for "{name}", which is not a date.'
                    return Answer(usage=answer.usage, error=error)
            cells.append(cell)
        return replace(answer, cells=cells)

    def priced(self, usage: Usage) -> Usage:
        settings = self._client.settings
        if settings.input_price is None and settings.output_price is None:
            return usage
        return replace(usage, cost=cost_of(settings, usage.to_json()))
