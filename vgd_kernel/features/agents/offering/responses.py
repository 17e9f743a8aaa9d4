"""Builds the response to a published tool's call, and parses the input that its caller supplies."""

import io
import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import PurePath
from typing import Any

import msgspec

from vgd_kernel.features.agents.calling.payloads import encode
from vgd_kernel.features.agents.calls import CallFailedError
from vgd_kernel.features.agents.offers import REQUESTS
from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.message import UNDEFINED, Message
from vgd_kernel.system.json_schema import schema_validator
from vgd_kernel.toolkit.llm.details import listed_sources
from vgd_kernel.toolkit.llm.questions import Question
from vgd_kernel.toolkit.llm.tools import NO_RESULT, TRUNCATED, describe_path, media_type_of
from vgd_kernel.toolkit.values.serialize import MAX_DEPTH, key_text
from vgd_kernel.toolkit.values.table_values import labeled_table, named_row, spelled_number

MAX_ANSWER_BYTES = 16_000_000
"""Matches the router's response limit, so that flows can call each other."""

_BLOCKS = {
    "text": ("text",),
    "image": ("data", "mimeType"),
    "audio": ("data", "mimeType"),
    "resource": (),
    "resource_link": ("uri", "name"),
}
"""The MCP content block types and their required string fields."""

_BLOCK_FIELDS = {"type", "resource", "mimeType", "annotations", "_meta"}
_LINK_FIELDS = {"title", "description", "size", "icons"}


ANSWER = "answer"
"""Name of the one need of a plain question, and of the one field in the form for a text."""


@dataclass(frozen=True, slots=True)
class RequestedInput:
    """One input requested from the caller: a row of *ask the caller*, or a plain question."""

    kind: str
    text: str
    form: Mapping[str, Any] | None = None
    required: bool = True

    def check(self, value: Any) -> None:
        """Check the values of a form; None declines it.

        Raises:
            FlowError: They do not match.
        """
        if not self.form or value is None:
            return
        if mismatch := schema_validator(self.form).mismatch(value):
            raise FlowError(f"The answer does not match the form: {mismatch}.")


def is_for_caller(question: Question) -> bool:
    """Return whether an *ask the caller* node asks the question."""
    return isinstance(question.details, dict) and question.details.keys() == {REQUESTS}


def needs_of(question: Question) -> dict[str, RequestedInput]:
    """Return what a question asks for, by name."""
    if is_for_caller(question):
        return {name: RequestedInput(**row) for name, row in question.details[REQUESTS].items()}
    details = question.details
    shown = details if isinstance(details, str) else json.dumps(details, ensure_ascii=False)
    text = question.text if details in (None, {}, "") else f"{question.text}\n\n{shown:.4000}"
    return {ANSWER: RequestedInput("person", text)}


def answer_from(question: Question, value: Any) -> Any:
    """Convert a caller's text or data to the answer to a question.

    Raises:
        FlowError: It does not fit.
    """
    if not is_for_caller(question):
        return value
    needs = needs_of(question)
    if not (isinstance(value, dict) and value and value.keys() <= needs.keys()):
        (name, need), *others = needs.items()
        if others:
            raise FlowError(
                f"The answer is a single value; expected an object with {', '.join(needs)}."
            )
        is_text = need.form and isinstance(value, str)
        value = {name: arguments_from(value, need.form or {}) if is_text else value}
    for name, need in needs.items():
        need.check(value.get(name))
    return value


def arguments_from(text: str, schema: Mapping[str, Any]) -> dict[str, Any]:
    """Parse text as arguments: a JSON object, or the value of the schema's one property.

    >>> arguments_from("7", {"properties": {"n": {"type": "integer"}}})
    {'n': 7}
    """
    properties = schema.get("properties", {})
    try:
        parsed = json.loads(text, parse_constant=str)
    except ValueError, RecursionError:
        parsed = text
    names = list(schema.get("required") or properties)
    if isinstance(parsed, dict) and (len(names) != 1 or names[0] in parsed):
        return parsed
    if len(names) != 1:
        return {}
    return {names[0]: value_from(text, properties.get(names[0]))}


def value_from(text: str, schema: Any) -> Any:
    """Parse a string as the schema's type; return it unchanged if that fails."""
    if not isinstance(schema, Mapping) or schema.get("type", "string") == "string":
        return text
    try:
        return json.loads(text, parse_constant=str)
    except ValueError, RecursionError:
        return text


@dataclass(frozen=True, slots=True)
class Answer:
    """The flow's response to a call.

    Attributes:
        value: Text, bytes or JSON data.
        data: The value encoded as ``media_type``.
        filename: The name of a binary value; may be empty.
        reply: ``msg.reply``, which chooses the form of an A2A response.
        note: What a model needs to know besides the value.
        sources: What the answer cites; see `listed_sources`.
    """

    value: Any
    data: bytes
    media_type: str
    filename: str = ""
    reply: str = ""
    note: str = ""
    sources: Sequence[dict[str, Any]] = ()

    @property
    def blocks(self) -> list[dict[str, Any]]:
        """The value, if it is a list of MCP content blocks; else nothing."""
        is_list = isinstance(self.value, list)
        return self.value if is_list and all(map(_is_block, self.value)) else []


def answer_of(msg: Message, ctx: Context) -> Answer:
    """Return the answer in a message that has come back.

    Raises:
        CallFailedError: It is too large, or no JSON data.
    """
    payload = msg.get("payload")
    is_blank = isinstance(payload, str) and not payload.strip()
    notes = [NO_RESULT] if is_blank or payload is None or payload is UNDEFINED else []
    if msg.get("truncated") is True:
        notes.append(TRUNCATED)
    payload = _with_labels(payload, ctx, notes, ())
    if isinstance(payload, (str, bytes, bytearray)):
        check_size(len(payload))  # before it is copied
    data, media_type = encode(payload)
    check_size(len(data))
    filename, named, reply = (
        value if isinstance(value := msg.get(key), str) and value.isprintable() else ""
        for key in ("filename", "mimeType", "reply")
    )
    if not isinstance(payload, (bytes, bytearray, memoryview)):
        value = data.decode() if isinstance(payload, str) else msgspec.json.decode(data)
        sources = listed_sources(msg)
        notes += ["Source [{number}]: {title} {url}".format_map(each).strip() for each in sources]
        return Answer(value, data, media_type, reply=reply, note="\n".join(notes), sources=sources)
    filename = filename.replace("\\", "/").rpartition("/")[2]  # do not expose the directory
    named = named if named.isascii() else ""
    return Answer(data, data, named or media_type_of(data, filename) or media_type, filename, reply)


def _with_labels(value: Any, ctx: Context, notes: list[str], parents: tuple[int, ...]) -> Any:
    """Keep a value's field names and index in JSON, or in ``notes`` if its shape would change."""
    value = value.getvalue() if isinstance(value, io.StringIO) else named_row(value)
    if isinstance(value, tuple) and hasattr(value, "_fields"):
        note = f"[Each {type(value).__name__} tuple lists the fields {list(value._fields)}]"
        if note not in notes:
            notes.append(note)
    if isinstance(value, (dict, list, tuple)):
        if id(value) in parents or len(parents) >= MAX_DEPTH:
            return value
        parents = (*parents, id(value))
        if not isinstance(value, dict):
            return [_with_labels(item, ctx, notes, parents) for item in value]
        return {
            _json_key(key, value): _with_labels(item, ctx, notes, parents)
            for key, item in value.items()
        }
    if isinstance(value, PurePath):  # do not expose the directory
        return describe_path(value, ctx, value.name if value.is_absolute() else str(value))
    value = labeled_table(value)
    columns = getattr(value, "column_names", getattr(value, "columns", None))
    if columns is not None and getattr(value, "shape", (1,))[0] == 0:
        notes.append(f"[The empty table has the columns {list(map(str, columns))}]")
    elif hasattr(value, "reset_index") and (labels := list(value.index)) != [*range(len(value))]:
        notes.append(f"[The rows have the labels {labels}]")
    return spelled_number(value)


def _json_key(key: Any, mapping: dict[Any, Any]) -> Any:
    is_taken = not isinstance(key, str) and str(key) in mapping
    return key_text(key, mapping) if is_taken or isinstance(key, tuple) else key


def check_size(size_bytes: int) -> None:
    """Refuse an answer above `MAX_ANSWER_BYTES`.

    Raises:
        CallFailedError: It is larger.
    """
    if size_bytes > MAX_ANSWER_BYTES:
        raise CallFailedError(
            f"The response is {size_bytes / 1000000.0:,.1f} MB; the limit is "
            f"{MAX_ANSWER_BYTES // 10**6} MB. Request less data, or have the flow return a "
            "link.",
            "ETOOLARGE",
        )


def _is_block(block: Any) -> bool:
    if not isinstance(block, dict) or not isinstance(kind := block.get("type"), str):
        return False
    fields = _BLOCK_FIELDS.union(
        _BLOCKS.get(kind, ()), _LINK_FIELDS if kind == "resource_link" else ()
    )
    if not block.keys() <= fields:  # a record that only resembles a block
        return False
    if kind == "resource":
        return isinstance(block.get("resource"), dict) and "uri" in block["resource"]
    return kind in _BLOCKS and all(isinstance(block.get(key), str) for key in _BLOCKS[kind])
