"""Writes nodes and groups added on the canvas into cell code, in a chain or as new statements."""

import ast
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from vgd_kernel.model.flow import Entry
from vgd_kernel.notebook.cells import chains
from vgd_kernel.notebook.cells.argument_values import module_of
from vgd_kernel.notebook.cells.call_locations import receiver_of
from vgd_kernel.notebook.cells.comparison import (
    Difference,
    is_config,
    settings,
    wires_in,
    written_fields,
)
from vgd_kernel.notebook.cells.editor import WIRES, Editor
from vgd_kernel.notebook.cells.fields import (
    arguments_for,
    code_of,
    drop_call,
    keyword_code,
    references_in,
    signature_for,
)
from vgd_kernel.notebook.cells.recorder import Call
from vgd_kernel.notebook.cells.replay import Output, Statement
from vgd_kernel.notebook.cells.text import CellText, Edit, read_names
from vgd_kernel.notebook.cells.wires import source_code, step_that_wires
from vgd_kernel.toolkit.builder.defaults import first_tab, free_id, new_tab
from vgd_kernel.toolkit.builder.names import (
    FLOW_ATTRIBUTES,
    NODE_ATTRIBUTES,
    attribute_name,
    method_of_type,
)
from vgd_kernel.toolkit.builder.signatures import variant_for
from vgd_kernel.toolkit.builder.symbols import literal

Namer = Callable[[str, int], str]


@dataclass(slots=True)
class _New:
    """The call for a new entry.

    Attributes:
        arguments: Those of its type's method; None if it needs ``flow.place``.
        sources: The outputs that the method is called on.
    """

    entry: Entry
    arguments: dict[str, Any] | None
    sources: list[Output]

    @property
    def uses(self) -> list[str]:
        named = references_in(self.arguments or {})
        return [*(id for id, _ in self.sources), *(each.id for each in named)]


class NodeWriter:
    """Writes the entries that the code lacks."""

    def __init__(self, editor: Editor) -> None:
        self._editor = editor
        self._placed: set[str] = set()

    def _missing(self, is_wanted: Callable[[Entry], object]) -> list[Entry]:
        entries = (self._editor.target[each.id] for each in self._editor.pending("add"))
        return list(filter(is_wanted, entries))

    def restore(self) -> None:
        """Delete the ``remove`` calls of nodes that the target flow contains."""
        for entry in self._missing(lambda entry: entry["id"] in self._editor.replay.fresh):
            for step in self._editor.replay.steps:
                if step.code and step.call.method == "remove" and step.node == entry["id"]:
                    drop_call(self._editor, step, may_cause=("field", *WIRES))
                    break

    def add_shared(self) -> None:
        """Write tabs, subflows and config nodes, before the nodes that need them."""
        editor = self._editor
        tabs = [entry for entry in editor.target.values() if entry["type"] == "tab"]
        is_default = len(tabs) == 1 and settings(tabs[0]) == settings(
            new_tab(editor.draft.name, lambda _: False)
        )
        is_implied = is_default and any(
            entry.get("z") == tabs[0]["id"] and self._arguments(entry) is not None
            for entry in self._missing(lambda entry: "wires" in entry)
        )
        if new_tabs := self._missing(lambda entry: entry["type"] == "tab" and not is_implied):
            older = [
                editor.replay.makers[t["id"]] for t in tabs if t["id"] in editor.replay.entries
            ]
            is_first = new_tabs[0] is tabs[0] or not older
            self._write(new_tabs, lambda: editor.start() if is_first else older[-1].statement)
        self._write(self._missing(lambda entry: entry["type"] == "subflow"), editor.start)
        self._write(self._missing(is_config), editor.start)

    def insert(self) -> None:
        """Write the nodes that go on a wire, or at the end of a chain, into that chain."""
        editor = self._editor
        inputs = Counter(target for _, _, target in wires_in(editor.target))
        for wire in editor.pending("wire"):
            if inputs[wire.key] == 1 and wire.id in editor.replay.entries:
                is_new = wire.key not in editor.replay.entries
                editor.all(partial(self._insert_new if is_new else self._insert_loose, wire))

    def _insert_new(self, wire: Difference) -> bool:
        editor, entry = self._editor, self._editor.target[wire.key]
        new = _New(entry, self._arguments(entry), [])
        if new.arguments is None or not editor.replay.entries.keys() - {wire.id} >= {*new.uses}:
            return False
        for each in new.uses:
            editor.expose(each)

        def link(statement: Statement, is_chained: bool) -> str:
            name = partial(editor.name, scope=statement.scope)
            return self._call(statement.text, new, name, is_chained=is_chained)

        if self._insert(wire, link):
            return True
        label, taken = entry.get("name") or entry["type"], {*editor.replay.live, *self._placed}
        if free_id(label, lambda _: False) not in taken:
            return False
        new.arguments["id"] = free_id(label, taken.__contains__)  # a later call may claim its own
        return self._insert(wire, link)

    def _insert_loose(self, wire: Difference) -> bool:
        """Move a standalone call, such as that of a newly added node, into its source's chain."""
        replay = self._editor.replay
        step = replay.makers[wire.key]
        text, statement, code = step.statement.text, step.statement.code, step.code
        if not (step.call.type and isinstance(statement, ast.Expr) and statement.value is code):
            return False
        start, end = chains.comment_start(text, statement), text.line_end(text.span(statement)[1])
        names = read_names(statement)
        is_alone = replay.outputs.get(receiver_of(code)) is replay.flow and not text.comments(
            start, end
        )
        if not is_alone or any(
            not module_of(each) for each in names if each != replay.draft.variable
        ):
            return False
        link = text.cut(text.after(receiver_of(code)), text.span(code)[1])
        return self._insert(wire, lambda *_: link, step.statement)

    def _insert(
        self, wire: Difference, link: Callable[[Statement, bool], str], old: Statement | None = None
    ) -> bool:
        """Write a call after the source of a wire, in place of its ``old`` statement."""
        editor, replay = self._editor, self._editor.replay
        bypassed = [
            (wire.id, wire.port, each.key)
            for each in editor.pending("unwire")
            if (each.id, each.port) == (wire.id, wire.port)
            and Difference("wire", wire.key, each.key) in editor.todo
        ]
        step = step_that_wires(replay, bypassed[0]) if bypassed else replay.makers[wire.id]
        if step is None or step.code is None or step.call.method == "connect":
            return False
        text, statement = step.statement.text, step.statement.code
        code = source_code(replay, step, (wire.id, wire.port)) if bypassed else step.code
        is_end = (
            isinstance(statement, ast.Expr)
            and statement.value is code
            and step.node == wire.id
            and len(chains.links_of(statement.value)[1]) < chains.MAX_LINKS
        )
        if code is None or not (bypassed or is_end):
            return False
        if old and (old.cell != step.statement.cell or old.code is statement):
            return False
        index = f"[{wire.port}]" if wire.port and not bypassed else ""
        if isinstance(step.code, ast.BinOp) and not index:
            end, call = text.span(code)[1], link(step.statement, False)
            edits = [Edit(end, end, f" {text.tag(Call('>>'))}>> {editor.draft.variable}{call}")]
        else:
            edits = chains.with_link(text, statement, code, index + link(step.statement, True))
        edits += [text.without(old.code)] if old else []
        return editor.edit(step.statement, edits, [Difference("add", wire.key), wire])

    def add_nodes(self) -> None:
        """Write the remaining nodes as new statements."""
        editor = self._editor
        entries = self._missing(lambda entry: entry["type"] not in ("group", "tab"))

        def place() -> Statement:
            steps = [editor.replay.makers[id] for id in self._existing(calls)]
            if any(step.code is None for step in steps):  # next to the statements that rewire it
                return editor.end(steps)
            adding = [s for s in editor.replay.steps if any(c.kind == "add" for c in s.changes)]
            last = max(steps or adding or editor.replay.steps, key=lambda s: s.statement.number)
            return editor.end(steps, cell=last.statement.cell)

        calls = self._ordered(entries)
        self._write(entries, place, calls)

    def add_groups(self) -> None:
        """Write the groups, inner ones first."""
        editor = self._editor
        for _ in self._missing(lambda entry: entry["type"] == "group"):
            for entry in self._missing(lambda entry: entry["type"] == "group"):
                members = entry.get("nodes") or []
                if all(id in editor.replay.entries or id not in editor.target for id in members):
                    self._add_group(entry, [id for id in members if id in editor.target])

    def _add_group(self, entry: Entry, members: Sequence[str]) -> None:
        editor = self._editor

        def code(text: CellText, scope: Mapping[str, Any]) -> str:
            pieces = [editor.name(id, 0, scope) for id in members]
            pieces += keyword_code({"name": entry["name"]} if entry.get("name") else {})
            tag = text.tag(Call("group", node=entry["id"]))
            return f"{editor.draft.variable}.group{tag}({', '.join(pieces)})"

        after = [editor.replay.makers[id] for id in members]
        if not editor.append(code, after, [Difference("add", entry["id"])], ("field",)):
            self._write([entry], partial(editor.end, after))

    # New statements

    def _arguments(self, entry: Entry) -> dict[str, Any] | None:
        method = self._method(entry)
        return arguments_for(self._editor, entry, method=method) if method else None

    def _method(self, entry: Entry) -> str:
        """Return the method that adds an entry; empty if its type has none."""
        registry = self._editor.draft.registry
        return variant_for(registry, entry) or method_of_type(registry, entry["type"]) or ""

    def _existing(self, calls: Sequence[_New]) -> list[str]:
        used = dict.fromkeys(id for each in calls for id in each.uses)
        return [id for id in used if id in self._editor.replay.entries]

    def _write(
        self, entries: list[Entry], place: Callable[[], Statement], calls: Sequence[_New] = ()
    ) -> None:
        if not entries:
            return
        editor, calls = self._editor, calls or self._ordered(entries)
        for id in self._existing(calls):
            editor.expose(id)
        fixes = [Difference("add", entry["id"]) for entry in entries]
        plain = [replace(each, sources=[]) for each in calls]
        raw = [replace(each, arguments=None) for each in plain]
        for attempt, after in ((calls, place), (plain, place), (raw, editor.end)):
            statement = after()
            lines = self._statements(statement, attempt)
            edit = statement.text.below(statement.code, "\n".join(lines))
            if editor.edit(statement, [edit], fixes, ("field",)):
                return

    def _ordered(self, entries: Sequence[Entry]) -> list[_New]:
        """Return the calls for entries, each after its senders and followed by its receivers."""
        editor = self._editor
        calls = {each["id"]: _New(each, self._arguments(each), []) for each in entries}
        receivers: dict[str, list[str]] = {}
        for source, port, target in wires_in(editor.target):
            if target in calls and self._can_chain(source, port, calls[target]):
                calls[target].sources.append((source, port))
                receivers.setdefault(source, []).append(target)
        ordered: dict[str, _New] = {}

        def is_made(id: str) -> bool:
            return id in ordered or id in editor.replay.entries

        waiting = [id for source in editor.replay.entries for id in receivers.get(source, ())]
        stack = [*waiting, *calls][::-1]
        while len(ordered) < len(calls):
            id = stack.pop() if stack else next(id for id in calls if id not in ordered)  # a cycle
            new = calls[id]
            if id in ordered or (stack and not all(map(is_made, new.uses))):
                continue
            named = references_in(new.arguments or {})
            if not all(is_made(each.id) for each in named):
                new.arguments = None
            wired = [(each.id, each.port) for each in named]
            sources = [each for each in new.sources if is_made(each[0]) and each not in wired]
            new.sources = sources if new.arguments is not None else []
            ordered[id] = new
            users = [other for other in calls if is_config(new.entry) and id in calls[other].uses]
            stack += [*receivers.get(id, ()), *users][::-1]
        return list(ordered.values())

    def _can_chain(self, source: str, port: int, new: _New) -> bool:
        sender, replay = self._editor.target[source], self._editor.replay
        sending, receiving = (signature_for(replay, each["type"]) for each in (sender, new.entry))
        has_port = sending is None or port < sending.cls.spec.count_outputs(sender)
        has_input = receiving is not None and receiving.cls.spec.inputs
        return bool(has_port and has_input and sender.get("z") == new.entry.get("z"))

    def _statements(self, after: Statement, calls: Sequence[_New]) -> Iterator[str]:
        editor, flow = self._editor, self._editor.draft.variable
        uses = Counter(id for each in calls for id in each.uses)
        variables: dict[str, str] = {}

        def name(id: str, port: int) -> str:
            if id not in variables:
                return editor.name(id, port, editor.scope_after(after))
            return f"{variables[id]}[{port}]" if port else variables[id]

        chain, length = "", 0
        for new, following in zip(calls, [*calls[1:], None], strict=True):
            id = new.entry["id"]
            if chain:
                chain += f"[{new.sources[0][1]}]" if new.sources[0][1] else ""
            elif len(new.sources) > 1:
                chain = f"{flow}.gather({', '.join(name(*each) for each in new.sources)})"
            else:
                chain = name(*new.sources[0]) if new.sources else flow
            chain += self._call(after.text, new, name, is_chained=bool(new.sources))
            length += 1
            is_next = following and [each[0] for each in following.sources] == [id]
            if is_next and uses[id] == 1 and length < chains.MAX_LINKS:
                continue
            if uses[id]:
                variables[id] = editor.new_variable(id, variables.values())
            yield f"{variables[id]} = {chain}" if uses[id] else chain
            chain, length = "", 0

    def _call(self, text: CellText, new: _New, name: Namer, *, is_chained: bool) -> str:
        """Return ``.method(…)`` for an entry."""
        editor, replay, entry = self._editor, self._editor.replay, new.entry
        method = self._method(entry)
        signature = signature_for(replay, entry["type"], method)
        if new.arguments is None or signature is None:
            fields = written_fields(replay.to_fresh(entry))
            label = fields.get("name") or fields.get("label") or fields["type"]
            label = "tab" if entry["id"] == editor.draft.tab else label
            taken = {*replay.live, *editor.original.live, *self._placed}
            id = free_id(str(label), taken.__contains__)
            self._placed.add(id)
            if "z" in fields and entry["z"] == editor.draft.tab and entry["z"] not in replay.fresh:
                fields["z"] = "tab"
            fields.pop("g", None)
            fields |= {"wires": [[] for _ in entry["wires"]]} if "wires" in entry else {}
            pieces = [literal(fields.pop("type")), *keyword_code({"id": id, **fields})]
            return f".place{text.tag(Call('place', node=entry['id']))}({', '.join(pieces)})"
        arguments, tab = dict(new.arguments), replay.fresh.get(entry.get("z", ""))
        is_wired = is_chained or any(
            signature.parameters[key].refers_to.startswith("sender")
            for key, value in arguments.items()
            if references_in({key: value})
        )
        if tab not in (None, first_tab(replay.flow)) and not (is_wired or is_config(entry)):
            arguments["tab"] = tab
        method = attribute_name(method, NODE_ATTRIBUTES if is_chained else FLOW_ATTRIBUTES)
        pieces = [code for _, code in code_of(editor, signature, arguments, name)]
        tag = text.tag(Call(method, entry["type"], entry["id"]))
        return f".{method}{tag}({', '.join(pieces)})"
