"""Converts a flow's responses to MCP results."""

from __future__ import annotations

from base64 import b64encode
from typing import Any
from urllib.parse import quote

from mcp import types

from vgd_kernel.features.agents.offering.answers import Answer


def tool_result(answer: Answer) -> types.CallToolResult:
    """Return the result of a tool; an object is also its structured content."""
    structured = {"structuredContent": answer.value} if isinstance(answer.value, dict) else {}
    return types.CallToolResult.model_validate({"content": _blocks(answer), **structured})


def resource_result(answer: Answer, uri: str, media_type: str) -> types.ReadResourceResult:
    """Return the content of a resource."""
    return types.ReadResourceResult.model_validate(
        {"contents": [_contents(answer, uri, media_type)]}
    )


def prompt_result(answer: Answer, description: str) -> types.GetPromptResult:
    """Return a prompt: the turns that the flow has listed, or the answer as the user's."""
    turns = answer.value if isinstance(answer.value, list) else []
    if not turns or not all(isinstance(turn, dict) and "content" in turn for turn in turns):
        turns = [{"content": block} for block in _blocks(answer)]
    messages = [
        {
            "role": "assistant" if turn.get("role") == "assistant" else "user",
            "content": _text(content) if isinstance(content := turn["content"], str) else content,
        }
        for turn in turns
    ]
    return types.GetPromptResult.model_validate({"description": description, "messages": messages})


def _blocks(answer: Answer) -> list[dict[str, Any]]:
    if not isinstance(answer.value, bytes):
        return answer.blocks or [_text(answer.data.decode())]
    kind = answer.media_type.partition("/")[0]
    if kind in ("image", "audio"):
        data = b64encode(answer.data).decode()
        return [{"type": kind, "data": data, "mimeType": answer.media_type}]
    uri = f"answer:///{quote(answer.filename or 'file')}"
    return [{"type": "resource", "resource": _contents(answer, uri, "")}]


def _contents(answer: Answer, uri: str, media_type: str) -> dict[str, Any]:
    about = {"uri": uri, "mimeType": media_type or answer.media_type.partition(";")[0]}
    if isinstance(answer.value, bytes):
        return {**about, "blob": b64encode(answer.data).decode()}
    return {**about, "text": answer.data.decode()}


def _text(text: str) -> dict[str, str]:
    return {"type": "text", "text": text}
