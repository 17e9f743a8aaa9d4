"""Splits, joins, moves and formats call chains like ``flow.inject().debug()``, in cell code."""

import ast
import re
from collections.abc import Iterator, Sequence
from typing import Any

from vgd_kernel.notebook.cells.call_locations import receiver_of
from vgd_kernel.notebook.cells.text import CellText, Edit
from vgd_kernel.toolkit.builder.symbols import argument_lines, call_code
from vgd_kernel.toolkit.builder.wrapping import MAX_LINE

WIDTH = 88
INDENT = "    "

MAX_LINKS = 30
"""The longest chain that is generated, because Python compiles a chain recursively."""


def value_in(statement: ast.stmt) -> ast.expr:
    value: ast.expr = statement.value  # type: ignore[attr-defined]  # it is one
    return value


def variable_of(statement: ast.stmt) -> str:
    """Return the variable of a plain assignment; empty for other statements."""
    match statement:
        case ast.Assign(targets=[ast.Name(id=name)]):
            return name
    return ""


def links_of(code: ast.expr) -> tuple[ast.expr, list[ast.Call | ast.Subscript]]:
    """Return the start of a chain, and the calls and subscripts that follow it."""
    links: list[ast.Call | ast.Subscript] = []
    while isinstance(code, ast.Subscript) or (
        isinstance(code, ast.Call) and isinstance(code.func, ast.Attribute)
    ):
        links.insert(0, code)
        code = code.value if isinstance(code, ast.Subscript) else receiver_of(code)
    return code, links


def _targets(text: CellText, statement: ast.stmt) -> str:
    """Return what a statement has before its expression, such as ``name = ``."""
    before = text.source[text.span(statement)[0] : text.span(value_in(statement))[0]]
    assigned = re.match(r"[^#]*=[ \t]*", before)
    return assigned[0] if assigned and not isinstance(statement, ast.Expr) else ""


def _statement(targets: str, code: str, comment: str = "") -> str:
    """Return a statement, in parentheses if its expression continues on other lines."""
    comment = f"  {comment}" if comment else ""
    try:
        is_whole = len(CellText(code).body) == 1
    except SyntaxError:
        is_whole = False
    return f"{targets}{code}{comment}" if is_whole else f"{targets}(\n{INDENT}{code}{comment}\n)"


def _comment_after(text: CellText, statement: ast.stmt, code: ast.expr) -> str:
    """Return the rest of an expression's line if it is a comment within the statement."""
    end = text.span(code)[1]
    rest = text.source[end : text.line_end(end)]
    is_inside = text.line_end(end) < text.span(statement)[1]
    return rest if is_inside and rest.lstrip().startswith("#") else ""


def extracted(
    text: CellText, statement: ast.stmt, code: ast.expr, variable: str, instead: str
) -> list[Edit]:
    """Return the edits that move an expression to a statement of its own, if it builds anything.

    Args:
        statement: The statement that has the expression.
        variable: The variable that the new statement sets; empty for none.
        instead: What takes the place of the expression.
    """
    start, end = text.span(code)
    if not text.marks_in(code):
        return [Edit(start, end, instead)]
    comment = _comment_after(text, statement, code)
    line = _statement(f"{variable} = " if variable else "", text.code(code), comment.strip())
    end, dot = end + len(comment), text.after(code)
    is_head = links_of(value_in(statement))[0] is links_of(code)[0]
    if (
        is_head
        and text.source[dot : dot + 1] == "."
        and not text.source[end:dot].lstrip().startswith(")")
    ):
        line, end = "\n".join([line, *text.comments(end, dot)]), dot  # the next call moves up
    return [text.above(statement, line), Edit(start, end, instead)]


def with_variable(text: CellText, statement: ast.stmt, code: ast.expr, name: str) -> list[Edit]:
    """Return the edits that assign an expression to a variable."""
    if isinstance(statement, ast.Expr) and statement.value is code:
        start = text.span(statement)[0]
        return [Edit(start, start, f"{name} = ")]
    return extracted(text, statement, code, name, name)


def without_variable(text: CellText, statement: ast.stmt) -> Edit:
    """Return the edit that turns an assignment into its expression."""
    start = text.span(statement)[0]
    return Edit(start, start + len(_targets(text, statement)))


def with_link(text: CellText, statement: ast.stmt, code: ast.expr, link: str) -> list[Edit]:
    """Return the edits that continue an expression with ``.method(…)``."""
    start, end = text.span(code)
    if isinstance(code, ast.BinOp):
        is_bracketed = text.source[start - 1 : start] + text.source[end : end + 1] == "()"
        if not is_bracketed:
            return [Edit(start, start, "("), Edit(end, end, f"){link}")]
        return [Edit(end + 1, end + 1, link)]
    if comment := _comment_after(text, statement, code):
        end, link = end + len(comment), f"\n{_indent(text, statement)}{link}"
    return [Edit(end, end, link)]


def without_link(text: CellText, code: ast.Call | ast.BinOp) -> Edit:
    """Return the edit that takes a call out of its chain, but not its comments."""
    start, end = text.after(receiver_of(code)), text.span(code)[1]
    comments = text.comments(start, end)
    rest = text.source[end : text.line_end(end)]
    indent, before = text.indent(start), text.source[:start].rstrip()
    if indent is None or before.endswith("\\"):
        start = len(before.removesuffix("\\").rstrip())
        return Edit(start, end, f"  {' '.join(comments)}" if comments and not rest.strip() else "")
    if comments or rest.strip():
        lines = "".join(f"{each}\n{indent}" for each in comments)
        if not rest.strip():
            return Edit(start, end, lines.rstrip())
        return Edit(start, end + len(rest) - len(rest.lstrip()), lines)
    return Edit(start - len(indent) - 1, end + len(rest))


def joined(text: CellText, first: ast.stmt, second: ast.stmt, *, in_first: bool) -> list[Edit]:
    """Return the edits that make one chain of an assignment and the chain that continues it."""
    head, _ = links_of(value_in(second))
    rest = text.cut(text.span(head)[1], text.span(value_in(second))[1])
    above, inner = _outer_comments(text, first)
    more, last = _outer_comments(text, second)
    if inner:
        rest = f"  {inner}" + (rest if re.match(r" *(#.*)?\n", rest) else f"\n{INDENT}{rest}")
    code = _statement(_targets(text, second), text.code(value_in(first)) + rest, last)
    kept, other = (first, second) if in_first else (second, first)
    lines = "".join(f"{each}\n" for each in (*above, *more))
    return [
        Edit(*_with_comment(text, kept), lines + code),
        _cut_out(text, *_with_comment(text, other)),
    ]


def _outer_comments(text: CellText, statement: ast.stmt) -> tuple[list[str], str]:
    """Return a statement's comments before its expression, and those after it as one."""
    (start, end), inner = _with_comment(text, statement), text.span(value_in(statement))
    return text.comments(start, inner[0]), " ".join(text.comments(inner[1], end))


def _with_comment(text: CellText, statement: ast.stmt) -> tuple[int, int]:
    start, end = text.span(statement)
    rest = text.source[end : text.line_end(end)]
    if rest.lstrip()[:1] in ("#", ""):
        end += len(rest)
    return start, end


def _cut_out(text: CellText, start: int, end: int) -> Edit:
    if text.indent(start) is None:
        return Edit(len(text.source[:start].rstrip(" ;")), end)
    if separator := re.match(r"\n| *; *", text.source[end:]):
        return Edit(start, end + separator.end())
    return Edit(max(start - 1, 0), end)


def comment_start(text: CellText, statement: ast.stmt) -> int:
    """Return where the comment lines directly above a statement begin, or else the statement."""
    index, start = text.body.index(statement), text.span(statement)[0]
    earliest = text.span(text.body[index - 1])[1] if index else 0
    while start > earliest and text.source[line := text.line_start(start - 1)] == "#":
        if line < earliest or text.indent(start) is None:
            break
        start = line
    return start


def conflict(text: CellText, one: ast.stmt, other: ast.stmt) -> bool:
    """Return whether two statements must keep their order: one sets a variable of the other."""
    first, second = (text.stores[text.body.index(each)] for each in (one, other))
    return bool(first & {*second, *text.names_read(other)} or second & {*text.names_read(one)})


def moved(text: CellText, statement: ast.stmt, past: ast.stmt) -> list[Edit] | None:
    """Return the edits that move a statement, and those that conflict with it, past another.

    Returns None if that would move anything but chain statements.
    """
    at, to = text.body.index(statement), text.body.index(past)
    step = 1 if to > at else -1
    group = [statement]
    for other in (text.body[index] for index in range(at + step, to + step, step)):
        if any(conflict(text, each, other) for each in group):
            group.append(other)
    if past in group or any(text.calls_of(each) or not text.marks_in(each) for each in group):
        return None
    spans = [(comment_start(text, each), _with_comment(text, each)[1]) for each in group[::step]]
    lines = "\n".join(text.cut(*span) for span in spans)
    start = comment_start(text, past)
    edit = text.below(past, lines) if step > 0 else Edit(start, start, f"{lines}\n")
    return [edit, *(_cut_out(text, *span) for span in spans)]


# Layout


def chain_text(targets: str, head: str, links: Sequence[tuple[str, Sequence[str], str]]) -> str:
    """Return a chain on one line if it fits, or else in parentheses with a call on each line.

    Args:
        targets: What precedes the expression, such as ``name = ``.
        links: For each call: ``.method``, its arguments and the subscripts after it.
    """
    links = [(head + links[0][0], *links[0][1:]), *links[1:]]
    line = targets + "".join(f"{name}({', '.join(args)}){after}" for name, args, after in links)
    if len(line) <= WIDTH and "\n" not in line:
        return line
    if len(links) == 1:
        name, args, after = links[0]
        return call_code(targets + name, args, WIDTH) + after if args else line
    if not targets and len(links) == 2 and links[0][0] == f"{head}.gather":
        # One step with several inputs is no chain, and would stand in bare parentheses.
        (gather, inputs, subscript), (name, args, after) = links
        start = f"{gather}({', '.join(inputs)}){subscript}{name}"
        if args and len(start) < WIDTH and "\n" not in start:
            return call_code(start, args, WIDTH) + after
    lines = (call_code(name, args, WIDTH, indent=INDENT) + after for name, args, after in links)
    return "\n".join([f"{targets}(", *lines, ")"])


def standard_layout(text: CellText, statement: ast.stmt) -> str | None:
    """Return a statement as it would be generated; None if it has comments or is no chain."""
    head, parts = links_of(value_in(statement))
    if text.comments(*text.span(statement)) or not isinstance(head, ast.Name):
        return None
    start, links = head.id, list[Any]()
    for part in parts:
        if isinstance(part, ast.Call):
            links.append([f".{part.func.attr}", _argument_texts(text, part), ""])  # type: ignore[attr-defined]  # a method
        elif links:
            links[-1][2] += f"[{text.plain(part.slice)}]"
        else:
            start += f"[{text.plain(part.slice)}]"
    return chain_text(_targets(text, statement), start, links) if links else None


def _argument_texts(text: CellText, call: ast.Call) -> list[str]:
    arguments: list[ast.expr | ast.keyword] = [*call.args, *call.keywords]
    return [text.plain(each) for each in sorted(arguments, key=text.span)]


def with_short_lines(text: CellText, call: ast.Call) -> Edit | None:
    """Return the edit that breaks up a call's arguments, if they end on a line that is too long."""
    start, end = text.after(call.func), text.span(call)[1]
    lines = text.source[text.line_start(start) : end].split("\n")
    arguments = _argument_texts(text, call)
    if max(map(len, lines)) <= MAX_LINE or not arguments or text.comments(start, end):
        return None
    indent = lines[0][: len(lines[0]) - len(lines[0].lstrip())]
    return Edit(start, end, argument_lines(arguments, indent))


def _indent(text: CellText, statement: ast.stmt) -> str:
    return next(iter(_line_starts(text, statement)), INDENT)


def _line_starts(text: CellText, statement: ast.stmt) -> Iterator[str]:
    for link in links_of(value_in(statement))[1]:
        if isinstance(link, ast.Call) and (indent := text.indent(text.after(receiver_of(link)))):
            yield indent


def own_lines(text: CellText, statement: ast.stmt, links: Sequence[ast.Call]) -> Iterator[Edit]:
    """Yield the edits that put some calls on separate lines, if their chain is multiline."""
    is_bracketed = text.span(statement)[1] > text.span(value_in(statement))[1]
    line_break = "\n" if is_bracketed else " \\\n"
    if not any(_line_starts(text, statement)):
        return
    for link in links:
        at = text.after(receiver_of(link))
        if text.indent(at) is None:
            yield Edit(at, at, line_break + _indent(text, statement))
