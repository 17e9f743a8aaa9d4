"""Turns a target flow into the smallest change of a notebook's code.

Each phase resolves one kind of difference. It first tries the edit that a person would make, and
falls back to an explicit statement after the building ones. `Editor` accepts an edit only if its
replay confirms it, so a wrong guess costs time, never correctness.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from vgd_kernel.model import Registry
from vgd_kernel.model.builder.defaults import first_tab, new_tab
from vgd_kernel.model.builder.symbols import literal
from vgd_kernel.model.checks import ignored_fields
from vgd_kernel.model.document.wiring import in_input_order
from vgd_kernel.model.flow import Entry
from vgd_kernel.notebook.cells import tidy, wires
from vgd_kernel.notebook.cells.comparison import Wire, settings, wires_in
from vgd_kernel.notebook.cells.editor import Editor, EditRefused, live_wires
from vgd_kernel.notebook.cells.fields import signature_for, write_fields
from vgd_kernel.notebook.cells.nodes import NodeWriter
from vgd_kernel.notebook.cells.recorder import Call
from vgd_kernel.notebook.cells.replay import Draft, Replay, with_cached_types
from vgd_kernel.notebook.cells.text import CellText

if TYPE_CHECKING:
    from vgd_kernel.notebook.flow import Flow

_PASSES = 3
"""An edit can leave work for an earlier phase, as when a config node goes with its last user."""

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
    wires.drop_detours(editor)
    wires.order_wires(editor)
    tidy.simplify(editor)


def finish(editor: Editor) -> Draft:
    """Write the order of inputs, and return the final code.

    Raises:
        EditRefused: The code does not build the target.
    """
    for each in editor.pending("reference"):
        for sender in editor.target[each.id].get("order") or () if each.key == "order" else ():
            editor.fix_id(sender, f"to {editor.label(each.id)}")
    write_fields(editor, may_append=True)
    wires.order_wires(editor)
    for each in editor.todo:
        step = editor.replay.makers.get(each.id)
        raise EditRefused(
            f'This change of "{editor.label(each.id)}" cannot be written as code. Make it in the '
            "cell, and run the cell again.",
            (step.statement if step else editor.end()).cell,
        )
    return tidy.finished(editor)


def orders_inputs(registry: Registry, entry: Mapping[str, Any]) -> bool:
    """Return whether the order of a node's senders affects its result."""
    cls = registry.get(entry["type"])
    return cls is not None and ignored_fields.orders_inputs(cls)


def order_inputs(editor: Editor, previous: Mapping[str, Mapping[str, Any]]) -> None:
    """Give the target an ``order`` wherever the code alone would order a node's inputs otherwise.

    Args:
        previous: The entries with their positions before it. A move overrides a written order.
    """
    replay, target, changed = editor.replay, editor.target, dict[str, Entry]()
    for id, entry in target.items():
        if not orders_inputs(replay.draft.registry, entry) or id not in replay.entries:
            continue
        senders = list(dict.fromkeys(a for a, _, b in wires_in(target) if b == id))
        if not replay.entries.keys() >= {*senders}:
            continue
        target_order = _wanted_order(editor, id, senders, previous)
        placed = replay.placed if len(senders) > 1 else replay.entries
        senders.sort(key=list(replay.entries).index)
        written = replay.to_live(replay.entries[id]).get("order")
        plain = {key: value for key, value in entry.items() if key != "order"}
        is_stale = written is not None and sorted(written) != sorted(senders)
        is_on_canvas = target_order == in_input_order(senders, target, written)
        if (
            target_order == in_input_order(senders, placed, written)
            and is_on_canvas
            and not is_stale
        ):
            new = plain if written is None else plain | {"order": written}
        elif target_order == in_input_order(senders, placed) == in_input_order(senders, target):
            new = plain
        else:
            new = plain | {"order": target_order}
        changed |= {id: new} if new != entry else {}
    editor.retarget(changed)


def _wanted_order(
    editor: Editor, id: str, senders: Sequence[str], previous: Mapping[str, Mapping[str, Any]]
) -> list[str]:
    """Sort a node's senders. One that an inserted or deleted step brings takes the old place."""
    target, original = editor.target, editor.original
    old_wires, new_wires = live_wires(original), wires_in(target)
    older = list(dict.fromkeys(a for a, _, b in old_wires if b == id))
    staying = [each for each in senders if each in older and each in previous]
    if in_input_order(staying, previous) != in_input_order(staying, target):
        return in_input_order(senders, target)
    order = target[id].get("order")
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
    """Return the target by ID, without what would only clutter the code of its changed nodes."""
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
