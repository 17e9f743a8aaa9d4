"""Keeps session settings in the client, for a connection that goes through a pooler.

A transaction pooler may give each transaction another server connection, which other clients use in
between. So ``SET`` and ``set_config`` are made local to their transaction, and once that has
committed, each later one begins by repeating them. A client cannot tell whether a pooler pools
sessions or transactions, and this gives the same results with both.

Only ``SET`` commands are repeated, because ``SET TRANSACTION`` must precede the first query.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import lru_cache
from itertools import accumulate, groupby
from typing import Any, NamedTuple

from psycopg import adapt, pq
from psycopg.sql import quote

from vgd_kernel.features.sql.statements.splitting import Statement, is_blank, tokens_of, unquoted
from vgd_kernel.features.sql.writing.incoming import folded, quoted

_COMMAND = re.compile(
    r"(?is)(SET|RESET) (?:SESSION (?!AUTHORIZATION|CHARACTERISTICS))?"
    r"(?!(?:LOCAL|TRANSACTION|CONSTRAINTS|NAMES|client_encoding)\b(?!\.))(?P<body>.*)"
)
"""A command that outlasts its transaction. Every pooler must track the encoding itself."""

_NAME = re.compile(
    r'(?is)SESSION CHARACTERISTICS.*|TIME ZONE|XML OPTION|SESSION \w+|(?:"[^"]*"|[\w$]| ?\. ?)+'
)
_ALIASES = {
    "time zone": "timezone", "schema": "search_path", "xml option": "xmloption",
    "session authorization": "session_authorization",
}  # fmt: skip
_KEPT_BY_RESET_ALL = ("role", "session_authorization")
_NAME_LISTS = ("search_path", "temp_tablespaces")  # SET takes one literal for each of their items
_DEFAULT_MODE = re.compile(r'(?i)^(SESSION CHARACTERISTICS AS |"?default_(?=transaction_))')
_FALSE = ("false", "'false'", "'f'", "'off'")
_GAP = "\0"  # stands for a placeholder, since PostgreSQL's SQL cannot contain it


class Change(NamedTuple):
    """A statement's effect on the session.

    Attributes:
        statement: Its form whose effect ends with the transaction.
        commands: By setting, what follows ``SET``; None for ``RESET``.
        computed: The settings that it passes to ``set_config``.
    """

    statement: Statement
    commands: Mapping[str, str | None] = {}
    computed: tuple[str, ...] = ()


class LocalSettings:
    """The settings of one client connection."""

    def __init__(self) -> None:
        self._committed: dict[str, str] = {}
        self._current: dict[str, str] = {}
        self.commands: list[str] = []
        """The statements with which each transaction begins."""

    def record(self, change: Change, cursor: Any) -> None:
        """Remember the settings of a statement that has just run."""
        commands = dict(change.commands)
        for name in change.computed:
            [value] = cursor.execute("SELECT current_setting(%s, true)", [name]).fetchone()
            if value is not None:
                commands[name] = f"{quoted(name)} = {_literals(name, value)}"
        for name, command in commands.items():
            if name == "all":
                self._current = {x: y for x, y in self._current.items() if x in _KEPT_BY_RESET_ALL}
            self._current.pop(name, None)  # the order matters, as between a role and its user
            if command is not None:
                self._current[name] = command

    def end(self, *, is_committed: bool) -> None:
        """Keep or forget what the transaction has set."""
        if is_committed:
            self._committed = self._current
            self.commands = [f"SET LOCAL {x}" for x in _with_modes(self._committed)]
        self._current = dict(self._committed)

    def around(self, statement: str) -> list[str]:
        """Return a statement that cannot run in a transaction, between its SET and RESET."""
        settings = {x: y for x, y in self._committed.items() if not _DEFAULT_MODE.match(y)}
        changes = [f"SET {command}" for command in settings.values()]
        resets = [f"RESET {quoted(name)}" for name in reversed(settings)]
        return ["BEGIN", *changes, "COMMIT", statement, *resets]


def lasting_decoding(connection: Any) -> tuple[Any, str]:
    """Return a transformer that keeps the present zone and date style, and that zone's name."""
    transformer = adapt.Transformer(connection)
    for name in ("date", "timestamp", "timestamptz", "interval"):  # loaders read them only once
        transformer.get_loader(connection.adapters.types[name].oid, pq.Format.TEXT)
    return transformer, str(connection.info.timezone)


@lru_cache(256)
def session_change(statement: Statement) -> Change:
    """Return how a statement changes the session's settings."""
    if statement.is_query and "set_config" in statement.text.lower():
        return _with_local_calls(statement)
    if statement.verb not in ("set", "reset") or statement.keys:
        return Change(statement)
    runs = groupby(tokens_of(statement.text, "postgresql"), is_blank)
    text = "".join(" " if is_gap else "".join(tokens) for is_gap, tokens in runs).strip()
    if not (command := _COMMAND.fullmatch(text)) or not (match := _NAME.match(command["body"])):
        return Change(statement)
    name = match[0].lower().replace('"', "")
    name = _ALIASES.get(name, name.replace(" ", ""))
    if statement.verb == "reset":
        return Change(statement, {name: None})
    local = replace(statement, pieces=(f"SET LOCAL {command['body']}",))
    return Change(local, {name: command["body"]})


def _with_local_calls(statement: Statement) -> Change:
    """Change ``set_config('name', value, false)`` to ``set_config('name', value, true)``."""
    tokens, names = tokens_of(_GAP.join(statement.pieces), "postgresql"), []
    positions = [at for at, token in enumerate(tokens) if not is_blank(token)]
    words = [tokens[at].lower() for at in positions]
    for start in (at + 1 for at, word in enumerate(words) if word == "set_config"):
        depths = list(accumulate((word == "(") - (word == ")") for word in words[start:]))
        end = start + (depths.index(0) if 0 in depths else 0)
        call = words[start + 1 : end]
        is_named = call[1:2] == [","] and call[0].startswith("'")
        if is_named and call[-2] == "," and call[-1] in _FALSE:
            tokens[positions[end - 1]] = "true"
            names.append(call[0].strip("'"))
    pieces = tuple("".join(tokens).split(_GAP))
    return Change(replace(statement, pieces=pieces), computed=tuple(names))


def _literals(name: str, value: str) -> str:
    if name not in _NAME_LISTS:
        return quote(value)
    items = re.findall(r'"(?:[^"]|"")*"|[^,\s]+', value) or ['""']
    return ", ".join(quote(unquoted(x) if x[0] == '"' else folded(x)) for x in items)


def _with_modes(commands: Mapping[str, str]) -> Iterator[str]:
    """Yield the commands. A default for transactions comes too late for the one that has begun."""
    for command in commands.values():
        yield command
        if match := _DEFAULT_MODE.match(command):
            yield '"' * command.startswith('"') + command[match.end() :]
