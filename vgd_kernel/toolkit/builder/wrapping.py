"""Breaks a long argument of a generated call into lines, much as the usual formatters do.

The code is only cut between the parts of its syntax tree, so literals keep their spelling.
"""

import ast
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress

MAX_LINE = 100
"""The longest line that stays whole. It fits a notebook cell without scrolling."""

_STEP = "    "
_EQUALLY_BINDING = ((ast.Add, ast.Sub), (ast.Mult, ast.Div, ast.FloorDiv, ast.Mod))

_Part = ast.expr | ast.keyword


def wrapped_argument(code: str, indent: str) -> str:
    """Return the lines of an argument, indented and with its comma.

    An argument that someone has laid out keeps its lines, unless one of them is too long.
    """
    as_written = f"{indent}{code},"
    fits = all(len(line) <= MAX_LINE for line in as_written.split("\n"))
    if fits and "\n" not in code:
        return as_written
    line = _on_one_line(code)
    if line is None or (fits and not _is_generated_layout(code, line)):
        return as_written
    return _wrapped(line, indent)


def _is_generated_layout(code: str, line: str) -> bool:
    """Return whether an argument is broken as `_wrapped` breaks it, at any indentation."""
    last_line = code.rpartition("\n")[2]
    indent = last_line[: len(last_line) - len(last_line.lstrip())]
    return _wrapped(line, indent) == f"{indent}{code},"


def _on_one_line(code: str) -> str | None:
    """Return an argument without its line breaks; None if that is not the same argument."""
    line = re.sub(r"(?<=[(\[{])\n *|,?\n *(?=[)\]}.])", "", code)
    line = re.sub(r"\n *", " ", line)
    try:
        is_same = ast.dump(_argument(line)) == ast.dump(_argument(code))
    except SyntaxError, ValueError, RecursionError:
        return None
    return line if is_same else None


def _argument(code: str) -> _Part:
    match ast.parse(f"_({code})", mode="eval").body:
        case ast.Call(args=[argument], keywords=[]) | ast.Call(args=[], keywords=[argument]):
            return argument
    raise ValueError("It is not one argument.")


def _wrapped(line: str, indent: str) -> str:
    """Return a line broken up, or whole if it is unusual code that would change its meaning."""
    argument = _argument(line)
    with suppress(SyntaxError, ValueError, RecursionError):
        lines = "\n".join(_Breaker(f"_({line})").lines(argument, indent, "", ","))
        if ast.dump(_argument(lines)) == ast.dump(argument):
            return lines
    return f"{indent}{line},"


class _Breaker:
    """Breaks the parts of one line of code."""

    def __init__(self, line: str) -> None:
        self._line = line.encode()  # the tree counts bytes

    def lines(self, part: _Part, indent: str, before: str, after: str) -> Iterator[str]:
        """Yield the lines of a part, with some text before and after it."""
        if isinstance(part, ast.keyword):
            name = f"{part.arg}=" if part.arg else "**"
            yield from self.lines(part.value, indent, before + name, after)
            return
        whole = f"{indent}{before}{self._text(part)}{after}"
        if len(whole) <= MAX_LINE:
            yield whole
        elif isinstance(part, ast.UnaryOp):
            sign = self._cut(part.col_offset, part.operand.col_offset)
            yield from self.lines(part.operand, indent, before + sign, _closing(sign) + after)
        elif isinstance(part, ast.BinOp | ast.Compare) or self._is_long_chain(part, indent, before):
            yield from self._in_parentheses(part, indent, before, after)
        elif items := self._items(part):
            opening = self._opening(part)
            yield f"{indent}{before}{opening}"
            yield from self._item_lines(part, items, indent + _STEP)
            yield f"{indent}{whole.removesuffix(after)[-1]}{after}"
        else:
            yield whole

    def _in_parentheses(
        self, part: ast.expr, indent: str, before: str, after: str
    ) -> Iterator[str]:
        """Yield an operation or a chain, in parentheses unless it has its lines to itself."""
        split = self._chain_lines if isinstance(part, ast.Call) else self._operand_lines
        if not before:
            yield from split(part, indent, after)
            return
        if not before.endswith("("):
            before, after = f"{before}(", f"){after}"
        yield indent + before
        yield from self.lines(part, indent + _STEP, "", "")
        yield indent + after

    def _operand_lines(self, operation: ast.expr, indent: str, after: str) -> Iterator[str]:
        """Yield each operand on a line that begins with its operator."""
        operands = _operands(operation)
        ends = [operation.col_offset, *(_end(operand) for operand in operands)]
        for start, operand in zip(ends, operands, strict=False):
            before = self._cut(start, operand.col_offset).lstrip(") ")
            rest = after if operand is operands[-1] else ""
            yield from self.lines(operand, indent, before, _closing(before) + rest)

    def _is_long_chain(self, part: ast.expr, indent: str, before: str) -> bool:
        """Return whether opening the last call of a chain is not enough, or would hide the rest."""
        subject, calls = _chain(part)
        if not calls:
            return False
        opening = f"{indent}{before}{self._opening(part)}"
        is_simple = len(calls) == 1 and isinstance(subject, ast.Call) and self._items(part)
        return not is_simple or len(opening) > MAX_LINE

    def _chain_lines(self, chain: ast.expr, indent: str, after: str) -> Iterator[str]:
        """Yield the subject of a chain, and then each call on a line."""
        subject, calls = _chain(chain)
        parentheses = self._cut(chain.col_offset, subject.col_offset)
        yield from self.lines(subject, indent, parentheses, _closing(parentheses))
        for previous, call in zip([subject, *calls], calls, strict=False):
            method = self._cut(_end(previous), _end(call.func)).lstrip(") ")
            rest = after if call is chain else ""
            whole = f"{indent}{method}{self._cut(_end(call.func), _end(call))}{rest}"
            if len(whole) <= MAX_LINE or not self._items(call):
                yield whole
                continue
            yield f"{indent}{method}("
            yield from self._item_lines(call, self._items(call), indent + _STEP)
            yield f"{indent}){rest}"

    def _opening(self, part: ast.expr) -> str:
        """Return a call or a collection up to its opening bracket."""
        end = _end(part.func) if isinstance(part, ast.Call) else part.col_offset
        return self._cut(part.col_offset, end + 1)

    def _items(self, part: ast.expr) -> list[tuple[str, _Part]]:
        """Return the items of a call or a collection, each with its key if it has one."""
        match part:
            case ast.Call(args=arguments, keywords=keywords):
                items: list[_Part] = [*arguments, *keywords]
                return [("", item) for item in sorted(items, key=_end)]
            case ast.List(elts=elements) | ast.Tuple(elts=elements):
                return [("", element) for element in elements]
            case ast.Dict(keys=keys, values=values) if all(keys):
                pairs = zip(keys, values, strict=True)
                return [(f"{self._text(key)}: ", value) for key, value in pairs if key]
        return []

    def _item_lines(
        self, owner: ast.expr, items: Sequence[tuple[str, _Part]], indent: str
    ) -> Iterator[str]:
        """Yield a line for each item, except that the constants of a list fill their lines."""
        are_constants = all(isinstance(item, ast.Constant) for _, item in items)
        if not (isinstance(owner, ast.List) and are_constants):
            for key, item in items:
                yield from self.lines(item, indent, key, ",")
            return
        line = ""
        for _, item in items:
            text = f"{self._text(item)},"
            if line and len(f"{indent}{line} {text}") > MAX_LINE:
                yield indent + line
                line = ""
            line = f"{line} {text}".lstrip()
        yield indent + line

    def _text(self, part: _Part) -> str:
        return self._cut(part.col_offset, _end(part))

    def _cut(self, start: int, end: int) -> str:
        return self._line[start:end].decode()


def _end(part: _Part) -> int:
    return part.end_col_offset or 0


def _closing(text: str) -> str:
    return ")" * text.count("(")


def _operands(operation: ast.expr) -> list[ast.expr]:
    """Return the operands of a comparison, or of a row of operators that bind equally."""
    if isinstance(operation, ast.Compare):
        return [operation.left, *operation.comparators]
    assert isinstance(operation, ast.BinOp), "only these two are split at operators"
    operator = type(operation.op)
    equals = next((group for group in _EQUALLY_BINDING if operator in group), (operator,))
    operands, left = [operation.right], operation.left
    # A left operand that begins later than the operation is in parentheses of its own.
    while (
        isinstance(left, ast.BinOp)
        and isinstance(left.op, equals)
        and left.col_offset == operation.col_offset
    ):
        operands.append(left.right)
        left = left.left
    return [left, *reversed(operands)]


def _chain(part: ast.expr) -> tuple[ast.expr, list[ast.Call]]:
    """Return the subject of a chain, such as ``col("a")``, and the method calls that follow it."""
    calls: list[ast.Call] = []
    subject = part
    while isinstance(subject, ast.Call) and subject.col_offset == part.col_offset:
        owner = subject.func
        while isinstance(owner, ast.Attribute):  # a namespace stays with its method
            owner = owner.value
        if owner is subject.func or isinstance(owner, ast.Name):
            break
        calls.insert(0, subject)
        subject = owner
    return subject, calls
