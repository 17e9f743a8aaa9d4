"""Finds node fields that are set by Python expressions, and asks before an edit overwrites one.

It also replaces the variable names that a user types into a formula with their values.
"""

import ast
import linecache
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import lru_cache
from typing import Any, NamedTuple

from vgd_kernel.model.migrations import VERSION, for_digest
from vgd_kernel.notebook.cells import variables
from vgd_kernel.notebook.cells.argument_values import EVALUATION_ERRORS, Values, is_builder_name
from vgd_kernel.notebook.cells.arguments import Argument, value_of
from vgd_kernel.notebook.cells.call_locations import end_of, is_functions_cell
from vgd_kernel.notebook.cells.cell_names import names_in
from vgd_kernel.notebook.cells.editor import Editor
from vgd_kernel.notebook.cells.fields import keys_of, signature_of_step, written_arguments
from vgd_kernel.notebook.cells.recorder import Call, Data, fields_of
from vgd_kernel.notebook.cells.replay import Replay, Step
from vgd_kernel.notebook.cells.text import CellText, read_names
from vgd_kernel.toolkit.builder.symbols import NodeId

_TAKE_FIELDS = ("add", "place", "configure", "set")
NO_SETTINGS = frozenset({"id", "name", "wires", "x", "y", "z", "g", VERSION})
_WORD = re.compile(r"""\w+|"[^"]*"|'[^']*'|`[^`]*`""")
"""A name or something quoted in a formula."""


class Source(NamedTuple):
    """The Python code that gives a field its value, and the value of that code."""

    expression: str
    value: Any


def bound_fields(
    replay: Replay, ids: Collection[str] | None = None, *, with_functions: bool = False
) -> dict[str, dict[str, Source]]:
    """Return the sources of the fields of some nodes, or of all, by live ID and field.

    ``with_functions`` adds the functions that loops pass, whose ``def`` an edit cannot change.
    """
    bound: dict[str, dict[str, Source]] = {}
    for step in (each for each in replay.steps if ids is None or each.node in ids):
        own = bound.setdefault(step.node, {})
        for key in {key for change in step.changes for key in change.before}:
            own.pop(key, None)
        for name, source in _written(replay, step) if step.code else _recorded(replay, step):
            if fields_of(source.value) is not None:
                own |= {"code": source} if with_functions and not step.code else {}
            elif not isinstance(source.value, Data | NodeId) and name:
                own |= dict.fromkeys(_value_keys(replay, step, name), source)
    return bound


def _value_keys(replay: Replay, step: Step, name: str) -> set[str]:
    """Return the fields that a parameter's value sets, not one set by a keyword like ``gross=``."""
    keys, entry = keys_of(replay, step, name), step.after or {}
    keys = (keys & for_digest(entry).keys()) or keys  # without an unused field such as `more`
    keywords = [each.arg for each in getattr(step.code, "keywords", ()) if each.arg]
    return {key for key in keys if entry.get(key) not in keywords} or keys


def confirm_overrides(editor: Editor, ids: Collection[str]) -> None:
    """Ask about each value from Python that a finished edit of some nodes overrides.

    Raises:
        ChoiceNeeded: The user has yet to agree.
    """
    before, after = editor.original, editor.replay
    ids = [id for id in ids if id in after.entries and id not in editor.asked]
    remaining = bound_fields(after, ids, with_functions=True)
    for id, sources in bound_fields(before, ids, with_functions=True).items():
        for key in sorted(sources.keys() - remaining.get(id, {}).keys()):
            if before.entries[id].get(key) != after.entries[id].get(key):
                variables.ask(editor, id, sources[key].expression)


def computed_name_notice(editor: Editor) -> str:
    """Return a warning if a finished edit spells out a name that the user's Python computes."""
    if not editor.replay.keys:
        return ""
    known = {key for each in editor.original.draft.texts.values() for key in _keys(each)}
    for key, id in editor.replay.keys.items():
        name = None if key in known else bound_fields(editor.replay, [id]).get(id, {}).get("name")
        if name and any(key in _keys(each) for each in editor.draft.texts.values()):
            return (
                f'The code now looks up the node "{key}", whose name comes from the Python code '
                f"{name.expression.rstrip(':')}. The lookup fails if other values or parameters no "
                "longer create that node."
            )
    return ""


def expressions_of(replay: Replay, id: str) -> set[str]:
    """Return the user's Python, including functions, from which a node gets its settings."""
    return {
        source.expression
        for step in replay.steps
        if step.node == id
        for name, source in (_written(replay, step) if step.code else _recorded(replay, step))
        if name not in NO_SETTINGS and not isinstance(source.value, Data | NodeId)
    }


def _keys(text: CellText) -> frozenset[str]:
    return names_in(text.written).keys


def with_variables_resolved(
    replay: Replay, target: Sequence[Mapping[str, Any]]
) -> list[Mapping[str, Any]]:
    """Return the target with values in place of the variables that were typed into formulas.

    The form shows the name of a formula's variable, so the user may type it. It is no column.
    """
    entries = {entry["id"]: entry for entry in target}
    for step in (each for each in replay.steps if each.code and each.node in entries):
        signature, known = signature_of_step(replay, step), variables.known_values(replay, step)
        if not signature:
            continue
        for name, parameter in signature.parameters.items():
            if not parameter.respell:
                continue
            key, entry = parameter.keys[0], entries[step.node]
            old, new = replay.entries.get(step.node, {}).get(key), entry.get(key)
            if isinstance(old, str) and isinstance(new, str) and new != old:
                written = written_arguments(replay, step).get(name, ())
                names = {n for each in written for n in variables.variables_in(replay, step, each)}
                values = {n: known.get(n) for n in names - set(_WORD.findall(old))}
                entries[step.node] = {**entry, key: _with_values(new, values)}
    return list(entries.values())


def _with_values(formula: str, values: Mapping[str, Any]) -> str:
    def constant(word: re.Match[str]) -> str:
        value = values.get(word[0])
        if isinstance(value, str):
            return '"{}"'.format(value.replace('"', '""'))
        return repr(value).lower() if isinstance(value, int | float) else word[0]

    return _WORD.sub(constant, formula)


def _written(replay: Replay, step: Step) -> Iterator[tuple[str, Source]]:
    """Yield the parameters that a call in a chain statement computes from variables."""
    values, text = Values(variables.known_values(replay, step)), step.statement.text
    for name, written in written_arguments(replay, step).items():
        for argument in written:
            parts = variables.sources_of(replay, step, value_of(argument))
            with suppress(*EVALUATION_ERRORS):
                if parts and name:
                    yield name, Source(text.plain(parts[0]), values.of(parts[0]))
                    break
                if parts:  # such as **options
                    code, items = text.plain(value_of(argument)), values.of(value_of(argument))
                    if isinstance(argument, ast.Starred):
                        items = dict(enumerate(items, step.code.args.index(argument)))  # type: ignore[union-attr]  # a call
                    for key, value in dict(items).items():
                        yield _parameter(replay, step, key, value), Source(code, value)


def _recorded(replay: Replay, step: Step) -> Iterator[tuple[str, Source]]:
    """Yield the parameters that a call in a loop or a function computes from variables."""
    call = step.call
    if call.is_literal or not (call.type or call.method in (*_TAKE_FIELDS, ">>")):
        return
    if is_functions_cell(step.statement.text):  # the magic made the calls
        return
    code = _call_site(call)
    arguments: list[tuple[int | str, Any]] = [*enumerate(call.args), *call.kwargs.items()]
    for key, value in arguments:
        if code is None:  # without the source, any argument may come from a variable
            expression = step.statement.text.plain(step.statement.code).partition("\n")[0]
        else:
            argument = value_of(_argument(code, key))
            if all(is_builder_name(name, call.known) for name in read_names(argument)):
                continue
            expression = ast.unparse(argument)
        yield _parameter(replay, step, key, value), Source(expression, value)


def _parameter(replay: Replay, step: Step, key: int | str, value: Any) -> str:
    """Return the parameter that takes the argument with a position or keyword."""
    signature = signature_of_step(replay, step)
    if signature is None:
        return key if isinstance(key, str) else ""
    if isinstance(key, str):
        return next(iter(signature.bind((), {key: value})), key)
    if key < len(signature.positional):
        return signature.positional[key]
    return star.name if (star := signature.variadic("*")) else ""


def _argument(code: ast.Call, key: int | str) -> Argument:
    """Return the code of the argument with a position or keyword, which may be an unpacked one."""
    if isinstance(key, int):
        return next(e for at, e in enumerate(code.args) if at == key or isinstance(e, ast.Starred))
    named = {each.arg: each for each in code.keywords}
    return named.get(key) or named[None]


def _call_site(call: Call) -> ast.Call | None:
    """Return the code that made a call, in a cell or a module."""
    if call.site is None:
        return None
    source = "".join(linecache.getlines(call.site[0].co_filename))
    code = _calls_in(source).get(end_of(call.site))
    if code is None or getattr(code.func, "attr", call.method) != call.method:
        return None
    has_args = len(code.args) == len(call.args) or any(type(e) is ast.Starred for e in code.args)
    names = {each.arg for each in code.keywords}
    return code if has_args and (None in names or names == call.kwargs.keys()) else None


@lru_cache(maxsize=64)
def _calls_in(source: str) -> dict[tuple[int | None, int | None], ast.Call]:
    try:
        calls = [each for each in ast.walk(ast.parse(source)) if isinstance(each, ast.Call)]
    except SyntaxError, ValueError:
        return {}
    return {(each.end_lineno, each.end_col_offset): each for each in calls}
