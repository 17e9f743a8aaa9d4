"""What Tab offers in a notebook: node types and their fields, names of nodes, commands.

Inside of ``flow.add("`` that are the node types, behind it (and in ``flow["x"].set(``) the fields
of the type, and the values that a field may have; where a node is asked for, the nodes of the flow.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from itertools import pairwise
from keyword import iskeyword
from pathlib import Path
from typing import Any, get_args

from vgd_kernel.cli.main import subcommands
from vgd_kernel.model import FlowDocument, Node, Registry, installed

CALLEE = re.compile(r"([\w.]+(?:\[(?:\"[^\"]*\"|'[^']*')\])?)\s*\.\s*(\w+)\s*$|(\w+)\s*$")
"""An object (a name, with or without ``["key"]``) with its method, or a function."""


ITEM = "[]"
"""Stands for the method when an item is asked for: ``flow["``."""


NODE_ARGUMENTS = frozenset(
    {ITEM, "call", "find", "frame", "map", "messages", "run_part", "send", "values"}
)
"""Methods of flows, runs and deployments that take a node."""


@dataclass(frozen=True, slots=True)
class OpenCall:
    """A call, or a look-up of an item, whose closing bracket is still to come.

    Attributes:
        owner: What the method belongs to, as it is written; empty for a function.
        method: Name of the method or function.
        arguments: The arguments before the one at the cursor, as they are written.
        keyword: Name of the argument at the cursor, when it has one.
        text: What is written of a text at the cursor; None when no quote is open.
        word: What is written at the cursor outside of a text.
    """

    owner: str
    method: str
    arguments: tuple[str, ...]
    keyword: str
    text: str | None
    word: str

    @property
    def first(self) -> str:
        """The first argument when it is a text that is written there, else empty."""
        try:
            value = ast.literal_eval(self.arguments[0].strip())
        except (IndexError, SyntaxError, ValueError):
            return ""
        return value if isinstance(value, str) else ""


def find_open_call(source: str) -> OpenCall | None:
    """Return the innermost call that the end of a source stands in; None when there is none."""
    opened, quote = _scan(source)
    if not opened:
        return None
    bracket, commas = opened[-1]
    callee = CALLEE.search(source, 0, bracket)
    if callee is None or source[bracket] == "{":
        return None
    item = source[bracket] == "["
    cuts = [bracket, *commas]
    arguments = [source[a + 1 : b] for a, b in pairwise(cuts)]
    last = source[cuts[-1] + 1 : None if quote is None else quote]
    keyword = re.match(r"\s*(\w+)\s*=(?!=)", last)
    return OpenCall(
        owner=(callee[3] if item else callee[1]) or "",
        method=ITEM if item else callee[2] or callee[3],
        arguments=tuple(arguments),
        keyword=keyword[1] if keyword else "",
        text=None if quote is None else source[quote + 1 :],
        word="" if keyword else re.sub("#.*", "", last).strip(),
    )


def _scan(source: str) -> tuple[list[tuple[int, list[int]]], int | None]:
    """Return the open brackets with the commas directly in them, and where an open text begins."""
    opened: list[tuple[int, list[int]]] = []
    at, end = 0, len(source)
    while at < end:
        sign = source[at]
        if sign in "\"'":
            fence = source[at : at + 3] if source[at : at + 3] == sign * 3 else sign
            text = re.compile(rf"(?:\\.|(?!{fence}).)*{fence}", re.S)
            closed = text.match(source, at + len(fence))
            if closed is None:
                return opened, at + len(fence) - 1
            at = closed.end()
            continue
        if sign == "#":
            at = source.find("\n", at)
            if at < 0:
                return [], None  # in a comment nothing is completed
        elif sign in "([{":
            opened.append((at, []))
        elif sign in ")]}" and opened:
            opened.pop()
        elif sign == "," and opened:
            opened[-1][1].append(at)
        at += 1
    return opened, None


class Completer:
    """Completes by the variables of a notebook."""

    def __init__(self, names: Mapping[str, Any]) -> None:
        """Take the variables."""
        self._names = names

    def complete(self, source: str) -> tuple[str, list[str]]:
        """Return what is begun at the end of a source, and what may stand in its place."""
        line = source.rpartition("\n")[2].lstrip()
        if line.startswith("%vgd "):
            words = line.split(" ")
            begun, found = words[-1], self._command(words[1:-1])
        else:
            call = find_open_call(source)
            if call is None:
                return "", []
            begun, found = call.word if call.text is None else call.text, self._argument(call)
        return begun, [text for text in found if text.startswith(begun)]

    def _argument(self, call: OpenCall) -> Iterable[str]:
        owner: Any = self._names.get(call.owner.partition("[")[0])
        registry = owner.registry if hasattr(owner, "registry") else installed()
        if call.method == "add" and not call.arguments and not call.keyword:
            return sorted(registry.shown) if call.text is not None else ()
        if call.method in ("add", "set"):
            return _fields(self._type(call, owner, registry), call)
        if call.method in NODE_ARGUMENTS and call.text is not None:
            document = getattr(owner, "document", owner)
            return _nodes(document) if isinstance(document, FlowDocument) else ()
        return ()

    def _type(self, call: OpenCall, owner: Any, registry: Registry) -> type[Node] | None:
        """Return the node type whose fields are wanted."""
        if call.method == "add":
            return registry.get(call.first)
        _, bracket, rest = call.owner.partition("[")
        ref = owner
        if bracket and isinstance(owner, FlowDocument):
            name = rest[1:-2]
            known = name in _nodes(owner)
            ref = owner[name] if known else None  # type: ignore[index]  # a Flow
        return registry.get(ref.entry["type"]) if hasattr(ref, "entry") and ref else None

    def _command(self, before: list[str]) -> Iterable[str]:
        """Return the commands, the verbs of one that has some, or the flows that they take."""
        if not before:
            return [module.NAME for module in subcommands()]
        verbs = {each.NAME: each.PERMISSION for each in subcommands(before[0])}.get(before[0])
        if isinstance(verbs, dict) and len(before) == 1:
            return list(verbs)
        flows = [name for name, value in self._names.items() if isinstance(value, FlowDocument)]
        files = [file.name for file in sorted(Path().glob("*.flow.json"))]
        return [*(name for name in flows if not name.startswith("_")), *files]


def _fields(cls: type[Node] | None, call: OpenCall) -> Iterable[str]:
    """Return the fields of a node type as arguments, or the values of the one at the cursor."""
    if cls is None:
        return ()
    if call.keyword and call.text is not None:
        field = field_names(cls).get(call.keyword)
        values = get_args(field.annotation) if field is not None else ()
        return [value for value in values if isinstance(value, str)]
    if call.text is not None:
        return ()
    given = {argument.partition("=")[0].strip() for argument in call.arguments}
    return [f"{name}=" for name in field_names(cls) if name not in given]


def field_names(cls: type[Node]) -> dict[str, Any]:
    """Return the fields of a node type by their names in the flow file, where Python takes them."""
    return {
        name if field.alias is None or iskeyword(field.alias) else field.alias: field
        for name, field in cls.model_fields.items()
    }


def _nodes(document: FlowDocument) -> list[str]:
    """Return the names of the nodes of a flow, the ids of those without one."""
    return [str(entry.get("name") or entry["id"]) for entry in document if "wires" in entry]


def register(shell: Any) -> None:
    """Have an IPython shell complete by this."""
    from IPython.core.completer import SimpleCompletion, context_matcher

    completer = Completer(shell.user_ns)

    @context_matcher(identifier="vgd", priority=1000)  # type: ignore[untyped-decorator]
    def match(context: Any) -> Any:
        lines = context.full_text.split("\n")[: context.cursor_line]
        begun, found = completer.complete("\n".join([*lines, context.text_until_cursor]))
        kept = len(begun) - len(context.token)  # IPython puts the text in place of its token
        completions = [SimpleCompletion(text[kept:], type="vgd") for text in found]
        return {"completions": completions, "suppress": bool(found)}

    shell.Completer.custom_matchers.append(match)


__all__ = ("Completer", "OpenCall", "find_open_call", "register")
