"""Makes a notebook's flow portable by converting its function nodes to ``python`` nodes.

Workers and jobs know the installed node types, but not those that `vgd_kernel.node` created from a
notebook's functions. Each such node is exported as an equivalent ``python`` node.
"""

import ast
import inspect
import warnings
from collections.abc import Mapping, Sequence
from typing import Any

from vgd_kernel.model import FlowDocument, Registry
from vgd_kernel.model.catalog.type_names import BUILTIN_PREFIX, RESERVED
from vgd_kernel.model.document.wiring import wires_of
from vgd_kernel.model.errors import FunctionCodeError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.function_node import ARGUMENTS, AWAITED, FunctionNode
from vgd_kernel.model.migrations import VERSION, version_of
from vgd_kernel.model.registry import has_type
from vgd_kernel.notebook.dependencies import (
    Dependencies,
    Literals,
    namespace_of,
    refused,
    whole_source_of,
)


def portable(
    flow: FlowDocument, registry: Registry, *, strict: bool = False, warns: bool = True
) -> list[Entry]:
    """Return a flow's entries in a form that other processes can run.

    Args:
        strict: Raise for a node that cannot be exported, instead of warning that it is skipped.
        warns: Set to False to omit that warning.

    Raises:
        FunctionCodeError: With ``strict``, a node's function uses something that cannot be
            exported.
    """
    entries = flow.canonical()
    own = registry.added
    behind_tools = {id for tool in entries if has_type(tool, "tool") for _, id in wires_of(tool)}
    for position, entry in enumerate(entries):
        cls = own.get(entry["type"])
        if (plain := entry["type"].removeprefix(BUILTIN_PREFIX)) in RESERVED and cls is None:
            entries[position] = {**entry, "type": plain}  # no other process overrides it
        if cls is None:
            continue
        entries[position] = registry.pinned([entry])[0]  # unless it can be exported as code
        if not issubclass(cls, FunctionNode):
            continue
        try:
            entries[position] = _as_python(cls, entry, is_tool=entry["id"] in behind_tools)
        except FunctionCodeError as error:
            if strict:
                raise
            if warns:
                warnings.warn(f"{error} The node is skipped outside this kernel.", stacklevel=4)
    return entries


def _as_python(cls: type[FunctionNode], entry: Mapping[str, Any], *, is_tool: bool) -> Entry:
    config = cls.parse(entry)
    fields = cls.model_fields.keys() - FunctionNode.model_fields.keys()
    rest = {key: value for key, value in entry.items() if key not in fields}
    values = {name: getattr(config, name) for name in sorted(fields)}
    open_fields = config.open_fields() if is_tool and not cls.whole else ()
    return rest | {
        "type": "python",
        VERSION: version_of("python"),
        "name": entry.get("name") or cls.spec.type,
        "code": _code(cls, values, open_fields, is_tool=is_tool),
        "outputs": len(entry.get("wires") or [[]]),
        "run_in": config.run_in,
    }


_WHOLE, _PAYLOAD = "msg", 'msg.get("payload")'


def _code(
    cls: type[FunctionNode], fields: Mapping[str, Any], open_fields: Sequence[str], *, is_tool: bool
) -> str:
    """Return the code of a ``python`` node that calls the function of a type with its fields."""
    function = cls.function
    name = function.__name__
    if cls.wants_context:
        raise refused(
            name, "takes ctx, which exists only in the flow", "a function of its message",
            "Move it to a package that registers it in the vgd.nodes entry point group.",
        )  # fmt: skip
    source = whole_source_of(function, name)
    if source is None:
        raise refused(name, "has no source code available", "one", "Define it in a cell.")
    definition = ast.parse(source).body[0]
    wrappers = getattr(definition, "decorator_list", []) if hasattr(function, "__wrapped__") else []
    first = next((each for each in wrappers if "node" not in ast.unparse(each)), definition)
    source = "\n".join(source.splitlines()[first.lineno - 1 :])  # without `@flow.node`
    needed = Dependencies(name, home=function.__module__, known=(name,))
    needed.take_for(source, namespace_of(function, {}))
    literals = Literals()
    texts = {field: literals.write(value) for field, value in fields.items()}
    for field in open_fields:
        texts[field] = f'msg.get("{ARGUMENTS}", {{}}).get("{field}", {texts[field]})'
    arguments = [f"{field}={text}" for field, text in texts.items()]
    call = f"{name}({', '.join([_WHOLE if cls.whole else _PAYLOAD, *arguments])})"
    handle = _handle(cls, call, is_tool=is_tool)
    parts = ("\n".join(sorted(literals.imports)), needed.text(), source, handle)
    return "\n\n\n".join(part for part in parts if part) + "\n"


def _handle(cls: type[FunctionNode], call: str, *, is_tool: bool) -> str:
    """Return the source of ``handle(msg)`` for a plain, async or generator function."""
    function = cls.function
    many = inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function)
    waits = inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function)
    nothing = f'{{**msg, "payload": None}} if msg.get("{AWAITED}") else None' if is_tool else "None"
    result = f"await {call}" if waits else call
    if many:
        value = "value" if cls.whole else '{**msg, "payload": value}'
        loop = "async for" if waits else "for"
        lines = [f"return [[{value} {loop} value in {call} if value is not None]]"]
    elif cls.whole:
        lines = [f"return {result} or ({nothing})" if is_tool else f"return {result}"]
    else:
        lines = [f"value = {result}", "if value is None:", f"    return {nothing}"]
        lines += ['msg["payload"] = value', "return msg"]
    header = "async def handle(msg):" if waits else "def handle(msg):"
    return "\n    ".join([header, *lines])
