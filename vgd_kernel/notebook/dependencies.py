"""Collects a notebook function's dependencies as source code for a Python node.

A node also runs in other processes, so its code must be self-contained and readable: imports, then
constants as literals, then functions and classes with their own dependencies.
"""

import ast
import builtins
import contextlib
import datetime
import decimal
import fractions
import inspect
import linecache
import logging
import math
import pathlib
import re
import sys
import textwrap
import uuid
import zoneinfo
from collections import ChainMap
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from types import FunctionType, ModuleType
from typing import Any, get_origin

from vgd_kernel.engine.shared_modules import replaced_modules
from vgd_kernel.model.errors import FunctionCodeError, Problem
from vgd_kernel.toolkit.python.cell_names import changes, names_of, queried_by

NODE_NAMES = frozenset({"node", "context", "flow", "global_", "env", "state", "display"})
"""Names that the code of a ``python`` node sees besides Python's own."""

_SECRET = re.compile(r"(?i)passw|secret|credential|token$|api_?key|private_?key")
"""Matches the names of strings that must not be stored in a flow as plain text."""


_PLAIN = (type(None), bool, int, str)


def with_live_defaults(source: str, function: FunctionType) -> str:
    """Inline each parameter default in the source whose variable has changed since the ``def``.

    Raises:
        ValueError: That value has no literal form. The message is the parameter's name.
    """
    arguments = getattr(ast.parse(source).body[0], "args", None)
    if arguments is None:
        return source
    positional = [*arguments.posonlyargs, *arguments.args][::-1]
    codes = [
        *zip(arguments.kwonlyargs[::-1], arguments.kw_defaults[::-1], strict=True),
        *zip(positional, arguments.defaults[::-1], strict=False),
    ]
    parameters, lines = inspect.signature(function).parameters, source.encode().splitlines(True)
    for argument, code in codes:  # from the end, so that the other positions stay valid
        value = getattr(parameters.get(argument.arg), "default", inspect.Parameter.empty)
        if code is None or value is inspect.Parameter.empty or not _differs(code, value, function):
            continue
        if not _is_literal(value):
            raise ValueError(argument.arg)
        first, last = code.lineno - 1, code.end_lineno - 1
        text = lines[first][: code.col_offset] + repr(value).encode()
        lines[first : last + 1] = [text + lines[last][code.end_col_offset :]]
    return b"".join(lines).decode()


def _differs(code: ast.expr, value: Any, function: FunctionType) -> bool:
    """Return whether an expression without calls no longer evaluates to ``value``."""
    kinds = {type(each) for each in ast.walk(code)}
    if ast.Name not in kinds or kinds & {ast.Call, ast.Lambda, ast.NamedExpr}:
        return False
    names = function.__globals__ | dict(inspect.getclosurevars(function).nonlocals)
    try:
        now = eval(ast.unparse(code), names)  # noqa: S307 - the user's own code
    except Exception:  # noqa: BLE001 - such as the variable of an enclosing function
        return True
    if _is_literal(value) and _is_literal(now):
        return repr(now) != repr(value)
    return isinstance(code, ast.Name) and now is not value


def _class_assignments(definition: ast.ClassDef) -> dict[str, ast.expr | None]:
    """Return the expression that the body of a class assigns to each attribute."""
    written: dict[str, ast.expr | None] = {}
    for statement in definition.body:
        if isinstance(statement, ast.Assign | ast.AnnAssign):
            targets = statement.targets if isinstance(statement, ast.Assign) else [statement.target]
            written |= dict.fromkeys(map(ast.unparse, targets), statement.value)
    return written


def later_assignments(source: str, value: Any) -> Iterator[tuple[str, Any]]:
    """Yield the literal attributes that were set or changed after a definition, with values."""
    definition = ast.parse(source).body[0]
    if type(value) not in (type, FunctionType):
        return
    written = _class_assignments(definition) if isinstance(definition, ast.ClassDef) else {}
    for name, now in vars(value).items():
        if name.startswith("_") or not name.isidentifier() or not _is_literal(now):
            continue
        with contextlib.suppress(ValueError):  # it is computed, as from the environment
            if repr(ast.literal_eval(written.get(name) or "...")) != repr(now):
                yield name, now


def _is_literal(value: Any) -> bool:
    if type(value) is dict:
        return all(map(_is_literal, value.items()))
    if type(value) in (list, tuple):
        return all(map(_is_literal, value))
    return math.isfinite(value) if type(value) is float else type(value) in _PLAIN


class Dependencies:
    """Collects the imports, constants and definitions that a function uses."""

    def __init__(
        self,
        function: str,
        *,
        home: str = "__main__",
        known: Iterable[str] = (),
        sources: Mapping[str, str] | None = None,
        in_node: bool = True,
    ) -> None:
        """Start with no dependencies.

        Args:
            function: The function's name, for error messages.
            home: The name of its module. Functions and classes of other modules are imported.
            known: Other names that will be defined where the code runs.
            sources: The source of functions and imports that have not been executed yet, by name.
            in_node: Whether the code runs in a node, which provides `NODE_NAMES`.
        """
        self._function = function
        self._refused = partial(refused, function)
        self._homes = {"__main__", home}
        self._in_node = in_node
        self._known = {*NODE_NAMES, *known} if in_node else set(known)
        self._sources = sources or {}
        self.used: set[str] = set()  # by the function, or by what it needs
        self._values: dict[str, Any] = {}
        self._imports: dict[str, None] = {}
        self._constants: dict[str, Any] = {}
        self._definitions: list[str] = []
        self._users: list[str] = []

    def take(self, names: Iterable[str], namespace: Mapping[str, Any]) -> None:
        """Add the definitions of some names, and their dependencies.

        Raises:
            FunctionCodeError: A value cannot be written as code.
        """
        names = set(names)
        self.used |= names
        for name in sorted(names - self._known):
            if name in self._sources:
                self._known.add(name)
                self._define(self._sources[name], namespace)
            elif name not in namespace:
                if "*" in self._sources and not hasattr(builtins, name):
                    self._imports[self._sources["*"]] = None
                elif not hasattr(builtins, name):
                    raise self._refused(
                        f"uses {name}, which is not defined",
                        f"a definition of {name}",
                        "Define it.",
                    )
            elif name in self._values and self._values[name] is not namespace[name]:
                raise self._refused(
                    f"uses two different values named {name}", "one", "Rename one of them."
                )
            elif name not in self._values:
                self._values[name] = namespace[name]
                self._add(name, namespace[name], namespace)

    def take_for(self, source: str, namespace: Mapping[str, Any]) -> None:
        """Like `take`, for the names that a definition uses."""
        names = used_by(source) | {name for name in queried_by(source) if name in namespace}
        self.take(names, namespace)
        for module in _submodules_used(source, self._values, names):
            self._imports.pop(f"import {module.partition('.')[0]}", None)  # the next binds it too
            self._imports[f"import {module}"] = None
        if source.startswith(("def ", "async ", "class ", "@")):
            self._users.append(source)

    def text(self) -> str:
        """Return the code; empty when nothing is needed."""
        literals = Literals(self._values)
        lines = []
        for name, value in self._constants.items():
            if isinstance(value, str) and value and _SECRET.search(name):
                raise self._secret_refused(name)
            try:
                lines.append(f"{name} = {literals.write(value)}")
            except NoLiteralError as error:
                raise self._refused(
                    f"uses {name}, which {error}",
                    "a module, a function or a plain value",
                    "Create or load it inside the function, or pass it in the message.",
                ) from None
            if self._in_node and changes(self._users, name, value):
                logging.getLogger(__name__).warning(  # `warnings` would end scripts under -W error
                    f"The function {self._function} changes {name}, but its node has its own copy: "  # noqa: G004
                    "the notebook and other nodes or tools will not see the change. To share it, "
                    f'use flow.get("{name}", default) and flow.set("{name}", value) inside them.'
                )
        imports = sorted(
            {*self._imports, *literals.imports}, key=lambda line: (line[0] == "f", line)
        )
        above = "\n\n".join("\n".join(part) for part in (imports, lines) if part)
        return "\n\n\n".join(part for part in (above, *self._definitions) if part)

    def _secret_refused(self, name: str) -> FunctionCodeError:
        place, action = "code", "Read it from an environment variable inside the function."
        if self._in_node:
            place = "flow"
            action = (
                f'Call env("{name}") inside the function, and set the variable in the flow\'s '
                "or the worker's environment."
            )
        seen = f"uses {name}, which would be stored in plain text in the {place}"
        return self._refused(seen, "no secrets in code", action)

    def _add(self, name: str, value: Any, namespace: Mapping[str, Any]) -> None:
        if isinstance(value, ModuleType):
            real = value.__name__
            self._imports[f"import {real}" if real == name else f"import {real} as {name}"] = None
        elif callable(value) and inspect.unwrap(value) is getattr(builtins, name, None):
            return  # IPython wraps the built-in `open`
        elif line := self._import_of(name, value):
            self._imports[line] = None
        elif get_origin(value) and (alias := _alias_source(name, value, namespace)):
            self._define(alias, namespace)
        elif function := decorated_tool(value):
            self._add(function.__name__, function, namespace)
            if name != function.__name__:
                self._definitions.append(f"{name} = {function.__name__}")
        elif isinstance(value, type) and name != value.__name__:
            self.take([value.__name__], {**namespace, value.__name__: value})
            self._definitions.append(f"{name} = {value.__name__}")
        elif isinstance(value, type) or isinstance(inspect.unwrap(value), FunctionType):
            source = whole_source_of(value, name)
            if source is None or name == "handle":
                why = "which is a reserved name" if source else "whose source code is not available"
                raise self._refused(
                    f"uses {name}, {why}",
                    "functions defined with `def`",
                    "Define it in a cell with a different name.",
                )
            source = _renamed(source, value, name)
            self._define(source, namespace_of(value, namespace))
            for attribute, now in later_assignments(source, value):
                if isinstance(now, str) and now and _SECRET.search(attribute):
                    self._constants[attribute] = now  # `text` refuses it
                self._definitions.append(f"{name}.{attribute} = {now!r}")
        else:
            self._constants[name] = value

    def _define(self, source: str, namespace: Mapping[str, Any]) -> None:
        self.take_for(source, namespace)
        if source.startswith(("import ", "from ")):
            self._imports[source] = None
        else:
            self._definitions.append(source.strip())

    def _import_of(self, name: str, value: Any) -> str:
        """Return the statement that imports a function or class of a module; empty: it has none."""
        home, own = getattr(value, "__module__", None), getattr(value, "__name__", None)
        if not isinstance(home, str) or not isinstance(own, str) or home in self._homes:
            return ""
        if home in replaced_modules and getattr(value, "__qualname__", "") == own:
            # its file has changed, so a copy would mix new code with old constants
            return f"from {home} import {own}" + (f" as {name}" if own != name else "")
        steps = home.split(".")
        for end in range(1, len(steps) + 1):  # `plotly.graph_objs`, not `plotly.graph_objs._bar`
            module = ".".join(steps[:end])
            if getattr(sys.modules.get(module), own, None) is value:
                return f"from {module} import {own}" + (f" as {name}" if own != name else "")
        return ""


def _renamed(source: str, value: Any, name: str) -> str:
    """Return the source of a function so that it defines the variable that holds the function."""
    definition = ast.parse(source).body[0]
    if not isinstance(definition, ast.FunctionDef | ast.AsyncFunctionDef):
        return source
    if definition.name == name:
        return source
    lines = source.split("\n")
    decorators, rest = lines[: definition.lineno - 1], lines[definition.lineno - 1 :]
    rest[0] = re.sub(rf"def\s+{definition.name}\b", f"def {name}", rest[0], count=1)
    # a decorator's own variable holds the function as it was before decoration
    return "\n".join([*decorators, *rest] if hasattr(value, "__wrapped__") else rest)


def class_code(classes: Sequence[type]) -> str:
    """Return code that defines or imports some classes of one module, under their own names.

    Raises:
        FunctionCodeError: One has no source, or uses a value that cannot be written as code.
    """
    by_name = {each.__name__: each for each in classes if each.__name__.isidentifier()}
    module = sys.modules.get(classes[0].__module__)
    needed = Dependencies(classes[0].__name__)
    needed.take(by_name, getattr(module, "__dict__", {}) | by_name)
    return needed.text()


def _alias_source(name: str, value: Any, namespace: Mapping[str, Any]) -> str:
    """Return the statement that imports or assigns a type alias; empty if there is none.

    An alias such as ``Annotated[str, AfterValidator(tidy)]`` does not know where it was defined.
    """
    for home, module in sys.modules.copy().items():
        names = getattr(module, "__dict__", {})
        if names.get(name) is value and names.get("__name__") not in ("__main__", None):
            return f"from {home} import {name}"
    cells = namespace.get("_ih") or ["".join(linecache.getlines(namespace.get("__file__") or ""))]
    for cell in reversed(cells):
        with suppress(SyntaxError):  # it did not run
            for statement in reversed(ast.parse(cell).body):
                match statement:
                    case ast.Assign([ast.Name(target)], code) | ast.AnnAssign(
                        ast.Name(target), _, ast.expr() as code
                    ) if target == name:
                        return f"{name} = {ast.unparse(code)}"
    return ""


def _submodules_used(source: str, values: Mapping[str, Any], free: Container[str]) -> set[str]:
    """Return the submodules that code names in full, such as ``urllib.request``.

    ``import urllib.request`` binds only ``urllib``, and importing that does not load the submodule.
    """
    used = set()
    for attribute in ast.walk(ast.parse(source)):
        if isinstance(attribute, ast.Attribute):
            dotted = ast.unparse(attribute)
            top = dotted.partition(".")[0]
            is_package = top in free and values.get(top) is sys.modules.get(top)
            # The comparison excludes aliases such as `os.path`, which the package sets itself.
            if is_package and getattr(sys.modules.get(dotted), "__name__", None) == dotted:
                used.add(dotted)
    return {name for name in used if not any(other.startswith(f"{name}.") for other in used)}


def refused(function: str, seen: str, expected: str, action: str) -> FunctionCodeError:
    """Return the error for a function that cannot become a node."""
    seen = f"The function {function} {seen}"
    return FunctionCodeError(
        (Problem("error", function, "python", "code", seen, expected, action),)
    )


def is_langchain_tool(value: object) -> bool:
    """Return whether something is a LangChain tool; LangChain is not imported."""
    tools = sys.modules.get("langchain_core.tools.base")
    return tools is not None and isinstance(value, tools.BaseTool)


def decorated_tool(value: Any) -> FunctionType | None:
    """Return the function that LangChain's ``@tool`` has replaced with a value, if any."""
    if not is_langchain_tool(value):
        return None
    function = getattr(value, "func", None) or getattr(value, "coroutine", None)
    return function if (source_of(function) or "").startswith("@") else None


def used_by(source: str) -> set[str]:
    """Return the free variables of a definition."""
    names = names_of(source, 0)
    return names.reads.union(*(each.reads for each in names.definitions.values()))


def namespace_of(value: Any, otherwise: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return a function's namespace: its closure variables and its module's globals."""
    function = inspect.unwrap(value) if callable(value) else value
    if not isinstance(function, FunctionType):
        return otherwise
    return ChainMap(dict(inspect.getclosurevars(function).nonlocals), function.__globals__)


def whole_source_of(value: Any, name: str) -> str | None:
    """Like `source_of`, with a function's own defaults; warn if the source lacks its wrapper.

    A lambda is returned as ``def handle``.

    Raises:
        FunctionCodeError: A default has changed and cannot be written as code.
    """
    source, function = source_of(value), inspect.unwrap(value)
    if source is None or not isinstance(function, FunctionType):
        return source
    is_lambda = function.__code__.co_name == "<lambda>"
    if is_lambda and (source := _lambda_as_def(function)) is None:
        return None
    if isinstance(value, FunctionType) and value is not function and not source.startswith("@"):
        logging.getLogger(__name__).warning(
            "The function %s runs without its wrapper, which was applied by a call. Apply it with "
            "@ above the `def`, and pass a plain function that calls that one.",
            name,
        )
    try:
        return with_live_defaults(source, function)
    except ValueError as error:
        seen = f"has a default for {error} whose variable has changed since"
        raise refused(name, seen, "a plain value", "Set it inside the function.") from None


def _lambda_as_def(function: FunctionType) -> str | None:
    """Return a lambda as a ``def``; None if it is not found in its source file."""
    code = function.__code__
    try:
        tree = ast.parse("".join(inspect.findsource(function)[0]))
    except OSError, SyntaxError:
        return None
    spans = [((a, x), (b, y)) for a, b, x, y in code.co_positions() if x or y]
    matches = [
        node
        for node in ast.walk(tree)
        if isinstance(node, ast.Lambda) and node.lineno == code.co_firstlineno
        if all(
            (node.body.lineno, node.body.col_offset) <= start
            and end <= (node.body.end_lineno, node.body.end_col_offset)
            for start, end in spans
        )
    ]
    if not matches or (len(matches) > 1 and not spans):
        return None
    innermost = matches[-1]
    return f"def handle({ast.unparse(innermost.args)}):\n    return {ast.unparse(innermost.body)}\n"


def methods_of(cls: type) -> Iterator[FunctionType]:
    """Yield the functions that the body of a class defines, without their decorators."""
    for member in vars(cls).values():
        member = member.fget if isinstance(member, property) else member
        if isinstance(member, FunctionType | staticmethod | classmethod):
            function = inspect.unwrap(member)  # type: ignore[arg-type]  # each has __wrapped__
            if inspect.isfunction(function) and function.__code__.co_qualname.startswith(
                f"{cls.__qualname__}."
            ):
                yield function


def _source_around_methods(cls: type) -> str | None:
    """Return the definition that holds a class's methods; its name may have been defined twice."""
    for method in methods_of(cls):
        code = method.__code__
        lines = linecache.getlines(code.co_filename)
        with suppress(SyntaxError):  # the file is being edited
            for node in ast.walk(ast.parse("".join(lines))):
                if not isinstance(node, ast.ClassDef) or node.name != cls.__name__:
                    continue
                if node.lineno <= code.co_firstlineno <= (node.end_lineno or 0):
                    first = min([node.lineno, *(each.lineno for each in node.decorator_list)])
                    return textwrap.dedent("".join(lines[first - 1 : node.end_lineno]))
    return None


def source_of(value: Any) -> str | None:
    """Return the source of a function or class, None when there is none to read."""
    value = inspect.unwrap(value)
    if isinstance(value, type) and (source := _source_around_methods(value)):
        return source
    try:
        return textwrap.dedent(inspect.getsource(value))
    except OSError, TypeError:
        pass
    if not isinstance(value, type):
        return None
    # `inspect` finds no file for a notebook's classes, but linecache has each cell's source.
    for file in reversed(linecache.cache):
        text = "".join(linecache.getlines(file))
        if f"class {value.__name__}" not in text:
            continue
        for statement in ast.parse(text).body:
            if isinstance(statement, ast.ClassDef) and statement.name == value.__name__:
                first = min([statement.lineno, *(each.lineno for each in statement.decorator_list)])
                return "\n".join(text.splitlines()[first - 1 : statement.end_lineno])
    return None


MAX_CHARACTERS = 10_000
"""The longest literal. Anything longer is data, and belongs in a file or a message."""

WIDTH = 88
"""Longest line, where a value can be broken."""

_MAX_DEPTH = 50

_BY_REPR = (datetime.date, datetime.time, datetime.timedelta, datetime.timezone)


class NoLiteralError(ValueError):
    """A value cannot be written as a readable literal. The message describes the value."""


class BulkDataError(NoLiteralError):
    """A value is data that cannot be copied into code: too large, or a table without a literal."""


class Literals:
    """Renders values as Python source, for the constants in a node's code.

    Attributes:
        imports: The import statements that the rendered values need.
    """

    def __init__(self, taken: Container[str] = ()) -> None:
        """``taken`` holds the names that are already used in the surrounding code."""
        self.imports: set[str] = set()
        self._taken = taken
        self._left, self._kind = 0, ""

    def write(self, value: Any) -> str:
        """Return the source for a value.

        Raises:
            NoLiteralError: It has no literal form, or that exceeds `MAX_CHARACTERS`.
        """
        self._left, self._kind = MAX_CHARACTERS, type(value).__name__
        return self._text(value, 0)

    def _text(self, value: Any, depth: int) -> str:
        if depth > _MAX_DEPTH:
            raise NoLiteralError("contains itself")
        text = self._whole(value, depth + 1)
        if not isinstance(value, (list, tuple, set, frozenset, dict)):
            self._left -= len(text)
        if self._left < 0:
            raise BulkDataError(
                f"is too large a {self._kind} to copy into the flow "
                f"(over {MAX_CHARACTERS:,} characters as code)"
            )
        return text

    def _whole(self, value: Any, depth: int) -> str:
        kind = type(value)
        if value is None or kind in (bool, int, str, bytes):
            if kind in (str, bytes) and len(value) > self._left:
                self._left = -1  # its text is not even made
                return ""
            return repr(value)
        if kind is float:
            return repr(value) if math.isfinite(value) else f'float("{value}")'
        if kind is dict:
            pairs = (f"{self._text(k, depth)}: {self._text(v, depth)}" for k, v in value.items())
            return _enclosed("{", pairs, "}")
        if kind in (list, tuple, set, frozenset):
            items = [self._text(item, depth) for item in value]
            if kind is list:
                return _enclosed("[", items, "]")
            if kind is tuple:
                return _enclosed("(", items, ",)" if len(items) == 1 else ")")
            inside = _enclosed("{", sorted(items), "}") if items else ""
            return inside if kind is set and items else f"{kind.__name__}({inside})"
        return self._of_library(value, depth)

    def _of_library(self, value: Any, depth: int) -> str:
        """Return the text of a value of Python's library, of NumPy or pandas."""
        home = type(value).__module__.partition(".")[0]
        if home in ("numpy", "pandas"):
            return self._of_table(value, home, depth)
        if isinstance(value, _BY_REPR):
            text = repr(value).replace("datetime.", f"{self._module('datetime')}.")
            if isinstance(getattr(value, "tzinfo", None), zoneinfo.ZoneInfo):
                text = text.replace("zoneinfo.", f"{self._module('zoneinfo')}.")
            return text
        for kind, module, name, arguments in (
            (pathlib.PurePath, "pathlib", "Path", (str(value),)),
            (decimal.Decimal, "decimal", "Decimal", (str(value),)),
            (fractions.Fraction, "fractions", "Fraction", (str(value),)),
            (uuid.UUID, "uuid", "UUID", (str(value),)),
            (zoneinfo.ZoneInfo, "zoneinfo", "ZoneInfo", (str(value),)),
        ):
            if isinstance(value, kind):
                return _enclosed(f"{self._module(module)}.{name}(", map(repr, arguments), ")")
        if isinstance(value, re.Pattern):
            flags = int(value.flags & ~re.UNICODE)
            return f"{self._module('re')}.compile({value.pattern!r}{f', {flags}' if flags else ''})"
        raise NoLiteralError(f"is a {type(value).__module__}.{type(value).__qualname__}")

    def _of_table(self, value: Any, home: str, depth: int) -> str:
        kind = type(value).__name__
        if getattr(value, "size", 0) > MAX_CHARACTERS:
            raise BulkDataError(f"is a {kind} of {value.size:,} values")
        if kind in ("Timestamp", "Timedelta"):
            return f"{self._module('pandas')}.{value!r}"
        if home == "numpy" and getattr(value, "dtype", None) is not None:
            items = self._text(value.tolist(), depth)
            is_scalar = value.shape == ()
            if is_scalar and (value.dtype.kind in "iuSU" or value.dtype.name == "float64"):
                return items  # the others behave unlike Python's: ~True is -2
            text = f'{self._module("numpy")}.array({items}, dtype="{value.dtype}")'
            return f"{text}[()]" if is_scalar else text
        if kind in ("DataFrame", "Series"):
            return self._of_frame(value, depth)
        raise NoLiteralError(f"is a {type(value).__module__}.{kind}")

    def _of_frame(self, value: Any, depth: int) -> str:
        """Return the text of a DataFrame or Series, after checking that it gives the same one."""
        own, index, is_series = self._module("pandas"), value.index, value.ndim == 1
        name = self._text(value.name if is_series else value.columns.name, depth)
        if is_series:
            text = f"{own}.Series({self._column(value, depth)}, name={name})"
        else:
            pairs = (f"{self._text(k, depth)}: {self._column(v, depth)}" for k, v in value.items())
            text = f"{own}.DataFrame({_enclosed('{', pairs, '}')})"
            if name != "None":
                text += f".rename_axis(columns={name})"
        if index.names != [None] or index.tolist() != [*range(len(index))]:
            levels = [self._column(index.get_level_values(i), depth) for i in range(index.nlevels)]
            labels = f"{own}.MultiIndex.from_arrays([{', '.join(levels)}])"
            labels = labels if levels[1:] else levels[0]
            text += f".set_axis({labels}).rename_axis({self._text([*index.names], depth)})"
        with suppress(Exception):  # whatever pandas raises for a dtype that it cannot read back
            scope: dict[str, Any] = {}
            exec("\n".join([*self.imports, f"copy = {text}"]), scope)  # noqa: S102 - only literals
            if scope["copy"].equals(value):
                return text
        raise BulkDataError(f"is a {type(value).__name__} with labels or dtypes that have no code")

    def _column(self, values: Any, depth: int) -> str:
        own, dtype = self._module("pandas"), values.dtype
        if dtype.name in ("int64", "float64", "bool", "object") and len(values):
            return self._text(values.tolist(), depth)
        items = values.astype(str) if dtype.kind in "Mm" else values
        pairs = zip(items.tolist(), values.isna(), strict=True)
        text = self._text([None if is_missing else item for item, is_missing in pairs], depth)
        if dtype.name == "category":
            categories = self._column(dtype.categories, depth)
            return f"{own}.Categorical({text}, {categories}, ordered={dtype.ordered})"
        return f"{own}.array({text}, dtype={str(dtype)!r})"

    def _module(self, name: str) -> str:
        """Record an import of a module, and return the name that it is bound to."""
        own = f"{name}_" if name in self._taken else name
        self.imports.add(f"import {name}" if own == name else f"import {name} as {own}")
        return own


def _enclosed(before: str, items: Iterable[str], after: str) -> str:
    """Return items in brackets: on one line, or on several of them when they need the room."""
    items = list(items)
    flat = f"{before}{', '.join(items)}{after}"
    if len(flat) <= WIDTH:
        return flat
    lines = [""]
    for item in items:
        text = item.replace("\n", "\n    ")
        if lines[-1] and ("\n" in text or len(lines[-1]) + len(text) + 6 > WIDTH):
            lines.append("")
        lines[-1] += f"{' ' if lines[-1] else ''}{text},"
    return before + "".join(f"\n    {line}" for line in lines) + "\n" + after.lstrip(",")
