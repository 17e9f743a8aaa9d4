"""Formats an exported script: wraps long lines, and prunes the helpers in its preamble.

Lines are only cut between the parts of their syntax tree, and never regenerated from it, so that
literals keep their spelling. A line that fits no case here stays long, which is still correct.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Set
from graphlib import TopologicalSorter
from textwrap import dedent, indent

from vgd_kernel.toolkit.python.syntax import parse_python

_LINE = 88
_STEP = "    "


def wrapped(line: str, indent: str) -> str:
    """Indent a statement, wrapping a long assignment much as the usual formatters do."""
    if len(indent + line) > _LINE and "\n" not in line and not line.startswith(" "):
        try:
            (statement,) = parse_python(line).body
        except (SyntaxError, ValueError):  # the first line of a block
            return indent + line
        if isinstance(statement, ast.Assign):
            head = f"{indent}{_text(line, statement.targets[0])} = "
            value = _broken(line, statement.value, len(head), indent)
            # Opening the last brackets does not help if the chain before them is too long.
            if len(head + value.partition("\n")[0]) > _LINE:
                value = _chained(line, statement.value, indent) or value
            return head + value
    return indent + line.replace("\n", f"\n{indent}")


def _text(line: str, node: ast.AST) -> str:
    return ast.get_source_segment(line, node) or ""


def _chained(line: str, node: ast.expr, indent: str) -> str:
    """Return a chain of calls with one on each line; empty when it is no chain."""
    text, cuts = _text(line, node), []
    # The last call is the root of the tree, so the cuts are found from right to left.
    while isinstance(node, (ast.Call, ast.Attribute, ast.Subscript)):
        is_method = isinstance(node, ast.Attribute)
        node = node.func if isinstance(node, ast.Call) else node.value
        if is_method and isinstance(node, (ast.Call, ast.Subscript)):
            cuts.append(len(_text(line, node)))
    if not cuts or not text.startswith(_text(line, node)):
        return ""
    places = [0, *reversed(cuts)]
    links = (text[start:end] for start, end in zip(places, [*places[1:], None], strict=True))
    return "(\n" + "".join(f"{indent}{_STEP}{link}\n" for link in links) + f"{indent})"


def _broken(line: str, node: ast.expr | ast.keyword, column: int, indent: str) -> str:
    """Return the text of a node that begins in a column, with its last brackets opened up."""
    text, inner = _text(line, node), indent + _STEP
    if column + len(text) < _LINE:
        return text
    # Each part gets a line, after a prefix that only the items of a dict have: their key.
    parts: list[tuple[str, ast.expr | ast.keyword]]
    match node:
        case ast.keyword(name, value):
            head = f"{name}=" if name else "**"
            return head + _broken(line, value, column + len(head), indent)
        case ast.Call(function, arguments, keywords) if arguments or keywords:
            head = f"{_text(line, function)}("
            parts = [("", item) for item in arguments]
            parts += [("", item) for item in keywords]
        case ast.Subscript(owner, ast.BinOp() | ast.Call() | ast.Compare() | ast.List() as key):
            head, parts = f"{_text(line, owner)}[", [("", key)]
        case ast.List(items) if items:
            head, parts = "[", [("", item) for item in items]
        case ast.Dict(keys, items) if keys and all(keys):
            pairs = zip(keys, items, strict=True)
            head = "{"
            parts = [(f"{_text(line, key)}: ", item) for key, item in pairs if key]
        case _:
            return text
    if not text.startswith(head):  # the owner is parenthesized
        return text
    # A trailing comma would turn a subscript into a tuple.
    comma = "" if isinstance(node, ast.Subscript) else ","
    rows = (
        f"{inner}{lead}{_broken(line, part, len(inner + lead), inner)}{comma}\n"
        for lead, part in parts
    )
    return f"{head}\n{''.join(rows)}{indent}{text[-1]}"


def preamble(statements: Iterable[str], body: str) -> str:
    """Return the imports, then the constants and functions that the body uses."""
    texts = sorted({statement.strip() for statement in statements})
    imports = [text for text in texts if text.startswith(("import ", "from "))]
    literals = {
        each.value for each in ast.walk(parse_python(body)) if isinstance(each, ast.Constant)
    }
    defined = {
        _defined_name(text): _specialized(text, literals) for text in texts if text not in imports
    }
    # Helpers call each other, so the script needs all that the body reaches.
    uses: dict[str, list[str]] = {}
    ahead = sorted(names_in(body) & defined.keys())
    while ahead:
        if (name := ahead.pop()) not in uses:
            uses[name] = sorted(names_in(defined[name]) & defined.keys() - {name})
            ahead += uses[name]
    functions = sorted(name for name in uses if defined[name].startswith("def "))
    # Functions can be defined in any order, but a constant must follow those that it uses.
    constants = TopologicalSorter({name: uses[name] for name in sorted(uses.keys() - functions)})
    groups = imports, [defined[name] for name in constants.static_order()]
    head = "\n\n".join("\n".join(group) for group in groups if group)
    if not functions:
        return head
    return "\n\n\n".join((head, *(defined[name] for name in functions))) + "\n"


def _defined_name(statement: str) -> str:
    """Return the name in ``def NAME(…)`` or ``NAME = …``."""
    return statement.removeprefix("def ").replace("(", " ").split()[0]


def names_in(code: str) -> set[str]:
    """Return the variables that code mentions."""
    return {each.id for each in ast.walk(parse_python(code)) if isinstance(each, ast.Name)}


def _specialized(helper: str, literals: Set[object]) -> str:
    """Remove each branch ``if function == "rank"`` for a function that the script never names."""
    lines = helper.split("\n")
    for branch in ast.walk(parse_python(helper)):
        if isinstance(branch, ast.If) and _is_never_true(branch.test, literals):
            start, end = branch.lineno - 1, branch.body[-1].end_lineno or 0
            # Without its first branch, an "elif" becomes the "if", and an "else" plain code.
            if lines[start].lstrip().startswith("if ") and branch.orelse:
                if lines[end].lstrip().startswith("elif "):
                    lines[end] = lines[end].replace("elif ", "if ", 1)
                else:
                    rest = dedent("\n".join(lines[end + 1 : branch.end_lineno]))
                    lines[end : branch.end_lineno] = [indent(rest, " " * branch.col_offset)]
            # The tree's line numbers are out of date now, so the rest is parsed again.
            return _specialized("\n".join(lines[:start] + lines[end:]), literals)
    return helper


def _is_never_true(test: ast.expr, literals: Set[object]) -> bool:
    match test:
        case ast.BoolOp(ast.And(), parts):
            return any(_is_never_true(part, literals) for part in parts)
        case ast.Compare(ast.Name("function"), [ast.Eq()], [ast.Constant(name)]):
            return name not in literals
        case ast.Compare(ast.Name("function"), [ast.In()], [ast.Tuple() as names]):
            return literals.isdisjoint(ast.literal_eval(names))
    return False
