"""Formats an exported script: wraps long lines, and selects the helpers that it needs.

Lines are only cut between the parts of their syntax tree, and never regenerated from it, so that
literals keep their spelling. A line that fits no case here stays long, which is still correct.
"""

import ast
from collections.abc import Iterable, Set
from graphlib import TopologicalSorter

_LINE = 88
_STEP = "    "
_GUARD = 'raise NotImplementedError(f"Export the flow again to use {function!r}.")'


def wrapped(line: str, indent: str) -> str:
    """Indent a statement, wrapping a long assignment much as the usual formatters do."""
    if len(indent + line) > _LINE and "\n" not in line and not line.startswith(" "):
        try:
            (statement,) = ast.parse(line).body
        except SyntaxError, ValueError:  # the first line of a block
            return indent + line
        if isinstance(statement, ast.Assign):
            head = f"{indent}{_text(line, statement.targets[0])} = "
            value = _broken(line, statement.value, len(head), indent)
            # Opening the last brackets does not help if the chain before them is too long.
            if len(head + value.partition("\n")[0]) > _LINE:
                value = _chained(line, statement.value, indent) or value
            return head + value
    return indent + line.replace("\n", f"\n{indent}")


def _text(line: str, node: ast.expr | ast.keyword) -> str:
    # `ast.get_source_segment` would search the whole line for line breaks each time.
    return line.encode()[node.col_offset : node.end_col_offset].decode()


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


def is_import(statement: str) -> bool:
    """Return whether a statement is an import rather than the definition of a helper."""
    return statement.lstrip().startswith(("import ", "from "))


def helper_definitions(
    statements: Iterable[str], body: str, *, is_specialized: bool
) -> dict[str, str]:
    """Return the constants and functions that the body uses, by name and in a valid order.

    Args:
        is_specialized: Replace the branches that the body cannot take by guards.
    """
    texts = sorted(statement.strip() for statement in statements if not is_import(statement))
    defined = {_defined_name(text): text for text in texts}
    if is_specialized:
        nodes = ast.walk(ast.parse(body))
        literals = {node.value for node in nodes if isinstance(node, ast.Constant)}
        defined = {name: _specialized(text, literals) for name, text in defined.items()}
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
    return {name: defined[name] for name in (*constants.static_order(), *functions)}


def _defined_name(statement: str) -> str:
    """Return the name in ``def NAME(…)`` or ``NAME = …``."""
    return statement.removeprefix("def ").replace("(", " ").split()[0]


def names_in(code: str) -> set[str]:
    """Return the variables that code mentions."""
    return {each.id for each in ast.walk(ast.parse(code)) if isinstance(each, ast.Name)}


def _specialized(helper: str, literals: Set[object]) -> str:
    """Make each branch ``if function == "rank"`` raise if the script never names that function."""
    lines = helper.split("\n")
    for branch in ast.walk(ast.parse(helper)):
        if isinstance(branch, ast.If) and _is_never_true(branch.test, literals):
            first, last = branch.body[0], branch.body[-1]
            if not isinstance(first, ast.Raise):
                lines[first.lineno - 1 : last.end_lineno] = [" " * first.col_offset + _GUARD]
                # The tree's line numbers are out of date now, so the rest is parsed again.
                return _specialized("\n".join(lines), literals)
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
