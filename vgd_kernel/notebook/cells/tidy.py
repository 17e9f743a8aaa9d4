"""Cleans up after an edit: joins chains, drops leftovers, lays out statements and imports names."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from itertools import pairwise
from typing import Any

from vgd_kernel.model.builder.symbols import literal
from vgd_kernel.notebook.cells import chains
from vgd_kernel.notebook.cells.editor import Editor, edited, variable_stem
from vgd_kernel.notebook.cells.replay import Draft, Statement
from vgd_kernel.notebook.cells.text import CellText, Edit
from vgd_kernel.notebook.cells.values import module_of
from vgd_kernel.notebook.node_ref import NodeRef

_TAKE_NAMES = ("output", "input", "send", "values", "run_part", "pin", "unpin", "find")
"""Methods of a flow or run whose first argument can be the name of a node."""

_LONG_LINE = 120
"""Up to this length, a line in which only a value changes stays one line."""


def simplify(editor: Editor) -> None:
    """Drop the variables and statements that the edit has made unnecessary."""
    while any(editor.in_order(partial(editor.edit, *each)) for each in _simplifications(editor)):
        pass


def _simplifications(editor: Editor) -> Iterator[tuple[Statement, list[Edit]]]:
    old = {(each.cell, each.text.plain(each.code)) for each in editor.original.statements}
    new = [s.code for s in editor.replay.statements if (s.cell, s.text.plain(s.code)) not in old]
    values = (value for code in new if (value := getattr(code, "value", None)))
    heads = {getattr(chains.links_of(value)[0], "id", None) for value in values}
    for statement in editor.replay.statements:
        text, code, name = statement.text, statement.code, chains.variable_of(statement.code)
        if getattr(code, "value", None) not in editor.replay.outputs:
            continue
        reads, builds = editor.reads(name), bool(text.marks_in(code))
        is_released = reads < editor.reads(name, editor.original.draft)
        is_unused = isinstance(code, ast.Expr) or (name and not reads)
        is_idle = is_unused or text.plain(chains.value_in(code)) == name
        if not (code in new or name in heads or is_released):
            continue
        if not builds and is_idle:
            yield statement, [text.without(code)]
        elif name and _is_generated(editor, statement, name):
            if not reads:
                yield statement, [chains.without_variable(text, code)]
            elif not builds and reads == text.reads[name]:
                yield statement, [text.without(code), *_inlined(text, code, name)]
            elif reads == 1:
                yield from ((statement, edits) for edits in _joins(text, code, name))


def _is_generated(editor: Editor, statement: Statement, name: str) -> bool:
    """Return whether the canvas chose a variable, in this kernel or, by its look, before."""
    node = editor.replay.outputs[chains.value_in(statement.code)]
    id = editor.replay.live[node.id] if isinstance(node, NodeRef) else ""
    entry = editor.original.entries.get(id) or {}
    is_typed = entry and re.fullmatch(rf"{variable_stem(entry['type'])}(_\d+)?", name)
    is_set_once = sum(name in each for each in statement.text.stores) == 1
    return is_set_once and (name in editor.generated or bool(is_typed))


def _inlined(text: CellText, statement: ast.stmt, name: str) -> Iterator[Edit]:
    for other in text.body:
        for each in ast.walk(other) if other is not statement else ():
            if isinstance(each, ast.Name) and each.id == name:
                yield text.replacing(each, text.code(chains.value_in(statement)))


def _joins(text: CellText, first: ast.stmt, name: str) -> Iterator[list[Edit]]:
    """Yield the ways to join an assignment with the chain that begins with its variable."""
    following = text.body[text.body.index(first) + 1 :]
    second = next((each for each in following if name in text.names_read(each)), None)
    if second is None or text.calls_of(second) or not text.marks_in(second):
        return
    (head, links), value = chains.links_of(chains.value_in(second)), chains.value_in(first)
    length = len(links) + len(chains.links_of(value)[1])
    if getattr(head, "id", "") != name or isinstance(value, ast.BinOp) or length > chains.MAX_LINKS:
        return
    between = following[: following.index(second)]
    has_comment = [chains.comment_start(text, s) < text.span(s)[0] for s in (first, second)]
    for in_first in (False, True) if has_comment == [False, True] else (True, False):
        if not any(chains.conflict(text, second if in_first else first, each) for each in between):
            yield chains.joined(text, first, second, in_first=in_first)


def finished(editor: Editor) -> Draft:
    """Return the final code. These edits do not change what it builds."""
    draft = edited(editor.draft, _renamed_keys(editor))
    texts = dict(draft.texts)
    imported: set[str] = set()
    for cell, text in draft.texts.items():
        if text is not editor.original.draft.texts[cell]:
            old = editor.original.draft.texts[cell]
            edits = list(_layout(old, text))
            text = (text.reformatted(text.edited(edits).written) if edits else None) or text
            needed = {name for name in editor.helpers - imported if text.reads[name]}
            edits = list(_imports(text, needed)) if "*" not in imported else []
            texts[cell] = text.edited(edits) if edits else text
        imported |= _imported(texts[cell].body)
    return replace(draft, texts=texts)


def _renamed_keys(editor: Editor) -> Iterator[tuple[str, Edit]]:
    """Yield the edits that let code such as ``run.output("totals")`` follow a renamed node."""
    before, replay, names = editor.original, editor.replay, dict[Any, str]()
    for id, entry in before.entries.items():
        name = entry.get("name")
        if name and id in replay.entries and replay.entries[id].get("name") != name:
            is_gone = not any(name in (each["id"], each.get("name")) for each in replay.flow)
            names |= {name: replay.key(id)} if is_gone and before.key(id) == name else {}
    flow, last = replay.draft.variable, editor.end(replay.steps)
    for each in replay.statements[last.number + 1 :] if names else ():
        if flow in each.text.stores[each.text.body.index(each.code)]:
            return
        for code in ast.walk(each.code):
            match code:
                case ast.Subscript(value=ast.Name(id=owner), slice=key) if owner == flow:
                    pass
                case ast.Call(func=ast.Attribute(attr=method), args=[key, *_]) if (
                    method in _TAKE_NAMES
                ):
                    pass
                case _:
                    continue
            if isinstance(key, ast.Constant) and key.value in names:
                yield each.cell, each.text.replacing(key, literal(names[key.value]))


def _layout(old: CellText, text: CellText) -> Iterator[Edit]:
    """Yield the edits that lay out the changed chains, unless the user has laid them out."""
    written = {old.plain(each) for each in old.body}
    origins = {mark: each for each in old.body for mark in old.marks_in(each)}
    neighbors = {pair for each in old.body for pair in pairwise(_links(old, each))}
    for statement in text.body:
        marks, source = text.marks_in(statement), text.plain(statement)
        if not marks or text.calls_of(statement) or source in written:
            continue
        before = {origins[mark] for mark in marks if mark in origins}
        is_same_chain = any(old.marks_in(each) == marks for each in before)
        is_standard = all(old.plain(each) == chains.standard_layout(old, each) for each in before)
        was_one_line = all("\n" not in old.plain(each) for each in before)
        is_value_change = is_same_chain and all(
            len(_arguments(each)) == len(_arguments(statement)) for each in before
        )
        width = max(map(len, source.split("\n")))
        if is_value_change and width <= _LONG_LINE and not (was_one_line and "\n" in source):
            continue
        is_split = any(set(old.marks_in(each)[:1]) - {*marks} for each in before)
        is_free = (
            is_standard or is_split or (was_one_line and width > chains.WIDTH and not is_same_chain)
        )
        if is_free and (layout := chains.standard_layout(text, statement)):
            yield from [text.replacing(statement, layout)] * (layout != source)
        else:
            links = _links(text, statement)
            new = [links[b] for a, b in pairwise(links) if (a, b) not in neighbors]
            yield from chains.own_lines(text, statement, new)


def _links(text: CellText, statement: ast.stmt) -> dict[object, ast.Call]:
    is_chain = text.marks_in(statement) and not text.calls_of(statement)
    links = chains.links_of(chains.value_in(statement))[1] if is_chain else []
    return {text.call_at(each): each for each in links if isinstance(each, ast.Call)}


def _arguments(statement: ast.stmt) -> list[ast.AST]:
    links = (x for x in chains.links_of(chains.value_in(statement))[1] if isinstance(x, ast.Call))
    return [argument for each in links for argument in (*each.args, *each.keywords)]


def _imported(statements: list[ast.stmt]) -> set[str]:
    return {
        alias.asname or alias.name
        for each in statements
        if isinstance(each, ast.Import | ast.ImportFrom)
        for alias in each.names
        if alias.name != "*" or getattr(each, "module", "") == "vgd_kernel"
    }


def _imports(text: CellText, names: set[str]) -> Iterator[Edit]:
    """Yield the edits that import names before the cell's first building statement."""
    first = next((at for at, each in enumerate(text.body) if text.marks_in(each)), 0)
    imports = [each for each in text.body[:first] if isinstance(each, ast.Import | ast.ImportFrom)]
    names = set() if "*" in _imported(text.body[:first]) else names - _imported(text.body[:first])
    lines = [f"import {name}" for name in sorted(names) if not module_of(name)]
    for module in sorted({module_of(name) for name in names} - {""}):
        own = ", ".join(sorted(name for name in names if module_of(name) == module))
        if statement := next((e for e in imports if getattr(e, "module", "") == module), None):
            end = text.span(statement.names[-1])[1]
            yield Edit(end, end, f", {own}")
        else:
            lines.append(f"from {module} import {own}")
    if lines and (imports or text.source.lstrip().startswith("%%")):
        yield text.below(imports[-1] if imports else text.body[0], "\n".join(lines))
    elif lines:
        start = chains.comment_start(text, text.body[0])
        yield Edit(start, start, "\n".join([*lines, "", ""]))
