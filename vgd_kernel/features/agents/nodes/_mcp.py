"""Helpers for the MCP client nodes: the server field, listings, arguments and agents' tools."""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import Any

from pydantic import Field

from vgd_kernel.features.agents.calls import Call
from vgd_kernel.features.agents.nodes._calling import router_of
from vgd_kernel.features.agents.router import Caller, Link
from vgd_kernel.model import UNDEFINED, Context, Message
from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.fields import field
from vgd_kernel.model.form import Form, hint
from vgd_kernel.model.node import FindService, config_field
from vgd_kernel.model.services import ConfigNodes
from vgd_kernel.toolkit.js.mustache import compile_template, tokenize
from vgd_kernel.toolkit.llm.tools import (
    ArgumentError,
    Effect,
    Tool,
    ToolResult,
    listed_names,
    missing_property,
    tool_name,
    without_parameters,
)

MODULES, EXTRA = ("mcp",), "agents"


MAX_FIELDS = 100
"""Limit for one form; further arguments can come from the message."""

_UNSET = "(from the message)"


def server_field() -> Any:
    return config_field(
        "mcp server",
        title="Server",
        required=True,
        description="The server's URL or command, and its credentials.",
    )


def call_of(link: Link, operation: str, payload: Any = None) -> Call:
    return Call(replace(link.target.address, operation=operation), payload)


async def list_for_form(server: str, what: str, service: FindService) -> list[dict[str, Any]]:
    """List the ``tools``, ``resources`` or ``prompts`` of the server selected in a form.

    Raises:
        FlowError: It names none, or that does not answer.
    """
    config = service(ConfigNodes).get(server)
    if config is None:
        raise FlowError("No server is selected. Select or add an mcp server first.")
    async with router_of(service).temporary_link(config.target(None), service) as link:
        return list((await link.call(call_of(link, f"list:{what}"))).payload)


class ServerTools:
    """The object that an ``mcp server`` shares; implements `toolkit.llm.tools.Toolbox`."""

    def __init__(self, ctx: Context, link: Link, *, prefix: str, trusts_hints: bool) -> None:
        self.link = link
        self._prefix = prefix
        self._trusts_hints = trusts_hints
        self._caller = router_of(ctx.service).caller(ctx)

    async def listed(self) -> dict[str, dict[str, Any]]:
        """Return the server's raw tool definitions by name.

        Raises:
            CallFailedError: The server does not answer.
        """
        reply = await self.link.call(call_of(self.link, "list:tools"))
        return {tool["name"]: tool for tool in reply.payload}

    async def tools(self) -> Sequence[Tool]:
        return [self.as_tool(tool, self._caller) for tool in (await self.listed()).values()]

    def as_tool(
        self,
        listed: Mapping[str, Any],
        caller: Caller,
        hidden: Collection[str] = (),
        fixed: Callable[[dict[str, Any]], dict[str, Any]] = lambda _: {},
    ) -> Tool:
        """Return an agent tool; ``fixed`` computes its hidden arguments from the properties."""

        async def run(arguments: dict[str, Any], properties: Mapping[str, Any]) -> ToolResult:
            call = call_of(self.link, listed["name"], arguments | fixed(dict(properties)))
            reply = await caller.call(self.link, call, dict(properties))
            return ToolResult(reply.payload, is_untrusted=True, parts=reply.parts)

        schema = without_parameters(listed["inputSchema"], hidden)
        only_reads = self._trusts_hints and listed.get("annotations", {}).get("readOnlyHint")
        effect: Effect = "reads" if only_reads else "changes"
        name = tool_name(self._prefix + listed["name"])
        return _ListedTool(
            name, listed.get("description", ""), schema, run, effect, is_untrusted=True
        )


class _ListedTool(Tool):
    """A tool whose schema comes from a remote server and may be invalid."""

    def check(self, arguments: Any) -> None:
        """Check that the arguments are an object; the connection checks them by the schema."""
        if not isinstance(arguments, Mapping):
            raise ArgumentError(f'Invalid arguments for the tool "{self.name}": expected an object')


def arguments_form(chosen_by: str) -> Form:
    """Return the hints for ``arguments`` and ``fields``, which depend on another field."""
    return {"arguments": hint(widget="arguments", of=chosen_by), "fields": hint(widget="hidden")}


def arguments_field() -> Any:
    """Declare the field for the arguments that are set in the node's form."""
    return Field(
        default={},
        title="Arguments",
        description="Empty arguments come from msg.payload. Strings can contain {{topic}}.",
    )


def form_schema(schema: Mapping[str, Any]) -> dict[str, Any]:
    """Return a flat schema that the canvas can draw, for any schema of an object.

    Nothing else of it is taken over, neither references nor hints for the canvas.
    """
    properties, required = schema.get("properties"), schema.get("required")
    fields = list(properties.items())[:MAX_FIELDS] if isinstance(properties, dict) else []
    needed = required if isinstance(required, list) else []
    drawn = {name: _drawn(name, _plain(part, schema), name in needed) for name, part in fields}
    return {"type": "object", "properties": drawn}


def _plain(part: Any, root: Mapping[str, Any]) -> dict[str, Any]:
    """Simplify a property's schema: resolve one ``$ref``, and drop a null alternative."""
    if not isinstance(part, dict):
        return {}
    if isinstance(branches := part.get("anyOf"), list):
        others = [each for each in branches if each != {"type": "null"}]
        part = {**others[0], **part} if len(others) == 1 and isinstance(others[0], dict) else part
    section, _, name = str(part.get("$ref", "")).removeprefix("#/").partition("/")
    definitions = root.get(section)
    referred = definitions.get(name) if isinstance(definitions, dict) else None
    return {**referred, **part} if isinstance(referred, dict) else dict(part)


def _drawn(name: str, part: Mapping[str, Any], is_required: bool) -> dict[str, Any]:
    kind, choices = part.get("type"), part.get("enum")
    notes = [str(part.get("description", ""))[:500].strip(), "Required." if is_required else ""]
    if notes[0][-1:].isalnum():
        notes[0] += "."
    if part.get("default") is not None:
        notes.append(f"Default: {part['default']!s:.80}.")
    drawn: dict[str, Any] = {"title": name, "description": " ".join(filter(None, notes))}
    if kind == "boolean":
        labels = {"": _UNSET, "true": "yes", "false": "no"}
        return drawn | {"enum": ["", True, False], "default": "", "x-vgd": {"labels": labels}}
    if isinstance(choices, list):
        return drawn | {"enum": ["", *choices], "default": "", "x-vgd": {"labels": {"": _UNSET}}}
    if kind in ("number", "integer"):
        bounds = {key: part[key] for key in ("minimum", "maximum") if key in part}
        return drawn | bounds | {"anyOf": [{"type": kind}, {"type": "null"}]}
    if kind == "array" and part.get("items") == {"type": "string"}:
        return drawn | {"type": "array", "default": [], "x-vgd": {"widget": "texts"}}
    return drawn | ({"type": "string", "default": ""} if kind == "string" else {})


def fixed_arguments(
    ctx: Context, values: Mapping[str, Any], *, is_strict: bool = False
) -> Callable[[Message], dict[str, Any]]:
    """Return a function that renders the arguments set in the form for a message.

    In strict mode, a call fails if its caller or a property that the agent lists is missing,
    because an empty owner might match every owner. Other missing variables are empty.
    """
    missing: list[str] = []

    def look_up(template: str, name: str) -> Any:
        if is_strict and not {("#", name), ("^", name)} & set(tokenize(template)):
            missing.append(name)
        return UNDEFINED

    @cache
    def warn_once(name: str) -> None:
        ctx.log(
            f"The variable {name} is empty in an agent's call. To fill it, set msg.{name} and list "
            'it under "Pass to tools".',
            level="warn",
        )

    def fill(msg: Message) -> dict[str, Any]:
        missing.clear()
        arguments = fixed | {name: render(msg) for name, render in templates.items()}
        for name in missing:
            if name.partition(".")[0] in listed_names(msg, ["caller"]):
                raise missing_property(name)
            warn_once(name)
        return arguments

    fixed = {name: value for name, value in values.items() if value not in ("", None, [])}
    with field(ctx, "arguments"):
        templates = {
            name: compile_template(value, partial(look_up, value), escape=False)
            for name, value in fixed.items()
            if isinstance(value, str) and "{{" in value
        }
    return fill


def with_payload(fixed: dict[str, Any], payload: Any, schema: Mapping[str, Any]) -> dict[str, Any]:
    """Merge the form's arguments with a payload: an object, or the one missing argument.

    That is the only required argument that the form leaves open, or the only one there is.
    """
    if isinstance(payload, dict):
        return payload | fixed
    properties, required = schema.get("properties"), schema.get("required")
    names = required if isinstance(required, list) and required else properties
    missing = (
        [name for name in names if name not in fixed] if isinstance(names, (list, dict)) else []
    )
    if len(missing) == 1 and payload is not None and (required or len(names or ()) == 1):
        return {missing[0]: payload, **fixed}
    return fixed
