"""Analyzes what a node's SQL reads and changes, and whether running it twice may differ from once.

A statement that cannot be parsed may write, unless it is a query without any keyword that writes.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import pairwise
from pathlib import PurePath

from vgd_kernel.features.sql.model import Database
from vgd_kernel.features.sql.statements.column_use import (
    assignments,
    listed_columns,
    target_name,
    target_table,
)
from vgd_kernel.features.sql.statements.splitting import Script, Statement, parse_script, words_of
from vgd_kernel.features.sql.statements.syntax import exp, tree_of

_REPEATABLE = frozenset({
    "alter", "analyze", "attach", "checkpoint", "comment", "create", "detach", "drop", "grant",
    "install", "lock", "optimize", "refresh", "reindex", "revoke", "set", "truncate", "use",
    "vacuum",
})  # fmt: skip
_COUNTED = frozenset({"insert", "replace", "update", "delete", "merge"})
_WRITING = _COUNTED | {"alter", "create", "drop", "rename", "truncate"}
LASTING = _WRITING | {"call", "copy", "do"}
_BY_KEY = frozenset({"conflict", "duplicate", "ignore", "replace"})
_DEFAULT_SCHEMA = re.compile(r"^(main|public|dbo)\.")
ANY_TABLE = "*"
"""Stands for the table of a statement that cannot be parsed."""


@dataclass(slots=True)
class Effects:
    """The changes that a script may make. Names are lowercase, with their schema if it is given.

    Attributes:
        written: The tables that it inserts into or updates.
        appended: The lasting ones that it adds rows to, whatever their keys.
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
    appended: set[str] = field(default_factory=set)
    updated: set[str] = field(default_factory=set)
    deleted: set[str] = field(default_factory=set)
    emptied: set[str] = field(default_factory=set)
    functions: set[str] = field(default_factory=set)
    adds: bool = False
    alters: bool = False
    is_opaque: bool = False
    reads_stored: bool = False


def needs_write_access(statement: Statement, dialect: str) -> bool:
    """Return whether a statement is meant to write. The engine stops any write that this misses."""
    if statement.verb != "with" or statement.is_query:
        return statement.verb in _WRITING
    tree = tree_of(statement, dialect)
    return tree is None or bool(_row_changes(tree))


def files_read(statement: Statement) -> Iterator[str]:
    """Yield the local files that a DuckDB statement names as tables, or passes to a reader."""
    if "'" not in statement.text or (tree := tree_of(statement, "duckdb")) is None:
        return
    for table in tree.find_all(exp.Table):
        names = []
        if isinstance(table.this, exp.Func):
            first = next(table.this.iter_expressions(), table.this)
            paths = first.expressions if isinstance(first, exp.Array) else [first]
            names = [path.name for path in paths if path.is_string and _is_reader(table.this)]
        elif f"'{table.name}'" in statement.text:  # the tree does not tell 'a.csv' from "a.b"
            names = [table.name]
        yield from (name for name in names if PurePath(name).suffix and "://" not in name)


def _is_reader(function: exp.Func) -> bool:
    name = function.name if isinstance(function, exp.Anonymous) else function.sql_name()
    return name.lower().startswith(("read_", "parquet_scan"))


def effects_of(sql: str, database: Database) -> Effects:
    """Return the effects of a node's SQL, and the deletions of its setup."""
    effects, dialect = Effects(), database.dialect
    setup = "" if database.is_resumed else database.setup
    for statement in parse_script(setup, dialect).statements:
        _add_removals(effects, statement, dialect)
    if database.table:
        effects.written = {_logged(database.table)}
        if database.if_exists == "append":
            effects.appended |= effects.written
            effects.adds = True
        if database.if_exists == "upsert":
            effects.updated |= effects.written
            effects.alters = True
        if database.if_exists == "replace":
            effects.deleted |= effects.written
            effects.emptied |= effects.written
        return effects
    script = parse_script(sql, dialect)
    effects.reads_stored = bool(script.sources - {"payload"})
    for statement in script.statements:
        if statement.may_only_read:
            pairs = pairwise(words_of(statement.text, dialect))
            effects.functions.update(word for word, after in pairs if after == "(")
        if not statement.is_query:
            _add_removals(effects, statement, dialect)
            _add_writes(effects, statement, dialect)
    statements = *parse_script(database.setup, dialect).statements, *script.statements
    temporary = {_subject(x, dialect) for x in statements if created_kind(x, dialect) == "temp"}
    effects.appended = {x for x in effects.appended if x.rpartition(".")[2] not in temporary}
    return effects


def _logged(table: exp.Table | str | None) -> str:
    """Return a table's name as the log of a job's run has it."""
    if not isinstance(table, str | None):
        table = f"{table.db}.{table.name}".removeprefix(".")
    return (table or "").lower().replace(" ", "_")


def is_same_table(one: str, other: str) -> bool:
    """Return whether two names in `Effects` differ at most by a default schema."""
    return one != ANY_TABLE and len({_DEFAULT_SCHEMA.sub("", x) for x in (one, other)}) == 1


def may_be_same_table(one: str, other: str) -> bool:
    """Return whether two names in `Effects` are one table under some search path."""
    shorter, longer = sorted((one, other), key=len)
    return ANY_TABLE in (one, other) or f".{longer}".endswith(f".{shorter}")


def _subject(statement: Statement, dialect: str) -> str:
    tree = tree_of(statement, dialect)
    table = tree and (target_table(tree) or tree.find(exp.Table))
    return table.name.lower() if table else ""


def created_kind(statement: Statement, dialect: str) -> str:
    """Return the keyword after CREATE and OR REPLACE, with "temp" for both of its spellings."""
    if statement.verb != "create":
        return ""
    words = (x for x in words_of(statement.text, dialect)[1:] if x not in ("or", "replace"))
    return next(words, "").replace("temporary", "temp")


def session_part(setup: Script) -> Script:
    """Return the statements of a setup whose effect ends with the connection."""
    subject = partial(_subject, dialect=setup.dialect)
    creators = [x for x in setup.statements if created_kind(x, setup.dialect) == "temp"]
    temporary = set(map(subject, creators)) - {""}
    statements = tuple(
        each
        for each in setup.statements
        if each.verb not in LASTING
        or each in creators
        or (temporary and subject(each) in temporary)
    )
    return replace(setup, statements=statements)


def _row_changes(tree: exp.Expr) -> list[exp.Expr]:
    return list(tree.find_all(exp.Insert, exp.Update, exp.Delete, exp.Merge, exp.Into))


def _add_removals(effects: Effects, statement: Statement, dialect: str) -> None:
    if (tree := tree_of(statement, dialect)) is None:
        replaces = words_of(statement.text, dialect)[:4] == ("create", "or", "replace", "table")
        if replaces or statement.verb in ("delete", "drop", "truncate", "with"):
            effects.deleted.add(ANY_TABLE)
            effects.alters = True
        return
    is_table = tree.args.get("kind") == "TABLE"
    if isinstance(tree, exp.TruncateTable) or (is_table and isinstance(tree, exp.Drop)):
        effects.emptied.update(_logged(table) for table in tree.find_all(exp.Table))
    elif is_table and tree.args.get("replace"):
        effects.emptied.add(_logged(target_table(tree)))
    for delete in tree.find_all(exp.Delete):
        is_partial = any(map(delete.args.get, ("where", "using", "limit", "tables")))
        tables = effects.deleted if is_partial else effects.emptied
        tables.add(_logged(target_table(delete)))
    effects.deleted |= effects.emptied
    effects.alters |= bool(effects.deleted)


def _add_writes(effects: Effects, statement: Statement, dialect: str) -> None:
    tree = tree_of(statement, dialect)
    if statement.verb in _REPEATABLE:
        effects.alters |= statement.verb != "create"
        if statement.verb == "alter":
            effects.is_opaque |= tree is None or bool(tree.find(exp.AlterRename, exp.RenameColumn))
        return
    if tree is None:
        effects.is_opaque |= statement.verb not in ("show", "pragma")
        if statement.verb in _COUNTED:
            effects.written.add(ANY_TABLE)
        if statement.verb == "insert" and _BY_KEY.isdisjoint(words_of(statement.text, dialect)):
            effects.appended.add(ANY_TABLE)
        return
    changes = _row_changes(tree)
    if changes or not statement.may_only_read:
        effects.is_opaque |= statement.verb not in _COUNTED
    for change in changes:
        effects.adds |= not _is_idempotent(change)
        if isinstance(change, exp.Delete):
            continue
        effects.written.add(table := _logged(target_table(change)))
        if _is_plain_insert(change):
            effects.appended.add(table)
        replaces = change.text("alternative").upper() == "REPLACE"
        if replaces or isinstance(change, exp.Merge) or any(assignments(change)):
            effects.updated.add(table)
            effects.alters = True


def _is_plain_insert(change: exp.Expr) -> bool:
    """Return whether a change inserts rows without a rule for those that exist."""
    has_rule = change.args.get("conflict") or change.args.get("ignore")
    has_rule = has_rule or change.text("alternative").upper() in ("IGNORE", "REPLACE")
    return isinstance(change, exp.Insert) and not (has_rule or change.find_ancestor(exp.Merge))


def _is_idempotent(change: exp.Expr) -> bool:
    if isinstance(change, exp.Delete):  # unless the rows that it finds depend on those that remain
        names = [table.name.lower() for table in change.find_all(exp.Table)]
        return not change.find(exp.Limit) and names.count(target_name(change)) == 1
    if isinstance(change, exp.Insert) and not _supplies_key(change):
        return False
    return not _sets_from_own_row(change)


def _sets_from_own_row(change: exp.Expr) -> bool:
    """Return whether a SET may read the table that it changes, as in ``SET n = n + 1``."""
    table = target_table(change)
    qualifiers = {"", table.name.lower(), table.alias.lower()} if table else {""}
    for _, value in assignments(change):
        columns = (x for x in value.find_all(exp.Column) if x.name.lower() != "default")
        if value.find(exp.Select) or any(x.table.lower() in qualifiers for x in columns):
            return True
    return False


def _supplies_key(insert: exp.Insert) -> bool:
    """Return whether an insert supplies the columns of the unique key that ON CONFLICT names."""
    conflict = insert.args.get("conflict")
    keys = conflict.args.get("conflict_keys") if conflict else None
    if not keys:
        return False
    columns = listed_columns(insert)
    return not columns or all(key.name.lower() in columns for key in keys)
