"""Converts between A2A's wire formats (1.0 and 0.3) and a flow's calls and responses.

Also selects the skill (the published tool) that an incoming message is for.
"""

import json
import uuid
from base64 import b64decode
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from a2a import types
from a2a.compat.v0_3.conversions import to_compat_task
from google.protobuf.json_format import MessageToDict, ParseDict, ParseError
from google.protobuf.struct_pb2 import Value

from vgd_kernel.features.agents.calling.a2a_task import restore_integers
from vgd_kernel.features.agents.offering.catalogue import Entry
from vgd_kernel.features.agents.offering.responses import Answer, arguments_from
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.llm.tools import NOTE, SOURCES


def request_of(message: types.Message) -> dict[str, Any]:
    """Convert an A2A message, with its files and data parts, to ``msg.request``."""
    files = [
        {"filename": part.filename, "mimeType": part.media_type}
        | ({"content": part.raw} if part.HasField("raw") else {"url": part.url})
        for part in message.parts
        if part.HasField("raw") or part.HasField("url")
    ]
    data = [
        restore_integers(MessageToDict(part.data))
        for part in message.parts
        if part.HasField("data")
    ]
    return {
        "protocol": "a2a",
        "messageId": message.message_id,
        "text": "\n".join(part.text for part in message.parts if part.HasField("text")),
        "data": data[0] if data else None,
        "files": files,
        "metadata": restore_integers(MessageToDict(message.metadata))
        if message.metadata.fields
        else {},
    }


def choose(skills: Sequence[Entry], request: dict[str, Any]) -> tuple[Entry, Any]:
    """Return the skill that a message is for, and its arguments.

    It is the one that ``metadata.skill`` names, else the first whose schema the message fits.

    Raises:
        FlowError: There is none.
    """
    name = request["metadata"].get("skill")
    named = [skill for skill in skills if name in (None, skill.name)]
    if not named:
        names = ", ".join(skill.name for skill in skills) or "(none)"
        raise FlowError(f"Unknown skill {name!r:.80}; expected one of {names}.")
    choices = [(skill, _arguments(skill, request)) for skill in named]
    if len(choices) == 1:
        return choices[0]
    mismatches = []
    for skill, arguments in sorted(choices, key=lambda choice: not choice[1]):
        try:
            skill.check(arguments)
        except FlowError as error:
            mismatches.append(str(error))
        else:
            return skill, arguments
    raise FlowError(f"The message does not match any skill. {'; '.join(mismatches[:5])}")


def _arguments(skill: Entry, request: dict[str, Any]) -> Any:
    data, properties = request["data"], skill.schema.get("properties", {})
    if data is None:
        return arguments_from(request["text"], skill.schema)
    is_bare = len(properties) == 1 and not (isinstance(data, dict) and properties.keys() & data)
    return dict.fromkeys(properties, data) if is_bare else data


def parts_of(answer: Answer) -> list[types.Part]:
    """Return an answer as parts.

    Raises:
        FlowError: A2A cannot carry it.
    """
    value = answer.value
    if isinstance(value, bytes):
        return [types.Part(raw=value, filename=answer.filename, media_type=answer.media_type)]
    try:
        parts = [_of_block(block) for block in answer.blocks]
        parts = parts or [types.Part(text=value) if isinstance(value, str) else data_part(value)]
    except (ParseError, ValueError, TypeError, OverflowError) as error:
        raise FlowError(f"The response cannot be sent over A2A ({error!s:.200}).") from None
    if answer.note:
        parts[0].metadata[NOTE] = answer.note
    if answer.sources:
        parts[0].metadata[SOURCES] = _exact(answer.sources)
    return parts


def data_part(value: Any) -> types.Part:
    return types.Part(data=ParseDict(_exact(value), Value()))


def _exact(value: Any) -> Any:
    """Return JSON data with large integers as text, because protobuf's numbers are doubles."""
    if isinstance(value, dict):
        return {key: _exact(item) for key, item in value.items()}
    if isinstance(value, list):
        return [_exact(item) for item in value]
    return str(value) if isinstance(value, int) and abs(value) > 2**53 else value


def _of_block(block: dict[str, Any]) -> types.Part:
    block = block.get("resource", block)
    media_type = block.get("mimeType", "")
    if "text" in block:
        return types.Part(text=block["text"], media_type=media_type)
    if encoded := block.get("data") or block.get("blob"):
        return types.Part(raw=b64decode(encoded), media_type=media_type)
    return types.Part(url=block["uri"], filename=block.get("name", ""), media_type=media_type)


def agent_message(task: types.Task, parts: Iterable[types.Part]) -> types.Message:
    ids = {"message_id": uuid.uuid4().hex, "task_id": task.id, "context_id": task.context_id}
    return types.Message(role=types.Role.ROLE_AGENT, parts=parts, **ids)


# Compatibility with A2A 0.3 clients, beyond the SDK's translation of their requests.

_DATA = b"data: "
_ASKING = ("input-required", "TASK_STATE_INPUT_REQUIRED")


def is_legacy(headers: Mapping[str, str]) -> bool:
    """Return whether a request uses 0.3, the default when it names no version."""
    return (headers.get("a2a-version") or "0.3").startswith("0.")


def with_legacy_fields(card: dict[str, Any]) -> dict[str, Any]:
    """Return a card that clients of both versions can read."""
    interfaces = [
        {"url": each["url"], "transport": each["protocolBinding"]}
        for each in card["supportedInterfaces"]
    ]
    fields = {
        "protocolVersion": "0.3.0",
        "url": interfaces[0]["url"],
        "preferredTransport": interfaces[0]["transport"],
        "additionalInterfaces": interfaces,
    }
    if schemes := card.get("securitySchemes"):
        fields["security"] = [{name: []} for name in schemes]
        fields["securitySchemes"] = {
            name: {**scheme, "type": "http", **scheme["httpAuthSecurityScheme"]}
            for name, scheme in schemes.items()
        }
    return card | fields


def legacy_notification(task: types.Task) -> dict[str, Any]:
    """Return the body of a push notification, which in 0.3 is the whole task."""
    return to_compat_task(task).model_dump(mode="json", by_alias=True, exclude_none=True)


def with_final_mark(chunk: bytes) -> bytes:
    """Return a server-sent event; one that asks for input is marked as the last of its stream."""
    if not chunk.startswith(_DATA) or not any(state.encode() in chunk for state in _ASKING):
        return chunk
    event = json.loads(b"".join(line.removeprefix(_DATA) for line in chunk.splitlines()))
    update = event.get("result") or event.get("statusUpdate") or {}
    if "taskId" not in update or update.get("status", {}).get("state") not in _ASKING:
        return chunk
    update["final"] = True
    return _DATA + json.dumps(event).encode() + b"\r\n\r\n"
