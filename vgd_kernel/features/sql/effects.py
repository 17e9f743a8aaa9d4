"""Analyzes which tables a node's SQL changes, and whether running it twice may differ from once.

It also selects the setup statements whose effect ends with the connection.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field, replace

from vgd_kernel.features.sql.model import Database
from vgd_kernel.features.sql.statements import (
    Script,
    Statement,
    parse_script,
    tokens_of,
    unquoted,
    words_of,
)

_REPEATABLE = re.compile(
    r"alter|analyze|attach|checkpoint|comment|create|detach|drop|grant|install|lock|optimize|pragma"
    r"|refresh|reindex|revoke|set|truncate|use|vacuum"
)
_COUNTED = frozenset({"insert", "replace", "update", "delete", "merge"})
LASTING = _COUNTED | {"alter", "call", "copy", "create", "do", "drop", "rename", "truncate"}
_TEMPORARY = re.compile(r"^create (?:or replace )?temp(?:orary)? \w+ (?:if not exists )?(\S+)")
_TARGET = re.compile(r"\b(?:table|view|macro|into|update|from|on) (?:if (?:not )?exists )?(\S+)")
_CONSTANTS = re.compile(r"null|true|false|default|current_\w+|\d\w*|as|case|when|then|else|end")
_AFTER_SET = frozenset({"from", "where", "returning", "order", "limit", "when"})
_REMOVES = re.compile(
    r"\b(delete from|truncate(?: table)?|(?:drop|replace) table(?: if exists)?)(?: only)? "
    r"(\S+(?: , \S+)*)( .)?"
)


@dataclass(slots=True)
class Effects:
    """The changes that a script may make. Names are lowercase and unqualified.

    Attributes:
        written: The tables that it inserts into or updates.
        updated: Those in which it changes existing rows.
        deleted: The tables that it removes rows from.
        emptied: Those that lose all rows.
        functions: The functions that its queries call.
        adds: Changing rows a second time may give another result than the first.
        alters: It changes existing rows, which may reach other tables through keys and triggers.
        is_opaque: Its changes are unknown or are not counted, as with a procedure.
        reads_stored: Its writes may depend on stored tables.
    """

    written: set[str] = field(default_factory=set)
    updated: set[str] = field(default_factory=set)
    deleted: set[str] = field(default_factory=set)
    emptied: set[str] = field(default_factory=set)
    functions: set[str] = field(default_factory=set)
    adds: bool = False
    alters: bool = False
    is_opaque: bool = False
    reads_stored: bool = False


def effects_of(sql: str, database: Database) -> Effects:
    """Return the effects of a node's SQL, and the deletions of its setup."""
    effects, dialect = Effects(), database.dialect
    setup = "" if database.is_resumed else database.setup
    for statement in parse_script(setup, dialect).statements:
        _add_removals(effects, statement, dialect)
    if database.table:
        effects.written = {database.table.lower().rpartition(".")[2].replace(" ", "_")}
        effects.adds = database.if_exists == "append"
        if database.if_exists == "replace":
            effects.deleted |= effects.written
            effects.emptied |= effects.written
        return effects
    script = parse_script(sql, dialect)
    effects.reads_stored = bool(script.sources - {"payload"})
    for statement in script.statements:
        _add_removals(effects, statement, dialect)
        _add_writes(effects, statement, dialect)
    return effects


def session_part(setup: Script) -> Script:
    """Return the statements of a setup whose effect ends with the connection."""
    texts = [_text(statement, setup.dialect) for statement in setup.statements]
    temporary = {name for text in texts for name in _TEMPORARY.findall(text)}
    statements = tuple(
        statement
        for statement, text in zip(setup.statements, texts, strict=True)
        if statement.verb not in LASTING or temporary & {*_TARGET.findall(text)[:1]}
    )
    return replace(setup, statements=statements)


def _text(statement: Statement, dialect: str) -> str:
    """Return the words of a statement with one space between them, and without its strings."""
    words = words_of(statement.text, dialect)
    return " ".join("?" if word[:1] in "'$" else word.replace(" ", "_") for word in words)


def _add_removals(effects: Effects, statement: Statement, dialect: str) -> None:
    for verb, names, rest in _REMOVES.findall(_text(statement, dialect)):
        tables = set(names.split(" , "))
        effects.deleted |= tables
        effects.alters = True
        if not (verb == "delete from" and rest):
            effects.emptied |= tables


def _add_writes(effects: Effects, statement: Statement, dialect: str) -> None:
    text = _text(statement, dialect)
    changes = re.search(r"\b(insert|merge|delete|(?<!for )update|into)\b", text)
    if statement.may_only_read and not changes:
        effects.functions.update(re.findall(r"(\w+) \(", text))
        return
    if _REPEATABLE.fullmatch(statement.verb) and " rename " not in text:
        effects.alters |= statement.verb != "create"
        return
    effects.is_opaque |= statement.verb not in _COUNTED
    tables = set(re.findall(r"(?:\binto|^update|^insert(?! into| or| ignore)) (\S+)", text))
    effects.written |= tables
    if statement.verb in ("update", "merge", "replace") or re.search(r" (update|replace) ", text):
        effects.updated |= tables
        effects.alters = True
    inserts = statement.verb == "replace" or re.search(r"\binsert\b", text)
    effects.adds |= bool(inserts and not _has_key(text)) or _sets_from_own_row(statement, dialect)
    for table in re.findall(r"^delete from (\S+)", text):  # which rows it finds may change
        effects.adds |= " limit " in text or text.split().count(table) > 1


def _sets_from_own_row(statement: Statement, dialect: str) -> bool:
    """Return whether a SET may read the table that it changes, as in ``SET n = n + 1``."""
    tokens = tokens_of(re.sub(r"(?i)\bvalues\s*\([^()]*\)", "?", statement.text.lower()), dialect)
    words = ["", *(unquoted(x) for x in tokens if not re.match(r"\s|--|/\*|#.", x)), ""]
    own = re.search(r"(?:^ update| into) (?:\S+ \. )?(\S+)(?: as)? (\S+)", " ".join(words))
    depth, is_in_set = 0, False
    for at, word in enumerate(words[1:-1], 1):
        before, after = words[at - 1], words[at + 1]
        depth += (word in ("(", "case")) - (word in (")", "end"))
        if word == "set" or (before, word) == ("key", "update"):
            is_in_set = True
        elif depth == 0 and word in _AFTER_SET:
            is_in_set = False
        elif is_in_set and re.match(r"\w", word) and not _CONSTANTS.fullmatch(word):
            is_name = after in ("(", ".") or before in ("::", "as") or (after == "=" and not depth)
            is_foreign = before == "." and own is not None and words[at - 2] not in own.groups()
            if not (is_name or is_foreign):
                return True
    return False


def _has_key(text: str) -> bool:
    """Return whether an insert supplies the columns of the unique key that ON CONFLICT names."""
    key = re.search(r" on conflict \( ([^()]+) \)", text)
    columns = re.search(r"\binto \S+(?: as \S+)? \( ([^()]+) \)", text)
    return bool(key and (not columns or {*key[1].split(" , ")} <= {*columns[1].split(" , ")}))
