"""The start of an exported script: imports, and only those helpers that its code can reach."""

from __future__ import annotations

import ast
from collections.abc import Iterable, Set
from graphlib import TopologicalSorter
from textwrap import dedent, indent

from vgd_kernel.model.python_syntax import parse_python


def preamble(statements: Iterable[str], body: str) -> str:
    """Return the imports, then the constants and functions that the body uses."""
    texts = sorted({statement.strip() for statement in statements})
    imports = [text for text in texts if text.startswith(("import ", "from "))]
    literals = {
        each.value for each in ast.walk(parse_python(body)) if isinstance(each, ast.Constant)
    }
    defined = {
        text.removeprefix("def ").replace("(", " ").split()[0]: _specialized(text, literals)
        for text in texts
        if text not in imports
    }
    uses: dict[str, list[str]] = {}
    ahead = sorted(_names(body) & defined.keys())
    while ahead:
        if (name := ahead.pop()) not in uses:
            uses[name] = sorted(_names(defined[name]) & defined.keys() - {name})
            ahead += uses[name]
    functions = sorted(name for name in uses if defined[name].startswith("def "))
    constants = TopologicalSorter({name: uses[name] for name in sorted(uses.keys() - functions)})
    groups = imports, [defined[name] for name in constants.static_order()]
    head = "\n\n".join("\n".join(group) for group in groups if group)
    return "\n\n\n".join((head, *map(defined.__getitem__, functions))) + "\n" * bool(functions)


def _names(code: str) -> set[str]:
    return {each.id for each in ast.walk(parse_python(code)) if isinstance(each, ast.Name)}


def _specialized(helper: str, literals: Set[object]) -> str:
    """Remove each branch ``if function == "rank"`` for a function that the script never names."""
    lines = helper.split("\n")
    for branch in ast.walk(parse_python(helper)):
        if isinstance(branch, ast.If) and _is_never_true(branch.test, literals):
            start, end = branch.lineno - 1, branch.body[-1].end_lineno or 0
            if lines[start].lstrip().startswith("if ") and branch.orelse:
                if lines[end].lstrip().startswith("elif "):
                    lines[end] = lines[end].replace("elif ", "if ", 1)
                else:
                    rest = dedent("\n".join(lines[end + 1 : branch.end_lineno]))
                    lines[end : branch.end_lineno] = [indent(rest, " " * branch.col_offset)]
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
