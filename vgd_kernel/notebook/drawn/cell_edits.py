"""Translates the differences between two flows into minimal edits of a cell's source."""

from __future__ import annotations

import ast
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from itertools import chain, takewhile
from typing import Any, NamedTuple, TypeGuard

from vgd_kernel.model.builder.calls import Call, OutputRef, arguments_of, call_of
from vgd_kernel.model.builder.names import method_of_type
from vgd_kernel.model.builder.symbols import call_code, chain_code, literal
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.revisions.difference import MISSING, EntryDifference, differences, same
from vgd_kernel.notebook.drawn.cell_calls import (
    Imports,
    MethodCall,
    appended,
    argument_edits,
    changed_parameters,
)
from vgd_kernel.notebook.drawn.cell_replay import CellReplay, UnreadableError
from vgd_kernel.notebook.drawn.cell_text import CellText, Edit, keywords

_PLACES = ("x", "y")

Wire = tuple[str, int, str]


def edits_towards(
    text: CellText, reading: CellReplay, drawn: Sequence[Entry], taken: Container[str]
) -> Iterator[Edit]:
    """Yield source edits after which a cell builds the edited flow, or comes closer to it.

    Raises:
        UnreadableError: A canvas change cannot be expressed in simple code.
    """
    entries = reading.flow.entries()
    changes = differences(entries, drawn)
    writer = _Writer(text, reading, drawn, taken)
    for difference in changes:
        if difference.kind in ("changed", "moved"):
            yield from writer.change(difference)
    gone = {difference.id for difference in changes if difference.kind == "removed"}
    yield from writer.wires(_wires_of(entries), _wires_of(drawn), gone)
    lines = [*writer.lines, *(f"{writer.node(id)}.remove()" for id in gone)]
    if lines:
        yield text.below(reading.last, lines)
    yield from writer.imports.edits()


class _Writer:
    def __init__(
        self,
        text: CellText,
        reading: CellReplay,
        drawn: Sequence[Entry],
        taken: Container[str],
    ) -> None:
        self.text = text
        self.reading = reading
        self.drawn = {entry["id"]: entry for entry in drawn}
        self.imports = Imports(text, taken)
        self.lines: list[str] = []
        if not reading.variable:
            raise UnreadableError("the flow has no variable")

    def node(self, id: str, port: int = 0) -> str:
        """Return how the cell names a node: by its variable, else by its name or id."""
        variables = self.reading.variables
        if (id, port) in variables:
            return variables[id, port]
        named = variables.get((id, 0)) or f"{self.reading.variable}[{self._key(id)}]"
        return f"{named}[{port}]" if port else named

    def _key(self, id: str) -> str:
        entry = self.drawn.get(id, {})
        name = entry.get("name")
        all_of_both = [*self.drawn.values(), *self.reading.flow]
        bearers = {
            each["id"]
            for each in all_of_both
            if name in (each["id"], each.get("name"), each.get("label"))
        }
        return literal(name if name and bearers == {id} else id)

    # Fields

    def change(self, difference: EntryDifference) -> Iterator[Edit]:
        """Yield the edits that set a node's changed fields."""
        fields = {each.field: each.after for each in difference.fields if each.field != "wires"}
        if MISSING in fields.values() or "type" in fields:
            raise UnreadableError("a field was removed")
        if not fields:
            return
        if any(key in fields for key in _PLACES):
            entry = self.drawn[difference.id]
            fields |= {key: entry[key] for key in _PLACES if key in entry}
        if method_call := self.reading.calls.get(difference.id):
            yield from self._change_call(difference.id, method_call, fields)
            return
        site = self.reading.made.get(difference.id)
        if site is None:
            self._set(difference.id, fields)
            return
        if "name" in fields and not _keyword(site, "id"):
            fields = {"id": difference.id, **fields}  # the default ID derives from the name
        added: dict[str, Any] = {}
        for key, value in fields.items():
            if written := _keyword(site, key):
                yield from _replaced(self.text, written.value, value)
            else:
                added[key] = value
        if added:
            yield from self._added(site, added)

    def _set(self, id: str, fields: Mapping[str, Any]) -> None:
        if set(fields) == set(_PLACES):
            places = ", ".join(literal(fields[key]) for key in _PLACES)
            self.lines.append(f"{self.node(id)}.move({places})")
        else:
            self.lines.append(call_code(f"{self.node(id)}.set", _arguments(fields)))

    def _added(self, site: ast.expr, fields: Mapping[str, Any]) -> Iterator[Edit]:
        """Yield the edits that add fields to a node, formatted like its last ones."""
        written, (start, end) = _arguments(fields), self.text.span(site)
        if not _is_placing(site):
            yield Edit(start, start, f"{self.reading.variable}.add(")
            yield Edit(end, end, "".join(f", {each}" for each in written) + ")")
            return
        yield appended(self.text, site, written)

    def _change_call(self, id: str, site: MethodCall, fields: Mapping[str, Any]) -> Iterator[Edit]:
        """Yield the edits that change the arguments of the method that made a node."""
        entries = self.reading.flow.by_id()
        before = {each: entries[each] for each in takewhile(id.__ne__, entries)}
        old = arguments_of(site.signature, entries[id], before)
        new = arguments_of(site.signature, self.drawn[id], before)
        if old is None or new is None or "z" in fields:
            self._set(id, fields)
            return
        if "x" in fields and "y" in fields:
            new["at"] = fields["x"], fields["y"]
        if "name" in fields and "id" not in site.arguments:
            new["id"] = id  # the default ID derives from the name
        changed = changed_parameters(site, old, new, fields)
        if changed & site.computed:
            raise UnreadableError("a computed value was changed")
        call = Call(site.signature, "", {name: new[name] for name in new if name in changed})
        known = self._name_references(call)
        pieces = site.signature.code(call.arguments, by_position=False)
        pieces = [(name, self.imports.adapted(code, known)) for name, code in pieces]
        yield from argument_edits(self.text, site, changed, pieces)

    def _name_references(self, call: Call) -> list[str]:
        """Assign a source expression to each node reference in a call, and return them."""
        for each in call.references():
            each.variable, each.port = self.node(each.id, each.port), 0
        return [each.variable for each in call.references()]

    # Wires and nodes

    def wires(self, old: Sequence[Wire], new: Sequence[Wire], gone: set[str]) -> Iterator[Edit]:
        """Yield edits that take wires away; add lines for new ones, and for new nodes."""
        for wire in old:
            source, port, target = wire
            if wire in new or {source, target} & gone:
                continue
            statement = self.reading.wirings.get(wire)
            if statement and (edit := self.text.without(statement)):
                yield edit
            else:
                at = f", port={port}" if port else ""
                ends = f"{literal(source)}, {literal(target)}"
                self.lines.append(f"{self.reading.variable}.unwire({ends}{at})")
        for source, port, target in self._new_nodes([wire for wire in new if wire not in old]):
            self.lines.append(f"{self.node(source, port)} >> {self.node(target)}")

    def _new_nodes(self, wires: Iterable[Wire]) -> list[Wire]:
        """Add lines for new nodes, each with the first wire that leads to it; return the others."""
        built: dict[str, Mapping[str, Any]] = dict(self.reading.flow.by_id())
        left = list(wires)
        fresh = [entry for id, entry in self.drawn.items() if id not in built]
        last = None
        while fresh:
            leading = {wire[2]: wire for wire in reversed(left) if wire[0] in built}
            undrawn = (each for each in fresh if "wires" not in each and each["type"] != "group")
            entry = next(chain(undrawn, (e for e in fresh if e["id"] in leading), fresh))
            fresh.remove(entry)
            if "wires" in entry:
                entry = entry | {"wires": [[] for _ in entry["wires"]]}
            wire = leading.get(entry["id"])
            if wire:
                left.remove(wire)
            last = self._new_node(entry, wire, built, last)
            built[entry["id"]] = entry
        return left

    def _new_node(
        self,
        entry: Entry,
        wire: Wire | None,
        built: Mapping[str, Mapping[str, Any]],
        last: _Chain | None,
    ) -> _Chain | None:
        """Add the line that makes an entry, or continue the last one; return its chain."""
        registry, variable = self.reading.flow.registry, self.reading.variable
        method = method_of_type(registry, entry["type"])
        senders = [OutputRef(*wire[:2])] if wire else []
        call = call_of(entry, method, built, registry, senders) if method else None
        if call is None:  # a tab, a group, an invalid node or a type that is not installed
            fields = {key: value for key, value in entry.items() if key != "type"}
            line = call_code(f"{variable}.place", [literal(entry["type"]), *_arguments(fields)])
            self.lines.append(f"{self.node(*wire[:2])} >> {line}" if wire else line)
            return None
        call.arguments["id"] = entry["id"]
        call.fix_position(entry)
        follows = last and call.source and (call.source.id, call.source.port) == (last.id, 0)
        known = self._name_references(call)
        pieces = [self.imports.adapted(piece, known) for piece in call.pieces()]
        if last and follows:
            self.lines.pop()
            calls = [*last.calls, (call.link(), pieces)]
        else:
            calls = [(call.head(variable), pieces)]
        self.lines.append(chain_code(calls))
        return _Chain(entry["id"], calls)


class _Chain(NamedTuple):
    """The calls of a new line, and the node that the last one makes."""

    id: str
    calls: list[tuple[str, list[str]]]


def _arguments(fields: Mapping[str, Any]) -> list[str]:
    written = keywords(fields)
    if written is None:
        raise UnreadableError("a field whose name is not a keyword")
    return written


def _is_placing(site: ast.expr) -> TypeGuard[ast.Call]:
    """Return whether a node was made by `flow.add(…)` or `flow.place(…)`, not by `>> Debug()`."""
    called = site.func if isinstance(site, ast.Call) else None
    return isinstance(called, ast.Attribute) and called.attr in ("add", "place")


def _keyword(site: ast.expr, name: str) -> ast.keyword | None:
    """Return the keyword of a call, or of the config in it: `flow.add(Debug(name="out"))`."""
    if not isinstance(site, ast.Call):
        return None
    inner = [each for each in site.args if isinstance(each, ast.Call)]
    both = [*site.keywords, *(each for config in inner for each in config.keywords)]
    return next((each for each in both if each.arg == name), None)


def _replaced(text: CellText, node: ast.expr, value: Any) -> Iterator[Edit]:
    """Yield the edits that change a literal, preserving the layout of unchanged parts."""
    try:
        before = ast.literal_eval(node)
    except ValueError:
        raise UnreadableError("a computed value was changed") from None
    if same(before, value):
        return
    if isinstance(node, ast.List) and isinstance(value, list) and len(node.elts) == len(value):
        for item, new in zip(node.elts, value, strict=True):
            yield from _replaced(text, item, new)
    elif isinstance(node, ast.Dict) and isinstance(value, dict) and set(before) == set(value):
        for key, item in zip(node.keys, node.values, strict=True):
            assert key is not None
            yield from _replaced(text, item, value[ast.literal_eval(key)])
    else:
        yield Edit(*text.span(node), literal(value))


def _wires_of(entries: Iterable[Mapping[str, Any]]) -> list[Wire]:
    return [
        (str(entry["id"]), port, str(target))
        for entry in entries
        for port, targets in enumerate(entry.get("wires") or ())
        for target in targets
    ]
