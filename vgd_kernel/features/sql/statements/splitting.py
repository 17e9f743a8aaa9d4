"""Splits a node's SQL into statements, and finds its placeholders, incoming tables and sums.

Placeholders are the same for all engines: ``:name``, ``:"a name"`` or ``?``. A value never becomes
part of the SQL. A statement's keywords only decide how it is run; the engine enforces what it may
do. This module uses tokens alone, because SQL must run alike whether or not `syntax` can parse it.
"""

import math
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from itertools import pairwise
from typing import Any

from vgd_kernel.model.errors import FlowError, MessageError

MAX_CHARACTERS = 1_000_000

_COMMON = r"""/\*.*?(?:\*/|\Z)|"[^"]*(?:""[^"]*)*"?|`[^`]*`?|'[^']*'?|\w[\w$]*|\?\??|::
    |(?<![\w'")\]]):(?:[^\W\d]\w*|"(?:[^"]|"")+"(?!"))|\s+|."""
_OWN_TOKENS = {
    "postgresql": r"--[^\r\n]*|[eE]'(?:[^'\\]+|\\.|'')*'?|(\$(?:[^\W\d]\w*)?\$).*?(?:\1|\Z)",
    "mysql": r"""(?:\#|--(?!\S))[^\n]*\n?|'(?:[^'\\]+|\\.|'')*'?|"(?:[^"\\]+|\\.|"")*"?""",
    "mysql-no-escapes": r"(?:\#|--(?!\S))[^\n]*\n?",
    **dict.fromkeys(("sqlite", "mssql"), r"--[^\r\n]*|\[[^\]]*(?:\]\][^\]]*)*\]?"),
}
_TOKENS = {name: re.compile(f"{own}|{_COMMON}", re.S | re.X) for name, own in _OWN_TOKENS.items()}
_BLANK = re.compile(r"\s|--|/\*|#.", re.S)  # whitespace or a comment
_IN = re.compile(r"(?i)(\bnot\s+)?\bin\s*(\(\s*)?\Z")

_QUERIES = frozenset({"select", "with", "values", "from", "table", "pivot", "unpivot", "("})
_REPORTS = frozenset({"show", "describe", "summarize", "explain", "pragma"})
_CHANGES = frozenset({"insert", "update", "delete", "merge", "into"})
_BEFORE_SOURCE = frozenset({"from", "join", "using", "describe", "summarize", "pivot", "unpivot"})
_AFTER_SOURCES = frozenset(
    {"select", "where", "group", "order", "set", "values", "returning", "window"}
)
_SUMS = ("sum", "avg", "total", "mean", "median")
_TRANSACTIONS = frozenset({"begin", "start", "commit", "end", "rollback", "abort"})
_TRAN = frozenset({"tran", "transaction", "distributed"})
_ROUTINES = frozenset({"trigger", "function", "procedure", "definer"})
_NEEDS_BATCH = frozenset({"@", "begin", "declare", "scope_identity"})


@dataclass(frozen=True, slots=True)
class Statement:
    """One SQL statement.

    Attributes:
        pieces: Its text before, between and after the placeholders.
        keys: For each placeholder, its name or the number of its ``?`` in the script.
        verb: Its first word, in lowercase.
        is_query: It returns rows, and has no keyword that changes any.
        precedes_count: Its script reads MySQL's ``ROW_COUNT()`` or ``FOUND_ROWS()``.
    """

    pieces: tuple[str, ...]
    keys: tuple[str | int, ...]
    verb: str
    is_query: bool
    precedes_count: bool = False

    @property
    def text(self) -> str:
        """The statement with a ``?`` for each placeholder."""
        return "?".join(self.pieces)

    def with_marks(self, marks: Iterable[str]) -> str:
        return "".join(mark + piece for mark, piece in zip(("", *marks), self.pieces, strict=True))

    def expand_lists(self, values: Sequence[Any], dialect: str) -> tuple[Statement, Sequence[Any]]:
        """Give each item of a list in ``IN :name`` or ``IN (:name)`` its own placeholder."""
        if not any(map(_is_list, values)):
            return self, values
        pieces, items = [self.pieces[0]], list[tuple[str, Any]]()

        def add(key: str, value: Any, *, expands: bool) -> None:
            if not (expands and _is_list(value)):
                items.append((key, scalar(value)))
                pieces.append("")
                return
            for at, item in enumerate(list(value) or [None]):
                pieces[-1] += ", " if at else "("
                add(f"{key}[{at}]", item, expands=True)
            pieces[-1] += ")"

        for key, value, after in zip(self.keys, values, self.pieces[1:], strict=True):
            before = pieces[-1]
            match = _IN.search(before) if _is_list(value) else None
            closing = match and re.match(r"\s*\)" if match[2] else r"(?!\s*::)", after)
            if match and closing and "in" in _words(before, dialect)[-2:]:  # not in a comment
                pieces[-1], after = before.removesuffix(match[2] or ""), after[closing.end() :]
                add(str(key), value, expands=True)
                if not len(value):  # only SQLite has IN ()
                    pieces[-1] += " IS NOT FALSE " if match[1] else " IS TRUE "
            else:
                add(str(key), value, expands=False)
            pieces[-1] += after
        keys, values = zip(*items, strict=True)
        return replace(self, pieces=tuple(pieces), keys=keys), values

    @property
    def may_only_read(self) -> bool:
        """Whether it begins like a read-only statement."""
        return self.verb in _QUERIES or self.verb in _REPORTS


@dataclass(frozen=True, slots=True)
class Script:
    """Statements that run together.

    Attributes:
        keys: Those of all statements, each once.
        sources: The unqualified names that they read as tables, in lowercase.
        names: Their words as written, without the keywords before ``(`` and ``BY``.
        is_repeatable: It is one change without a result, which a driver may run for many rows.
    """

    statements: tuple[Statement, ...]
    keys: tuple[str | int, ...]
    sources: frozenset[str] = frozenset()
    names: frozenset[str] = frozenset()
    is_repeatable: bool = False
    dialect: str = ""

    def rows_of(self, values: Any) -> list[list[Any]]:
        """Return the values in the order of `keys`, for each time that the script is to run.

        >>> parse_script("SELECT :b, :a, :b", "sqlite").rows_of([{"a": 1, "b": 2}])
        [[2, 1]]

        Raises:
            MessageError: The values do not fit the placeholders.
        """
        if not self.keys:
            return [[]]
        if hasattr(values, "columns"):
            return self._of_table(values.to_arrow() if hasattr(values, "to_arrow") else values)
        return [list(map(scalar, row)) for row in self._of_values(values)]

    def _of_values(self, values: Any) -> list[list[Any]]:
        if hasattr(values, "to_pylist"):  # an array of Arrow
            values = values.to_pylist()
        if isinstance(self.keys[0], int):
            return [[values] if self._is_list_for_in(values) else self._by_position(values)]
        if isinstance(values, Mapping):
            return [self._by_name(values)]
        if isinstance(values, list) and all(isinstance(row, Mapping) for row in values):
            return [self._by_name(row) for row in values]
        if len(self.keys) == 1:
            return [[values]]
        names = ", ".join(map(str, self.keys))
        raise _wrong_values(f"The parameters must be an object with {names}.")

    def _is_list_for_in(self, values: Any) -> bool:
        """Return whether the values are the items for the only ``?``, which follows ``IN``."""
        if len(self.keys) > 1 or not isinstance(values, list | tuple):
            return False
        match = _IN.search(next(each.pieces[0] for each in self.statements if each.keys))
        return bool(match and (len(values) != 1 or not (match[2] or _is_list(values[0]))))

    def _of_table(self, table: Any) -> list[list[Any]]:
        if not len(table):
            return []
        is_arrow = hasattr(table, "column_names")
        pairs = list(
            zip(table.column_names, table.columns, strict=True) if is_arrow else table.items()
        )
        if isinstance(self.keys[0], int):
            columns = self._by_position([column for _, column in pairs])
        else:
            columns = self._by_name({str(name): column for name, column in pairs})
        cells = (
            each.to_pylist() if is_arrow else each.astype(object).where(each.notna(), None).tolist()
            for each in columns
        )
        return list(map(list, zip(*cells, strict=True)))

    def _by_name(self, row: Mapping[Any, Any]) -> list[Any]:
        if missing := [f":{key}" for key in self.keys if key not in row]:
            seen = ", ".join(map(str, row))[:200] or "none"
            raise _wrong_values(f"No value was provided for {', '.join(missing)}; got {seen}.")
        return [row[key] for key in self.keys]

    def _by_position(self, values: Any) -> list[Any]:
        row = list(values) if isinstance(values, (list, tuple)) else [values]
        if len(row) == len(self.keys):
            return row
        if len(self.keys) == 1 and row and all(isinstance(each, (int, float)) for each in row):
            return [row]  # a vector
        raise _wrong_values(
            f"Got {len(row)} values; expected a list of {len(self.keys)}, one for each ?."
        )


def _is_list(value: Any) -> bool:
    return isinstance(value, list | tuple | set) or bool(getattr(value, "ndim", 0))


def scalar(value: Any) -> Any:
    """Return None for a missing value, and Python's type for NumPy's times and durations."""
    kind = type(value).__name__
    if kind in ("datetime64", "timedelta64"):  # nanoseconds would become an integer
        return (value.astype(f"{kind}[us]") if isinstance(value.item(), int) else value).item()
    is_nan = kind.startswith("float") and math.isnan(value)
    return None if is_nan or kind in ("NAType", "NaTType") else value


def _wrong_values(problem: str) -> MessageError:
    text = f"{problem} Values come from msg.params or, if that is not set, from msg.payload."
    return MessageError(text, problem=problem)


@lru_cache(maxsize=1024)
def parse_script(sql: str, dialect: str) -> Script:
    """Split SQL into statements.

    Raises:
        FlowError: It is too long, mixes placeholder styles, or controls transactions itself.
    """
    if len(sql) > MAX_CHARACTERS:
        raise FlowError(
            f"The SQL has {len(sql):,} characters; the limit is {MAX_CHARACTERS:,}. Pass data as "
            "parameters."
        )
    tokens = tokens_of(sql.removeprefix("\ufeff"), dialect)
    parts = list(_split(tokens, dialect))
    for _, words in parts:
        is_block = dialect == "mssql" and words[0] in ("begin", "end")
        if words[0] in _TRANSACTIONS and not (is_block and _TRAN.isdisjoint(words[:2])):
            raise FlowError(
                f"The SQL contains {words[0].upper()}, but the node manages transactions itself. "
                "Remove it and set the transaction scope instead."
            )
    positions = iter(range(len(tokens)))
    statements = tuple(_statement(*each, positions) for each in parts)
    if dialect == "mssql" and any(_needs_batch(words) for _, words in parts):
        verb = next((each.verb for each in statements if not each.may_only_read), "select")
        statements = (_statement(tokens, [verb], iter(range(len(tokens)))),)
    if re.search(r"(?i)\b(row_count|found_rows)\s*\(", sql):
        statements = tuple(replace(each, precedes_count=True) for each in statements)
    keys = tuple(dict.fromkeys(key for statement in statements for key in statement.keys))
    if len({type(key) for key in keys}) > 1:
        raise FlowError(
            "The SQL mixes :name and ? placeholders. Use only one style. To use the ? operator, "
            "write ??."
        )
    sources = frozenset(name for _, words in parts for name in _sources(words))
    is_change = len(parts) == 1 and statements[0].verb in ("insert", "replace", "update", "delete")
    is_repeatable = is_change and not (
        "returning" in parts[0][1] or any(map(_IN.search, statements[0].pieces))
    )
    pairs = pairwise([*(token for token in tokens if not _BLANK.match(token)), ""])
    names = frozenset(name for name, after in pairs if after.lower() not in ("(", "by"))
    return Script(statements, keys, sources, names, is_repeatable, dialect)


def tokens_of(sql: str, dialect: str) -> list[str]:
    """Tokenize SQL into words, strings, comments, whitespace and punctuation."""
    return [match[0] for match in _TOKENS.get(dialect, _TOKENS["postgresql"]).finditer(sql)]


def controls_transaction(sql: str, dialect: str) -> bool:
    """Return whether a statement begins or ends a transaction."""
    return not _TRANSACTIONS.isdisjoint(_words(sql, dialect)[:1])


def is_blank(token: str) -> bool:
    """Return whether a token is whitespace or a comment."""
    return bool(_BLANK.match(token))


def unquoted(name: str) -> str:
    return name[1:-1].replace('""', '"') if name.startswith(('"', "`", "[")) else name


def _sources(words: Sequence[str]) -> Iterator[str]:
    """Yield the names of the tables that a statement reads."""
    in_from, is_expected = [False], False  # for each open parenthesis
    for before, word, after in zip(["", *words], words, [*words[1:], ""], strict=False):
        if word == "(":
            in_from.append(is_expected and before != "using")
        elif word == ")" and in_from[1:]:
            in_from.pop()
        elif (before, word) == ("distinct", "from"):
            continue
        elif before == "table" and words[0] in ("insert", "table", "with") and after != ".":
            yield unquoted(word)
        elif word in _BEFORE_SOURCE or word in _AFTER_SOURCES:
            in_from[-1] = word in _BEFORE_SOURCE and before != "delete"
        elif is_expected and after not in (".", "("):
            yield unquoted(word)
        is_expected = in_from[-1] and (word in _BEFORE_SOURCE or word in (",", "("))


def _split(tokens: Sequence[str], dialect: str) -> Iterator[tuple[list[str], list[str]]]:
    """Yield the tokens and the words of each statement; a routine's body is not cut."""
    text: list[str] = []
    words: list[str] = []
    depth = 0
    for token in tokens:
        if token == ";" and depth and words[-2:] == [";", "end"]:  # noqa: S105 - of SQL
            depth -= 1
        if token == ";" and not depth:  # noqa: S105 - of SQL
            if words:  # SQL Server's MERGE needs its semicolon
                yield [*text, token] if dialect == "mssql" else text, words
            text, words = [], []
            continue
        text.append(token)
        if not _BLANK.match(token):
            words.append(token.lower())
            is_routine = words[0] == "create" and not _ROUTINES.isdisjoint(words[:4])
            if is_routine and words[-1] == "begin":
                depth = depth + 1 if dialect.startswith("mysql") else 1
    if words:
        yield text, words


def _needs_batch(words: Sequence[str]) -> bool:
    """Return whether SQL Server must get a statement together with the others of its script."""
    is_definition = words[0] in ("create", "alter")
    return words[0] in ("else", "end") or not (is_definition or _NEEDS_BATCH.isdisjoint(words))


def _statement(tokens: Sequence[str], words: Sequence[str], positions: Iterator[int]) -> Statement:
    pieces: list[list[str]] = [[]]
    keys: list[str | int] = []
    for text in tokens:
        if text == "?" or text[:2] == ':"' or (text[0] == ":" and text[1:].isidentifier()):
            keys.append(unquoted(text[1:]) or next(positions))
            pieces.append([])
        else:
            pieces[-1].append("?" if text == "??" else text)
    is_query = words[0] in _QUERIES and _CHANGES.isdisjoint(words)
    return Statement(tuple(map("".join, pieces)), tuple(keys), words[0], is_query)


@lru_cache(maxsize=256)
def _words(sql: str, dialect: str) -> list[str]:
    """Return the tokens without spaces, comments and qualifiers; do not change the list."""
    words: list[str] = []
    for word in tokens_of(sql.lower(), dialect):
        if words[-1:] == ["."] and not word[0].isdigit():
            words[-2:] = [word]
        elif not _BLANK.match(word):
            words.append(word)
    return words


def _items(words: Sequence[str]) -> Iterator[list[str]]:
    """Yield the comma-separated items up to FROM or the closing parenthesis."""
    item, depth = list[str](), 0
    for word in (*words, ")"):
        if not depth and word in (",", ")", "from", ";"):
            yield item
            if word != ",":
                return
            item = []
        else:
            item.append(word)
            depth += (word in ("(", "[", "{")) - (word in (")", "]", "}"))


@lru_cache(maxsize=64)
def _sum_aliases(sql: str, dialect: str) -> frozenset[str]:
    words = _words(sql, dialect)
    lists = (_items(words[at + 1 :]) for at, word in enumerate(words) if word == "select")
    return frozenset(
        name
        for items in lists
        for item in items
        for at, word in enumerate(item[:-1])
        if word in _SUMS and item[at + 1] == "("
        for name in (word, unquoted(item[-1]))
    )


def summed_columns(sql: str, dialect: str, columns: Sequence[str]) -> list[int]:
    """Return the positions of the result columns that come from a sum or an average."""
    if not (aliases := _sum_aliases(sql, dialect)):
        return []
    names = enumerate(map(str.lower, columns))
    return [at for at, name in names if name in aliases or any(f"{x}(" in name for x in _SUMS)]


@lru_cache(maxsize=64)
def words_of(sql: str, dialect: str) -> tuple[str, ...]:
    """Return the lowercase tokens; names and placeholders have no quotes, qualifier or colon."""
    return tuple(unquoted(word.removeprefix(":")) for word in _words(sql, dialect))
