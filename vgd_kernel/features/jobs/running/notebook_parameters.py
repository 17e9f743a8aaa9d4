"""Parameters of a notebook, read from its first cell tagged ``parameters``."""

import ast
import io
import json
import re
import tokenize
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import Any

from vgd_kernel.features.jobs.running.parameters import TargetError
from vgd_kernel.model.parameters import TYPES, Parameter, ParameterError

TAG = "parameters"
"""Tag of the cell that papermill takes for the parameters."""

JUPYTEXT_SUFFIX = ".py"
NOTEBOOK_SUFFIXES = (".ipynb", JUPYTEXT_SUFFIX)
"""The files that a notebook step runs."""

_PYTHON_KERNEL = {"name": "python3", "display_name": "Python 3", "language": "python"}

_TYPE_COMMENT = re.compile(r"type:\s*(\S+)\s*")
"""A type comment as papermill reads it: ``n = None  # type: int  how many``."""

_TIME_TYPES = ("date", "datetime", "Timestamp")

_TIME_METHODS = frozenset({
    "astimezone", "combine", "floor", "fromisoformat", "fromtimestamp", "normalize", "now",
    "replace", "strptime", "today", "tz_convert", "tz_localize", "utcnow",
})  # fmt: skip
"""Methods of these types that return the same type."""

_MAGIC = re.compile(r"^[%!].*$", re.MULTILINE)
"""Lines for IPython alone."""


class UntaggedError(ParameterError):
    """A notebook would overwrite a value that is passed to it.

    Attributes:
        cell: The index of the cell that only lacks the tag; None if the code has to change.
    """

    def __init__(self, text: str, *, name: str, cell: int | None) -> None:
        super().__init__(text, name=name)
        self.cell = cell


def read_notebook(path: Path) -> dict[str, Any]:
    """Return a notebook as JSON, with a list of ``cells``.

    Raises:
        TargetError: No such file, or not a notebook.
    """
    try:
        if path.suffix == JUPYTEXT_SUFFIX:
            return _from_jupytext(path.read_text(encoding="utf-8-sig"), path.name)
        data: dict[str, Any] = json.loads(path.read_text(encoding="utf-8"))
        data["cells"] = list(data["cells"])
        data.setdefault("metadata", {}).get("kernelspec")
    except OSError as error:
        raise TargetError(
            f"Cannot read the notebook {path}: {error.strerror or error}. Check that the path "
            "points to an .ipynb file."
        ) from None
    except ValueError, KeyError, TypeError, AttributeError:
        raise TargetError(
            f"{path} is not a valid notebook (nbformat 4). Open and save it in JupyterLab."
        ) from None
    return data


def _from_jupytext(text: str, name: str) -> dict[str, Any]:
    try:
        import jupytext
    except ImportError:
        raise TargetError(
            f"Running {name} as a notebook requires Jupytext. Install it with `pip install "
            "jupytext`, or choose an .ipynb file."
        ) from None
    try:
        notebook: dict[str, Any] = jupytext.reads(text, fmt="py")
    except Exception as error:  # noqa: BLE001 - boundary: Jupytext, YAML and nbformat share no base
        raise TargetError(f"{name} is not a valid Jupytext notebook: {error}") from None
    notebook["metadata"].setdefault("kernelspec", dict(_PYTHON_KERNEL))  # the header is optional
    notebook["metadata"].pop("jupytext", None)  # the executed copy is not paired with a script
    return notebook


def executed_name(notebook: Path) -> str:
    """Return the file name of a notebook's executed copy."""
    return f"{notebook.stem}.ipynb"


def code_of(notebook: Mapping[str, Any]) -> list[str]:
    return ["".join(cell["source"]) for cell in notebook["cells"] if cell["cell_type"] == "code"]


def notebook_parameters(notebook: Mapping[str, Any]) -> dict[str, Parameter] | None:
    """Return the parameters of a notebook by name, None when its language is not Python."""
    # JupyterLab saves an empty name until the kernel has answered
    if (notebook["metadata"].get("language_info", {}).get("name") or "python") != "python":
        return None
    first = _tagged_index(notebook)
    return {} if first is None else _parse("".join(notebook["cells"][first].get("source", "")))


def _tagged_index(notebook: Mapping[str, Any]) -> int | None:
    """Return the cell behind which papermill puts the values; without one, they come first."""
    tags = (cell.get("metadata", {}).get("tags", ()) for cell in notebook["cells"])
    return next((index for index, each in enumerate(tags) if TAG in each), None)


def refuse_overwritten(path: Path, names: Collection[str]) -> None:
    """Raise `UntaggedError` if a notebook assigns one of these names before it has read it."""
    notebook, unread = read_notebook(path), set(names)
    tagged = _tagged_index(notebook)
    for index, cell in enumerate(notebook["cells"]):
        if cell["cell_type"] != "code" or (tagged is not None and index <= tagged):
            continue
        source = "".join(cell["source"])
        try:
            statements = ast.parse(_MAGIC.sub("", source)).body
        except SyntaxError:
            unread -= set(re.findall(r"\w+", source))
            continue
        unread -= set(re.findall(r"\w+", " ".join(_MAGIC.findall(source))))
        for statement in statements:
            unread -= _names_read(statement)
            for name in sorted(unread & _names_assigned(statement)):
                is_used_here = any(name in _names_read(each) for each in statements)
                is_taggable = tagged is None and not is_used_here and name in _parse(source)
                remedy = (
                    f"Tag that cell '{TAG}'."
                    if is_taggable
                    else f"Move the assignment into {'a' if tagged is None else 'the first'} cell "
                    f"tagged '{TAG}', above the code that uses it."
                )
                raise UntaggedError(
                    f"{path.name} would ignore the value for {name!r}, because cell {index + 1} "
                    f"assigns it again. {remedy}",
                    name=name,
                    cell=index if is_taggable else None,
                )


def _names_assigned(statement: ast.stmt) -> set[str]:
    match statement:
        case ast.Assign(targets=targets):
            pass
        case ast.AnnAssign(target=target, value=ast.expr()):
            targets = [target]
        case _:
            return set()
    nodes = (node for target in targets for node in ast.walk(target))
    return {each.id for each in nodes if isinstance(each, ast.Name) and type(each.ctx) is ast.Store}


def _names_read(statement: ast.stmt) -> set[str]:
    """Return the variables that a statement may read, also through ``globals()`` or a query."""
    names, texts = set[str](), set[str]()
    for node in ast.walk(statement):
        match node:
            case ast.Name(id=name, ctx=ast.Load()) | ast.AugAssign(target=ast.Name(id=name)):
                names.add(name)
            case ast.Constant(value=str(text)):
                texts.add(text)
                names.update(re.findall(r"@(\w+)", text))
    return names | texts if names & {"dir", "globals", "locals", "vars"} else names


def untagged(notebook: Mapping[str, Any]) -> list[str]:
    """Return the names that any cell sets to a constant: likely parameters without the tag."""
    declared = (each for source in code_of(notebook) for each in _parse(source).values())
    return list(dict.fromkeys(each.name for each in declared if each.default is not None))


def untagged_warning(notebook: Path, names: Sequence[str]) -> str:
    """Return the warning that a notebook ignores values for these names, with the remedy."""
    noun = "values" if len(names) > 1 else "value"
    return (
        f"{notebook.name} sets {', '.join(names)} itself and ignores the incoming "
        f"{noun}, because no cell is tagged '{TAG}'. In JupyterLab, select "
        f"the cell, open the Property Inspector (the gears on the right) and add the tag '{TAG}'."
    )


def _parse(source: str) -> dict[str, Parameter]:
    source = _MAGIC.sub("", source)
    try:
        tree = ast.parse(source)
    except SyntaxError:
        return {}
    parameters: dict[str, Parameter] = {}
    comments = _comments(source)
    targets: list[ast.expr]
    for statement in tree.body:
        if isinstance(statement, ast.AnnAssign):
            targets = [statement.target]
        elif isinstance(statement, ast.Assign):
            targets = statement.targets
        else:
            continue
        default = _literal(statement.value)
        about = comments.get(statement.end_lineno or 0, "")
        type_comment = _TYPE_COMMENT.match(about)
        is_declared = isinstance(statement, ast.AnnAssign) or bool(type_comment)
        if isinstance(statement, ast.AnnAssign):
            kind, optional = _kind(statement.annotation)
        elif type_comment:
            kind, optional = _kind_of_text(type_comment[1])
            about = about[type_comment.end() :]
        else:
            kind, optional = type(default).__name__, True
        time_type = kind if kind in _TIME_TYPES else ""
        if not time_type and kind not in TYPES:
            time_type = _time_type(statement.value)
        is_decimal = "Decimal" in (kind, _last_name(getattr(statement.value, "func", None)))
        object_type = ""
        if default is None:
            object_type = "Decimal" if is_decimal else time_type
        is_converted = bool(object_type) and kind == object_type
        kind = kind if kind in TYPES else ""
        for target in targets:
            if isinstance(target, ast.Name):
                parameters[target.id] = Parameter(
                    target.id,
                    default,
                    kind,
                    about,
                    optional or default is None,
                    time_type,
                    _time_format(statement.value),
                    is_inferred=bool(kind) and not is_declared,
                    object_type=object_type,
                    is_converted=is_converted,
                )
    return parameters


def _time_type(value: ast.expr | None) -> str:
    """Return the type of a default such as ``date.today() - timedelta(1)``; empty for others."""
    match value:
        case ast.BinOp(left=left, op=ast.Add() | ast.Sub()):
            return _time_type(left)
        case ast.Call(func=ast.Attribute(value=owner, attr=method)) if method in _TIME_METHODS:
            return _last_name(owner) if _last_name(owner) in _TIME_TYPES else _time_type(owner)
        case ast.Call(func=ast.Attribute(value=owner, attr="date"), args=[]) if _time_type(owner):
            return "date"
        case ast.Call(func=function):
            name = _last_name(function).replace("to_datetime", "Timestamp")
            return name if name in _TIME_TYPES else ""
    return ""


def _time_format(value: ast.expr | None) -> str:
    """Return the format of a default such as ``date.today().isoformat()``; empty for others."""
    match value:
        case ast.Call(func=ast.Attribute(attr="strftime"), args=[ast.Constant(value=str(pattern))]):
            return pattern
        case (
            ast.Call(func=ast.Attribute(value=day, attr="isoformat"))
            | ast.Call(func=ast.Name(id="str"), args=[day])
        ) if _time_type(day) == "date":
            return "%Y-%m-%d"
    return ""


def _kind(note: ast.expr | None) -> tuple[str, bool]:
    """Return an annotation's type name (empty if there are several), and whether it allows None."""
    match note:
        case ast.Constant(value=None):
            return "", True
        case ast.Constant(value=str(text)):
            return _kind_of_text(text)
        case ast.BinOp(op=ast.BitOr()):
            return _kind_of_union([note.left, note.right])
        case ast.Subscript(slice=inner):
            name = _last_name(note.value)
            if name == "Optional":
                return _kind(inner)[0], True
            if name == "Union":
                return _kind_of_union(inner.elts if isinstance(inner, ast.Tuple) else [inner])
            return name.lower(), False
    name = _last_name(note)
    return name.lower() if name in ("List", "Dict") else name, False


def _kind_of_union(parts: list[ast.expr]) -> tuple[str, bool]:
    read = [_kind(part) for part in parts]
    kinds = {kind for kind, optional in read if kind or not optional}
    return kinds.pop() if len(kinds) == 1 else "", any(optional for _, optional in read)


def _kind_of_text(text: str) -> tuple[str, bool]:
    try:
        return _kind(ast.parse(text, mode="eval").body)
    except SyntaxError:
        return "", True


def _last_name(note: ast.expr | None) -> str:
    """Return the last part of a dotted name, such as ``Optional`` for ``typing.Optional``."""
    match note:
        case ast.Name(id=name) | ast.Attribute(attr=name):
            return name
    return ""


def _comments(source: str) -> dict[int, str]:
    """Return the comments of Python code by their lines."""
    tokens = tokenize.generate_tokens(io.StringIO(source).readline)
    return {
        token.start[0]: token.string.lstrip("# ")
        for token in tokens
        if token.type == tokenize.COMMENT
    }


def _literal(value: ast.expr | None) -> Any:
    try:
        return ast.literal_eval(value) if value is not None else None
    except ValueError, TypeError:
        return None
