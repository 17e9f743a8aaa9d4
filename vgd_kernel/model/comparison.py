"""What differs between messages that arrived and messages that a test case expects.

Pure: JSON in, texts out. Numbers are compared as JSON numbers (1 is 1.0), true is not 1.
"""

from __future__ import annotations

import contextlib
import copy
import json
from collections.abc import Iterable, Sequence
from typing import Any

from vgd_kernel.model import paths
from vgd_kernel.model.cases import Expected
from vgd_kernel.model.errors import ExpressionError
from vgd_kernel.model.serialise import to_jsonable

MAX_VALUE_CHARS = 160
"""The number of characters of a value that a difference shows."""

MAX_DIFFERENCES = 12
"""The number of differences reported per message. An unrelated message has hundreds."""


def compare(
    expected: Expected, arrived: Sequence[Any], ignored: Iterable[str] = ()
) -> tuple[str, ...]:
    """Return one line for each difference between the expected and the actual messages.

    Values are compared as JSON, so 1 equals 1.0 but not true.

    Args:
        expected: The expectation for one node.
        arrived: The messages that the node received, in order.
        ignored: Property paths to ignore.
    """
    if expected.messages is None:
        if len(arrived) == expected.count:
            return ()
        return (f"got {_messages(len(arrived))}, expected {expected.count}",)
    skipped = tuple(ignored)
    seen = [_without(to_jsonable(msg), skipped) for msg in arrived]
    patterns = [_without(to_jsonable(msg), skipped) for msg in expected.messages]
    if expected.mode == "contains":
        return _contained(patterns, seen)
    lines: list[str] = []
    for index, (pattern, actual) in enumerate(zip(patterns, seen, strict=False)):
        lines += _describe(f"message {index + 1}", pattern, actual, whole=expected.mode == "exact")
    for index in range(len(seen), len(patterns)):
        lines.append(f"message {index + 1} is missing: expected {shown(patterns[index])}")
    for index in range(len(patterns), len(seen)):
        lines.append(f"message {index + 1} is unexpected: got {shown(seen[index])}")
    return tuple(lines)


def differences(expected: Any, actual: Any, *, whole: bool) -> list[tuple[str, str]]:
    """Return the path and a description of each difference between two JSON values.

    With ``whole``, an unexpected key is a difference too.
    """
    diffs: list[tuple[str, str]] = []
    _differ(expected, actual, "", diffs, whole=whole)
    return diffs


def shown(value: Any) -> str:
    """Return a value as one line of JSON, cut to `MAX_VALUE_CHARS` characters."""
    text = json.dumps(value, ensure_ascii=False)
    return text if len(text) <= MAX_VALUE_CHARS else text[: MAX_VALUE_CHARS - 1] + "…"


def _differ(
    expected: Any, actual: Any, path: str, diffs: list[tuple[str, str]], *, whole: bool
) -> None:
    if isinstance(expected, dict) and isinstance(actual, dict):
        for key, value in expected.items():
            inner = _property(path, key)
            if key in actual:
                _differ(value, actual[key], inner, diffs, whole=whole)
            else:
                diffs.append((inner, f"is missing, expected {shown(value)}"))
        more = [key for key in actual if key not in expected] if whole else []
        diffs += [
            (_property(path, key), f"got {shown(actual[key])}, but this key was not expected")
            for key in more
        ]
    elif isinstance(expected, list) and isinstance(actual, list):
        for index, (one, other) in enumerate(zip(expected, actual, strict=False)):
            _differ(one, other, f"{path}[{index}]", diffs, whole=whole)
        if len(expected) != len(actual):
            diffs.append((path, f"got {len(actual)} items, expected {len(expected)}"))
    elif not _equal(expected, actual):
        diffs.append((path, f"got {shown(actual)}, expected {shown(expected)}"))


def _equal(expected: Any, actual: Any) -> bool:
    return isinstance(expected, bool) == isinstance(actual, bool) and bool(expected == actual)


def _property(path: str, key: str) -> str:
    name = key if key.replace("$", "_").isidentifier() else json.dumps(key, ensure_ascii=False)
    if name != key:
        return f"{path}[{name}]"
    return f"{path}.{name}" if path else name


def _describe(what: str, expected: Any, actual: Any, *, whole: bool) -> list[str]:
    diffs = differences(expected, actual, whole=whole)
    lines = [
        f"{what}{', ' + path if path else ''}: {text}" for path, text in diffs[:MAX_DIFFERENCES]
    ]
    if len(diffs) > MAX_DIFFERENCES:
        lines.append(f"{what}: {len(diffs) - MAX_DIFFERENCES} more differences")
    return lines


def _contained(patterns: Sequence[Any], seen: Sequence[Any]) -> tuple[str, ...]:
    """Match each expected message to an actual one, in order."""
    lines: list[str] = []
    start = 0
    for index, pattern in enumerate(patterns):
        matches = (
            n for n in range(start, len(seen)) if not differences(pattern, seen[n], whole=False)
        )
        match = next(matches, None)
        if match is None:
            after = f" after message {start}" if start else ""
            text = f"expected message {index + 1}, {shown(pattern)}, is not among the "
            lines.append(f"{text}{_messages(len(seen) - start)} received{after}")
        else:
            start = match + 1
    return tuple(lines)


def _messages(count: int) -> str:
    return f"{count} message" if count == 1 else f"{count} messages"


def _without(msg: Any, ignored: Iterable[str]) -> Any:
    """Return a copy of a message without the ignored properties."""
    result = copy.deepcopy(msg)
    for path in ignored:
        with contextlib.suppress(ExpressionError):  # not in this message
            paths.delete(result, path)
    return result
