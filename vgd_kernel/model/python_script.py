"""A flow as a Python script that builds it again, entry by entry."""

from __future__ import annotations

import keyword
import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from vgd_kernel.model.flow import Entry, FlowDocument
from vgd_kernel.model.pins import without_pins

_LINE = 100
_RESERVED = frozenset({"flow", "Flow", "self", "type", "id"})


def python_script(document: FlowDocument, name: str = "flow") -> str:
    """Return a script whose ``flow`` is the same document, without its pins.

    Wires are drawn with ``>>`` behind the nodes; those that end nowhere stay with their node.

    Args:
        document: The flow.
        name: Name of the flow.
    """
    entries = without_pins(document).entries()
    ids = {entry["id"] for entry in entries}
    names = _variables(entries)
    wired = [entry for entry in entries if _can_be_drawn(entry, ids)]
    drawn = {entry["id"] for entry in wired}
    lines = [f'"""The flow {name}, as Python."""', "", "from vgd_kernel import Flow", ""]
    lines.append(f"flow = Flow({name!r})")
    for entry in entries:
        fields = {key: value for key, value in entry.items() if key not in ("id", "type")}
        if entry["id"] in drawn:
            fields["wires"] = [[] for _ in entry["wires"]]
        lines.append(_placed(names[entry["id"]], entry, fields))
    wires = [line for entry in wired for line in _wires(entry, names)]
    return "\n".join([*lines, *([""] if wires else []), *wires, ""])


def run_script(document: FlowDocument) -> str:
    """Return lines that run the ``flow`` of such a script to its end, and show what came out."""
    starts = [
        entry["id"]
        for entry in document
        if entry["type"] == "inject" and not entry.get("once") and not entry.get("d")
    ]
    return "\n".join(
        [
            "with flow.run() as run:",
            *(f"    run.send({start!r})" for start in starts),
            "    run.wait(timeout_s=600)",
            "    for value in run.values():",
            "        print(value)",
        ]
    )


def _variables(entries: Iterable[Entry]) -> dict[str, str]:
    """Return a variable for each id: its name, its label or its type, with a number when taken."""
    used: Counter[str] = Counter()
    found = {}
    for entry in entries:
        text = str(entry.get("name") or entry.get("label") or entry["type"])
        slug = re.sub(r"\W+", "_", text.lower(), flags=re.ASCII).strip("_") or "node"
        if slug[0].isdigit() or keyword.iskeyword(slug) or slug in _RESERVED:
            slug = f"{slug}_" if not slug[0].isdigit() else f"node_{slug}"
        used[slug] += 1
        while used[slug] > 1 and f"{slug}_{used[slug]}" in used:
            used[slug] += 1
        variable = slug if used[slug] == 1 else f"{slug}_{used[slug]}"
        used[variable] += variable != slug
        found[entry["id"]] = variable
    return found


def _can_be_drawn(entry: Entry, ids: set[str]) -> bool:
    """Tell whether all wires of an entry are as ``>>`` draws them."""
    wires = entry.get("wires")
    if not isinstance(wires, list) or not all(isinstance(port, list) for port in wires):
        return False
    return all(
        len(port) == len({*map(str, port)}) and all(isinstance(t, str) and t in ids for t in port)
        for port in wires
    )


def _placed(variable: str, entry: Entry, fields: Mapping[str, Any]) -> str:
    """Return the statement that places one entry."""
    plain = {key: value for key, value in fields.items() if _is_argument(key)}
    rest = {key: value for key, value in fields.items() if key not in plain}
    arguments = [_literal(entry["type"]), f"id={_literal(entry['id'])}"]
    arguments += [f"{key}={_literal(value)}" for key, value in plain.items()]
    if rest:
        arguments.append(f"**{_literal(rest)}")
    line = f"{variable} = flow.place({', '.join(arguments)})"
    if len(line) <= _LINE and "\n" not in line:
        return line
    inner = "".join(f"    {argument},\n" for argument in arguments)
    return f"{variable} = flow.place(\n{inner})"


def _is_argument(key: str) -> bool:
    return key.isidentifier() and not keyword.iskeyword(key) and key not in _RESERVED


def _literal(value: Any) -> str:
    """Return a Python literal; texts of several lines read as they are."""
    if isinstance(value, str) and "\n" in value.strip("\n") and _reads_plainly(value):
        return f'"""{value}"""'
    return repr(value)


def _reads_plainly(text: str) -> bool:
    printable = all(character.isprintable() or character == "\n" for character in text)
    return printable and '"""' not in text and "\\" not in text and not text.endswith('"')


def _wires(entry: Entry, names: Mapping[str, str]) -> Iterable[str]:
    ports: Sequence[Sequence[str]] = entry["wires"]
    for port, targets in enumerate(ports):
        source = names[entry["id"]] + (f"[{port}]" if port else "")
        for target in targets:
            yield f"{source} >> {names[target]}"


__all__ = ("python_script", "run_script")
