"""Finds how SQL uses columns and placeholders, so that incoming values get suitable types.

Names are in lowercase. A statement without a syntax tree adds nothing to an answer.
"""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from functools import lru_cache

from vgd_kernel.features.sql.statements.splitting import Statement
from vgd_kernel.features.sql.statements.syntax import (
    exp,
    parsed_statements,
    placeholder_position,
    tree_of,
)

StoredTypes = Mapping[str, Mapping[str, str]]
"""The type of each column, by the names of its table and itself."""

_ARITHMETIC = frozenset({"add", "sub", "mul", "div", "intdiv", "mod", "pow", "neg"})
_INEQUALITIES = frozenset({"lt", "lte", "gt", "gte", "between"})
_EXTREMES = frozenset({"min", "max", "least", "greatest"})
_NUMERIC_FUNCTIONS = frozenset({
    "abs", "avg", "ceil", "floor", "max", "mean", "median", "min", "round", "sqrt", "stddev",
    "sum", "total", "variance",
})  # fmt: skip
_PASSED_ON = frozenset(
    {("paren", "this"), ("coalesce", "this"), ("if", "true"), ("case", "ifs"), ("case", "default")}
)
"""Operations, each with an argument that becomes its result."""


@lru_cache(maxsize=256)
def calculated_names(sql: str, dialect: str, *, with_extremes: bool = True) -> frozenset[str]:
    """Return the columns and placeholders in arithmetic, or compared by size with a number."""
    functions = _NUMERIC_FUNCTIONS
    if dialect == "sqlite":  # sqlglot's names for min(a, b) and max(a, b)
        functions |= {"least", "greatest"}
    if not with_extremes:  # which also take text
        functions -= _EXTREMES

    def is_calculated(node: exp.Expr) -> bool:
        if _operation_on(node) in _ARITHMETIC:
            return True
        if _operation_on(node) in _INEQUALITIES:
            return any(operand.is_number for operand in _operands_beside(node))
        while node.parent and (_operation_on(node), node.arg_key) in _PASSED_ON:
            node = node.parent
        return _operation_on(node) in functions

    return _names_where(is_calculated, sql, dialect)


@lru_cache(maxsize=256)
def text_names(sql: str, dialect: str) -> frozenset[str]:
    """Return the columns in a text function, or compared or joined with a string."""

    def is_text(node: exp.Expr) -> bool:
        if isinstance(node.parent, exp.Like | exp.ILike | exp.Lower | exp.Upper | exp.Trim):
            return True
        has_string = any(operand.is_string for operand in _operands_beside(node))
        return has_string and isinstance(node.parent, exp.Predicate | exp.DPipe)

    return _names_where(is_text, sql, dialect)


def ranked_names(sql: str, dialect: str) -> frozenset[str]:
    """Return the columns in ORDER BY, ``<``, ``<>``, BETWEEN, min and max."""
    operations = _INEQUALITIES | {"neq", "ordered", "min", "max"}
    return _names_where(lambda node: _operation_on(node) in operations, sql, dialect)


@lru_cache(maxsize=256)
def bounded_names(sql: str, dialect: str) -> frozenset[str]:
    """Return the columns in ``<``, BETWEEN, min and max."""
    operations = _INEQUALITIES | _EXTREMES
    return _names_where(lambda node: _operation_on(node) in operations, sql, dialect)


def summed_names(sql: str, dialect: str) -> frozenset[str]:
    """Return the columns in a sum over all rows, which no subquery can have made distinct."""

    def is_summed(node: exp.Expr) -> bool:
        is_simple = len(list(node.root().find_all(exp.Select))) == 1
        return is_simple and _operation_on(node) in ("sum", "total")

    return _names_where(is_summed, sql, dialect)


def duckdb_arguments(sql: str, functions: Collection[str]) -> frozenset[str]:
    """Return the columns that are passed to one of some DuckDB functions."""

    def is_argument(node: exp.Expr) -> bool:
        from sqlglot import ErrorLevel

        if isinstance(node.parent, exp.Extract):
            return "date_part" in functions
        if not isinstance(node.parent, exp.Func):
            return False
        # the tree has sqlglot's name for the function, not DuckDB's
        call = node.parent.sql("duckdb", unsupported_level=ErrorLevel.IGNORE)
        return call.partition("(")[0].lower() in functions

    return _names_where(is_argument, sql, "duckdb")


def compared_names(sql: str, dialect: str, text: str) -> Iterator[set[str]]:
    """Yield the columns of each comparison with a string."""
    if f"'{text}'" not in sql:
        return
    for _, tree in parsed_statements(sql, dialect):
        for literal in tree.find_all(exp.Literal):
            test = literal.parent
            if literal.name != text or test is None:
                continue
            if isinstance(test.parent, exp.Case) and test.key == "if" and test.this is literal:
                test = test.parent.this or test  # CASE region WHEN 'NA'
            elif not isinstance(test, exp.Predicate | exp.Replace):
                continue
            if names := {column.name for column in test.find_all(exp.Column)}:
                yield names


def _names_where(matches: Callable[[exp.Expr], bool], sql: str, dialect: str) -> frozenset[str]:
    return frozenset(
        _name_of(node, statement)
        for statement, tree in parsed_statements(sql, dialect)
        for node in tree.find_all(exp.Column, exp.Placeholder)
        if matches(node)
    )


def _name_of(node: exp.Expr, statement: Statement) -> str:
    """Return the name of a column or a named placeholder, and "" for any other expression."""
    if (position := placeholder_position(node)) is not None:
        key = statement.keys[position]
        return key.lower() if isinstance(key, str) else ""
    return node.name.lower() if isinstance(node, exp.Column) else ""


def _operation_on(node: exp.Expr) -> str:
    if isinstance(node.parent, exp.Anonymous):
        return node.parent.name.lower()
    return node.parent.key if node.parent else ""


def _operands_beside(node: exp.Expr) -> list[exp.Expr]:
    return list(node.parent.iter_expressions()) if node.parent else []


@lru_cache(maxsize=256)
def aliases_of(statement: Statement, dialect: str) -> Mapping[str, str]:
    """Map result names to their aliases as written, or to "" if selected in lowercase."""
    aliases: dict[str, str] = {}
    if (tree := tree_of(statement, dialect)) is None:
        return aliases
    for select in tree.find_all(exp.Select, exp.Returning):  # the outermost comes first
        for item in select.expressions:
            aliases.setdefault(item.alias.lower() or item.name, item.alias)
    return aliases


def inserted_types(
    sql: str, dialect: str, tables: StoredTypes, incoming: Sequence[str]
) -> dict[str, str]:
    """Return the stored type for each column or named placeholder that is stored as it is."""
    types: dict[str, str] = {}
    for statement, tree in parsed_statements(sql, dialect):
        pairs = list(_stored_values(tree, tables, incoming))
        types.update((_name_of(value, statement), type) for value, type in pairs)
        row = [(value, type) for value, type in pairs if not value.find_ancestor(exp.OnConflict)]
        is_positional = 0 in statement.keys and isinstance(tree, exp.Insert)
        if is_positional and all(isinstance(value, exp.Placeholder) for value, _ in row):
            types.update(zip(incoming, (type for _, type in row), strict=False))
    types.pop("", None)
    return types


def placeholder_types(tree: exp.Expr, tables: StoredTypes) -> dict[int, str]:
    """Return the type of the written column that stores or equals each placeholder, by position."""
    pairs = list(_stored_values(tree, tables, ()))
    for write in tree.find_all(exp.Insert, exp.Update):
        types = tables.get(target_name(write), {})
        pairs += [(x.right, types.get(x.left.name.lower(), "")) for x in write.find_all(exp.EQ)]
    positions = ((placeholder_position(value), type) for value, type in pairs)
    return {position: type for position, type in positions if position is not None}


def target_table(write: exp.Expr) -> exp.Table | None:
    """Return the table that a statement, or a branch of MERGE, creates or changes."""
    target = (write.find_ancestor(exp.Merge) or write).this
    return target.find(exp.Table) if isinstance(target, exp.Expr) else None


def target_name(write: exp.Expr) -> str:
    table = target_table(write)
    return table.name.lower() if table else ""


def listed_columns(write: exp.Expr) -> list[str]:
    """Return the columns in the parentheses of ``INSERT INTO t (…)``."""
    has_list = isinstance(write.this, exp.Schema | exp.Tuple)
    return [column.name.lower() for column in write.this.expressions] if has_list else []


def assignments(write: exp.Expr) -> Iterator[tuple[str, exp.Expr]]:
    """Yield each column and value after the SET of an update or an upsert."""
    for item in (write.args.get("conflict") or write).expressions:
        if not isinstance(item, exp.EQ):
            continue
        if isinstance(item.left, exp.Tuple):
            names = [column.name.lower() for column in item.left.expressions]
            yield from zip(names, item.right.unnest().expressions, strict=False)
        else:
            yield item.left.name.lower(), item.right


def _stored_values(
    tree: exp.Expr, tables: StoredTypes, incoming: Sequence[str]
) -> Iterator[tuple[exp.Expr, str]]:
    """Yield each expression that a statement stores, and the type of its column."""
    for write in tree.find_all(exp.Insert, exp.Update):
        types = tables.get(target_name(write), {})
        pairs = list(assignments(write))
        if isinstance(write, exp.Insert):
            pairs += _inserted_values(write, listed_columns(write) or list(types), incoming)
        yield from ((value.unalias(), types.get(name, "")) for name, value in pairs)


def _inserted_values(
    insert: exp.Insert, targets: Sequence[str], incoming: Sequence[str]
) -> Iterator[tuple[str, exp.Expr]]:
    if not insert.expression:  # MERGE inserts the whole source row
        yield from ((name, exp.column(name)) for name in incoming)
        return
    for items in _rows_of(insert.expression):
        if insert.args.get("by_name"):
            values = [*map(exp.column, incoming), *items]
            yield from ((value.alias_or_name.lower(), value) for value in values)
        elif not insert.expression.args.get("with_"):  # a CTE may rename or reorder columns
            yield from zip(targets, _without_star(items, incoming), strict=False)


def _rows_of(source: exp.Expr) -> list[list[exp.Expr]]:
    if isinstance(source, exp.Values):
        return [row.expressions for row in source.expressions]
    source = source.unnest()
    return [source.selects if isinstance(source, exp.Query) else source.expressions]


def _without_star(items: Sequence[exp.Expr], incoming: Sequence[str]) -> Iterator[exp.Expr]:
    """Yield items, with the incoming columns for ``*``, as far as their positions are known."""
    has_expanded = False
    for item in items:
        star = item.find(exp.Star) if item.is_star else None
        if item.find(exp.Columns) or (star and (has_expanded or any(star.args.values()))):
            return
        if star:
            has_expanded = True
            yield from map(exp.column, incoming)
        else:
            yield item


def selects_all(sql: str, dialect: str) -> bool:
    """Return whether SQL selects columns that it does not name, as ``SELECT *`` does."""
    return any(_has_star(tree) for _, tree in parsed_statements(sql, dialect))


def _has_star(tree: exp.Expr) -> bool:
    return any(select.is_star for select in tree.find_all(exp.Select))


def star_target(sql: str, dialect: str, tables: Mapping[str, Collection[str]]) -> list[str] | None:
    """Return the stored columns that ``*`` fills in ``INSERT`` or ``CREATE TABLE … AS``.

    The list is empty if they are unknown. None means that no statement stores a ``*``.
    """
    for _, tree in parsed_statements(sql, dialect):
        write = tree.find(exp.Insert, exp.Create, exp.Into)
        if write is None or write.args.get("kind") == "VIEW" or not _has_star(tree):
            continue
        columns = listed_columns(write) or list(tables.get(target_name(write), ()))
        items = _rows_of(write.expression)[0] if write.expression else []
        for at, item in enumerate(items):
            if item.is_star:  # the items beside it fill the columns at both ends
                return columns[at : len(columns) - len(items[at + 1 :])]
        return columns
    return None


def column_candidates(sql: str, dialect: str, table: str, others: Collection[str]) -> list[str]:
    """Return the columns in SQL that could belong to a table, as they are written.

    Args:
        others: The columns of its other sources. They count only if they are qualified with the
            table's name or alias, or in ``USING``.
    """
    candidates: dict[str, str] = {}
    for _, tree in parsed_statements(sql, dialect):
        sources = (each for each in tree.find_all(exp.Table) if each.name.lower() == table.lower())
        qualifiers = {source.alias_or_name.lower() for source in sources}
        aliases = [alias.args["alias"] for alias in tree.find_all(exp.Alias)]
        for node in tree.find_all(exp.Column, exp.Identifier, bfs=False):
            name = node.name.lower()
            is_candidate = node.arg_key in ("using", "using_cond")
            if isinstance(node, exp.Column) and not node.is_star:
                is_alias = any(x.name.lower() == name and _precedes(x, node.this) for x in aliases)
                is_candidate |= node.table.lower() in qualifiers or not (name in others or is_alias)
            if is_candidate:
                candidates.setdefault(name, node.name)
    return list(candidates.values())


def _precedes(first: exp.Identifier, second: exp.Identifier) -> bool:
    return bool(first.meta.get("start", 0) < second.meta.get("start", 0))
