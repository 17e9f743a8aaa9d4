"""Finds the tables and files that a statement reads and writes, by their names in its text."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from vgd_kernel.features.sql.statements.column_use import assignments
from vgd_kernel.features.sql.statements.effects import created_kind
from vgd_kernel.features.sql.statements.splitting import Statement, tokens_of, words_of
from vgd_kernel.features.sql.statements.syntax import exp, tree_of, why_unparsed

_WITHOUT_DATA = frozenset({
    "analyze", "attach", "checkpoint", "comment", "detach", "grant", "install", "listen", "load",
    "lock", "notify", "optimize", "pragma", "reindex", "release", "reset", "revoke", "savepoint",
    "set", "show", "unlock", "use", "vacuum",
})  # fmt: skip
_DEFINITIONS = frozenset({
    "database", "extension", "function", "index", "macro", "procedure", "schema", "secret",
    "sequence", "trigger", "type", "unique",
})  # fmt: skip
"""The objects that CREATE and DROP can name without changing the rows of a table."""


class Name(NamedTuple):
    """A table as a statement names it; or with ``is_file``, DuckDB's path or URL of one."""

    name: str
    schema: str = ""
    catalog: str = ""
    is_file: bool = False


@dataclass(slots=True)
class TableUse:
    """The data that one statement uses.

    Attributes:
        writes: The mode of each change; see `DatasetAccess.mode`.
        temporary: The temporary tables and views that it creates.
        functions: The functions that it calls and that SQL does not define, in lowercase.
        unknown: Why it may use more than this.
    """

    reads: list[Name] = field(default_factory=list)
    writes: dict[Name, str] = field(default_factory=dict)
    temporary: set[str] = field(default_factory=set)
    functions: set[str] = field(default_factory=set)
    unknown: str = ""


def table_use(statement: Statement, dialect: str, *, as_view: bool = False) -> TableUse:
    """Return what a statement uses. Creating a view reads its tables only ``as_view``."""
    use, verb = TableUse(), statement.verb
    words = [
        word for word in words_of(statement.text, dialect)[1:4] if word not in ("or", "replace")
    ]
    if verb in _WITHOUT_DATA or (verb in ("create", "drop") and _DEFINITIONS & {*words[:1]}):
        return use
    if verb == "refresh":  # sqlglot does not know it; the caller adds what the view reads
        text = "".join(tokens_of(statement.text, dialect)).split()
        name = next(x for x in text[3:] if x.lower() != "concurrently")
        use.writes[_name(exp.to_table(name, dialect="postgres"), dialect)] = "replace"
        return use
    tree = tree_of(statement, dialect)
    if tree is None:
        use.unknown = f"{why_unparsed()}: {verb.upper()} …"
        return use
    targets = list(_targets(tree))
    for table, mode in targets:
        is_temporary = created_kind(statement, dialect) == "temp" or _is_temporary_into(table)
        if is_temporary:
            use.temporary.add(table.name.lower())
        else:
            use.writes[_name(table, dialect)] = mode
    use.functions = {call.name.lower() for call in tree.find_all(exp.Anonymous)}
    is_view = isinstance(tree, exp.Create) and tree.kind == "VIEW"
    if is_view and not (as_view or tree.find(exp.MaterializedProperty)):
        return TableUse(writes=use.writes, temporary=use.temporary)
    for table in tree.find_all(exp.Table):
        is_target = any(table is target for target, _ in targets)
        if not (is_target or _is_cte(table) or table.find_ancestor(exp.Reference)):
            _add_read(use, table, statement, dialect)
    if isinstance(tree, exp.Copy):
        _add_copied_files(use, tree, dialect)
    return use


def _targets(tree: exp.Expr) -> Iterator[tuple[exp.Table, str]]:
    """Yield each table that a statement changes, and the mode."""
    if isinstance(tree, exp.TruncateTable | exp.Drop):
        mode = "drop" if isinstance(tree, exp.Drop) else "replace"
        yield from ((table, mode) for table in tree.find_all(exp.Table))
        return
    kinds = exp.Insert, exp.Update, exp.Delete, exp.Merge, exp.Into, exp.Create, exp.Alter, exp.Copy
    for change in tree.find_all(*kinds):
        is_export = isinstance(change, exp.Copy) and not change.args.get("kind")
        if is_export or change.find_ancestor(exp.Merge) or not isinstance(change.this, exp.Expr):
            continue
        if table := change.this.find(exp.Table):
            yield table, _mode(change)
    for rename in tree.find_all(exp.AlterRename):
        yield from ((table, "replace") for table in rename.find_all(exp.Table))


def _mode(change: exp.Expr) -> str:
    if isinstance(change, exp.Insert):
        is_upsert = change.args.get("conflict") or change.args.get("alternative")
        return (
            "upsert"
            if is_upsert or change.args.get("ignore") or any(assignments(change))
            else "append"
        )
    if isinstance(change, exp.Delete):
        is_partial = any(map(change.args.get, ("where", "using", "limit", "tables")))
        return "delete" if is_partial else "replace"
    if isinstance(change, exp.Create):
        return "create" if change.args.get("exists") else "replace"
    modes: dict[type, str] = {
        exp.Update: "update",
        exp.Merge: "upsert",
        exp.Alter: "alter",
        exp.Copy: "append",
    }
    return modes.get(type(change), "replace")


def _is_temporary_into(table: exp.Table) -> bool:
    return isinstance(table.parent, exp.Into) and bool(table.parent.args.get("temporary"))


def _is_cte(table: exp.Table) -> bool:
    """Return whether a name refers to a WITH query, which sees only those before it."""
    node: exp.Expr = table
    while not table.db and (parent := node.parent) is not None:
        visible: list[exp.Expr] = []
        if isinstance(parent, exp.With):
            visible = parent.expressions[: None if parent.args.get("recursive") else node.index]
        elif not isinstance(node, exp.With):
            clauses = (each for each in parent.iter_expressions() if isinstance(each, exp.With))
            visible = [query for clause in clauses for query in clause.expressions]
        if any(query.alias.lower() == table.name.lower() for query in visible):
            return True
        node = parent
    return False


def _add_read(use: TableUse, table: exp.Table, statement: Statement, dialect: str) -> None:
    call = table.this
    if not isinstance(call, exp.Func):
        # the tree does not tell 'a.csv' from "a.b", and DuckDB reads both if there is no such table
        is_file = dialect == "duckdb" and f"'{table.name}'" in statement.text and "." in table.name
        use.reads.append(Name(table.name, is_file=True) if is_file else _name(table, dialect))
        return
    function = (call.name if isinstance(call, exp.Anonymous) else call.sql_name()).lower()
    if dialect != "duckdb":
        return
    if function.startswith("read_") or function == "parquet_scan":
        first = next(call.iter_expressions(), call)
        _add_files(use, first.expressions if isinstance(first, exp.Array) else [first])
    elif "scan" in function or "query" in function:
        use.unknown = f"{function}() reads data that the SQL does not name as a table"


def _add_files(use: TableUse, paths: list[exp.Expr], mode: str = "") -> None:
    for path in paths:
        if not (path.is_string or isinstance(path, exp.Identifier)):
            use.unknown = "the name of a file is calculated or is a parameter"
        elif mode:
            use.writes[Name(path.name, is_file=True)] = mode
        else:
            use.reads.append(Name(path.name, is_file=True))


def _add_copied_files(use: TableUse, copy: exp.Copy, dialect: str) -> None:
    if dialect == "duckdb":
        _add_files(use, copy.args.get("files") or [], "" if copy.args.get("kind") else "replace")
    else:
        use.unknown = "COPY uses a file of the database server"


def _name(table: exp.Table, dialect: str) -> Name:
    def folded(key: str) -> str:
        part = table.args.get(key)
        is_folded = dialect == "postgresql" and part is not None and not part.args.get("quoted")
        return table.text(key).lower() if is_folded else table.text(key)

    return Name(folded("this"), folded("db"), folded("catalog"))
