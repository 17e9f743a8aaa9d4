"""Parses, checks and adds a flow's test cases, and compares expected and actual messages.

Cases are stored under the ``vgd`` key of a tab, which Node-RED ignores:

    {"id": "tab", "type": "tab", "vgd": {"tests": [{
        "name": "a reading is doubled",
        "given": [{"node": "start", "msg": {"payload": 21}}],
        "expect": [{"node": "out", "messages": [{"payload": 42}]}]
    }]}}

Time in a case is virtual, so a delay of an hour takes no time. Messages use the JSON forms of
`vgd_kernel.toolkit.values.serialize`. `vgd_kernel.testing.run_case` runs a case.
"""

import contextlib
import copy
import datetime
import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field, ValidationError, field_validator, model_validator

from vgd_kernel.model.errors import (
    ExpressionError,
    NodeConfigError,
    Problem,
    UnknownNodeError,
    wanted,
)
from vgd_kernel.model.flow import FlowDocument
from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.values import paths
from vgd_kernel.toolkit.values.serialize import to_jsonable

Mode = Literal["subset", "exact", "contains"]

ALWAYS_IGNORED = ("_msgid", "parts.id")
"""Properties that are generated in every run, so a case cannot expect their values."""


class _Part(BaseModel):
    """Base class of the models of a case: frozen, and without unknown keys."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)


class Given(_Part):
    """An input message of a test case.

    Attributes:
        node: The ID or unique name of the node.
        msg: The message. An inject node sends these properties instead of its own, and ``{}``
            presses its button. Any other node receives the message at its input.
        after_s: Virtual seconds since the previous message, or since the start.
    """

    node: str = Field(min_length=1)
    msg: Message = Field(default_factory=dict)
    after_s: float = Field(default=0.0, ge=0, allow_inf_nan=False)


class Expected(_Part):
    """The messages that a node must receive, as either ``messages`` or ``count``.

    Attributes:
        node: The ID or unique name of the node.
        messages: The messages, in order.
        mode: ``subset`` expects as many messages, each with at least these properties. ``exact``
            allows no other properties. ``contains`` allows other messages in between.
        count: The number of messages, regardless of their content.
    """

    node: str = Field(min_length=1)
    messages: tuple[Message, ...] | None = None
    mode: Mode = "subset"
    count: int | None = Field(default=None, ge=0)

    @model_validator(mode="after")
    def _check_messages_or_count(self) -> Expected:
        if (self.messages is None) == (self.count is None):
            raise ValueError("either messages or count")
        return self


class FlowCase(_Part):
    """One test case of a flow.

    Attributes:
        name: A sentence that says what the flow does. It is unique in the flow.
        given: The input messages, in order.
        within_s: Virtual seconds to keep running after the last input. By default, the flow runs
            until nothing is queued, running or due, ignoring repeating timers.
        starts_at: The wall-clock time at the start, in ISO 8601. The default zone is UTC.
        ignore: Property paths to ignore in comparisons, besides `ALWAYS_IGNORED`.
        stub: Canned outputs by node ID or name. The node is not started. Its nth input is passed on
            with the properties of the nth output (the last one repeats), or unchanged if there is
            none.
        errors: Substrings of the expected uncaught errors, one for each. Any other uncaught error
            fails the case.
    """

    name: str = Field(min_length=1)
    given: tuple[Given, ...] = ()
    expect: tuple[Expected, ...] = ()
    within_s: float | None = Field(default=None, ge=0, allow_inf_nan=False)
    starts_at: datetime.datetime | None = None
    ignore: tuple[str, ...] = ()
    stub: dict[str, tuple[Message, ...]] = Field(default_factory=dict)
    errors: tuple[str, ...] = ()

    @field_validator("ignore")
    @classmethod
    def _check_paths(cls, value: tuple[str, ...]) -> tuple[str, ...]:
        for path in value:
            try:
                paths.parse_message_path(path)
            except ExpressionError as error:
                raise ValueError(str(error)) from None
        return value

    @property
    def epoch_s(self) -> float | None:
        """The start time in seconds since the epoch, or None if the case has none."""
        if self.starts_at is None:
            return None
        zone = self.starts_at.tzinfo or datetime.UTC
        return self.starts_at.replace(tzinfo=zone).timestamp()

    @property
    def ignored(self) -> tuple[str, ...]:
        """All property paths that comparisons ignore."""
        return (*ALWAYS_IGNORED, *self.ignore)

    def nodes(self) -> Iterator[tuple[str, str]]:
        """Yield (place in the case, node) for every node that the case names."""
        for index, given in enumerate(self.given):
            yield f"given.{index}.node", given.node
        for index, expected in enumerate(self.expect):
            yield f"expect.{index}.node", expected.node
        for node in self.stub:
            yield f"stub.{node}", node

    def to_json(self) -> dict[str, Any]:
        """Return the case as it is stored in a flow file, without default values."""
        written = self.model_dump(mode="json", exclude_defaults=True)
        written["expect"] = [
            item.model_dump(mode="json", exclude_none=True, exclude_defaults=True)
            for item in self.expect
        ]
        return written


def parse_case(raw: Any, *, node: str = "", place: str = "tests") -> FlowCase:
    """Parse a test case from a flow file.

    Args:
        raw: The JSON value.
        node: The ID of its tab, for error messages.
        place: Its path in the tab, for error messages.

    Raises:
        NodeConfigError: Lists each invalid field.
    """
    try:
        return FlowCase.model_validate(raw)
    except ValidationError as error:
        problems = [
            _problem(
                node,
                ".".join([place, *map(str, item["loc"])]),
                f"Got {item.get('input')!r}"[:120],
                wanted(item),
            )
            for item in error.errors(include_url=False)
        ]
        raise NodeConfigError(tuple(problems)) from None


def cases_of(document: FlowDocument) -> tuple[FlowCase, ...]:
    """Return the test cases of a flow, in order.

    Raises:
        NodeConfigError: One is not well-formed; names each field that is wrong.
    """
    problems: list[Problem] = []
    cases: list[FlowCase] = []
    for tab, place, raw in _stored_cases(document):
        try:
            case = parse_case(raw, node=tab, place=place)
        except NodeConfigError as error:
            problems += error.problems
            continue
        if any(case.name == other.name for other in cases):
            seen = f"Duplicate test case name {case.name!r}"
            problems.append(_problem(tab, f"{place}.name", seen, "a unique name"))
        cases.append(case)
    if problems:
        raise NodeConfigError(tuple(problems))
    return tuple(cases)


def check_cases(document: FlowDocument) -> tuple[Problem, ...]:
    """Return the problems of a flow's test cases: invalid fields and missing nodes."""
    problems: list[Problem] = []
    for tab, place, raw in _stored_cases(document):
        try:
            case = parse_case(raw, node=tab, place=place)
        except NodeConfigError as error:
            problems += error.problems
            continue
        for where, node in case.nodes():
            try:
                find_node(document, node)
            except UnknownNodeError as error:
                expected = "the ID or name of a node in the flow"
                problems.append(_problem(tab, f"{place}.{where}", error.seen, expected))
    return tuple(problems)


def find_node(document: FlowDocument, node: str) -> str:
    """Return the ID of a node that a case names. In a subflow, that is ``INSTANCE-INNER``.

    Raises:
        UnknownNodeError: No such node, or several have the name.
    """
    for entry in document:
        instance = str(entry["id"])
        if entry["type"].startswith("subflow:") and node.startswith(f"{instance}-"):
            return node
    return str(document.find(node)["id"])


def add_case(document: FlowDocument, case: FlowCase, *, tab: str | None = None) -> None:
    """Add a case to a flow, replacing one of the same name.

    Args:
        tab: The ID or name of the tab to store it in. Defaults to the first tab.

    Raises:
        UnknownNodeError: There is no such tab.
    """
    owner = _tab(document, tab)
    own = dict(owner.get("vgd") or {})
    tests = [dict(raw) for raw in own.get("tests") or ()]
    written = case.to_json()
    for index, raw in enumerate(tests):
        if raw.get("name") == case.name:
            tests[index] = written
            break
    else:
        tests.append(written)
    document.update(owner["id"], {"vgd": {**own, "tests": tests}})


def _tab(document: FlowDocument, tab: str | None) -> Mapping[str, Any]:
    if tab is not None:
        return document.find(tab)
    first = next((entry for entry in document if entry["type"] == "tab"), None)
    if first is None:
        raise UnknownNodeError("The flow has no tab to store the test case in. Add a tab.")
    return first


def _stored_cases(document: FlowDocument) -> Iterator[tuple[str, str, Any]]:
    """Yield the tab ID, the path in the tab and the JSON value of each stored case."""
    for entry in document:
        own = entry.get("vgd")
        tests = own.get("tests") if isinstance(own, Mapping) and entry["type"] == "tab" else None
        for index, raw in enumerate(tests if isinstance(tests, list) else ()):
            yield str(entry["id"]), f"vgd.tests.{index}", raw


def _problem(tab: str, field: str, seen: str, expected: str) -> Problem:
    return Problem(
        severity="error",
        node=tab,
        type="tab",
        field=field,
        seen=seen,
        expected=expected,
        action="Fix the test case.",
        code="bad-test",
    )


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
