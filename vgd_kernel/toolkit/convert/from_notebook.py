"""Converts a notebook to a flow whose nodes are wired by the variables that cells share.

A tagged cell starts a node named after its tag. Untagged cells join the previous node, or one
called ``start``. If no cell is tagged, each becomes a node named after the heading above it. The
cell tagged ``parameters`` becomes the tab's environment. Imports, functions and classes are
repeated in the nodes that use them, and variables are passed in ``msg.payload``. The value of a
cell's last line is displayed below its node.
"""

import ast
import json
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from vgd_kernel.model.document.layout import place
from vgd_kernel.model.document.wiring import reachable
from vgd_kernel.model.errors import FlowSyntaxError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.migrations import VERSION, version_of
from vgd_kernel.model.registry import installed
from vgd_kernel.toolkit.python.cell_names import CellNames, Definition, names_of

PARAMETERS = "parameters"
BEGIN, END = "# %% ", "# %%"
"""The lines that enclose the cells in a node's code. Everything outside is generated."""

SHOWN = re.compile(r"(display\(.*|\))  # %%")
"""Matches the generated lines that display a cell's last expression or a Matplotlib figure."""

HIDDEN = "#: "
"""Comments out ``import *``, which is not allowed in a function."""

STEP_Y = 190.0
"""The row spacing, which leaves room for a cell's output below its node."""

MAX_NAME_CHARS = 40
"""The maximum length of a name taken from a heading or a comment."""

_HEADING = re.compile(r"^#+ +(.+)$", re.MULTILINE)
_STARS = re.compile(r"^(from \S+ import \*)", re.MULTILINE)
_TOOLS = re.compile(r"(hide|remove|skip|raises|nbval|jp|injected|papermill)[-_]|scrolled$|auto")
"""Matches tags that are meant for other tools and do not name a node."""
_DROPPED = re.compile(r"\s*([%!?].*|.*\?)$")
_PYPLOT = re.compile(r"^\s*(?:import matplotlib\.|from matplotlib import )pyplot as (\w+)", re.M)
_TIMED = re.compile(r"(\s*)%(?:time|timeit|prun)\s+")
_PYTHON_CELLS = ("%%time", "%%timeit", "%%capture", "%%prun")


@dataclass(slots=True)
class _Unit:
    """The cells that become one node.

    Attributes:
        names: The names that it reads and writes.
        needs: The earlier definitions that it uses, by their order.
        takes: For each input variable, the index of the unit that passes it.
        gives: The variables that it passes to other units.
    """

    name: str
    cells: list[str]
    names: CellNames = field(default_factory=CellNames)
    needs: dict[tuple[int, int], Definition] = field(default_factory=dict)
    takes: dict[str, int] = field(default_factory=dict)
    gives: set[str] = field(default_factory=set)

    @property
    def source(self) -> str:
        return "\n\n".join(self.cells)


def flow_of(notebook: Mapping[str, Any], name: str) -> list[Entry]:
    """Return the entries of a flow that is equivalent to a notebook.

    Args:
        notebook: The notebook as JSON.

    Raises:
        FlowSyntaxError: A cell is not valid Python.
    """
    environment, units = _units(notebook["cells"])
    everything: list[str] = []
    owners: dict[str, int | Definition] = {}
    if environment:
        units.insert(0, _parameters(environment))
    functions: set[str] = set()
    for number, unit in enumerate(units):
        unit.names = names_of(unit.source, number, functions)
        everything += unit.names.everything
        functions |= {name for name, d in unit.names.definitions.items() if d.is_function}
        variables = {name for name, owner in owners.items() if isinstance(owner, int)}
        unit.names.writes |= unit.names.changes & variables
        _resolve(units, number, owners)
        owners |= unit.names.definitions
        owners |= dict.fromkeys(unit.names.writes, number)
    return _entries(name, environment, units, everything)


def _units(cells: Iterable[Mapping[str, Any]]) -> tuple[list[dict[str, Any]], list[_Unit]]:
    """Return the environment of the tab, and the cells that belong together."""
    code: list[tuple[Mapping[str, Any], str, str]] = []
    heading = ""
    for number, cell in enumerate(cells, 1):
        source = "".join(cell["source"])
        if cell["cell_type"] == "code":
            code.append((cell, _clean(source, number), heading or _title(source, number)))
            heading = ""
        elif match := _HEADING.search(source):
            heading = match[1][:MAX_NAME_CHARS]
    tagged = any(_tag(cell) for cell, _, _ in code)
    environment: list[dict[str, Any]] = []
    units: list[_Unit] = []
    for cell, source, title in code:
        if not source.strip():
            continue
        if PARAMETERS in _tags(cell) and (pairs := _environment(source)) is not None:
            environment += pairs
        elif (tag := _tag(cell)) or not units or not tagged:
            units.append(_Unit(tag or ("start" if tagged else title), [source]))
        else:
            units[-1].cells.append(source)
    return environment, units


def _title(source: str, number: int) -> str:
    """Return the first line of a cell where that is a comment, else its number."""
    first = source.strip().partition("\n")[0]
    comment = first.lstrip("#% ")[:MAX_NAME_CHARS] if first.startswith("#") else ""
    return comment or f"cell {number}"


def _tags(cell: Mapping[str, Any]) -> Sequence[str]:
    return cell.get("metadata", {}).get("tags") or ()


def _tag(cell: Mapping[str, Any]) -> str:
    """Return the tag that names a node, empty when there is none."""
    named = (tag for tag in _tags(cell) if tag != PARAMETERS and not _TOOLS.match(tag))
    return next(named, "")


def _clean(source: str, number: int) -> str:
    """Return the code of a cell without magics and shell commands.

    Raises:
        FlowSyntaxError: The rest is not valid Python.
    """
    first, _, rest = source.partition("\n")
    if first.startswith("%%"):
        if not first.startswith(_PYTHON_CELLS):
            return ""  # another language
        source = rest
    source = _TIMED.sub(r"\1", source)
    try:
        ast.parse(source)
    except SyntaxError:
        source = "\n".join(line for line in source.split("\n") if not _DROPPED.match(line))
    try:
        ast.parse(source)
    except SyntaxError as error:
        raise FlowSyntaxError(
            f"Syntax error in cell {number}, line {error.lineno}: {error.msg}. Fix the cell, or "
            "run it in the notebook for details."
        ) from None
    return source.rstrip()


def _environment(source: str) -> list[dict[str, Any]] | None:
    """Return a parameters cell as environment variables, or None if one is not a literal."""
    pairs = []
    for statement in ast.parse(source).body:
        match statement:
            case ast.Assign(targets=[ast.Name(id=name)], value=given):
                pass
            case ast.AnnAssign(target=ast.Name(id=name), value=ast.expr() as given):
                pass
            case _:
                return None
        try:
            value = ast.literal_eval(given)
            text = value if isinstance(value, str) else json.dumps(value)
        except ValueError, TypeError:
            return None
        pairs.append({"name": name, "type": "str" if text is value else "json", "value": text})
    return pairs


def _parameters(environment: Iterable[Mapping[str, Any]]) -> _Unit:
    lines = (f"{pair['name']} = env.get({pair['name']!r})" for pair in environment)
    return _Unit(PARAMETERS, ["\n".join(lines)])


def _resolve(units: Sequence[_Unit], number: int, owners: Mapping[str, int | Definition]) -> None:
    """Find the definitions and earlier units that provide the names a unit reads."""
    unit = units[number]
    waiting, seen = [*unit.names.reads], set(unit.names.definitions)
    for definition in unit.names.definitions.values():
        waiting += definition.reads
    sources: dict[str, int] = {}
    while waiting:
        name = waiting.pop()
        owner = owners.get(name)
        if name in seen or owner is None:
            continue
        seen.add(name)
        if isinstance(owner, Definition):
            unit.needs[owner.order] = owner
            waiting += owner.reads
        else:
            sources[name] = owner
    near = {
        s for s in sources.values() if not any(s in _before(units, o) for o in sources.values())
    }
    for name, source in sources.items():
        _route_variable(units, number, name, source, near)


def _before(units: Sequence[_Unit], number: int) -> set[int]:
    """Return all direct and indirect upstream units of a unit."""
    return set(reachable(units[number].takes.values(), lambda each: units[each].takes.values()))


def _route_variable(
    units: Sequence[_Unit], number: int, name: str, source: int, near: Iterable[int]
) -> None:
    """Route a variable to a unit through the nearest unit that has it or can forward it."""
    way = next(each for each in sorted(near) if each == source or source in _before(units, each))
    units[number].takes[name] = way
    units[way].gives.add(name)
    if way != source and name not in units[way].takes:
        _route_variable(units, way, name, source, set(units[way].takes.values()))


def _entries(
    name: str, environment: list[dict[str, Any]], units: Sequence[_Unit], everything: list[str]
) -> list[Entry]:
    tab = {"id": "tab", "type": "tab", "label": name, "disabled": False, "info": "",
           "env": environment}  # fmt: skip
    run = {"id": "run", "type": "inject", "name": "run", "props": [], "wires": [[]]}
    entries: list[Entry] = [run]
    into: dict[int, str] = {}
    for number, unit in enumerate(units):
        id = f"node-{number}"
        sources = sorted(set(unit.takes.values()))
        code = _code(unit, units, everything, joined=len(sources) > 1)
        waits = any(isinstance(node, ast.Await) for node in ast.walk(ast.parse(unit.source)))
        run_in = "loop" if waits or unit.name == PARAMETERS else "thread"
        node = {"id": id, "type": "python", "name": unit.name, "code": code, "run_in": run_in,
                "wires": [[]], VERSION: version_of("python")}  # fmt: skip
        into[number] = id
        if len(sources) > 1:
            into[number] = f"join-{number}"
            entries.append(
                {"id": into[number], "type": installed().builtin_name("join"),
                 "mode": "custom", "build": "object",
                 "key": "topic", "count": str(len(sources)), "wires": [[id]]}
            )  # fmt: skip
        entries.append(node)
        for source in [f"node-{each}" for each in sources] or ["run"]:
            next(e for e in entries if e["id"] == source)["wires"][0].append(into[number])
        if not any(number in other.takes.values() for other in units):
            shown = f"show-{number}"
            node["wires"] = [[shown]]
            entries.append({"id": shown, "type": "debug", "name": unit.name, "wires": []})
    places = place(entries, step_y=STEP_Y)
    placed = ({**e, "z": "tab", "x": places[e["id"]][0], "y": places[e["id"]][1]} for e in entries)
    return [tab, *placed]


def _code(unit: _Unit, units: Sequence[_Unit], everything: Iterable[str], *, joined: bool) -> str:
    """Return a node's code, which reads its variables, runs the marked cells and sends results."""
    lines = []
    for each in everything:  # not allowed in a function, which this code becomes
        module = each.split()[1]
        lines += [f"import {module}", f"globals().update(vars({module}))"]
    for name, source in sorted(unit.takes.items()):
        where = f"[{_key(units, source)!r}]" if joined else ""
        lines.append(f'{name} = msg["payload"]{where}[{name!r}]')
    lines += [unit.needs[order].source for order in sorted(unit.needs)]
    drawing = next((m[1] for each in units for m in _PYPLOT.finditer(each.source)), "")
    cells = "\n\n".join(_with_display(cell, drawing) for cell in unit.cells)
    lines += [f"{BEGIN}{unit.name}", _STARS.sub(rf"{HIDDEN}\1", cells), END]
    values = ", ".join(f"{name!r}: {name}" for name in sorted(unit.gives))
    if not unit.gives:  # a final node outputs its variables, which may not all be set
        shown = sorted(name for name in unit.names.writes if not name.startswith("_"))
        values = f"name: value for name, value in locals().items() if name in {shown!r}"
    lines.append(f'msg["topic"] = {_key(units, units.index(unit))!r}')
    lines.append(f'msg["payload"] = {{{values}}}')
    return "\n".join([*lines, "return msg"])


def _with_display(cell: str, drawing: str) -> str:
    """Return a cell's source with calls that display its last expression and its figure.

    ``drawing`` is the notebook's name for ``matplotlib.pyplot``, or empty if it has none.
    """
    draws = drawing and re.search(rf"\b{drawing}\.", cell)
    drawn = [f"display({drawing})  # %%"] if draws else []
    *before, last = ast.parse(cell).body or [ast.Pass()]
    lines = cell.split("\n")
    if not isinstance(last, ast.Expr) or (before and before[-1].end_lineno == last.lineno):
        return "\n".join([*lines, *drawn])
    first, end = last.lineno - 1, last.end_lineno or last.lineno
    if lines[end - 1].encode()[last.end_col_offset :].lstrip().startswith(b";"):
        return "\n".join([*lines, *drawn])  # the notebook does not show the value, either
    begin = "display(  # %%"
    if draws and ast.unparse(last).startswith(f"{drawing}.show("):  # it would open a window
        begin, drawn = f"display({drawing}) and (  # %%", []
    return "\n".join([*lines[:first], begin, *lines[first:end], ")  # %%", *lines[end:], *drawn])


def _key(units: Sequence[_Unit], number: int) -> str:
    """Return the unique topic that identifies a unit's message in a join."""
    name = units[number].name
    same = sum(unit.name == name for unit in units[:number])
    return f"{name} {same + 1}" if same else name
