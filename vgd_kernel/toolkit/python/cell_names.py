"""Static analysis of the variables that notebook cells read and write.

A cell *reads* a name if it may use it before assigning it. It *writes* a name by assigning it or by
mutating its value: ``rows[0] = 1``, ``rows.append(1)``, ``shuffle(rows)``. Imports, functions and
classes are *definitions*, which are repeated where they are needed instead of being passed on.
"""

import ast
import gc
import re
import symtable
import textwrap
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import field

from vgd_kernel._dataclasses import dataclass

MUTATORS = frozenset({"shuffle", "heapify", "heappush", "heappop", "heapreplace", "insort"})
"""Standard library functions that mutate their arguments."""

_IN_PLACE = "append|extend|insert|remove|pop|popitem|clear|sort|reverse|discard|setdefault|update"

_IMPLICIT = frozenset({"__classdict__", "__conditional_annotations__"})
"""Names that the compiler of Python 3.14 adds for annotations."""

_DEFINITIONS = (
    ast.Import, ast.ImportFrom, ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef,
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class Definition:
    """A top-level import, function or class in a cell.

    Attributes:
        reads: The names that it uses when it is called.
        order: The cell number and line, for sorting.
        is_function: It is a function, and so may mutate its arguments.
    """

    source: str
    reads: frozenset[str]
    order: tuple[int, int]
    is_function: bool


@dataclass(slots=True)
class CellNames:
    """The names that some code reads, writes and defines.

    Attributes:
        reads: Names that it takes from earlier code, if they exist.
        writes: Names that it assigns, excluding definitions.
        changes: Names whose values it mutates, if they are variables.
        everything: Its ``from MODULE import *`` statements.
    """

    reads: set[str] = field(default_factory=set)
    writes: set[str] = field(default_factory=set)
    changes: set[str] = field(default_factory=set)
    definitions: dict[str, Definition] = field(default_factory=dict)
    everything: list[str] = field(default_factory=list)


def names_of(source: str, number: int, functions: Iterable[str] = ()) -> CellNames:
    """Analyze the names in some code.

    Args:
        number: Its position among the cells, for the order of definitions.
        functions: Functions that earlier cells have defined. They may mutate their arguments.

    Raises:
        SyntaxError: The code is not valid Python.
    """
    tree = ast.parse(source)
    names = CellNames()
    lines = source.splitlines()
    for statement in tree.body:
        if isinstance(statement, _DEFINITIONS):
            _define(statement, lines, number, names)
    own = {*functions, *(name for name, each in names.definitions.items() if each.is_function)}
    names.writes = _stored(tree) - names.definitions.keys()
    names.changes = {name for statement in tree.body for name in _changed(statement, own)}
    _read(tree.body, set(), names.reads)
    return names


def queried_by(source: str) -> set[str]:
    """Return the outer names that code may use as ``@name`` in pandas' ``query`` or ``eval``."""
    parts = list(ast.walk(ast.parse(source))) if re.search(r"\.(query|eval)\(", source) else []
    texts = [str(part.value) for part in parts if isinstance(part, ast.Constant)]
    text = " ".join(each for each in texts if not re.search(r"(?i)\b(select|set|into)\s", each))
    own = {part.arg for part in parts if isinstance(part, ast.arg)}
    return set(re.findall(r"(?<!\w)@(\w+)", text)).difference(own, *map(_stored, parts))


def changes(sources: Iterable[str], name: str, value: object) -> bool:
    """Return whether code visibly changes a value, also through variables, arguments or results."""
    statements = [each for source in sources for each in ast.parse(source).body]
    parts = [part for each in statements for part in ast.walk(_with_own_locals(each))]
    is_container = isinstance(value, list | tuple | dict | set)
    items = gc.get_referents(value) if is_container else ()
    is_nested = not all(isinstance(each, str | float | int | None) for each in items)
    shared, lists, count = {name}, set[str](), 0
    while count < len(shared):
        count = len(shared)
        for targets, origin in _links(parts):
            text = ast.unparse(origin)
            is_part = is_nested and not re.search(r"^\{|(copy|dict|DataFrame|split)\(", text)
            if shared.intersection(re.findall(r"\w+", text) if is_part else _objects(origin)):
                shared |= targets
                lists |= targets if re.fullmatch(r"\[.*\D\]|(sorted|list)\(.*", text) else set()
    for part in parts:
        match part:
            case ast.Global(names) | ast.Nonlocal(names) if name in names:
                return any(name in _stored(each) for each in parts if isinstance(each, ast.Name))
            case ast.Subscript() | ast.Attribute() if not isinstance(part.ctx, ast.Load):
                if shared.intersection(_root(part)):
                    return True
            case ast.Call(ast.Attribute(owner, verb)) if ast.unparse(owner) not in lists - {name}:
                is_add = verb == "add" and is_container  # a table's `add` returns a copy
                is_change = re.fullmatch(_IN_PLACE, verb) or "inplace=True" in ast.unparse(part)
                owner = part.args[0] if verb in MUTATORS and part.args else owner
                if (is_add or is_change or verb in MUTATORS) and shared.intersection(_root(owner)):
                    return True
    return False


def _with_own_locals(statement: ast.stmt) -> ast.stmt:
    """Prefix a function's local names with its name, to tell them from others."""
    if isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef):
        parts, assigned = [*ast.walk(statement)], set().union(*map(_stored, statement.body))
        own = assigned | {part.arg for part in parts if isinstance(part, ast.arg)}
        own = own.difference(*(getattr(p, "names", ()) for p in parts))  # global and nonlocal
        for part in parts:
            if isinstance(part, ast.Name) and part.id in own:
                part.id = f"{statement.name}__{part.id}"
    return statement


def _links(parts: Sequence[ast.AST]) -> Iterator[tuple[set[str], ast.expr]]:
    """Yield variables and functions, each with an expression that gives its value or result."""
    functions = {p.name: p for p in parts if isinstance(p, ast.FunctionDef | ast.AsyncFunctionDef)}
    for part in parts:
        match part:
            case ast.Assign(value=value) | ast.AnnAssign(value=ast.expr() as value):
                yield _stored(part), value
            case ast.For(t, value) | ast.comprehension(t, value) | ast.NamedExpr(t, value):
                yield _stored(t), value
            case ast.FunctionDef(name) | ast.AsyncFunctionDef(name):
                ends = (each for each in ast.walk(part) if isinstance(each, ast.Return | ast.Yield))
                yield from (({name}, each.value) for each in ends if each.value)
            case ast.Call(ast.Name(name), values, keywords) if function := functions.get(name):
                pairs = zip((each.arg for each in function.args.args), values, strict=False)
                for key, value in (*pairs, *((each.arg, each.value) for each in keywords)):
                    yield {f"{name}__{key}"}.difference(*map(_stored, function.body)), value


def _objects(value: ast.expr) -> list[str]:
    """Return the variable or function names in an expression, or in the items of a collection."""
    return [ast.unparse(each).partition("(")[0] for each in getattr(value, "elts", [value])]


def _define(statement: ast.stmt, lines: Sequence[str], number: int, names: CellNames) -> None:
    decorators = getattr(statement, "decorator_list", [])
    first = min([statement.lineno, *(each.lineno for each in decorators)])
    source = "\n".join(lines[first - 1 : statement.end_lineno])
    if ";" in source:  # other statements may share its lines
        source = ast.unparse(statement)
    if isinstance(statement, ast.ImportFrom) and statement.names[0].name == "*":
        names.everything.append(source)
        return
    is_function = isinstance(statement, (ast.FunctionDef, ast.AsyncFunctionDef))
    definition = Definition(source, frozenset(_used(statement)), (number, first), is_function)
    names.definitions.update(dict.fromkeys(_bound(statement), definition))


def _bound(statement: ast.stmt) -> Iterator[str]:
    if isinstance(statement, (ast.Import, ast.ImportFrom)):
        if statement.names[0].name == "*":
            return
        for alias in statement.names:
            yield alias.asname or alias.name.partition(".")[0]
    elif isinstance(statement, (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)):
        yield statement.name


def _used(node: ast.AST) -> set[str]:
    """Return the free names of a statement or an expression."""
    copy = ast.parse(ast.unparse(node))
    text = textwrap.indent(ast.unparse(_AsGenerators().visit(copy)), "    ")
    table = symtable.symtable(f"async def _():\n{text}", "cell", "exec").lookup("_").get_namespace()
    names = {symbol.get_name() for symbol in table.get_symbols() if symbol.is_referenced()}
    return (names | set(_outer(table.get_children()))) - _IMPLICIT


class _AsGenerators(ast.NodeTransformer):
    """Gives each comprehension a scope; since Python 3.12, `symtable` merges it with its parent."""

    def visit(self, node: ast.AST) -> ast.AST:
        node = self.generic_visit(node)
        if isinstance(node, ast.DictComp):
            return ast.GeneratorExp(ast.Tuple([node.key, node.value], ast.Load()), node.generators)
        if isinstance(node, (ast.ListComp, ast.SetComp)):
            return ast.GeneratorExp(node.elt, node.generators)
        return node


def _outer(
    tables: Iterable[symtable.SymbolTable], around: frozenset[str] = frozenset()
) -> Iterator[str]:
    """Yield the free names of nested scopes, except those bound in between (``around``)."""
    for table in tables:
        symbols = table.get_symbols()
        for symbol in symbols:
            is_free = symbol.is_free() and symbol.get_name() not in around
            # in a function named "top", older versions of `symtable` call the locals global too
            is_global = symbol.is_declared_global() or (
                symbol.is_global() and not symbol.is_local()
            )
            if symbol.is_referenced() and (is_global or is_free):
                yield symbol.get_name()
        seen_inside = table.get_type() != "class"  # methods do not see the names of their class
        own = {symbol.get_name() for symbol in symbols if symbol.is_local() and seen_inside}
        yield from _outer(table.get_children(), around | own)


def _stored(tree: ast.AST) -> set[str]:
    """Return the assigned names, excluding those local to functions and comprehensions."""
    if isinstance(tree, (ast.Lambda, ast.GeneratorExp, ast.ListComp, ast.SetComp, ast.DictComp)):
        return set()
    if isinstance(tree, _DEFINITIONS):
        return set(_bound(tree))
    names = {tree.id} if isinstance(tree, ast.Name) and isinstance(tree.ctx, ast.Store) else set()
    return names.union(*(_stored(child) for child in ast.iter_child_nodes(tree)))


def _changed(statement: ast.stmt, functions: set[str]) -> Iterator[str]:
    """Yield the names whose values a statement changes in place."""
    for node in ast.walk(statement):
        if isinstance(node, (ast.Subscript, ast.Attribute)) and not isinstance(node.ctx, ast.Load):
            yield from _root(node)
        elif isinstance(node, ast.Expr) and isinstance(node.value, ast.Call):
            called = node.value.func
            yield from _root(called) if isinstance(called, ast.Attribute) else ()
            name = called.attr if isinstance(called, ast.Attribute) else getattr(called, "id", "")
            if name in MUTATORS or name in functions:
                for argument in node.value.args:
                    yield from _root(argument)


def _root(node: ast.AST) -> Iterator[str]:
    while isinstance(node, (ast.Subscript, ast.Attribute, ast.Call)):
        node = node.func if isinstance(node, ast.Call) else node.value
    if isinstance(node, ast.Name):
        yield node.id


def _read(body: Iterable[ast.stmt], assigned: set[str], reads: set[str]) -> set[str]:
    """Add the names that statements read to ``reads``, and return those definitely assigned.

    A loop is assumed to run at least once.
    """
    for statement in body:
        match statement:
            case ast.For() | ast.AsyncFor():
                reads |= _used(statement.iter) - assigned
                assigned = _read(statement.body, assigned | _stored(statement.target), reads)
                assigned = _read(statement.orelse, assigned, reads)
            case ast.While():
                reads |= _used(statement.test) - assigned
                assigned = _read(statement.body, assigned, reads)
            case ast.If():
                reads |= _used(statement.test) - assigned
                branches = [
                    _read(part, assigned, reads) for part in (statement.body, statement.orelse)
                ]
                reads |= (branches[0] ^ branches[1]) - assigned  # may keep the old value
                assigned = branches[0] & branches[1]
            case ast.With() | ast.AsyncWith():
                for item in statement.items:
                    reads |= _used(item.context_expr) - assigned
                    assigned = assigned | (
                        _stored(item.optional_vars) if item.optional_vars else set()
                    )
                assigned = _read(statement.body, assigned, reads)
            case ast.Try():
                tried = _read([*statement.body, *statement.orelse], assigned, reads)
                for handler in statement.handlers:
                    reads |= (_used(handler.type) if handler.type else set()) - assigned
                    bound = {handler.name} if handler.name else set()
                    _read(handler.body, assigned | bound, reads)
                assigned = _read(statement.finalbody, tried, reads)
            case ast.Import() | ast.ImportFrom():
                assigned = assigned | set(_bound(statement))
            case ast.AugAssign():
                reads |= (_used(statement) | _stored(statement.target)) - assigned
                assigned = assigned | _stored(statement.target)
            case _:
                reads |= _used(statement) - assigned
                assigned = assigned | _stored(statement)
    return assigned
