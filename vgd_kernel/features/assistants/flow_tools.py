"""Tools for models to read and edit a flow, on a server (``vgd mcp``) or a draft (Assistant)."""

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Annotated, Any, Protocol

from pydantic import Field

from vgd_kernel.model import installed
from vgd_kernel.model.errors import FlowError
from vgd_kernel.toolkit.builder.names import did_you_mean, keyword_matches, nearest, snake_case

CanvasId = Annotated[
    str, Field(description="An id from list_open_flows; not needed if only one flow is open.")
]

SENDER_HELP = "ID of the node that sends the second table; wire both tables' nodes to this one"
"""Describes a field such as a join's ``right``, because ``wires`` cannot name an input."""

_ALSO_FOR_TABLES = ("sql", "predict")
"""Types in other categories of the palette that take a table and send one."""

_ESSENTIAL = ("$defs", "$ref", "anyOf", "const", "default", "enum", "items", "properties", "type")
_USUAL = (("inputs", 1), ("outputs", 1), ("config", False))
_LAYOUT = re.compile(
    r"`([^`\s,]*\w[^`\s,]*)`|(```.*?```|`[^`]*`)|"
    r"\*\*?(\w[\w ,:-]*)\*\*?|(\n)\n|\n *(?=[\w`(]|\*\*?\w)",
    re.S,
)
"""Matches Markdown and line wrapping; the group is the part that a model needs."""

_TOPIC = re.compile(r"(?<=\n\n)(?=\*\*([^*]+)\*\*)")
"""Matches the start of a paragraph of help that has a bold heading; the group is the heading."""

_OVERVIEW_LENGTH = 1500
"""A help begins with the ordinary case, and most are shorter than this many characters."""


class Workspace(Protocol):
    def palette(self) -> list[dict[str, Any]]:
        """Return the node types."""

    def open_flow(self, canvas: str = "") -> dict[str, Any]:
        """Return the flow as a model reads it."""

    def edit_open_flow(
        self, nodes: Sequence[dict[str, Any]] = (), remove: Sequence[str] = (), canvas: str = ""
    ) -> dict[str, Any]:
        """Add an edit to the proposal, and return its problems."""


def is_table_step(kind: Mapping[str, Any]) -> bool:
    """Return whether a node type of the palette reads, transforms, charts or writes tables."""
    return bool(kind["category"] == "data")


def table_counterparts(palette: Sequence[Mapping[str, Any]], type: str) -> list[str]:
    """Return the table steps that a type is mistaken for, such as *join tables* for *join*."""
    steps = [kind["type"] for kind in palette if is_table_step(kind)]
    return [step for step in steps if step.startswith(f"{type} ")]


def list_node_types(client: Workspace, tables: bool = False) -> Any:
    """List the node types that flows can use, each with one line about it.

    With tables, it lists only those that read, query, transform, score, chart and write tables.
    """
    palette = client.palette()
    lines = {}
    for kind in palette:
        if tables and not (is_table_step(kind) or kind["type"] in _ALSO_FOR_TABLES):
            continue
        line = kind["help"].partition("\n")[0]
        if counterparts := table_counterparts(palette, kind["type"]):
            line += f" For tables, use {' or '.join(counterparts)}."
        lines[kind["type"]] = line
    return lines


def describe_node_type(client: Workspace, type: str, full: bool = False) -> Any:
    """Return the help, the ports and the JSON Schema of the fields of a node type.

    A field that an entry leaves out has its default, except for those in "when_omitted". A field
    with "node" takes the ID of a config node of that type. A field without a default has
    the first value of its enum, or else is empty, and takes a string unless it says otherwise.
    Every node may have a name. Unless stated, a type has one input and one output, and is no config
    node. With full, the schema also has each field's label, description and limits, and a long
    help also has the topics that "more_help" names. Ask for it before you use one of them.
    """
    palette = client.palette()
    for kind in palette:
        if kind["type"] == type:
            facts = {key: kind[key] for key in ("help", "inputs", "outputs", "config")}
            if not full:
                facts = {key: value for key, value in facts.items() if (key, value) not in _USUAL}
                overview, topics = _overview(kind["help"])
                facts["help"] = _LAYOUT.sub(lambda mark: "".join(mark.groups("")) or " ", overview)
                if topics:
                    facts["more_help"] = topics
            fields = {k: v for k, v in kind["schema"].get("properties", {}).items() if k != "name"}
            schema = {"properties": fields, "$defs": kind["schema"].get("$defs")}
            lean = facts["schema"] = _without_layout(schema, full=full)
            if not full:
                for field in lean["properties"].values():
                    _inline_items(field, lean)
            if counterparts := table_counterparts(palette, type):
                facts["for_tables_use"] = counterparts
            omitted = _when_omitted(type, kind["defaults"])
            return facts | ({"when_omitted": omitted} if omitted else {})
    raise unknown_type(type, {kind["type"]: kind["tags"] for kind in palette})


def _overview(help: str) -> tuple[str, list[str]]:
    """Return the beginning of a help with its input and output, and the headings of the rest."""
    overview, *parts = _TOPIC.split(help)
    topics = []
    for heading, text in zip(parts[::2], parts[1::2], strict=True):
        if len(overview) < _OVERVIEW_LENGTH or heading.startswith(("Input", "Output")):
            overview += text
        else:
            topics.append(heading.rstrip(":"))
    return overview.rstrip(), topics


def unknown_type(type: str, keywords: Mapping[str, Sequence[str]]) -> FlowError:
    """Return an error with the best matches, given the search keywords of each known type."""
    name = snake_case(type[:80])
    types = {snake_case(known): known for known in keywords}
    matches = keyword_matches(name, {each: keywords[known] for each, known in types.items()})
    best = dict.fromkeys([*(types[each] for each in matches), *nearest(name, types)])
    advice = did_you_mean(map(repr, best))
    return FlowError(
        f"Unknown node type {type!r:.80}. Use list_node_types to see the available types. "
        f"{advice}".strip()
    )


def _without_layout(schema: Any, *, full: bool) -> Any:
    """Return a JSON Schema without form hints; unless ``full``, only what a valid entry needs."""
    if isinstance(schema, list):
        return [_without_layout(each, full=full) for each in schema]
    if not isinstance(schema, dict):
        return schema
    hints = schema.get("x-vgd", {})
    lean: dict[str, Any] = {}
    for key, value in schema.items():
        if value is None or key == "x-vgd" or not (full or key in _ESSENTIAL):
            continue
        if key in ("properties", "$defs"):
            lean[key] = {name: _without_layout(each, full=full) for name, each in value.items()}
        else:
            lean[key] = value if key == "default" else _without_layout(value, full=full)
    if hints.get("widget") == "config":
        return {"node": hints["type"]} | (lean if full else {})
    if hints.get("widget") == "sender":
        return (lean if full else {}) | {"description": SENDER_HELP}
    if hints.get("widget") == "choice":
        lean.setdefault("enum", list(hints.get("labels", ())))
    if not full and lean.keys() & {"default", "enum", "properties", "items"}:
        lean.pop("type", None)  # these imply it
    if not full and lean.get("default", ...) in (lean.get("enum", ())[:1] or ("", [])):
        del lean["default"]
    if not full and lean == {"type": "string"}:
        return {}
    options = [each for each in lean.get("anyOf", ()) if each != {"type": "null"}]
    if not full and len(options) == 1:
        del lean["anyOf"]
        return options[0] | lean
    return lean


def _inline_items(field: dict[str, Any], schema: dict[str, Any]) -> None:
    """Move the definition of a list's items to the field, if nothing else refers to it."""
    reference = field.get("items", {}).get("$ref", "")
    if reference and str(schema).count(repr(reference)) == 1:
        field["items"] = schema["$defs"].pop(reference.rpartition("/")[2])
        if not schema["$defs"]:
            del schema["$defs"]


def _when_omitted(type: str, defaults: dict[str, Any]) -> dict[str, Any]:
    """Return the values that Node-RED assumes for missing fields, where a new node's differ."""
    cls = installed().get(type)
    if not cls or not cls.follows_node_red():
        return {}
    assumed = {}
    for key, default in defaults.items():
        others = {name: value for name, value in defaults.items() if name != key}
        if (value := cls.load(others).to_raw().get(key)) != default:
            assumed[key] = value
    return assumed


def read_open_flow(client: Workspace, canvas: CanvasId = "") -> Any:
    """Return the flow on the user's canvas, with your edits that are not accepted yet.

    It has the nodes (fields at their default are left out), the selection, the columns and types
    that nodes send, their errors, and the problems that the check finds.
    """
    return client.open_flow(canvas)


def edit_open_flow(
    client: Workspace,
    nodes: Sequence[dict[str, Any]] = (),
    remove: Sequence[str] = (),
    canvas: CanvasId = "",
) -> Any:
    """Propose a change to the flow on the user's canvas, and return the problems that it has.

    Each of nodes has an id. A new id adds a node, which needs a type and that type's fields; an
    existing id changes only the given fields. "after": ID inserts the node behind that one.
    "wires": [[ID, ...], ...] sets the targets of each output. Positions are automatic. remove lists
    ids. Edits add up to one proposal, which the user accepts or rejects. Nothing runs.
    """
    return client.edit_open_flow(nodes, remove, canvas)


TOOLS: dict[Callable[..., Any], str] = {
    list_node_types: "flows:read",
    describe_node_type: "flows:read",
    read_open_flow: "flows:read",
    edit_open_flow: "flows:change",
}
"""Each tool, with the permission that it needs on a server."""
