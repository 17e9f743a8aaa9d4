"""A cell's source and syntax tree, with marks that stay on their code when it is edited or moved.

A mark ties a call in the text to its record. In *marked* text, a mark is its number between two
control characters, so edits are plain string operations.
"""

import ast
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cached_property, lru_cache
from itertools import accumulate
from typing import NamedTuple

from vgd_kernel.notebook.cells.recorder import Call

Mark = Call | tuple[Call, ...]
"""The record of a call or ``>>``, or of all calls of a statement that is not interpreted."""

Code = ast.expr | ast.stmt | ast.keyword | ast.alias

_TAG = re.compile("\0(\\d+)\1")
_TRIVIA = re.compile(r"(?:[\s)\\]|#[^\n]*)*")
"""What can lie between an operand and the operator, dot or parenthesis that follows it."""


_MAX_CACHED = 10_000
_names_read: dict[str, list[str]] = {}


class Edit(NamedTuple):
    """Replaces a span of the source with marked text."""

    start: int
    end: int
    text: str = ""


class CellText:
    """The parsed source of a cell.

    Attributes:
        source: The text, without the indentation that IPython removes from the whole cell.
        body: Its statements, in which IPython magics appear as ``0``.
        magics: The lines that are magics.

    Raises:
        SyntaxError: It is not valid Python, even without its magics.
    """

    def __init__(self, marked: str, marks: list[Mark] | None = None, margin: str = "") -> None:
        self._marks, self._margin = [] if marks is None else marks, margin
        parts = _TAG.split(marked)
        self.source = "".join(parts[::2])
        offsets = accumulate(map(len, parts[::2]))
        self._tags = dict(zip(offsets, map(int, parts[1::2]), strict=False))
        self.body, self.magics = _parse(self.source)
        self._lines = self.source.split("\n")
        self._starts = [0, *accumulate(len(line) + 1 for line in self._lines)]

    @classmethod
    def of(cls, source: str) -> CellText:
        """Parse a cell as the user wrote it."""
        indented = re.match(r"(?:[ \t]*\n)*([ \t]+)\S", source)
        margin = indented[1] if indented else ""
        text = cls(re.sub(f"(?m)^{margin}(?=.)", "", source) if margin else source, margin=margin)
        if text.written != source:
            raise SyntaxError("its lines are indented unevenly")
        return text

    @property
    def written(self) -> str:
        """The text as it is in the cell."""
        return re.sub("(?m)^(?=.)", self._margin, self.source) if self._margin else self.source

    def written_span(self, start: int, end: int) -> tuple[int, int]:
        """Return a span of `source` as one of `written`."""
        before = (len(re.findall("(?m)^.", self.source[:at])) for at in (start + 1, end))
        first, last = (count * len(self._margin) for count in before) if self._margin else (0, 0)
        return start + first, end + last

    # Positions

    def span(self, code: Code) -> tuple[int, int]:
        """Return where a part of the tree begins and ends."""
        end = self._offset(code.end_lineno or 0, code.end_col_offset or 0)
        if decorators := getattr(code, "decorator_list", None):
            return self._starts[decorators[0].lineno - 1], end
        return self._offset(code.lineno, code.col_offset), end

    def _offset(self, line: int, column: int) -> int:
        text = self._lines[line - 1]  # the tree counts its bytes
        return self._starts[line - 1] + (
            column if text.isascii() else len(text.encode()[:column].decode(errors="ignore"))
        )

    def after(self, code: ast.expr) -> int:
        """Return where the dot, operator or opening bracket after an operand is."""
        trivia = _TRIVIA.match(self.source, self.span(code)[1])
        assert trivia is not None, "it may be empty"
        return trivia.end()

    def line_start(self, at: int) -> int:
        """Return where the line of an offset begins."""
        return self.source.rfind("\n", 0, at) + 1

    def line_end(self, at: int) -> int:
        """Return where the line of an offset ends, before its line break."""
        end = self.source.find("\n", at)
        return len(self.source) if end < 0 else end

    def indent(self, at: int) -> str | None:
        """Return the white space before an offset, or None if more is on its line."""
        before = self.source[self.line_start(at) : at]
        return None if before.strip() else before

    def plain(self, code: Code) -> str:
        """Return the source of a part of the tree."""
        return self.source[slice(*self.span(code))]

    # Marks

    def _anchor(self, code: ast.AST) -> int:
        match code:
            case ast.Call(func=operand) | ast.BinOp(left=operand, op=ast.RShift()):
                return self.after(operand)
            case ast.stmt():
                return self.span(code)[0]
        return -1

    def call_at(self, code: ast.AST) -> Call | None:
        """Return the record of a building call or ``>>``."""
        mark = self._mark(code)
        return mark if isinstance(mark, Call) else None

    def calls_of(self, statement: ast.stmt) -> tuple[Call, ...]:
        """Return the recorded calls of a statement that is not interpreted."""
        mark = self._mark(statement)
        return mark if isinstance(mark, tuple) else ()

    def _mark(self, code: ast.AST) -> Mark | None:
        number = self._tags.get(self._anchor(code)) if self._tags else None
        return None if number is None else self._marks[number]

    def marks_in(self, code: Code) -> list[Mark]:
        """Return the marks within a part of the tree, from left to right."""
        start, end = self.span(code)
        return [self._marks[number] for at, number in self._tags.items() if start <= at < end]

    def tag(self, mark: Mark) -> str:
        """Return the text that puts a mark on the statement, ``(`` or ``>>`` that follows it."""
        self._marks.append(mark)
        return f"\0{len(self._marks) - 1}\1"

    def with_marks(self, marks: Mapping[ast.AST, Mark]) -> CellText:
        """Return this text with marks on parts of its tree."""
        anchors = {self._anchor(code): mark for code, mark in marks.items()}
        return self.edited(Edit(at, at, self.tag(mark)) for at, mark in anchors.items())

    @cached_property
    def meaning(self) -> list[str]:
        """The code without its comments and layout."""
        return [*self.magics, *map(ast.dump, self.body)]

    def reformatted(self, source: str) -> CellText | None:
        """Return a source with the marks of this text; None if more than its layout differs."""
        try:
            other = CellText.of(source)
        except SyntaxError, ValueError:
            return None
        if self.meaning != other.meaning:
            return None
        pairs = zip(*(ast.walk(ast.Module(each.body, [])) for each in (self, other)), strict=True)
        return other.with_marks({new: mark for old, new in pairs if (mark := self._mark(old))})

    # Edits

    def cut(self, start: int, end: int) -> str:
        """Return a span as marked text."""
        parts = []
        for at, number in self._tags.items():
            if start <= at < end:
                parts += [self.source[start:at], f"\0{number}\1"]
                start = at
        return "".join([*parts, self.source[start:end]])

    def words(self) -> list[str | Mark]:
        """Return the text as words, other characters and marks."""
        words = re.findall(r"\x00\d+\x01|\w+|\n *|.", self.cut(0, len(self.source)))
        return [self._marks[int(each[1:-1])] if each[0] == "\0" else each for each in words]

    def code(self, code: Code) -> str:
        """Return a part of the tree as marked text."""
        return self.cut(*self.span(code))

    def edited(self, edits: Iterable[Edit]) -> CellText:
        """Return the text after edits that do not overlap."""
        parts, at = [], 0
        for edit in sorted(edits, key=lambda edit: edit[:2]):
            parts += [self.cut(at, edit.start), edit.text]
            at = max(at, edit.end)
        return CellText("".join(parts) + self.cut(at, len(self.source)), self._marks, self._margin)

    def replacing(self, code: Code, text: str) -> Edit:
        return Edit(*self.span(code), text)

    def above(self, statement: ast.stmt, lines: str) -> Edit:
        """Return the edit that inserts statements directly before another."""
        start = self.span(statement)[0]
        return Edit(start, start, f"{lines}\n")

    def below(self, statement: ast.stmt, lines: str) -> Edit:
        """Return the edit that inserts statements after another, and after its comment."""
        for other in self.body[self.body.index(statement) + 1 :]:  # `first; other`
            if other.lineno == statement.end_lineno and "(" in self.plain(other):
                return self.above(other, lines)
        end = self._starts[statement.end_lineno or 0] - 1
        return Edit(end, end, f"\n{lines}")

    def without(self, statement: ast.stmt) -> Edit:
        """Return the edit that deletes a statement, but not its comments."""
        start, end = self.span(statement)
        rest = self.source[end : self.line_end(end)]
        comments = "".join(f"{each}\n" for each in self.comments(start, end))
        following = rest.lstrip(" \t;")
        if self.indent(start) is None and following[:1] in ("", "#"):
            return Edit(len(self.source[:start].rstrip(" \t;")), end, f"\n{comments}".rstrip())
        if following:
            return Edit(start, end + len(rest) - len(following), comments)
        if end + len(rest) == len(self.source) and not comments:
            return Edit(max(start - 1, 0), len(self.source))
        return Edit(start, min(end + len(rest) + 1, len(self.source)), comments)

    def comments(self, start: int, end: int) -> list[str]:
        """Return the comments in a span that begins outside a string."""
        if "#" not in self.source[start:end]:
            return []
        return [each for each in _STRING_OR_COMMENT.findall(self.source[start:end]) if each]

    # Names

    @cached_property
    def parents(self) -> dict[ast.AST, ast.AST]:
        parts = (each for statement in self.body for each in ast.walk(statement))
        return {child: each for each in parts for child in ast.iter_child_nodes(each)}

    @cached_property
    def reads(self) -> Counter[str]:
        """How often each variable is read. Every word of a magic may be a variable."""
        names = [name for statement in self.body for name in self.names_read(statement)]
        return Counter([*names, *re.findall(r"\w+", " ".join(self.magics))])

    def names_read(self, statement: ast.stmt) -> Sequence[str]:
        """Return the `read_names` of a statement. Most statements outlast many edits."""
        if (source := self.plain(statement)) not in _names_read:
            if len(_names_read) > _MAX_CACHED:
                _names_read.clear()
            _names_read[source] = read_names(statement)
        return _names_read[source]

    @cached_property
    def stores(self) -> list[set[str]]:
        """The variables that each statement sets."""
        return [set(_stored_names(statement)) for statement in self.body]


_STRING_OR_COMMENT = re.compile(
    r'''"""(?:\\.|.)*?"""|\'\'\'(?:\\.|.)*?\'\'\'|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|(#[^\n]*)''',
    re.DOTALL,
)


@lru_cache(maxsize=512)
def other_cell(source: str) -> CellText:
    """Return a cell that builds nothing. One that is not Python counts as a single magic."""
    try:
        return CellText.of(source)
    except SyntaxError, ValueError:
        text = CellText("")
        text.magics = [source]
        return text


def read_names(code: ast.AST) -> list[str]:
    """Return the variables that some code reads, once for each use."""
    names = (each for each in ast.walk(code) if isinstance(each, ast.Name))
    return [each.id for each in names if not isinstance(each.ctx, ast.Store)]


def _stored_names(code: ast.AST) -> Iterator[str]:
    match code:
        case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
            yield code.name
            inner = (each for each in ast.walk(code) if isinstance(each, ast.Global))
            yield from (name for each in inner for name in each.names)
        case ast.alias():
            yield (code.asname or code.name).partition(".")[0]
        case ast.Name(ctx=ast.Store() | ast.Del()):
            yield code.id
        case ast.Call():
            pass  # a chain is long, and assigns nothing
        case _:
            for child in ast.iter_child_nodes(code):
                yield from _stored_names(child)


def _parse(source: str) -> tuple[list[ast.stmt], list[str]]:
    """Return the statements of a cell, and the lines that are IPython's."""
    lines, magics = source.split("\n"), list[str]()
    while True:
        try:
            return ast.parse("\n".join(lines)).body, magics
        except SyntaxError as error:
            at = (error.lineno or 0) - 1
            if not 0 <= at < len(lines) or (plain := _without_magic(lines[at])) == lines[at]:
                raise
        magics.append(lines[at])
        lines[at] = plain
        while magics[-1].endswith("\\") and at + 1 < len(lines):
            at += 1
            magics.append(lines[at])
            lines[at - 1], lines[at] = f"{lines[at - 1]}\\", " and 0"


def _without_magic(line: str) -> str:
    """Replace an IPython magic with an expression that lets the rest of the cell parse."""
    if magic := re.match(r"(\s*[\w, ]+=\s*(?=[%!])|\s*(?=[%!?]|[^#]*\?$))", line):
        return f"{magic[1]}0"
    return line
