"""Types and helpers for the tools that agents and protocol clients call.

A node provides tools by sharing a `Toolbox` (``ctx.share``), and callers refer to that node::

    for tool in await tools_of(ctx, self.tools):
        result = await tool.call({"city": "Bergen"})

The helpers describe files in results, and fill in arguments from message properties that the model
does not see.
"""

import mimetypes
import re
from collections import deque
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path, PurePath
from typing import Any, Literal, Protocol, runtime_checkable

from vgd_kernel.model.context import Context
from vgd_kernel.model.errors import CallError, FlowError
from vgd_kernel.model.message import Message
from vgd_kernel.toolkit.llm.schemas import Validator
from vgd_kernel.toolkit.runtime.folders import folder_of
from vgd_kernel.toolkit.runtime.platform_context import platform
from vgd_kernel.toolkit.security.guard import guard_of

Effect = Literal["reads", "changes", "asks"]
"""The effect of a call: it only reads, changes something, or always needs approval."""

LONGEST_NAME = 64
"""Characters; the limit of OpenAI's and Anthropic's APIs."""

NO_RESULT = "The tool finished and returned no result."
TRUNCATED = "[This answer is incomplete: its model stopped at the token limit]"

NOTE = "visualgriddev/note"
"""The metadata key of an offer's remarks for models, which are not part of the value."""

SOURCES = "visualgriddev/sources"
"""The metadata key of the sources of an offer's answer."""


class ArgumentError(CallError):
    """The arguments of a call do not match the tool's schema; the tool was not called."""


_MAGIC = {
    b"\x89PNG": "image/png",
    b"\xff\xd8\xff": "image/jpeg",
    b"GIF8": "image/gif",
    b"%PDF": "application/pdf",
    b"WAVE": "audio/wav",
    b"WEBP": "image/webp",
}


def media_type_of(data: bytes, filename: str = "") -> str:
    """Return the media type that a file's first bytes or its name show; empty if unknown."""
    start = data[8:12] if data.startswith(b"RIFF") else data[:4]
    sniffed = next((kind for magic, kind in _MAGIC.items() if start.startswith(magic)), "")
    return sniffed or mimetypes.types_map.get(f".{filename.rpartition('.')[2].lower()}", "")


def shortened(text: str, limit: int) -> str:
    """Return the first ``limit`` characters of a text, and a note if there are more."""
    more = len(text) - limit
    return f"{text[:limit]}\n[{more} more characters are left out]" if more > 0 else text


@dataclass(frozen=True, slots=True)
class File:
    """A file in a tool's result: its ``data``, or else a link with the size that it states."""

    name: str = ""
    media_type: str = ""
    data: bytes | None = None
    url: str = ""
    description: str = ""
    size_bytes: int | None = None

    def facts(self) -> str:
        """Return its name, type and size."""
        media_type = self.media_type or media_type_of(self.data or b"", self.name)
        size = self.size_bytes if self.data is None else len(self.data)
        facts = [self.name, self.url, media_type or "unknown type", self.description]
        return ", ".join(filter(None, [*facts, "" if size is None else f"{size:,} bytes"]))


def describe_path(path: PurePath, ctx: Context, name: str) -> str:
    """Return ``name``, with the type and size if the path is a file that the flow may read."""
    with suppress(OSError, ValueError, FlowError):
        file = Path(folder_of(ctx.service).locate(str(path)))
        if guard_of(ctx.service).allows_path(file) and file.is_file():
            return (
                f"[file: {File(name, size_bytes=file.stat().st_size).facts()}; content not shown]"
            )
    return name


@dataclass(frozen=True, slots=True)
class ToolResult:
    """The result of a tool call.

    Attributes:
        value: Any value; a model gets it as text or JSON.
        sources: The retrieved passages that it was made from.
        is_untrusted: It holds text from outside the flow, which may try to give orders.
        images: Images besides those in the value, as bytes or data URLs.
        parts: The texts, data and `File` objects that a model gets instead, if there is more to
            the result than the value.
        usage: The ``msg.usage`` of a model that produced it.
    """

    value: Any
    sources: Sequence[Any] = ()
    is_untrusted: bool = False
    images: Sequence[Any] = ()
    parts: Sequence[Any] = ()
    usage: Any = None


@dataclass(frozen=True)
class Tool:
    """One tool.

    Attributes:
        name: See `tool_name`.
        description: Explains to a model what it does and when to call it.
        schema: JSON Schema of its arguments, an object.
        run: Takes valid arguments, and properties for the message that the call becomes.
        effect: Decides when a call needs a person's approval.
        is_untrusted: All that it returns, errors included, is text from outside the flow.
    """

    name: str
    description: str
    schema: Mapping[str, Any]
    run: Callable[[dict[str, Any], Mapping[str, Any]], Awaitable[ToolResult]]
    effect: Effect = "changes"
    is_untrusted: bool = False

    @cached_property
    def _validator(self) -> Validator:
        return Validator(self.schema)

    def check(self, arguments: Any) -> None:
        """Check arguments against the schema.

        Raises:
            ArgumentError: They do not match; says where.
        """
        if mismatch := self._validator.mismatch(arguments):
            raise ArgumentError(f'Invalid arguments for the tool "{self.name}": {mismatch}')

    def supplying(self, names: Iterable[str]) -> Tool:
        """Return a tool that hides the parameters with these names and takes them as properties."""
        if not (supplied := parameters_among(self.schema, names)):
            return self

        async def run(arguments: dict[str, Any], properties: Mapping[str, Any]) -> ToolResult:
            return await self.run(with_supplied(arguments, supplied, properties), properties)

        return replace(self, schema=without_parameters(self.schema, supplied), run=run)

    async def call(self, arguments: Any, **properties: Any) -> ToolResult:
        """Check the arguments and call the tool; cancelling gives the call up.

        Raises:
            ArgumentError: The arguments do not match the schema.
            CallError: The tool failed, or did not answer in time.
        """
        self.check(arguments)
        return await self.run(dict(arguments), properties)


class ExtraResults:
    """Warns, once for each call, of messages that return after the call has its result."""

    def __init__(self, ctx: Context) -> None:
        self._ctx = ctx
        self._answered: deque[str] = deque(maxlen=1000)

    def answered(self, call: str) -> None:
        """Note that a call has its result."""
        self._answered.append(call)

    def dropped(self, call: str, msg: Message) -> None:
        """Warn if the call had a result; one that failed was already reported."""
        if call in self._answered:
            self._answered.remove(call)
            text = (
                "A call returned several messages, and the caller got only the first. Collect them "
                "with a join node before the link out node."
            )
            self._ctx.log(text, level="warn", msg=msg)


@runtime_checkable
class Toolbox(Protocol):
    """The object that a node shares to provide tools."""

    async def tools(self) -> Sequence[Tool]:
        """Return the tools that it has now."""


async def tools_of(
    ctx: Context, nodes: Iterable[str], unavailable: dict[str, CallError] | None = None
) -> list[Tool]:
    """Return the tools of some nodes; ask after the start, when all nodes run.

    Raises:
        FlowError: A node offers no tools, or two tools have the same name.
        CallError: A server fails. With ``unavailable``, it is entered there and left out instead.
    """
    by_name: dict[str, Tool] = {}
    for node in dict.fromkeys(nodes):
        toolbox = ctx.shared(node)
        if not isinstance(toolbox, Toolbox):
            raise FlowError(
                f'Node "{platform(ctx).label_of(node)}" does not provide a tool. Make sure that '
                "it is an enabled tool node on the same worker, or remove it from the list of "
                "tools."
            )
        try:
            tools = await toolbox.tools()
        except CallError as error:
            if unavailable is None:
                raise
            unavailable[node], tools = error, ()
        for tool in tools:
            if by_name.setdefault(tool.name, tool) is not tool:
                raise FlowError(f'Duplicate tool name "{tool.name}". Rename one of the tools.')
    return list(by_name.values())


def tool_name(text: str) -> str:
    """Return a name that all providers accept: letters, digits, ``_`` and ``-``.

    >>> tool_name("Look up an order")
    'Look_up_an_order'
    """
    return re.sub(r"[^A-Za-z0-9_-]+", "_", text).strip("_")[:LONGEST_NAME]


ALWAYS_PASSED = ("caller", "session", "filter")

_PASSED = "_passed"
"""The key, in a tool call's message, of the calling agents' ``names`` and ``session``."""


def listed_names(msg: Mapping[str, Any], own: Iterable[str]) -> list[str]:
    """Return the property names that the calling agents pass on, followed by this agent's own."""
    return list(dict.fromkeys((*_passed(msg).get("names", ()), *own)))


def tool_context(msg: Mapping[str, Any], names: Collection[str], reset: str = "") -> dict[str, Any]:
    """Return the message properties that an agent passes to its tools, bypassing the model."""
    values = {name: msg[name] for name in (*ALWAYS_PASSED, *names) if msg.get(name) is not None}
    passed = {"names": list(names), "session": msg.get("session"), "reset": reset or reset_of(msg)}
    return {**values, _PASSED: passed}


def reset_of(msg: Mapping[str, Any]) -> str:
    """Return the ID that the calling agent's session got at its last reset; empty without one."""
    return str(_passed(msg).get("reset", "")) if own_session(msg) is None else ""


def own_session(msg: Mapping[str, Any]) -> Any:
    """Return ``msg.session``, or None if it is the conversation of the agent that makes this call.

    Calls are independent tasks: they must neither share a memory nor wait for each other.
    """
    session, passed = msg.get("session"), _passed(msg)
    return None if passed and session == passed.get("session") else session


def without_parameters(schema: Mapping[str, Any], names: Collection[str]) -> dict[str, Any]:
    """Return the schema of a tool's arguments without some of them."""
    if not names:
        return dict(schema)
    fields = schema.get("properties", {})
    return {
        **schema,
        "properties": {name: fields[name] for name in fields if name not in names},
        "required": [name for name in schema.get("required", ()) if name not in names],
    }


def parameters_among(schema: Mapping[str, Any], names: Iterable[str]) -> dict[str, bool]:
    """Return the names that are parameters in a schema, and whether each is required."""
    fields, required = schema.get("properties") or (), schema.get("required") or ()
    return {name: name in required for name in names if name in fields}


def with_supplied(
    arguments: Mapping[str, Any], supplied: Mapping[str, bool], properties: Mapping[str, Any]
) -> dict[str, Any]:
    """Return the arguments, with the ``supplied`` ones taken only from message properties.

    Raises:
        CallError: A required one is not among the properties.
    """
    complete = {name: value for name, value in arguments.items() if name not in supplied}
    for name, is_required in supplied.items():
        if name in properties:
            complete[name] = properties[name]
        elif is_required:
            raise missing_property(name)
    return complete


def missing_property(name: str) -> CallError:
    return CallError(f"The tool requires msg.{name}. Set it before the agent node.")


def _passed(msg: Mapping[str, Any]) -> Mapping[str, Any]:
    passed = msg.get(_PASSED)
    return passed if isinstance(passed, Mapping) else {}
