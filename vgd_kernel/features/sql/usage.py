"""Infers from SQL tokens which columns are summed, sorted or used as numbers.

All names are in lowercase.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache

from vgd_kernel.features.sql.statements import tokens_of, unquoted

_SUMS = ("sum", "avg", "total", "mean", "median")
_OF_NUMBERS = (*_SUMS, "round", "abs", "floor", "ceil", "sqrt", "stddev", "variance")
_NUMERIC_BEFORE = re.compile(r"(?:[-+*/%]|\b\d+ [<>]( =)?)$")
_NUMERIC_AFTER = re.compile(r"[-+*/%]|(?:[<>]( =)?|(not )?between) (- )?\d")


def _words(sql: str, engine: str) -> list[str]:
    """Return the tokens without spaces, comments and the qualifiers of names."""
    words: list[str] = []
    for word in tokens_of(sql.lower(), engine):
        if words[-1:] == ["."] and not word[0].isdigit():
            words[-2:] = [word]
        elif not word.isspace() and not word.startswith(("--", "/*")):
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
            depth += (word == "(") - (word == ")")


@lru_cache(maxsize=64)
def _sum_aliases(sql: str, engine: str) -> frozenset[str]:
    words = _words(sql, engine)
    lists = (_items(words[at + 1 :]) for at, word in enumerate(words) if word == "select")
    return frozenset(
        name
        for items in lists
        for item in items
        for at, word in enumerate(item[:-1])
        if word in _SUMS and item[at + 1] == "("
        for name in (word, unquoted(item[-1]))
    )


def summed_columns(sql: str, engine: str, columns: Sequence[str]) -> list[int]:
    """Return the positions of the result columns that come from a sum or an average."""
    if not (aliases := _sum_aliases(sql, engine)):
        return []
    names = enumerate(map(str.lower, columns))
    return [at for at, name in names if name in aliases or any(f"{x}(" in name for x in _SUMS)]


def calculated_names(sql: str, engine: str) -> set[str]:
    """Return the columns and placeholders in arithmetic, or compared by size with a number."""
    words, names, calls = ["", *_words(sql, engine), ""], set(), [""]
    for at, word in enumerate(words[1:-1], 1):
        before, after = words[at - 1], words[at + 1]
        if word == "(":
            calls.append(calls[-1] if before in ("coalesce", "ifnull", "(") else before)
        elif word == ")":
            calls = calls[:-1] or [""]
        is_argument = before in ("(", "then", "else") and after in (")", ",", "else", "end", "when")
        if (
            (is_argument and calls[-1] in (*_OF_NUMBERS, "min", "max"))
            or _NUMERIC_BEFORE.search(" ".join(words[max(at - 3, 0) : at]))
            or _NUMERIC_AFTER.match(" ".join(words[at + 1 : at + 5]))
        ):
            names.add(unquoted(word.removeprefix(":")))
    return names


def sorted_names(sql: str, engine: str) -> set[str]:
    """Return the columns of ORDER BY."""
    words = _words(sql, engine)
    lists = (_items(words[at + 2 :]) for at, word in enumerate(words) if word == "order")
    return {unquoted(item[0]) for items in lists for item in items if item}


def inserted_names(
    sql: str, engine: str, tables: Mapping[str, Mapping[str, str]], incoming: Sequence[str]
) -> Iterator[tuple[str, str]]:
    """Yield each incoming column that is inserted as it is, with the type that stores it."""
    words = _words(sql, engine)
    for at in (at for at, word in enumerate(words[:-3]) if word == "into"):
        types, rest = tables.get(unquoted(words[at + 1]), {}), words[at + 2 :]
        targets = list(types)
        if rest[0] == "(":
            targets = [unquoted("".join(item)) for item in _items(rest[1:])]
            rest = rest[2 * len(targets) + 1 :]
        items = _items(rest[2:] if rest[:1] == ["values"] else rest[1:])
        sources = [unquoted("".join(item).removeprefix(":")) for item in items]
        pairs = zip(incoming if {*sources} <= {"*", "?"} else sources, targets, strict=False)
        yield from ((source, types.get(target, "")) for source, target in pairs)
