"""Generates a Python script that rebuilds a flow with the node methods.

`run_script` adds the lines that run the flow and show its output.
"""

import builtins
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from itertools import count
from typing import Any

from vgd_kernel.model.document.pins import without_pins
from vgd_kernel.model.document.wiring import inputs_of
from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.migrations import VERSION
from vgd_kernel.model.registry import Registry, has_role, installed
from vgd_kernel.model.revisions.difference import same
from vgd_kernel.toolkit.builder.calls import Call, OutputRef, call_of
from vgd_kernel.toolkit.builder.defaults import first_tab, free_id, new_tab
from vgd_kernel.toolkit.builder.names import methods, snake_case
from vgd_kernel.toolkit.builder.symbols import call_code, chain_code, is_keyword_argument, literal
from vgd_kernel.toolkit.builder.variable_names import data_name

_LINE = 100
_LONGEST_CHAIN = 30
"""Python compiles a chain recursively."""

_RESERVED = ("flow", "Flow", "run", "value", *dir(builtins))


def python_script(
    document: FlowDocument, name: str = "flow", registry: Registry | None = None
) -> str:
    """Return a script whose ``flow`` is the same document, without its pins.

    The entries keep their order. Tabs, groups, unknown types and invalid nodes are inserted with
    ``flow.place``. Wires that no chain draws follow with ``>>``.

    Args:
        registry: Its node types; the installed ones by default.
    """
    entries = without_pins(document).entries()
    for entry in (each for each in entries if has_role(each, "lists inputs")):
        if len(order := inputs_of(entry["id"], document.by_id())) > 1:
            entry["order"] = order  # or the script's sequence of wires would decide
    script = _Script(entries, name, registry or installed())
    imports = {"Flow": "vgd_kernel"} | script.imports()
    body = script.lines(imports)
    title = repr(f"The flow {name}, as Python.")
    title = title if '"' in name or "\\" in title else f'"""{title[1:-1]}"""'
    return "\n".join([title, "", *_import_lines(imports), "", *body, ""])


def run_script(document: FlowDocument) -> str:
    """Return lines that run the ``flow`` of such a script to its end, and show what came out."""
    if any(entry["type"] == "inject" and not entry.get("d") for entry in document):
        # a failed step then fails the script
        return "run = flow.run(wait=True)\nfor value in run.values():\n    print(value)"
    return "\n".join(
        [
            "with flow.run() as run:",
            "    run.wait(timeout_s=600)",
            "    for value in run.values():",
            "        print(value)",
        ]
    )


def _import_lines(imports: Mapping[str, str]) -> list[str]:
    modules = sorted(set(imports.values()))
    lines = [
        f"from {module} import {', '.join(sorted(n for n in imports if imports[n] == module))}"
        for module in modules
    ]
    return [part for line in lines for part in ("", line)][1:]


@dataclass(slots=True)
class _Step:
    """The code of one entry: a call of its method, or else the fields for ``flow.place``."""

    entry: Entry
    call: Call | None
    fields: Mapping[str, Any] = field(default_factory=dict)


class _Script:
    """Builds the script entry by entry, tracking what the generated code has created so far."""

    def __init__(self, entries: list[Entry], name: str, registry: Registry) -> None:
        self._name, self._registry = name, registry
        self._entries = {entry["id"]: entry for entry in entries}
        self._methods = {type: method for method, type in methods(registry).items()}
        self._built: dict[str, Entry] = {}
        self._pending = {
            (entry["id"], port): list(targets)
            for entry in entries
            if self._can_be_drawn(entry)
            for port, targets in enumerate(entry["wires"])
        }
        self._senders: dict[str, list[tuple[str, int]]] = {}
        for output, targets in self._pending.items():
            for target in targets:
                self._senders.setdefault(target, []).append(output)
        self._steps: list[_Step] = []
        self._implicit_tab: str | None = None
        for entry, following in zip(entries, [*entries[1:], None], strict=False):
            self._add(entry, following)

    def _can_be_drawn(self, entry: Entry) -> bool:
        """Return whether ``>>`` can draw all wires of an entry."""

        def has_input(id: Any) -> bool:
            if not isinstance(id, str) or id not in self._entries:
                return False
            cls = self._registry.get(self._entries[id]["type"])
            return cls is None or bool(cls.spec.inputs)

        wires = entry.get("wires")
        return isinstance(wires, list) and all(
            isinstance(port, list) and all(map(has_input, port)) and len(port) == len(set(port))
            for port in wires
        )

    def _add(self, entry: Entry, following: Entry | None) -> None:
        id = entry["id"]
        if following is not None and self._is_implicit_tab(entry, following):
            self._implicit_tab = id
        else:
            is_drawn = (id, 0) in self._pending
            entry = entry | {"wires": [[] for _ in entry["wires"]]} if is_drawn else entry
            call = self._call(entry)
            if call:
                for source in call.wired:
                    self._pending[source.id, source.port].pop(0)
            fields = {key: value for key, value in entry.items() if key not in ("id", "type")}
            self._steps.append(_Step(entry, call, fields))
        self._built[id] = entry

    def _is_implicit_tab(self, entry: Entry, following: Entry) -> bool:
        """Return whether the method of the next node makes this tab by itself."""
        if entry["type"] != "tab" or first_tab(self._built.values()) is not None:
            return False
        cls = self._registry.get(following["type"])
        return (
            same(entry, new_tab(self._name, self._built.__contains__))
            and following.get("z") == entry["id"]
            and cls is not None
            and not cls.spec.config
            and self._call(following) is not None
        )

    def _call(self, entry: Entry) -> Call | None:
        id, method = entry["id"], self._methods.get(entry["type"])
        if method is None:
            return None
        ready = [
            OutputRef(*output)
            for output in self._senders.get(id, ())
            if output[0] in self._built
            and self._pending[output][0] == id
            and self._built[output[0]].get("z") == entry.get("z")
        ]
        call = call_of(entry, method, self._built, self._registry, ready)
        if call is None:
            return None
        if id != free_id(str(entry.get("name") or call.signature.cls.spec.type), self._is_taken):
            call.arguments["id"] = id
        if not call.wired and id in self._senders:
            call.fix_position(entry)  # `>>` would move it
        return call

    def _is_taken(self, id: str) -> bool:
        return id in self._built

    def imports(self) -> dict[str, str]:
        """Return the module of each name that the arguments use."""
        calls = (step.call for step in self._steps if step.call)
        return {name: module for call in calls for name, module in call.imports().items()}

    def lines(self, imported: Iterable[str]) -> list[str]:
        """Return the statements, with variables that hide none of the imported names."""
        wires = [
            (OutputRef(*output), OutputRef(target))
            for output, targets in self._pending.items()
            for target in targets
        ]
        references = [each for wire in wires for each in wire]
        references += [each for step in self._steps if step.call for each in step.call.references()]
        chains = self._chains(references)
        needed = {each.id for each in references}
        ids = [chain[-1].entry["id"] for chain in chains]
        variables = _variables({id: self._label(id) for id in ids if id in needed}, imported)
        if self._implicit_tab:
            variables[self._implicit_tab] = f"flow[{literal(self._implicit_tab)}]"
        for each in references:
            each.variable = variables.get(each.id, "")
        return [
            f"flow = Flow({literal(self._name)})",
            *(_statement(chain, variables.get(chain[-1].entry["id"], "")) for chain in chains),
            *([""] if wires else []),
            *(f"{source!r} >> {target!r}" for source, target in wires),
        ]

    def _label(self, id: str) -> str:
        """Return the words for an entry's variable."""
        entry = self._entries[id]
        name = data_name(id, self._entries, self._registry)
        return str(name or entry.get("label") or entry["type"])

    def _chains(self, references: list[OutputRef]) -> list[list[_Step]]:
        """Join each step to the one before it, if that is its source and has no other use."""
        uses = Counter(each.id for each in references)
        chains: list[list[_Step]] = []
        for step in self._steps:
            source = step.call.source if step.call else None
            before = chains[-1][-1] if chains else None
            follows = source and before and before.call and source.id == before.entry["id"]
            is_only_use = source and not source.port and uses[source.id] == 1
            if follows and is_only_use and len(chains[-1]) < _LONGEST_CHAIN:
                chains[-1].append(step)
            else:
                chains.append([step])
        return chains


def _variables(labels: Mapping[str, str], imported: Iterable[str]) -> dict[str, str]:
    """Return a variable for each label, by the ID of its entry."""
    taken = {*_RESERVED, *imported}
    variables = {}
    for id, label in labels.items():
        stem = snake_case(label)
        names = (f"{stem}_{number}" if number > 1 else stem for number in count(1))
        variables[id] = next(name for name in names if name not in taken)
        taken.add(variables[id])
    return variables


def _statement(chain: list[_Step], variable: str) -> str:
    assigned, first = f"{variable} = " if variable else "", chain[0]
    if first.call is None:
        return call_code(f"{assigned}flow.place", _place_arguments(first), _LINE)
    calls = [(step.call.link(), step.call.pieces()) for step in chain if step.call]
    calls[0] = first.call.head(), calls[0][1]
    return chain_code(calls, assigned, _LINE)


def _place_arguments(step: _Step) -> list[str]:
    fields = {key: value for key, value in step.fields.items() if key != VERSION}
    plain = {key: value for key, value in fields.items() if is_keyword_argument(key, "self")}
    rest = {key: value for key, value in fields.items() if key not in plain}
    return [
        literal(step.entry["type"]),
        f"id={literal(step.entry['id'])}",
        *(f"{key}={literal(value)}" for key, value in plain.items()),
        *([f"**{literal(rest)}"] if rest else []),
    ]
