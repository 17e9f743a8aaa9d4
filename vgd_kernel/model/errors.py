"""The exception hierarchy, and `Problem`. An error's base class says who can fix it.

VgdError
├── FlowError               the flow's author can fix it
│   ├── FlowSyntaxError     the text is not flow JSON
│   ├── FlowInvalidError    the flow has problems; carries them all
│   ├── NodeConfigError     one field of one node
│   │   └── FunctionCodeError … a function that cannot become the code of a node
│   ├── UnknownNodeError    a node ID, name or type that does not exist
│   ├── ExpressionError     a property path, JSONata expression or template
│   │   └── ThrownError     … that JavaScript would have thrown
│   ├── NodeTimeoutError    a node did not return in time
│   │   └── NodeMemoryError … because it exceeded its memory limit
│   ├── CallError           a call to a flow failed or got no response
│   ├── RunFailedError      a step of a run that was waited for failed
│   ├── RolloutError        a rollout has not kept its revision
│   ├── QueueFullError      the flow's queue limit was exceeded
│   └── MessageError        a message cannot be copied or serialized
├── PeerError               the remote side failed
│   ├── RequestError        a network request got no response
│   ├── ServerError         a Jupyter server is unreachable or rejected the request
│   └── WorkerLostError     a worker disconnected
└── PlatformError           a bug in VGD or a broken installation
"""

import dataclasses
import os
import re
import sysconfig
import traceback
from collections.abc import Iterable, Mapping
from functools import cached_property
from pathlib import Path
from typing import Any, ClassVar, Literal

from vgd_kernel._dataclasses import dataclass
from vgd_kernel.model.document.node_names import display_name, name_and_type
from vgd_kernel.toolkit.security.redaction import redact_code

Severity = Literal["error", "warning"]
ProblemCode = Literal[
    "config",
    "cut",
    "data-loss",
    "engine",
    "file",
    "unknown-column",
    "unknown-type",
    "missing-target",
    "missing-tab",
    "missing-table",
    "link-cycle",
    "bad-wires",
    "bad-test",
    "loop",
    "missing-config",
    "missing-library",
    "missing-link",
    "pinned",
    "placement",
    "secret",
    "type-mismatch",
    "unlinked",
    "unreachable",
    "unused-config",
]

FAILING_STEP_CODES: tuple[ProblemCode, ...] = ("missing-table", "unknown-column")
"""The codes for a table step that will fail. They are only warnings, because the node starts."""


@dataclass(frozen=True, slots=True)
class BadRows:
    """The rows of a table that caused an error.

    Attributes:
        table: A DataFrame with the first of these rows. Its index is the row number minus one.
        column: The column with the invalid values, or empty if the entire row is invalid.
        count: The total number of such rows.
    """

    table: Any
    column: str = ""
    count: int = 1


class VgdError(Exception):
    """The base class of all errors that VGD raises.

    The message gives the cause in its first sentence and then what to do; the cause may end in
    ``; expected …``. Code that needs one of the two parts reads `seen` or `remedy`; code that
    raises an error with a different message may assign them.
    """

    http_status: ClassVar[int] = 500
    """The status with which the REST API answers when a route raises this error."""

    bad_rows: BadRows | None = None
    """The rows of a table that caused it, if they are known."""

    original_type: str = ""
    """The type name of the original error, if it was raised in another process or on a server."""

    @cached_property
    def seen(self) -> str:
        """The problem, without the advice; suitable for a node's status."""
        return _parts(str(self))[0]

    @cached_property
    def remedy(self) -> str:
        """The text after "; expected", or else after the first sentence; may be empty."""
        return _parts(str(self))[1]


_EXPECTED = "; expected "
# Quotes and parentheses match first, so that a period inside them does not end the sentence.
_QUOTE_OR_SENTENCE_END = re.compile(r'"[^"]*"|\([^()]*\)|(\. )(?=[A-Z`])')


def _parts(text: str) -> tuple[str, str]:
    seen, marked, remedy = text.partition(_EXPECTED)
    if not marked:
        for match in _QUOTE_OR_SENTENCE_END.finditer(text):
            if match[1]:
                return text[: match.start()], text[match.end() :]
    return seen, remedy


class FlowError(VgdError):
    """An error that the flow's author can fix."""

    http_status = 400

    step_error: BaseException | None = None
    """The exception that a step raised, if this error reports a failed step."""

    def _render_traceback_(self) -> list[str]:
        """Return what a notebook shows instead of the library's frames."""
        message, *places = short_traceback(self)
        return [f"{type(self).__name__}: {message}", *places]


class PeerError(VgdError):
    """The remote side of a connection failed or rejected the request."""

    http_status = 503


class PlatformError(VgdError):
    """An internal error, or an incomplete VGD installation."""

    http_status = 503


class FlowSyntaxError(FlowError):
    """The text is not flow JSON (an array of objects, each with an ``id`` and a ``type``)."""

    detail = ""
    """The rest of a message that starts with the name of a file; otherwise empty."""


class UnknownNodeError(FlowError):
    """A node ID, name or type was not found."""

    http_status = 404


class ExpressionError(FlowError):
    """An invalid property path, JSONata expression, template or regular expression.

    Attributes:
        advice: How to fix the flow before it runs, as ``expected …. Action.``. May be empty.
        code: A machine-readable error code, or empty if there is none.
    """

    code = ""

    def __init__(self, text: str, *, advice: str = "") -> None:
        super().__init__(text)
        self.advice = advice


class ThrownError(ExpressionError):
    """The error that JavaScript would throw at the same point in Node-RED.

    If uncaught, it is reported as in Node-RED: a catch node gets the class name and the message,
    and the log gets only the message.

    Attributes:
        kind: The class in JavaScript: ``Error``, ``TypeError``, ``SyntaxError``.
        code: A machine-readable error code, or empty if there is none.
    """

    def __init__(self, text: str, *, kind: str = "Error", code: str = "", advice: str = "") -> None:
        super().__init__(text, advice=advice)
        self.kind = kind
        self.code = code

    @property
    def named(self) -> str:
        """The message, prefixed with the class name."""
        return f"{self.kind}: {self}"


class NodeTimeoutError(FlowError):
    """A node exceeded its timeout and was interrupted."""


class NodeMemoryError(NodeTimeoutError):
    """A node was stopped because it exceeded its memory limit.

    Attributes:
        retained_bytes: The memory that its engine still holds if that is too much to continue, or
            0.
    """

    retained_bytes = 0


class QueueFullError(FlowError):
    """The message queue of a node, its flow or the run is full."""


class CallError(FlowError):
    """A call to a flow failed with a node error or timed out."""


class RunFailedError(FlowError):
    """A step failed in ``flow.run(wait=True)``, or on the way to a node's ``output()``.

    Attributes:
        nodes: The IDs of the nodes that failed, were skipped or still wait for an input.
    """

    nodes: tuple[str, ...] = ()


class RolloutError(FlowError):
    """``deployment.follow(check=True)`` found that the new revision has not been kept."""


class MessageError(FlowError):
    """A message cannot be copied or serialized.

    Attributes:
        property_path: The property at fault, such as ``msg.payload``; empty if there is none.
        problem: What is wrong, for a caller that gives its own advice; may be empty.
    """

    def __init__(self, *args: object, property_path: str = "", problem: str = "") -> None:
        super().__init__(*args)
        self.property_path = property_path
        self.problem = problem


class RequestError(PeerError):
    """A network request received no response.

    Attributes:
        code: The system error code, such as ``ECONNREFUSED`` or ``ETIMEDOUT``.
    """

    def __init__(self, text: str, *, code: str = "") -> None:
        super().__init__(text)
        self.code = code

    @property
    def name(self) -> str:
        """The error's class name in Node-RED, which prefixes its message."""
        named = {"ETIMEDOUT": "TimeoutError", "ERR_TOO_MANY_REDIRECTS": "MaxRedirectsError"}
        return named.get(self.code, "RequestError")


class ServerError(PeerError):
    """The VGD server is unreachable or rejected the request.

    Attributes:
        status: The HTTP status code, or 0 if there was no response.
        is_absent: No server is running, and none was named.
        problems: The ``problems`` in the server's response, such as its invalid fields.
    """

    problems: Iterable[Mapping[str, Any]] = ()

    def __init__(self, text: str, *, status: int = 0, is_absent: bool = False) -> None:
        super().__init__(text)
        self.status = status
        self.is_absent = is_absent


class WorkerLostError(PeerError):
    """A worker disconnected while handling a request."""


@dataclass(frozen=True, slots=True)
class Problem:
    """A problem in a flow: its location, cause and suggested fix.

    Attributes:
        severity: ``error`` if the node, one of its wires or the flow does not work, or ``warning``
            if it may not behave as intended.
        node: The node ID, or empty if the problem concerns the entire document.
        type: The node type, or empty if the problem concerns the entire document.
        field: The field, or empty if the problem concerns the entire node.
        seen: What was found.
        expected: What was expected, or empty if ``action`` covers it.
        action: How to fix it.
        code: A machine-readable problem code.
        name: The node name, if it has one.
        tab: The tab's label or else its ID. Empty for nodes outside tabs.
        label: How messages name the node, if that is known. In JSON it is only part of ``text``.
        package_advice: How to get the package that the node lacks, if that is the problem. Problems
            with the same advice are printed as one. It is not in the JSON, nor are the next two.
        start_error: The error with which the node failed to start, if that is the problem.
        value_type: The name of the Python type of the rejected value that ``seen`` quotes.
    """

    severity: Severity
    node: str
    type: str
    field: str
    seen: str
    expected: str
    action: str
    code: ProblemCode = "config"
    name: str = ""
    tab: str = ""
    label: str = dataclasses.field(default="", compare=False, repr=False)
    package_advice: str = dataclasses.field(default="", compare=False, repr=False, kw_only=True)
    start_error: str = dataclasses.field(default="", compare=False, repr=False, kw_only=True)
    value_type: str = dataclasses.field(default="", compare=False, repr=False, kw_only=True)

    def __post_init__(self) -> None:
        # Both may quote a field's value, and problems are shown and logged.
        object.__setattr__(self, "seen", redact_code(self.seen))
        object.__setattr__(self, "expected", redact_code(self.expected))

    def __str__(self) -> str:
        name = self.label or display_name(self.node, self.name, self.type)
        where = f"node {name_and_type(name, self.type)}" if self.node else "flow"
        if self.field:
            where += f', field "{self.field}"'
        tab = f' [tab "{self.tab}"]' if self.tab else ""
        return f"{where}: {self.finding}{tab}"

    @property
    def finding(self) -> str:
        """The description and suggested fix, without the location."""
        expected = f"{_EXPECTED}{self.expected.removesuffix('.')}" if self.expected else ""
        return f"{self.seen.removesuffix('.')}{expected}. {self.action}"

    def to_json(self) -> dict[str, Any]:
        """Return the problem as a JSON object, with the one-line text under ``text``."""
        names = (field.name for field in dataclasses.fields(self) if field.compare)
        return {name: getattr(self, name) for name in names} | {"text": str(self)}


_MAX_LISTED_TYPES = 3


def group_by_package(problems: Iterable[Problem]) -> list[Problem]:
    """Return problems for printing, with one for all the nodes that lack the same package."""
    groups: dict[str | int, list[Problem]] = {}
    for position, problem in enumerate(problems):
        # The position is a unique key, so that other problems stay apart and in order.
        groups.setdefault(problem.package_advice or position, []).append(problem)
    return [_missing_package(group) if len(group) > 1 else group[0] for group in groups.values()]


def _missing_package(group: list[Problem]) -> Problem:
    first = group[0]
    types = list(dict.fromkeys(f'"{problem.type}"' for problem in group))
    names = ", ".join(types[:_MAX_LISTED_TYPES])
    if others := types[_MAX_LISTED_TYPES:]:
        names += f" and {len(others)} more"
    cause = "lack Python packages" if first.code == "missing-library" else "have an unknown type"
    seen = f"{len(group)} nodes {cause} and cannot run ({names})"
    return Problem("error", "", "", "", seen, "", first.package_advice, first.code)


REST_RUNS = "The node is skipped and the rest of the flow runs"
"""A phrase in a problem's action, which is replaced if the flow does not start."""

CHANGE_FIELD = "Change the field in the node's form or in the flow file."
"""The action for an invalid field whose check gives no advice of its own."""


def start_problem(node: str, type_name: str, error: str) -> Problem:
    """Return the problem of a node that has failed to start."""
    seen, action = f"Failed to start: {error}", f"{REST_RUNS}."
    return Problem("error", node, type_name, "", seen, "", action, start_error=redact_code(error))


def field_problem(node: str, type_name: str, field: str, error: Exception) -> Problem:
    """Return the problem for an error in the value of one field.

    Args:
        node: The node ID.
        type_name: The node type.
        field: The field name.
        error: Its message reads ``SEEN[; expected EXPECTED]. ACTION``. The action has a default.
    """
    text = explained(error)
    seen, action = _parts(text)
    expected = ""
    if _EXPECTED in text:
        expected, _, action = action.partition(". ")
    return Problem(
        severity="error",
        node=node,
        type=type_name,
        field=field,
        seen=seen.removesuffix("."),
        expected=expected.rstrip("."),
        action=action or CHANGE_FIELD,
    )


_BOUND_ERRORS = ("greater_than", "greater_than_equal", "less_than", "less_than_equal")
_EXPECTED_TYPES = {
    "bool_parsing": "a boolean",
    "float_parsing": "a number",
    "int_from_float": "an integer",
    "int_parsing": "an integer",
    "string_pattern_mismatch": "a string that matches {pattern}",
    "string_too_long": "a string with a length of at most {max_length}",
    "string_too_short": "a string with a length of at least {min_length}",
    "too_long": "a collection with a length of at most {max_length}",
    "too_short": "a collection with a length of at least {min_length}",
}
"""Phrases for the pydantic errors whose own messages cannot follow the word "expected"."""


def wanted(item: Mapping[str, Any]) -> str:
    """Return what a pydantic error expected, as a phrase to follow the word "expected"."""
    if item["type"] == "extra_forbidden":
        return "no field with this name"
    if item["type"] == "missing":
        return "a value"
    if item["type"] in _BOUND_ERRORS:
        return str(item["msg"]).replace("Input should be", "a value", 1)
    if phrase := _EXPECTED_TYPES.get(item["type"]):
        return phrase.format(**item.get("ctx", {}))
    return str(item["msg"]).removeprefix("Input should be ").removeprefix("Value error, ")


def is_sentence(text: str) -> bool:
    """Return whether a validator's text is a full sentence, not a phrase to follow "expected"."""
    return text[:1].isupper() and text.endswith(".")


def rejection(item: Mapping[str, Any]) -> str:
    """Return a pydantic error as sentences, with the key and the value that it is about."""
    expected = wanted(item)
    if is_sentence(expected):
        return expected
    key = ".".join(map(str, item["loc"]))
    value = "nothing" if item["type"] == "missing" else redact_code(repr(item["input"]))[:120]
    place = f' for "{key}"' if key else ""
    return f"Got {value}{place}; expected {expected.removesuffix('.')}."


def explained(error: Exception) -> str:
    """Return the message of an error, followed by its advice if it has any."""
    advice = error.advice if isinstance(error, ExpressionError) else ""
    return f"{error}; {advice}" if advice else str(error)


class NodeConfigError(FlowError):
    """One or more fields of a node are invalid.

    Attributes:
        problems: At least one, all of the same node.
    """

    def __init__(self, problems: tuple[Problem, ...]) -> None:
        super().__init__("\n".join(str(problem) for problem in problems))
        self.problems = problems


class FunctionCodeError(NodeConfigError):
    """A Python function cannot be converted to node code."""

    def __str__(self) -> str:
        """Omit the location, because there is no node yet."""
        return "\n".join(problem.finding for problem in self.problems)

    def _render_traceback_(self) -> list[str]:
        return short_traceback(self)


def short_traceback(error: Exception) -> list[str]:
    """Return the traceback for a notebook: the message and the user's lines that caused it."""
    shown = [str(error), *getattr(error, "__notes__", ())]
    for frame in user_frames(error):
        function = "" if frame.name == "<module>" else f", in {frame.name}"
        shown.append(f"In line {frame.lineno}{function}: {frame.line}")
    return shown


def user_frames(error: BaseException) -> list[traceback.FrameSummary]:
    """Return an exception's frames, except those of this package, other packages and Python."""
    paths = sysconfig.get_paths()
    own = f"{Path(__file__).parents[1]}{os.sep}"
    libraries = (own, paths["stdlib"], paths["purelib"], paths["platlib"], "<frozen ")
    frames = traceback.extract_tb(error.__traceback__)
    return [frame for frame in frames if not frame.filename.startswith(libraries)]


class FlowInvalidError(FlowError):
    """The flow has errors, so nothing was started.

    Attributes:
        problems: All errors and warnings.
    """

    def __init__(self, problems: tuple[Problem, ...]) -> None:
        errors = group_by_package(problem for problem in problems if problem.severity == "error")
        super().__init__("\n".join(map(str, errors)))
        self.problems = problems


__all__ = (
    "BadRows",
    "CallError",
    "ExpressionError",
    "FlowError",
    "FlowInvalidError",
    "FlowSyntaxError",
    "FunctionCodeError",
    "MessageError",
    "NodeConfigError",
    "NodeMemoryError",
    "NodeTimeoutError",
    "PeerError",
    "PlatformError",
    "Problem",
    "ProblemCode",
    "QueueFullError",
    "RequestError",
    "RolloutError",
    "RunFailedError",
    "ServerError",
    "Severity",
    "ThrownError",
    "UnknownNodeError",
    "VgdError",
    "WorkerLostError",
    "explained",
    "field_problem",
    "short_traceback",
    "user_frames",
    "wanted",
)


def error_type(error: BaseException) -> str:
    """Return the name of an error's type, which reveals neither code nor data."""
    if isinstance(error, ThrownError):
        return error.kind
    if isinstance(error, VgdError) and error.original_type:
        return error.original_type
    return type(error).__name__
