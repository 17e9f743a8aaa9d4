"""Converts a question to the text that its page shows, with secrets masked. No I/O."""

import json
from typing import Any

from vgd_kernel.toolkit.llm.questions import Question
from vgd_kernel.toolkit.security.redaction import redact

MAX_CHARACTERS = 50_000
"""A longer text is cut, and says so. This is about twenty printed pages."""

MAX_FIELDS = 50
"""An object with more keys is shown as one text."""


def card_of(question: Question) -> dict[str, Any]:
    """Return a question for the browser. Its ``data`` is a list of labels with their texts.

    >>> card_of(Question("q", "n", "Order?", ["yes"], {"pump": 4}))["data"]
    [['pump', '4']]
    """
    details = question.details
    if isinstance(details, dict) and len(details) <= MAX_FIELDS:
        data = [[_text(key), _text(value)] for key, value in details.items()]
    else:
        data = [] if details in (None, "") else [["", _text(details)]]
    return {
        "id": question.id,
        "text": _text(question.text),
        "choices": [_text(choice) for choice in question.choices],
        "data": data,
        "time": question.asked_s,
    }


def _text(value: Any) -> str:
    text = value if isinstance(value, str) else json.dumps(value, indent=2, ensure_ascii=False)
    text = redact(text)  # before the cut, which could leave half of a secret
    if len(text) <= MAX_CHARACTERS:
        return text
    return f"{text[:MAX_CHARACTERS]}… ({len(text) - MAX_CHARACTERS:,} more characters)"
