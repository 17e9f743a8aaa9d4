"""Edits the arguments of a node method in a cell, and imports the names that they need."""

from __future__ import annotations

import ast
import re
from collections.abc import Collection, Container, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.model.builder.calls import imports_of
from vgd_kernel.model.builder.signatures import Signature
from vgd_kernel.model.builder.symbols import call_code
from vgd_kernel.model.python.syntax import parse_python
from vgd_kernel.notebook.drawn.cell_analysis import names_of, stored_names
from vgd_kernel.notebook.drawn.cell_text import CellText, Edit

Argument = ast.expr | ast.keyword


@dataclass(slots=True)
class MethodCall:
    """The node method call that created a node.

    Attributes:
        code: The call in the cell.
        signature: The method's signature.
        arguments: The argument expressions of each parameter.
        computed: The parameters whose values are known only by running the cell.
    """

    code: ast.Call
    signature: Signature
    arguments: dict[str, list[Argument]] = field(default_factory=dict)
    computed: set[str] = field(default_factory=set)

    def keys(self, name: str) -> set[str]:
        """Return the fields that a parameter sets."""
        parameter = self.signature.parameters.get(name)
        return set(parameter.keys if parameter else {"at": "xy", "tab": "z"}.get(name, ()))


def argument_edits(
    text: CellText, call: MethodCall, changed: Collection[str], pieces: Sequence[tuple[str, str]]
) -> Iterator[Edit]:
    """Yield the edits that give some parameters new code; the others stay as they are written.

    Args:
        text: The cell.
        call: A call in it.
        changed: Names of the parameters.
        pieces: Their code as keyword arguments, or as the items of ``*args``, by parameter.
    """
    replaced: dict[Argument, list[str]] = {}
    first: list[str] = []
    last: list[str] = []
    star = call.signature.variadic("*")
    for name in dict.fromkeys([*(name for name, _ in pieces), *sorted(changed)]):
        old, new = call.arguments.get(name, []), [code for each, code in pieces if each == name]
        is_star = star is not None and star.name == name
        if old and name in call.signature.positional and isinstance(old[0], ast.expr):
            is_last = old[0] is call.code.args[-1]
            new = [code.partition("=")[2] for code in new] or ([] if is_last else ["None"])
        if not old or (is_star and isinstance(old[0], ast.keyword)):
            (first if is_star else last).extend(new)
            new = []
        for index, each in enumerate(old):
            replaced[each] = new[index : None if each is old[-1] else index + 1]
    written: list[Argument] = sorted([*call.code.args, *call.code.keywords], key=text.span)
    if first or not written or not all(replaced.values()):
        sources = (replaced.get(each, [text.source[slice(*text.span(each))]]) for each in written)
        yield _rewritten(
            text, call.code, [*first, *(code for each in sources for code in each), *last]
        )
        return
    for each, codes in replaced.items():
        if [ast.unparse(each)] != [ast.unparse(parse_python(f"_({code})"))[2:-1] for code in codes]:
            indent = text.indent(each)
            yield Edit(*text.span(each), (", " if indent is None else f",\n{indent}").join(codes))
    if last:
        yield appended(text, call.code, last)


def _rewritten(text: CellText, call: ast.Call, arguments: Sequence[str]) -> Edit:
    start, end = text.span(call.func)[1], text.span(call)[1]
    line = text.source[text.source.rfind("\n", 0, start) + 1 : start]
    indent = line[: len(line) - len(line.lstrip())]
    return Edit(start, end, call_code(line.lstrip(), arguments, indent=indent)[len(line) :])


def appended(text: CellText, call: ast.Call, arguments: Sequence[str]) -> Edit:
    """Return the edit that adds arguments to a call that has some, laid out like its last one."""
    written: list[Argument] = [*call.args, *call.keywords]
    last = max(written, key=text.span)
    stop = text.span(last)[1]
    rest = text.source[stop : text.span(call)[1] - 1]
    indent = text.indent(last)
    if indent is not None and (line := re.match(r"\)?,[ \t]*(#.*)?(?=\n)", rest)):
        stop += line.end()
        return Edit(stop, stop, "".join(f"\n{indent}{each}," for each in arguments))
    stop += rest.rfind(")") + 1  # a value in parentheses
    return Edit(stop, stop, "".join(f", {each}" for each in arguments))


class Imports:
    """Collects the imports that new code in a cell needs."""

    def __init__(self, text: CellText, taken: Container[str]) -> None:
        """``taken`` holds the notebook's variables, which an import must not shadow."""
        self._text, self._taken = text, taken
        self._stored = {name for each in text.tree.body for name in stored_names(each)}
        self._needed: dict[str, set[str]] = {}

    def adapted(self, piece: str, known: Sequence[str]) -> str:
        """Return an argument with its names qualified where the cell uses them otherwise."""
        modules, code = imports_of([piece], known), CellText(f"_({piece})")
        edits = []
        for node in ast.walk(code.tree):
            if isinstance(node, ast.Name) and (module := modules.get(node.id)):
                names = self._needed.setdefault(module, set())
                if node.id in self._taken or node.id in self._stored:
                    names.add("")
                    edits.append(Edit(*code.span(node), f"{module}.{node.id}"))
                elif node.id not in names_of(self._text.tree):
                    names.add(node.id)
        return code.edited(edits)[2:-1]

    def edits(self) -> Iterator[Edit]:
        """Yield the edits that import what is missing."""
        lines = []
        leading = list(self._leading_imports())
        for module, needed in sorted(self._needed.items()):
            if "" in needed and f"import {module}" not in map(ast.unparse, leading):
                lines.append(f"import {module}")
            own = [each for each in leading if getattr(each, "module", None) == module]
            there = {alias.name for each in own for alias in each.names if not alias.asname}
            names = ", ".join(sorted(needed - there - {""}))
            if names and own:
                end = self._text.span(own[0].names[-1])[1]
                yield Edit(end, end, f", {names}")
            elif names:
                lines.append(f"from {module} import {names}")
        if lines:
            above = self._text.tree.body.index(leading[-1]) if leading else -1
            yield self._text.below(max(above, 0 if self._text.source[:2] == "%%" else -1), lines)

    def _leading_imports(self) -> Iterator[Any]:
        for statement in self._text.tree.body:
            if isinstance(statement, ast.Import | ast.ImportFrom):
                yield statement
            elif not isinstance(statement, ast.Pass):  # a magic
                return


def changed_parameters(
    call: MethodCall, old: Mapping[str, Any], new: Mapping[str, Any], fields: Collection[str]
) -> set[str]:
    """Return the parameters to write again, given the fewest arguments before and after."""
    names = {name for name in (*old, *new) if repr(old.get(name, ...)) != repr(new.get(name, ...))}
    names |= {name for name in call.arguments if call.keys(name) & {*fields}}
    keys = {key for name in names for key in call.keys(name)}
    return names | {name for name in (*call.arguments, *new) if call.keys(name) & keys}
