"""Maps a flow's question to the input that a caller must supply, and parses the caller's answer."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from vgd_kernel.features.agents.offers import REQUESTS
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.llm.questions import Question
from vgd_kernel.system.json_schema import schema_validator

ANSWER = "answer"
"""Name of the one need of a plain question, and of the one field in the form for a text."""


@dataclass(frozen=True, slots=True)
class Need:
    """A row of *ask the caller*, whose help explains the fields; or a plain question."""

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


def needs_of(question: Question) -> dict[str, Need]:
    """Return what a question asks for, by name."""
    if is_for_caller(question):
        return {name: Need(**row) for name, row in question.details[REQUESTS].items()}
    details = question.details
    shown = details if isinstance(details, str) else json.dumps(details, ensure_ascii=False)
    text = question.text if details in (None, {}, "") else f"{question.text}\n\n{shown:.4000}"
    return {ANSWER: Need("person", text)}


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
    except (ValueError, RecursionError):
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
    except (ValueError, RecursionError):
        return text
