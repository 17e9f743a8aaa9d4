"""Changes the arguments of a call, and keeps their layout, comments and variables."""

import ast
import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from difflib import SequenceMatcher
from itertools import zip_longest
from typing import Any, NamedTuple

from vgd_kernel.notebook.cells.argument_values import (
    EVALUATION_ERRORS,
    Values,
    is_same_value,
    operands,
)
from vgd_kernel.notebook.cells.recorder import UNKNOWN
from vgd_kernel.notebook.cells.text import CellText, Edit
from vgd_kernel.toolkit.builder.symbols import literal

Argument = ast.expr | ast.keyword

_OPERATIONS = (ast.BinOp, ast.UnaryOp, ast.Compare, ast.IfExp, ast.BoolOp)


class Loss(NamedTuple):
    """An expression that uses a variable and that an edit would overwrite.

    Attributes:
        value: The value that it would need to stay; `UNKNOWN` if none would do.
    """

    code: ast.expr
    value: Any


@dataclass(slots=True, eq=False)
class _Slot:
    gap: str  # the comma, white space and comments before the argument
    code: Argument | None
    text: str


class Arguments:
    """The arguments of a call while they are edited.

    Attributes:
        losses: The expressions with variables that the edits have replaced.
    """

    def __init__(
        self,
        text: CellText,
        call: ast.Call,
        values: Values,
        variables: Callable[[ast.AST], Sequence[str]] = lambda _: (),
        order: Sequence[str] = (),
    ) -> None:
        """``variables`` returns the user's variables in an expression.

        ``order`` lists the method's parameters, so that a new keyword goes before later ones.
        """
        self._order = order
        self._text, self._values, self._variables = text, values, variables
        self._start, self._end = text.after(call.func) + 1, text.span(call)[1] - 1
        self.losses: list[Loss] = []
        self._slots: list[_Slot] = []
        at = self._start
        written: list[Argument] = [*call.args, *call.keywords]
        for each in sorted(written, key=text.span):
            start, end = self._with_parentheses(each, at)
            self._slots.append(_Slot(text.source[at:start], each, text.cut(start, end)))
            at = end
        self._tail = text.source[at : self._end]

    def _with_parentheses(self, code: Argument, earliest: int) -> tuple[int, int]:
        source, (start, end) = self._text.source, self._text.span(code)
        if start < earliest:  # a generator, which shares the call's parentheses
            return earliest, self._end
        while (opening := re.search(r"\(\s*$", source[earliest:start])) and (
            closing := re.match(r"\s*\)", source[end : self._end])
        ):
            start, end = earliest + opening.start(), end + closing.end()
        return start, end

    def __len__(self) -> int:
        return len(self._slots)

    def edit(self) -> Edit:
        text = "".join(slot.gap + slot.text for slot in self._slots) + self._tail
        return Edit(self._start, self._end, text if self._slots or "#" in text else "")

    def set(self, written: Sequence[Argument], pieces: Sequence[str]) -> None:
        """Replace the arguments of one parameter with new code, such as ``name="x"``."""
        new = [_Piece.of(piece) for piece in pieces]
        old_keys = [self._key(getattr(each, "arg", None), value_of(each)) for each in written]
        new_keys = [self._key(each.keyword, each.value, Values({})) for each in new]
        previous: _Slot | None = None
        for _, a, b, c, d in SequenceMatcher(None, old_keys, new_keys, False).get_opcodes():
            for code, piece in zip_longest(written[a:b], new[c:d]):
                slot = next((each for each in self._slots if code and each.code is code), None)
                if slot is None:
                    following = next((s for s in self._slots if s.code in written[b:]), None)
                    previous = self._insert(piece, previous, following)
                elif piece is None:
                    self._lose(value_of(code), UNKNOWN)
                    self._remove(slot)
                else:
                    slot.text, previous = self._changed(slot, piece), slot

    def _key(self, keyword: str | None, code: ast.expr, values: Values | None = None) -> str:
        value = _evaluated(code, values or self._values)
        return keyword or (ast.dump(code) if value is UNKNOWN else literal(value))

    # The list

    def _insert(self, piece: _Piece, previous: _Slot | None, following: _Slot | None) -> _Slot:
        slots = self._slots
        if previous or following:
            index = slots.index(previous) + 1 if previous else slots.index(following)  # type: ignore[arg-type]  # one is set
        elif piece.is_positional:
            index = sum(_Piece.is_plain(slot.text) for slot in slots)
        else:  # the name reads best at the end
            is_name = bool(slots) and slots[-1].text.startswith("name=")
            index = len(slots) - (is_name and piece.keyword not in ("id", "raw", "tab"))
            index = min([index, *self._later_keywords(piece.keyword)])
        last_gap = slots[-1].gap if slots else ""
        line = re.search(r"\n[ \t]*\Z", last_gap)
        slot = _Slot(f",{line[0] if line else ' '}" if slots else "", None, piece.source)
        if index == 0 and slots:
            slot.gap, slots[0].gap = slots[0].gap, slot.gap
        elif line:  # a comment stays on the line of its argument
            rest = slots[index].gap if index < len(slots) else self._tail
            if comment := re.match(r"\s*,?([ \t]*#.*)", rest):
                slot.gap = f",{comment[1]}{line[0]}"
                rest = rest.replace(comment[1], "", 1)
            if index < len(slots):
                slots[index].gap = rest
            else:
                self._tail = rest
        slots.insert(index, slot)
        return slot

    def _later_keywords(self, keyword: str | None) -> list[int]:
        """Return the indexes of the arguments that follow a keyword in the signature."""
        if keyword is None or keyword not in self._order:
            return []
        later = tuple(f"{name}=" for name in self._order[self._order.index(keyword) + 1 :])
        return [index for index, slot in enumerate(self._slots) if slot.text.startswith(later)]

    def _remove(self, slot: _Slot) -> None:
        index = self._slots.index(slot)
        self._slots.remove(slot)
        is_last = index == len(self._slots)
        after = self._tail if is_last else self._slots[index].gap
        if "#" in after:
            gap = slot.gap + after[after.index("#") :]
        elif is_last and "#" in slot.gap:
            gap = slot.gap.rstrip(" \t")
            if "\n" in after:
                gap += after.rpartition("\n")[2]  # the indentation of the closing bracket
        else:
            gap = after if is_last else slot.gap
        if is_last:
            self._tail = gap
        else:
            self._slots[index].gap = gap

    # One argument

    def _changed(self, slot: _Slot, piece: _Piece) -> str:
        assert slot.code is not None, "it was written"
        keyword, value = getattr(slot.code, "arg", None), value_of(slot.code)
        is_unpacked = slot.text.startswith("*") or piece.source.startswith("*")
        if keyword != piece.keyword or is_unpacked:
            merged = self._merged(value, piece, piece.value)
            start, end = piece.text.span(piece.value)
            return piece.text.source[2:start] + merged + piece.text.source[end:-1]
        old, new = self._text.code(value), self._merged(value, piece, piece.value)
        before, _, after = slot.text.rpartition(old)
        return before + new + after

    def _merged(self, old: ast.expr, piece: _Piece, new: ast.expr) -> str:
        """Return code for the value of ``new``, reusing as much of ``old`` as possible."""
        value = _evaluated(new, Values({}))
        if self._gives(old, value) or ast.dump(old) == ast.dump(new):
            return self._text.code(old)
        pairs = operands(old, new)
        is_regrouped = _conditions(old) != _conditions(new) and self._variables(old)
        if pairs is not None and not (is_regrouped or self._is_computed(old)):
            edits = []
            for ours, theirs in pairs:
                code = self._merged(ours, piece, theirs)
                if code != self._text.code(ours):
                    edits.append(self._text.replacing(ours, self._operand(code, old, ours)))
            return _spliced(self._text, old, edits)
        if isinstance(value, str) and (code := self._formatted(old, value)):
            return code
        pieces = list(self._common_parts(old, piece, new))
        names = [name for part, _ in pieces for name in self._variables(part)]
        if set(self._variables(old)) - set(names):
            self._lose(old, value)
        edits = [
            piece.text.replacing(place, _bracketed(self._text.code(part), part, place))
            for part, place in pieces
        ]
        return _spliced(piece.text, new, edits)

    def _operand(self, code: str, parent: ast.expr, old: ast.expr) -> str:
        """Put new code in parentheses if the operator around it would otherwise split it."""
        start, end = self._text.span(old)
        is_bracketed = self._text.source[start - 1] + self._text.source[end : end + 1] == "()"
        if is_bracketed or not isinstance(parent, (*_OPERATIONS, ast.Attribute)):
            return code
        new = _Piece.of(code).value
        is_tighter = isinstance(parent, ast.Compare) and isinstance(new, ast.BinOp | ast.UnaryOp)
        is_as_before = type(new) is type(old) and operands(old, new) is not None
        is_safe = is_tighter or is_as_before or not isinstance(new, _OPERATIONS)
        return code if is_safe else f"({code})"

    def _is_computed(self, code: ast.expr) -> bool:
        """Return whether an expression computes a plain string or number from variables."""
        value = _evaluated(code, self._values)
        return isinstance(value, str | int | float) and bool(self._variables(code))

    def _formatted(self, old: ast.expr, text: str) -> str:
        """Return ``text`` as an f-string if it still contains each value of the f-string ``old``.

        A value must occur once, after the same word as before.
        """
        if not isinstance(old, ast.JoinedStr) or not self._variables(old):
            return ""
        pieces, seen, at = list[ast.expr](), "", 0
        for part in old.values:
            value = _evaluated(part, self._values)
            if not isinstance(value, str) or not value:
                return ""
            if isinstance(part, ast.FormattedValue):
                occurrences = list(
                    re.finditer(rf"(?<![^\W_]){re.escape(value)}(?![^\W_]|\.\d)", text)
                )
                start = occurrences[0].start() if len(occurrences) == 1 else -1
                if start < at or _last_word(text[:start]) != _last_word(seen):
                    return ""
                pieces += [ast.Constant(text[at:start]), part]
                at = occurrences[0].end()
            seen += value
        code = ast.unparse(ast.JoinedStr([*pieces, ast.Constant(text[at:])]))
        is_simple = code.count("'") == 2 and '"' not in code
        return code.replace("'", '"') if is_simple and self._text.plain(old)[-1] == '"' else code

    def _common_parts(
        self, old: ast.expr, piece: _Piece, new: ast.expr
    ) -> Iterator[tuple[ast.expr, ast.expr]]:
        """Yield each part of ``old`` that uses variables, with its equal part in ``new``."""
        free = [each for each in ast.walk(new) if isinstance(each, ast.expr) and each is not new]
        values = {each: _evaluated(each, Values({})) for each in free if self._variables(old)}
        parts: list[ast.AST] = [old]
        for part in parts:
            if not self._variables(part):
                continue
            places = [each for each in free if self._gives(part, values[each])]
            places = [each for each in places if self._has_same_role(part, piece, each)]
            if len(places) == 1 and isinstance(part, ast.expr):
                inside = set(ast.walk(places[0]))
                free = [e for e in free if e not in inside and places[0] not in ast.walk(e)]
                yield part, places[0]
            elif not isinstance(part, ast.JoinedStr):
                parts += ast.iter_child_nodes(part)

    def _has_same_role(self, part: ast.AST, piece: _Piece, place: ast.expr) -> bool:
        """Return whether a value is still compared with the same thing, and not just equal."""
        ours, theirs = self._text.parents.get(part), piece.text.parents.get(place)
        if not isinstance(ours, ast.Compare) or not isinstance(theirs, ast.Compare):
            return True
        old, new = (
            next(side for side in (test.left, *test.comparators) if side is not own)
            for test, own in ((ours, part), (theirs, place))
        )
        return self._gives(old, _evaluated(new, Values({})))

    def _gives(self, code: ast.AST, value: Any) -> bool:
        own = _evaluated(code, self._values) if isinstance(code, ast.expr) else UNKNOWN
        return own is not UNKNOWN and value is not UNKNOWN and is_same_value(own, value)

    def _lose(self, code: ast.expr, value: Any) -> None:
        if self._variables(code):
            self.losses.append(Loss(code, value))


class _Piece(NamedTuple):
    source: str
    text: CellText
    keyword: str | None
    value: ast.expr

    @classmethod
    def of(cls, source: str) -> _Piece:
        text = CellText(f"_({source})")
        call: Any = text.body[0].value  # type: ignore[attr-defined]  # it is a call
        argument = (call.args or call.keywords)[0]
        return cls(source, text, getattr(argument, "arg", None), value_of(argument))

    @property
    def is_positional(self) -> bool:
        return self.is_plain(self.source)

    @staticmethod
    def is_plain(source: str) -> bool:
        return not re.match(r"\*\*|\w+\s*=(?!=)", source)


def value_of(argument: Argument) -> ast.expr:
    """Return the expression of an argument, without its keyword or star."""
    return argument.value if isinstance(argument, ast.keyword | ast.Starred) else argument


def _evaluated(code: ast.expr, values: Values) -> Any:
    try:
        return values.of(code)
    except EVALUATION_ERRORS:
        return UNKNOWN


def _conditions(code: ast.expr) -> int:
    """Return how many conditions an expression joins with ``&`` and ``|``."""
    match code:
        case ast.BinOp(left, ast.BitAnd() | ast.BitOr(), right):
            return _conditions(left) + _conditions(right)
    return 1


def _last_word(text: str) -> list[str]:
    return re.findall(r"\w+", text)[-1:]


def _bracketed(code: str, part: ast.expr, place: ast.expr) -> str:
    is_new_operation = isinstance(part, _OPERATIONS) and not isinstance(place, _OPERATIONS)
    return f"({code})" if is_new_operation else code


def _spliced(text: CellText, code: ast.expr, edits: Sequence[Edit]) -> str:
    parts, (at, end) = [], text.span(code)
    for edit in sorted(edits):
        parts += [text.cut(at, edit.start), edit.text]
        at = edit.end
    return "".join([*parts, text.cut(at, end)])
