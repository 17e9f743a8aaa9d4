"""Builds forms from the schemas of MCP tools and prompts, and arguments from messages."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import cache, partial
from typing import Any

from pydantic import Field

from vgd_kernel.model import UNDEFINED, Context, Message
from vgd_kernel.model.fields import field
from vgd_kernel.model.form import Form, hint
from vgd_kernel.model.js.mustache import compile_template, tokenize
from vgd_kernel.model.llm.tools import listed_names, missing_property

MAX_FIELDS = 100
"""Limit for one form; further arguments can come from the message."""

_UNSET = "(from the message)"


def arguments_form(chosen_by: str) -> Form:
    """Return the hints for ``arguments`` and ``fields``, which depend on another field."""
    return {"arguments": hint(widget="arguments", of=chosen_by), "fields": hint(widget="hidden")}


def arguments_field() -> Any:
    """Declare the values that the form fixes."""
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
    """Return a property with one reference followed, and without the choice of null."""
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
    notes = [str(part.get("description", ""))[:500].strip(), "Required." * is_required]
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
