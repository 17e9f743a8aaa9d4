"""Parses an OpenAI chat completions request into a flow message."""

from __future__ import annotations

from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field, ValidationError

from vgd_kernel.features.ai.overrides import OVERRIDES, read_overrides
from vgd_kernel.model import Message
from vgd_kernel.model.errors import FlowError

_NEUTRAL: dict[str, tuple[Any, ...]] = {
    "frequency_penalty": (0,),
    "functions": ([],),
    "logit_bias": ({},),
    "logprobs": (False,),
    "modalities": (["text"],),
    "n": (1,),
    "presence_penalty": (0,),
    "response_format": ({"type": "text"},),
    "stop": ([], ""),
    "tool_choice": ("auto", "none"),
    "tools": ([],),
    "top_p": (1,),
}
"""Values that ask for nothing; many clients always send them."""

_LABELS = ("metadata", "safety_identifier", "user")
"""Parameters that only describe the request."""


class _Text(BaseModel):
    type: Literal["text"]
    text: str


class _Address(BaseModel):
    url: str


class _Image(BaseModel):
    type: Literal["image_url"]
    image_url: _Address


class _Turn(BaseModel):
    role: Literal["system", "developer", "user", "assistant"]
    content: list[_Text | _Image] | str

    @property
    def text(self) -> str:
        if isinstance(self.content, str):
            return self.content
        return "\n".join(part.text for part in self.content if isinstance(part, _Text))

    @property
    def images(self) -> list[str]:
        parts = [] if isinstance(self.content, str) else self.content
        return [part.image_url.url for part in parts if isinstance(part, _Image)]


class CompletionRequest(BaseModel):
    """The body of a request."""

    model_config = ConfigDict(extra="allow")

    model: str
    messages: list[_Turn] = Field(min_length=1)
    stream: bool | None = None
    stream_options: dict[str, Any] | None = None

    @classmethod
    def read(cls, body: bytes) -> CompletionRequest:
        """Parse a body.

        Raises:
            FlowError: It is invalid, or asks for something that a flow cannot provide.
        """
        try:
            request = cls.model_validate_json(body)
        except ValidationError as error:
            first = error.errors()[0]
            place = ".".join(map(str, first["loc"][:3])) or "request body"
            raise FlowError(f"Invalid {place}: {first['msg']}.") from None
        if request.messages[-1].role != "user":
            raise FlowError('The last message must have the role "user".')
        if len(request.messages[-1].images) > 1:
            raise FlowError("The message has several images. Send one at a time.")
        return request

    def properties(self) -> Message:
        """Return the properties of the flow's message, except for its payload.

        Raises:
            FlowError: A parameter is invalid or unsupported.
        """
        *earlier, last = self.messages
        history = [
            {"role": turn.role, "content": turn.text or "[image]" * len(turn.images)}
            for turn in earlier
            if turn.role in ("user", "assistant")
        ]
        msg: Message = {"history": history, "parameters": dict(self.model_extra or {})}
        if overrides := self._overrides():
            msg[OVERRIDES] = overrides
        if system := [turn.text for turn in earlier if turn.role in ("system", "developer")]:
            msg["system"] = "\n\n".join(system)
        if last.images:
            msg["images"] = last.images
        return msg

    def _overrides(self) -> dict[str, Any]:
        asked = {
            name: value
            for name, value in (self.model_extra or {}).items()
            if name not in _LABELS and value not in (None, *_NEUTRAL.get(name, ()))
        }
        if "max_completion_tokens" in asked:
            asked["max_tokens"] = asked.pop("max_completion_tokens")
        return read_overrides(asked)
