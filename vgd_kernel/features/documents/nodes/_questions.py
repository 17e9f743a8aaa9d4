"""Parses and validates the questions in messages and the JSON fields of document nodes."""

import json
from collections.abc import Mapping
from typing import Any

from vgd_kernel.model import Message
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import has_environment
from vgd_kernel.toolkit.values.well_formed import well_formed

MAX_CHARACTERS = 20_000


def question_in(value: Any, place: str) -> str:
    """Return a question: a text, an object with ``question`` or ``query``, or a lone argument.

    Raises:
        FlowError: It is none.
    """
    text = value
    if isinstance(value, Mapping):
        only = next(iter(value.values())) if len(value) == 1 else None
        text = value.get("question", value.get("query", only))
    if not isinstance(text, str) or not text.strip():
        raise FlowError(f"Got {str(value)[:60]!r} in {place}; expected a question as a string.")
    if len(text) > MAX_CHARACTERS:
        raise FlowError(
            f"The question has {len(text):,} characters; the limit is {MAX_CHARACTERS:,}."
        )
    return str(well_formed(text.strip()))


def retrieved_question(msg: Message) -> str:
    """Return the question that a retrieve node has left in a message.

    Raises:
        FlowError: There is none.
    """
    if "question" not in msg:
        raise FlowError("The message has no msg.question. Add a retrieve node before this one.")
    return question_in(msg["question"], "msg.question")


def json_object(text: str, name: str) -> dict[str, Any]:
    """Return the JSON object in a field; an empty field is an empty object.

    Raises:
        ValueError: It is something else.
    """
    try:
        value = json.loads(text.strip() or "{}")
    except (ValueError, RecursionError) as error:
        raise ValueError(f"{name}: a JSON object ({error})") from None
    if not isinstance(value, dict):
        raise ValueError(f"{name}: a JSON object, in braces")
    return value


def check_json_object(text: str, name: str) -> None:
    """Check such a field before a run, unless the environment fills it.

    Raises:
        ValueError: It is no JSON object.
    """
    if not has_environment(text):
        json_object(text, name)


def part_of(msg: Message, name: str) -> Mapping[str, Any]:
    """Return ``msg[name]`` if it is a mapping, or else an empty one."""
    value = msg.get(name)
    return value if isinstance(value, Mapping) else {}
