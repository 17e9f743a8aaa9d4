"""Rewrites a syntax tree so that it passes the values of its expressions to `taps`.

``a = df.merge(b)`` becomes, in short::

    with Block(3):
        a = tap(2, peek(0, df) or df.merge(tap(1, b)))

A loop's body becomes ``if turn(4): REWRITTEN`` and ``else: ORIGINAL``.

Original nodes keep their positions, so warnings and tracebacks point where they did.
"""

import ast
import copy
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

from vgd_kernel.features.tables.watching.recording import taps
from vgd_kernel.features.tables.watching.recording.sources import Source
from vgd_kernel.features.tables.watching.relations.silence import silenced
from vgd_kernel.features.tables.watching.steps import Kind, Place

TAPS = f"<{taps.__name__}>"
"""Stands for that module in a function, until it is replaced among the compiled constants."""

_COMPREHENSIONS = (ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)
_LOOPS = (ast.For, ast.AsyncFor, ast.While)
_BRANCHES = (ast.If, ast.With, ast.AsyncWith, ast.Try, ast.TryStar, ast.Match)
# The compiler warns if one of these is called or wrongly subscripted, so it must still see them.
_LITERALS = (
    *(ast.Constant, ast.JoinedStr, ast.Lambda),
    *(ast.List, ast.Tuple, ast.Set, ast.Dict),
    *_COMPREHENSIONS,
)


@dataclass(eq=False)
class Site:
    """An expression, a statement, the target of an assignment or a body, as it is written.

    Attributes:
        receiver: What is before its dot, bracket or parenthesis; what a loop iterates over.
        args: Its operands with their keywords, which may be "", "*" or "**". Those of a statement
            are its targets.
        indent: The columns that IPython has removed from each line.
        names: The variables that a statement mentions.
        read_names: Those that a statement or a comprehension reads before it assigns them.
        result_names: Those that may hold a loop's results, which its own variables do not.
        attributes: The attributes that a loop mentions.
        item_names: The variables that a loop assigns at each turn.
        has_turns: Whether a loop has a watched body.
        root: The variable whose item or attribute a statement assigns; "" if it is nested deeper.
        role: ``formula`` within a key or ``assign``; ``stored`` within the value of an item or an
            attribute, which is a formula if that belongs to a table.
        call: The call that it is the function, the receiver or an argument of.
        is_last: Whether that call begins as soon as it has been evaluated.
        is_changed: Whether its value is about to be changed in place.
    """

    kind: Kind | Literal["value", "constant", "statement", "body"]
    place: Place
    code: str
    name: str = ""
    receiver: Site | None = None
    args: list[tuple[str, Site]] = field(default_factory=list)
    constant: Any = None
    names: tuple[str, ...] = ()
    read_names: tuple[str, ...] = ()
    result_names: tuple[str, ...] = ()
    attributes: tuple[str, ...] = ()
    item_names: tuple[str, ...] = ()
    has_turns: bool = False
    indent: int = 0
    root: str | None = None
    role: Literal["result", "formula", "stored"] = "result"
    call: Site | None = None
    is_last: bool = False
    is_receiver: bool = False
    is_changed: bool = False


class Rewriter:
    """Rewrites one tree in place. ``register`` returns the number by which taps know a site."""

    def __init__(self, source: Source, register: Callable[[Site], int], function: str = "") -> None:
        self._function = function
        self._source = source
        self._register = register
        self._role: Literal["result", "formula", "stored"] = "result"

    def rewrite(self, tree: ast.Module) -> None:
        tree.body = [
            self._displayed(each) if isinstance(each, ast.Expr) else self._statement(each)
            for each in tree.body
        ]

    def rewrite_function(self, node: ast.FunctionDef | ast.AsyncFunctionDef) -> Site:
        """Rewrite the body of a function, and return its site."""
        site = self._site("body", node)
        node.body = [self._block(site, *map(self._statement, node.body))]
        return site

    def _displayed(self, node: ast.Expr) -> ast.stmt:
        """Keep a cell's expression an expression. If it fails, so does the cell."""
        if not isinstance(node.value, ast.Constant):
            site = self._statement_site("statement", node)
            value = _after(self._call("start", site, node.value), self._inner(node.value))
            node.value = self._call("finish", site, node.value, value)
        return node

    def _statement(self, node: ast.stmt) -> ast.stmt:
        match node:
            case _ if isinstance(node, _BRANCHES):
                self._branches(node)
            case ast.For() | ast.AsyncFor() | ast.While():
                return self._loop(node)
            case ast.Assign() | ast.AnnAssign() | ast.AugAssign() | ast.Delete():
                return self._assignment(node)
            case ast.Expr() | ast.Return() if node.value and _names(node.value):
                site = self._statement_site("statement", node)
                node.value = self._inner(node.value)
                return self._block(site, node)
            case ast.Raise(exc=ast.Call() as error):  # as in `raise SystemExit(main())`
                site = self._statement_site("statement", node)
                node.exc = self._inner(error)
                return self._block(site, node)
        return node

    def _loop(self, node: ast.For | ast.AsyncFor | ast.While) -> ast.stmt:
        site = self._statement_site("loop", node)
        if self._can_double(node):
            if not isinstance(node, ast.While):
                node.iter = self._header(site, node.target, node.iter)
            original = copy.deepcopy(node.body)
            self._branches(node)
            first = original[0]
            choice = ast.If(self._turn(site, first), node.body, original)
            node.body = [ast.copy_location(choice, first)]
        return self._block(site, node)

    def _comprehension(self, site: Site, node: ast.ListComp | ast.SetComp | ast.DictComp) -> None:
        first = node.generators[0]
        name = "value" if isinstance(node, ast.DictComp) else "elt"
        original = getattr(node, name)
        if original is None or isinstance(original, ast.Starred):
            return  # it unpacks its items, as Python 3.15 allows
        first.iter = self._header(site, first.target, first.iter)
        watched = self._inner(copy.deepcopy(original))
        choice = ast.IfExp(self._turn(site, original), watched, original)
        setattr(node, name, ast.copy_location(choice, original))

    def _header(self, site: Site, target: ast.expr, items: ast.expr) -> ast.expr:
        site.item_names = _names(target)
        # The compiler makes a constant of such a set, which may give it another order.
        return self._children(items) if isinstance(items, ast.Set) else self._receiver(site, items)

    def _turn(self, site: Site, at: ast.AST) -> ast.expr:
        site.has_turns = True
        return self._call("turn", site, at)

    def _can_double(self, node: ast.stmt | ast.expr) -> bool:
        """Tell whether a second body would neither be an error nor repeat a compiler's warning."""
        if any(isinstance(each, ast.Global | ast.Nonlocal) for each in ast.walk(node)):
            return False
        if self._function:  # its twin is compiled silently
            return True
        statement = node if isinstance(node, ast.stmt) else ast.copy_location(ast.Expr(node), node)
        flags = ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
        try:
            with silenced("error"):
                compile(ast.Module([statement]), "<loop>", "exec", flags, dont_inherit=True)
        except SyntaxError, Warning:
            return False
        return True

    def _branches(self, node: ast.AST) -> None:
        """Rewrite the bodies of a compound statement. Its conditions make no steps."""
        for name, children in ast.iter_fields(node):
            if name in ("body", "orelse", "finalbody"):
                children[:] = [self._statement(each) for each in children]
            elif name in ("handlers", "cases"):
                for child in children:
                    self._branches(child)

    def _assignment(
        self, node: ast.Assign | ast.AnnAssign | ast.AugAssign | ast.Delete
    ) -> ast.stmt:
        site = self._statement_site(
            "assignment" if type(node) is ast.AugAssign else "statement", node
        )
        targets = node.targets if isinstance(node, ast.Assign | ast.Delete) else [node.target]
        for target in _stored_items(targets):
            site.root = target.value.id if isinstance(target.value, ast.Name) else ""
            site.args.append(("", self._target(target)))
        if not isinstance(node, ast.Delete) and node.value is not None:
            self._role = "stored" if site.args else "result"
            node.value = self._operand(node.value)[0]
            self._role = "result"
        return self._block(site, node)

    def _target(self, node: ast.Subscript | ast.Attribute) -> Site:
        name = node.attr if isinstance(node, ast.Attribute) else "[]"
        is_deleted = isinstance(node.ctx, ast.Del)
        site = self._site("assignment", node, f"del {name}" if is_deleted else f"{name}=")
        self._role = "formula"
        self._access(site, node)
        self._role = "result"
        receiver = site.receiver
        while receiver is not None:
            receiver.is_changed = True
            receiver = receiver.receiver
        return site

    def _inner(self, node: ast.expr) -> ast.expr:
        """Rewrite an expression whose value no other site needs."""
        is_display = isinstance(node, ast.List | ast.Tuple | ast.Set | ast.Dict)
        if is_display or _is_identity_test(node) or not _names(node):
            return self._children(node)
        return self._operand(node)[0]

    def _operand(self, node: ast.expr) -> tuple[ast.expr, Site]:
        site = self._site("value", node)
        if isinstance(node, ast.Constant):
            site.kind, site.constant = "constant", node.value
            return node, site
        if isinstance(node, ast.Starred):
            return self._children(node), site
        rewritten = node
        match node:
            case ast.Call():
                rewritten = self._function_call(site, node)
            case ast.Subscript():
                site.kind, site.name = "subscript", "[]"
                self._access(site, node)
            case ast.Attribute():
                site.kind, site.name = "attribute", node.attr
                self._access(site, node)
            case ast.BinOp():
                site.kind, site.name = "operator", type(node.op).__name__
                node.left = self._argument(site, node.left)
                node.right = self._argument(site, node.right)
            case ast.UnaryOp(op=ast.Invert() | ast.USub()):
                site.kind, site.name = "operator", type(node.op).__name__
                node.operand = self._argument(site, node.operand)
            case ast.Compare(ops=[operator]) if not _is_identity_test(node):
                site.kind, site.name = "operator", type(operator).__name__
                node.left = self._argument(site, node.left)
                node.comparators = [self._argument(site, node.comparators[0])]
            case _ if isinstance(node, _COMPREHENSIONS):
                site.kind, site.read_names = "loop", tuple(_read_names(node, set()))
                # A generator has code of its own, and its tables are gone before they are used.
                if not isinstance(node, ast.GeneratorExp) and self._can_double(node):
                    self._comprehension(site, node)
            case _:
                self._children(node)
        return self._call("tap", site, node, rewritten), site

    def _children(self, node: ast.expr) -> ast.expr:
        match node:
            case ast.List() | ast.Tuple() | ast.Set():
                node.elts = [self._inner(each) for each in node.elts]
            case ast.Dict():
                node.values = [self._inner(each) for each in node.values]
            case ast.IfExp():
                node.body, node.orelse = self._inner(node.body), self._inner(node.orelse)
            case ast.Starred() | ast.Await() | ast.NamedExpr():
                node.value = self._inner(node.value)
            case ast.Yield() | ast.YieldFrom() if node.value:
                node.value = self._inner(node.value)
        return node

    def _access(self, site: Site, node: ast.Subscript | ast.Attribute) -> None:
        if isinstance(node.value, _LITERALS):
            self._children(node.value)
            return
        node.value = self._receiver(site, node.value)
        if isinstance(node, ast.Subscript):
            node.slice = self._argument(site, node.slice, is_formula=True)

    def _receiver(self, site: Site, node: ast.expr) -> ast.expr:
        rewritten, site.receiver = self._operand(node)
        site.receiver.is_receiver = True
        return rewritten

    def _function_call(self, site: Site, node: ast.Call) -> ast.expr:
        site.kind = "call"
        rewritten: ast.expr = node
        function = node.func
        if isinstance(function, ast.Attribute):
            site.kind, site.name = "method", function.attr
            if isinstance(function.value, ast.Name):
                # The name stays in place, because a call on an imported name has other positions.
                site.receiver = self._site("value", function.value)
                site.receiver.is_receiver = True
                name = ast.copy_location(ast.Name(function.value.id, ast.Load()), function.value)
                peek = self._call("peek", site.receiver, name, name)
                rewritten = _after(peek, node)
            elif not isinstance(function.value, _LITERALS):
                function.value = self._receiver(site, function.value)
        elif not isinstance(function, _LITERALS):
            node.func = self._receiver(site, function)
        for at, argument in enumerate(node.args):
            if isinstance(argument, ast.Starred):
                argument.value = self._argument(site, argument.value, "*")
            else:
                node.args[at] = self._argument(site, argument)
        for each in node.keywords:
            is_formula = site.name == "assign"
            each.value = self._argument(site, each.value, each.arg or "**", is_formula=is_formula)
            if each.arg == "inplace" and site.receiver is not None:
                site.receiver.is_changed = True
        if site.receiver is not None:
            operands = [site.receiver, *(each for _, each in site.args if each.kind != "constant")]
            for operand in operands:
                operand.call = site
            operands[-1].is_last = True
        return rewritten

    def _argument(
        self, site: Site, node: ast.expr, keyword: str = "", *, is_formula: bool = False
    ) -> ast.expr:
        role = self._role
        self._role = "formula" if is_formula else role
        rewritten, argument = self._operand(node)
        self._role = role
        site.args.append((keyword, argument))
        return rewritten

    def _statement_site(
        self, kind: Literal["statement", "assignment", "loop"], node: ast.stmt
    ) -> Site:
        site = self._site(kind, node)
        site.names = _names(node)
        loops = (each for each in ast.walk(node) if isinstance(each, ast.For | ast.AsyncFor))
        own_names = {name for loop in loops for name in _names(loop.target)}
        site.result_names = tuple(name for name in site.names if name not in own_names)
        site.read_names = tuple(_read_names(node, set()))
        site.attributes = tuple(n.attr for n in ast.walk(node) if isinstance(n, ast.Attribute))
        return site

    def _site(self, kind: Any, node: ast.expr | ast.stmt, name: str = "") -> Site:
        source, end = self._source, (node.end_lineno, node.end_col_offset)
        place, code = source.locate((node.lineno, node.col_offset), end, self._function)
        return Site(kind, place, code, name, indent=source.column_offset, role=self._role)

    def _block(self, site: Site, *body: ast.stmt) -> ast.stmt:
        manager = self._call("Block", site, body[0])
        return ast.copy_location(ast.With([ast.withitem(manager)], list(body)), body[0])

    def _call(self, name: str, site: Site, at: ast.AST, *values: ast.expr) -> ast.expr:
        """Call a function of `taps` in a way that needs no name in the user's namespace."""
        # A function's generator may be closed at exit, when nothing can be imported.
        module: ast.expr = ast.Constant(TAPS)
        if not self._function:
            system = ast.Call(ast.Name("__import__", ast.Load()), [ast.Constant("sys")], [])
            modules = ast.Attribute(system, "modules", ast.Load())
            module = ast.Subscript(modules, ast.Constant(taps.__name__), ast.Load())
        number = ast.Constant(self._register(site))
        call = ast.Call(ast.Attribute(module, name, ast.Load()), [number], [])
        for each in ast.walk(call):
            ast.copy_location(each, at)
        call.args.extend(values)
        return call


def _after(call: ast.expr, value: ast.expr) -> ast.expr:
    """Make a call that returns None, and then evaluate an expression."""
    return ast.copy_location(ast.BoolOp(ast.Or(), [call, value]), value)


def _stored_items(targets: Sequence[ast.expr]) -> Iterator[ast.Subscript | ast.Attribute]:
    for target in targets:
        if isinstance(target, ast.Subscript | ast.Attribute):
            yield target
        elif isinstance(target, ast.Tuple | ast.List):
            yield from _stored_items(target.elts)


def _is_identity_test(node: ast.expr) -> bool:
    """The compiler warns about ``x is 1``, but only if it sees the literal."""
    return isinstance(node, ast.Compare) and isinstance(node.ops[0], ast.Is | ast.IsNot)


def _names(node: ast.AST) -> tuple[str, ...]:
    return tuple(dict.fromkeys(each.id for each in ast.walk(node) if isinstance(each, ast.Name)))


def _read_names(node: ast.AST, assigned: set[str]) -> Iterator[str]:
    """Yield the variables whose earlier values some code reads, going through it as it runs."""
    if isinstance(node, ast.Name):
        if isinstance(node.ctx, ast.Store):
            assigned.add(node.id)
        elif node.id not in assigned:
            yield node.id
    elif isinstance(node, ast.AugAssign) and isinstance(node.target, ast.Name):
        yield node.target.id
    first = [*getattr(node, "generators", ()), getattr(node, "iter", None)]
    first.append(node.value if isinstance(node, ast.Assign) else None)
    for child in dict.fromkeys([*filter(None, first), *ast.iter_child_nodes(node)]):
        yield from _read_names(child, assigned)
