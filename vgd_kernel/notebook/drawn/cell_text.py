"""A cell's source and syntax tree, with helpers to locate and edit parts of it."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from itertools import accumulate
from typing import Any

from vgd_kernel.model.builder.symbols import is_keyword_argument, literal
from vgd_kernel.model.python.syntax import parse_python


@dataclass(frozen=True, slots=True)
class Edit:
    """A replacement for a span of the source."""

    start: int
    end: int
    text: str


class CellText:
    """The parsed source of a cell.

    Attributes:
        source: The text.
        tree: Its syntax tree, in which IPython magics appear as ``pass``.

    Raises:
        SyntaxError: It is not valid Python, even without its magics.
    """

    def __init__(self, source: str) -> None:
        self.source = source
        self.tree = _parse(source)
        self._lines = source.split("\n")
        self._starts = [0, *accumulate(len(line) + 1 for line in self._lines)]

    def span(self, node: ast.expr | ast.stmt | ast.keyword | ast.alias) -> tuple[int, int]:
        """Return where a part of the tree begins and ends."""
        assert node.end_lineno is not None
        assert node.end_col_offset is not None
        begin = self._place(node.lineno, node.col_offset)
        return begin, self._place(node.end_lineno, node.end_col_offset)

    def _place(self, line: int, column: int) -> int:
        """Return an index in the source; the tree counts the bytes of a line."""
        text = self._lines[line - 1].encode()[:column].decode()
        return self._starts[line - 1] + len(text)

    def indent(self, node: ast.expr | ast.stmt | ast.keyword) -> str | None:
        """Return the white space before a part that begins its line, None if more is there."""
        before = self.source[self._starts[node.lineno - 1] : self.span(node)[0]]
        return None if before.strip() else before

    def below(self, index: int, lines: Iterable[str]) -> Edit:
        """Return the edit that inserts lines after the statement at an index; -1 is the top."""
        body, text = self.tree.body, "\n".join(lines)
        if index + 1 < len(body):
            following = body[index + 1]
            start = self.span(following)[0]
            if self.indent(following) is None:  # `first; following`
                return Edit(start, start, f"{text}; " if "\n" not in text else f"\n{text}\n")
            if index >= 0:
                end = self._line_end(body[index])
                return Edit(end, end, f"\n{text}")
            return Edit(start, start, f"{text}\n")
        end = self._line_end(body[index]) if body else len(self.source)
        return Edit(end, end, f"\n{text}" if self.source[:end].strip() else text)

    def without(self, statement: ast.stmt) -> Edit | None:
        """Return the edit that deletes a statement, or None if it shares a line with others."""
        end = self.span(statement)[1]
        last = self._line_end(statement)
        if self.indent(statement) is None or self.source[end:last].strip():
            return None
        return Edit(self._starts[statement.lineno - 1], min(last + 1, len(self.source)), "")

    def _line_end(self, statement: ast.stmt) -> int:
        assert statement.end_lineno is not None
        return self._starts[statement.end_lineno] - 1

    def edited(self, edits: Iterable[Edit]) -> str:
        """Return the source after edits that do not overlap."""
        text = self.source
        for edit in sorted(edits, key=lambda edit: (edit.start, edit.end), reverse=True):
            text = text[: edit.start] + edit.text + text[edit.end :]
        return text


def _parse(source: str) -> ast.Module:
    lines = source.split("\n")
    for _ in range(len(lines) + 1):
        try:
            return parse_python("\n".join(lines))
        except SyntaxError as error:
            at = (error.lineno or 0) - 1
            if not 0 <= at < len(lines) or (plain := _without_magic(lines[at])) == lines[at]:
                raise
            lines[at] = plain
    raise AssertionError("each round takes a magic away")


def _without_magic(line: str) -> str:
    """Replace an IPython magic with a Python line that lets the rest of the cell parse."""
    if magic := re.match(r"(\s*)([%!?]|.*\?$)", line):
        return f"{magic[1]}pass"
    if assigned := re.match(r"(\s*[\w, ]+=\s*)[%!]", line):
        return f"{assigned[1]}None"
    return line


def keywords(fields: Mapping[str, Any]) -> list[str] | None:
    """Return fields as keyword arguments; None when one of them cannot be one."""
    if not all(is_keyword_argument(name, "self", "node") for name in fields):
        return None
    return [f"{name}={literal(value)}" for name, value in fields.items()]
