"""Formats an exported script: wraps long lines, and prunes the helpers in its preamble."""

from __future__ import annotations

import ast

from vgd_kernel.model.python_syntax import parse_python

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
            if len(head + value.partition("\n")[0]) > _LINE:
                value = _chained(line, statement.value, indent) or value
            return head + value
    return indent + line.replace("\n", f"\n{indent}")


def _text(line: str, node: ast.AST) -> str:
    return ast.get_source_segment(line, node) or ""


def _chained(line: str, node: ast.expr, indent: str) -> str:
    """Return a chain of calls with one on each line; empty when it is no chain."""
    text, cuts = _text(line, node), []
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
    parts: list[tuple[str, ast.expr | ast.keyword]]
    match node:
        case ast.keyword(name, value):
            head = f"{name}=" if name else "**"
            return head + _broken(line, value, column + len(head), indent)
        case ast.Call(function, arguments, keywords) if arguments or keywords:
            head, parts = f"{_text(line, function)}(", [("", item) for item in arguments]
            parts += [("", item) for item in keywords]
        case ast.Subscript(owner, ast.BinOp() | ast.Call() | ast.Compare() | ast.List() as key):
            head, parts = f"{_text(line, owner)}[", [("", key)]
        case ast.List(items) if items:
            head, parts = "[", [("", item) for item in items]
        case ast.Dict(keys, items) if keys and all(keys):
            pairs = zip(keys, items, strict=True)
            head, parts = "{", [(f"{_text(line, key)}: ", item) for key, item in pairs if key]
        case _:
            return text
    if not text.startswith(head):  # the owner is parenthesized
        return text
    comma = "" if isinstance(node, ast.Subscript) else ","
    rows = (
        f"{inner}{lead}{_broken(line, part, len(inner + lead), inner)}{comma}\n"
        for lead, part in parts
    )
    return f"{head}\n{''.join(rows)}{indent}{text[-1]}"
