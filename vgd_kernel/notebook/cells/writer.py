"""Computes the smallest change of a notebook's code that makes it build a given flow.

It can also generate a new cell for a whole flow.

Each phase resolves one kind of difference. It first tries the edit that a person would make, and
falls back to an explicit statement after the building ones. `Editor` accepts an edit only if its
replay confirms it, so a wrong guess costs time, never correctness.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import pairwise
from typing import TYPE_CHECKING, Any, Literal

from vgd_kernel.model import Registry
from vgd_kernel.model.checks import ignored_fields
from vgd_kernel.model.document.wiring import in_input_order
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import has_role
from vgd_kernel.notebook.cells import chains, waiting, wires
from vgd_kernel.notebook.cells.argument_values import module_of
from vgd_kernel.notebook.cells.comparison import Wire, settings, wires_in
from vgd_kernel.notebook.cells.editor import Editor, EditRefused, edited, live_wires, variable_stem
from vgd_kernel.notebook.cells.fields import signature_for, write_fields
from vgd_kernel.notebook.cells.nodes import NodeWriter
from vgd_kernel.notebook.cells.recorder import Call
from vgd_kernel.notebook.cells.replay import Draft, Replay, Statement, with_cached_types
from vgd_kernel.notebook.cells.text import CellText, Edit
from vgd_kernel.notebook.node_ref import NodeRef
from vgd_kernel.toolkit.builder.defaults import first_tab, new_tab
from vgd_kernel.toolkit.builder.symbols import literal
from vgd_kernel.toolkit.builder.wrapping import MAX_LINE

if TYPE_CHECKING:
    from vgd_kernel.notebook.flow import Flow


_TAKE_NAMES = ("output", "input", "send", "values", "run_part", "pin", "unpin", "find")
"""Methods of a flow or run whose first argument can be the name of a node."""


_PASSES = 3
"""An edit can leave work for an earlier phase, as when a config node goes with its last user."""

Positions = Literal["python", "canvas", "code"]
"""The source of an edit's node positions. With ``code``, they are those of a new execution."""

_LATER = ("order", "g", "nodes")
"""Fields that depend on the finished graph."""


def write_graph(editor: Editor) -> None:
    """Edit the code until it builds the target, except for the order of inputs."""
    nodes = NodeWriter(editor)
    for _ in range(_PASSES):
        if all(d.kind == "early" or (d.kind, d.key) == ("reference", "order") for d in editor.todo):
            break
        nodes.restore()
        wires.ungroup(editor)
        nodes.add_shared()
        waiting.remove_after(editor)
        wires.swap_sources(editor)
        write_fields(editor, besides=(*_LATER, "z"), may_append=False)
        wires.remove_entries(editor, may_append=False)
        nodes.insert()
        wires.remove_wires(editor, may_append=True)
        write_fields(editor, besides=_LATER, may_append=True)
        wires.remove_entries(editor, may_append=True)
        nodes.add_nodes()
        write_fields(editor, besides=_LATER, may_append=True)
        wires.add_wires(editor)
        wires.drop_repeated_sources(editor)
        nodes.add_groups()
        write_fields(editor, besides=("order",), may_append=True)
    wires.drop_redundant_rewiring(editor)
    wires.order_wires(editor)
    waiting.write_after(editor)
    simplify(editor)


def finish(editor: Editor) -> Draft:
    """Write the order of inputs, and return the final code.

    Raises:
        EditRefused: The code does not build the target.
    """
    for each in editor.pending("reference"):
        if each.key == "order" and has_role(editor.target[each.id], "lists inputs"):
            wires.sort_gathered(editor, each.id, editor.target[each.id].get("order") or [])
        if each.key == "order" and each in editor.todo:
            for sender in editor.target[each.id].get("order") or ():
                editor.fix_id(sender, f"to {editor.label(each.id)}")
    write_fields(editor, may_append=True)
    wires.order_wires(editor)
    for id, entry in editor.target.items():
        if id in editor.replay.makers and orders_inputs(editor.draft.registry, entry):
            wires.sort_gathered(editor, id)
    for each in editor.todo:
        step = editor.replay.makers.get(each.id)
        raise EditRefused(
            f'This change of "{editor.label(each.id)}" cannot be written as code. Make it in the '
            "cell, and run the cell again.",
            (step.statement if step else editor.end()).cell,
        )
    return finished(editor)


def orders_inputs(registry: Registry, entry: Mapping[str, Any]) -> bool:
    """Return whether the order of a node's senders affects its result."""
    cls = registry.get(entry["type"])
    return cls is not None and ignored_fields.orders_inputs(cls)


def order_inputs(
    editor: Editor, previous: Mapping[str, Mapping[str, Any]], positions: Positions = "python"
) -> None:
    """Give the target an ``order`` wherever the code alone would order a node's inputs otherwise.

    Args:
        previous: The entries with their positions before it. A move overrides a written order.
        positions: Where the positions of the target come from.
    """
    replay, target, changed = editor.replay, editor.target, dict[str, Entry]()
    for id, entry in target.items():
        if not orders_inputs(replay.draft.registry, entry) or id not in replay.entries:
            continue
        senders = list(dict.fromkeys(a for a, _, b in wires_in(target) if b == id))
        if not replay.entries.keys() >= {*senders}:
            continue
        plain = {key: value for key, value in entry.items() if key != "order"}
        if has_role(entry, "lists inputs"):  # the code lists them too, by wiring them
            order = _wanted_order(editor, id, senders, target)
            new = plain | {"order": order} if len(order) > 1 else plain
            changed |= {id: new} if new != entry else {}
            continue
        target_order = _wanted_order(editor, id, senders, previous)
        placed = replay.placed if len(senders) > 1 else replay.entries
        senders.sort(key=list(replay.entries).index)
        written = replay.to_live(replay.entries[id]).get("order")
        is_stale = written is not None and sorted(written) != sorted(senders)
        final = placed if positions == "code" else target
        is_on_canvas = target_order == in_input_order(senders, final, written)
        if (
            target_order == in_input_order(senders, placed, written)
            and is_on_canvas
            and not is_stale
        ):
            new = plain if written is None else plain | {"order": written}
        elif target_order == in_input_order(senders, placed) == in_input_order(senders, final):
            new = plain
        else:
            new = plain | {"order": target_order}
        changed |= {id: new} if new != entry else {}
    editor.retarget(changed)


def _wanted_order(
    editor: Editor, id: str, senders: Sequence[str], previous: Mapping[str, Mapping[str, Any]]
) -> list[str]:
    """Sort a node's senders. A new one that replaces an old one takes its position."""
    target, original = editor.target, editor.original
    old_wires, new_wires = live_wires(original), wires_in(target)
    older = list(dict.fromkeys(a for a, _, b in old_wires if b == id))
    staying = [each for each in senders if each in older and each in previous]
    if in_input_order(staying, previous) != in_input_order(staying, target):
        return in_input_order(senders, target)
    order = target[id].get("order") or (older if has_role(target[id], "lists inputs") else None)
    if not (gone := [each for each in older if each not in senders]):
        return in_input_order(senders, target, order)
    successors = {
        old: [
            new
            for new in in_input_order(senders, target)
            if new not in older
            and (_leads_to(new_wires, old, new) or _leads_to(old_wires, new, old))
        ]
        for old in gone
    }
    if any(successors.values()):
        placed = {key: original.to_live(entry) for key, entry in original.placed.items()}
        ranked = in_input_order(older, placed, placed[id].get("order"))
        order = [new for old in ranked for new in successors.get(old, [old])]
    return in_input_order(senders, target, order)


def _leads_to(wires: Sequence[Wire], start: str, end: str) -> bool:
    reached = [start]
    for id in reached:
        reached += {b for a, _, b in wires if a == id and b not in reached}
    return end in reached


def normalized(replay: Replay, target: Sequence[Mapping[str, Any]]) -> dict[str, Entry]:
    """Return the target by ID, with changed nodes simplified so that their code stays short."""
    entries = {entry["id"]: dict(entry) for entry in target}
    tab = first_tab(target)
    if tab is not None and first_tab(replay.flow) is None:
        own = new_tab(replay.draft.name, lambda _: False) | {"id": tab}
        if settings(own | entries[tab]) in (settings(own), settings(own | {"label": "Flow 1"})):
            entries[tab] = own
    for id, entry in entries.items():
        built = replay.entries.get(id)
        signature = signature_for(replay, entry["type"])
        if signature and replay.differing_keys(entry):
            entries[id] = signature.simplified(entry, built or {})
    return entries


def result(editor: Editor) -> list[Entry]:
    """Return the entries of a finished edit: the target's, with wires in the code's order."""
    entries = []
    for id, entry in editor.target.items():
        built = editor.replay.entries.get(id, {})
        if isinstance(built.get("wires"), list) and isinstance(entry.get("wires"), list):
            ports = editor.replay.to_live({"wires": built["wires"]}, entry["type"])["wires"]
            entry = entry | {"wires": [*ports, *([] for _ in entry["wires"][len(ports) :])]}
        entries.append(entry)
    return entries


def new_cell(
    flow_class: type[Flow],
    entries: Sequence[Mapping[str, Any]],
    name: str,
    registry: Registry,
    *,
    variable: str = "flow",
    namespace: Mapping[str, Any] | None = None,
) -> tuple[CellText, Replay]:
    """Return a cell that builds a flow, as if it had been drawn, and its replay."""
    text = CellText(
        f"from vgd_kernel import Flow\n\n{variable} = Flow({literal(name)})\n{variable}"
    )
    texts = {"": text.with_marks({text.body[1]: (Call("Flow"),)})}
    replay = Replay(
        Draft(
            flow_class, name, with_cached_types(registry), variable, texts, first_tab(entries) or ""
        )
    )
    editor = Editor(replay, normalized(replay, entries), namespace=namespace or {}, choices={})
    write_graph(editor)
    order_inputs(editor, editor.target)
    return finish(editor).texts[""], editor.replay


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
    """Return whether a canvas edit introduced a variable, or its name suggests that one did."""
    node = editor.replay.outputs[chains.value_in(statement.code)]
    id = editor.replay.live[node.id] if isinstance(node, NodeRef) else ""
    entry = editor.original.entries.get(id) or {}
    is_typed = entry and re.fullmatch(rf"{variable_stem(entry['type'])}(_\d+)?", name)
    is_set_once = sum(name in each for each in statement.text.stores) == 1
    return is_set_once and (name in editor.generated or bool(is_typed))


def _inlined(text: CellText, statement: ast.stmt, name: str) -> Iterator[Edit]:
    for other in text.body:
        if other is statement:
            continue
        for each in ast.walk(other):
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
            for arrange in (_layout, _short_lines):
                edits = list(arrange(old, text))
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
    if not names:
        return
    for each in replay.statements[last.number + 1 :]:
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
        if is_value_change and width <= MAX_LINE and not (was_one_line and "\n" in source):
            continue
        is_split = any(set(old.marks_in(each)[:1]) - {*marks} for each in before)
        is_free = (
            is_standard or is_split or (was_one_line and width > chains.WIDTH and not is_same_chain)
        )
        if is_free and (layout := chains.standard_layout(text, statement)):
            if layout != source:
                yield text.replacing(statement, layout)
        else:
            yield from chains.own_lines(text, statement, _new_links(text, statement, neighbors))


def _short_lines(old: CellText, text: CellText) -> Iterator[Edit]:
    """Yield the edits that break up long calls which have changed, in chains of any layout."""

    def arguments(cell: CellText, call: ast.Call) -> str:
        return cell.source[cell.after(call.func) : cell.span(call)[1]]

    written = {arguments(old, call) for each in old.body for call in _links(old, each).values()}
    for statement in text.body:
        for call in _links(text, statement).values():
            if arguments(text, call) in written:
                continue
            if edit := chains.with_short_lines(text, call):
                yield edit


def _new_links(
    text: CellText, statement: ast.stmt, neighbors: set[tuple[object, object]]
) -> list[ast.Call]:
    """Return the calls of a chain that now follow a different call."""
    links = _links(text, statement)
    return [links[b] for a, b in pairwise(links) if (a, b) not in neighbors]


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


def _sorted_insertions(
    text: CellText, aliases: list[ast.alias], names: list[str]
) -> Iterator[Edit]:
    """Yield the edits that add sorted names to an import, so that a sorted one stays sorted."""
    for alias in aliases:
        if earlier := [name for name in names if name < alias.name]:
            start = text.span(alias)[0]
            yield Edit(start, start, f"{', '.join(earlier)}, ")
            names = names[len(earlier) :]
    if names:
        end = text.span(aliases[-1])[1]
        yield Edit(end, end, f", {', '.join(names)}")


def _imports(text: CellText, names: set[str]) -> Iterator[Edit]:
    """Yield the edits that import names before the cell's first building statement."""
    first = next((at for at, each in enumerate(text.body) if text.marks_in(each)), 0)
    imports = [each for each in text.body[:first] if isinstance(each, ast.Import | ast.ImportFrom)]
    names = set() if "*" in _imported(text.body[:first]) else names - _imported(text.body[:first])
    lines = [f"import {name}" for name in sorted(names) if not module_of(name)]
    for module in sorted({module_of(name) for name in names} - {""}):
        own = sorted(name for name in names if module_of(name) == module)
        if statement := next((e for e in imports if getattr(e, "module", "") == module), None):
            yield from _sorted_insertions(text, statement.names, own)
        else:
            lines.append(f"from {module} import {', '.join(own)}")
    if lines and (imports or text.source.lstrip().startswith("%%")):
        yield text.below(imports[-1] if imports else text.body[0], "\n".join(lines))
    elif lines:
        start = chains.comment_start(text, text.body[0])
        yield Edit(start, start, "\n".join([*lines, "", ""]))
