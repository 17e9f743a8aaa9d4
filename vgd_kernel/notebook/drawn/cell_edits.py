"""Changes of a flow as changes of the code that builds it, each where it belongs."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, TypeGuard

from vgd_kernel.model.errors import FlowError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.revisions.difference import MISSING, EntryDifference, differences, same
from vgd_kernel.notebook.drawn.cell_reading import NewFlow, Reading, UnreadableError
from vgd_kernel.notebook.drawn.cell_text import CellText, Edit, call, keywords, literal

_PLACES = ("x", "y")

Wire = tuple[str, int, str]


def edits_towards(
    text: CellText, reading: Reading, drawn: Sequence[Entry], new_flow: NewFlow
) -> Iterator[Edit]:
    """Yield edits of a cell after which it builds the drawn flow, or comes closer to it.

    Raises:
        UnreadableError: Something was drawn that no simple code says.
    """
    entries = reading.flow.entries()
    found = differences(entries, drawn)
    writer = _Writer(text, reading, drawn, new_flow)
    for difference in found:
        if difference.kind in ("changed", "moved"):
            yield from writer.change(difference)
    gone = {difference.id for difference in found if difference.kind == "removed"}
    yield from writer.wires(_wires_of(entries), _wires_of(drawn), gone)
    lines = [*writer.lines, *(f"{writer.node(id)}.remove()" for id in gone)]
    if lines:
        yield text.below(reading.last, lines)


class _Writer:
    def __init__(
        self,
        text: CellText,
        reading: Reading,
        drawn: Sequence[Entry],
        new_flow: NewFlow,
    ) -> None:
        self.text = text
        self.reading = reading
        self.drawn = {entry["id"]: entry for entry in drawn}
        self.new_flow = new_flow
        self.lines: list[str] = []
        if not reading.variable:
            raise UnreadableError("the flow has no variable")

    def node(self, id: str, port: int = 0) -> str:
        """Return how the cell names a node: by its variable, else by its name or id."""
        named = self.reading.variables.get(id) or f"{self.reading.variable}[{self._key(id)}]"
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
        """Yield the edits that give a node its fields."""
        fields = {each.field: each.after for each in difference.fields if each.field != "wires"}
        if MISSING in fields.values() or "type" in fields:
            raise UnreadableError("a field was removed")
        if not fields:
            return
        if any(key in fields for key in _PLACES):
            entry = self.drawn[difference.id]
            fields |= {key: entry[key] for key in _PLACES if key in entry}
        site = self.reading.made.get(difference.id)
        if site is None:
            self._set(difference.id, fields)
            return
        if "name" in fields and not _keyword(site, "id"):
            fields = {"id": difference.id, **fields}  # it is made of the name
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
            self.lines.append(call(f"{self.node(id)}.set", _arguments(fields)))

    def _added(self, site: ast.expr, fields: Mapping[str, Any]) -> Iterator[Edit]:
        """Yield the edits that give a node more fields, laid out as its last ones."""
        written, (start, end) = _arguments(fields), self.text.span(site)
        if not _is_placing(site):
            yield Edit(start, start, f"{self.reading.variable}.add(")
            yield Edit(end, end, "".join(f", {each}" for each in written) + ")")
            return
        arguments: list[ast.expr | ast.keyword] = [*site.args, *site.keywords]
        last = max(arguments, key=self.text.span)
        stop = self.text.span(last)[1]
        rest = self.text.source[stop : end - 1]
        indent = self.text.indent(last)
        if indent is not None and (line := re.match(r"\)?,[ \t]*(#.*)?(?=\n)", rest)):
            stop += line.end()
            yield Edit(stop, stop, "".join(f"\n{indent}{each}," for each in written))
        else:
            stop += rest.rfind(")") + 1  # a value in parentheses
            yield Edit(stop, stop, "".join(f", {each}" for each in written))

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
        there = {entry["id"] for entry in self.reading.flow}
        left = list(wires)
        fresh = [entry for id, entry in self.drawn.items() if id not in there]
        while fresh:
            leading = {wire[2]: wire for wire in reversed(left) if wire[0] in there}
            entry = next((each for each in fresh if each["id"] in leading), fresh[0])
            fresh.remove(entry)
            there.add(entry["id"])
            line = self._new_node(entry)
            if wire := leading.get(entry["id"]):
                left.remove(wire)
                line = f"{self.node(wire[0], wire[1])} >> {line}"
            self.lines.append(line)
        return left

    def _new_node(self, entry: Entry) -> str:
        """Return the call that makes an entry, with those fields that are not as usual."""
        variable, type = self.reading.variable, literal(entry["type"])
        tabs = [each for each in self.reading.flow if each["type"] == "tab"][:1]
        known = {key: value for key, value in entry.items() if key not in ("id", "type", "wires")}
        try:
            plain = self.new_flow("new", tabs).add(entry["type"], id=entry["id"])
            fields = {k: v for k, v in known.items() if not same(plain.entry.get(k, MISSING), v)}
            fields |= {key: fields.pop(key, entry[key]) for key in _PLACES if key in entry}
            made = self.new_flow("new", tabs)
            made.add(entry["type"], id=entry["id"], **fields)
            bare = [{**each, "wires": []} for each in (made.entry(entry["id"]), entry)]
            if not differences(bare[:1], bare[1:]):
                return call(f"{variable}.add", [type, *_arguments({"id": entry["id"], **fields})])
        except (FlowError, TypeError):
            pass  # no node type: a tab, a group, or a type that is not installed
        ports: Entry = {"wires": [[] for _ in entry["wires"]]} if "wires" in entry else {}
        return call(f"{variable}.place", [type, *_arguments({"id": entry["id"], **known, **ports})])


def _arguments(fields: Mapping[str, Any]) -> list[str]:
    written = keywords(fields)
    if written is None:
        raise UnreadableError("a field whose name is not a keyword")
    return written


def _is_placing(site: ast.expr) -> TypeGuard[ast.Call]:
    """Tell whether a node was made by `flow.add(…)` or `flow.place(…)`, not by `>> Debug()`."""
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
    """Yield the edits that make a literal another one; what stays of it keeps its layout."""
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


__all__ = ("edits_towards",)
