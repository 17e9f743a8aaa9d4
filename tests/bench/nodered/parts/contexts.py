"""The CPU time of a message whose function touches one entry of a context value, by its size."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from nodered.contest import Contest, rows_of
from nodered.flow_files import Flow
from nodered.parts.functions import chain, cpu_per_message, with_modules
from nodered.rows import Row, row
from nodered.runtimes import VgdInUserDirectory

SIZES = (20, 3000, 30_000)

MESSAGES = 20_000

_ENTRIES = (
    "Array.from({length: SIZE}, (_, i) => "
    "['dev' + i, {state: '0', attributes: {unit: 'W', name: 'Device ' + i}, seen: 0}])"
)
_TABLE = f"global.set('devices', Object.fromEntries({_ENTRIES}));"
_ID = "'dev' + (msg.lap ?? msg.n) % SIZE"
_COUNT = f"const all = global.get('devices'); all[{_ID}].seen++; global.set('devices', all);"
_READ = {"t": "set", "p": "seen", "pt": "msg", "to": "devices.dev7.seen", "tot": "global"}
_LOOKUP = _READ | {"to": "$lookup($globalContext('devices'), 'dev' & n).seen", "tot": "jsonata"}
_MODULE = {"libs": [{"var": "os", "module": "os"}]}

CASES: dict[str, tuple[str, str, list[Mapping[str, Any]]]] = {
    "object": ("lap", _TABLE, [{"func": _COUNT}]),
    "array": (
        "lap",
        "flow.set('readings', Array.from({length: SIZE}, (_, i) => ({time: i, value: i / 4})));",
        [{"func": "const all = flow.get('readings'); all[msg.lap % SIZE] = {time: 1, value: 2};"}],
    ),
    "map": (
        "lap",
        f"context.set('devices', new Map({_ENTRIES}));",
        [{"func": f"context.get('devices').get({_ID}).seen++;"}],
    ),
    "shared": (
        "lap",
        _TABLE,
        [{"func": _COUNT}, {"func": "msg.seen = global.get('devices').dev7.seen;"}],
    ),
    "change": ("lap", _TABLE, [{"func": _COUNT}, {"type": "change", "rules": [_READ]}]),
    "jsonata": ("lap", _TABLE, [{"func": _COUNT}, {"type": "change", "rules": [_LOOKUP]}]),
    "module-burst": ("burst", _TABLE, [{"func": _COUNT, **_MODULE}]),
    "module-lap": ("lap", _TABLE, [{"func": _COUNT, **_MODULE}]),
}
"""How messages arrive, the code that fills the context, and the nodes that use it."""


def flow_of(case: str, size: int) -> Flow:
    """Return the flow of a case."""
    kind, fill, nodes = CASES[case]
    codes = [
        {**node, "func": node.get("func", "").replace("SIZE", str(size)) + "\nreturn msg;"}
        for node in nodes
    ]
    codes[0]["initialize"] = fill.replace("SIZE", str(size))
    if "type" not in codes[-1]:  # else the message would circle without ever leaving V8
        codes.append({"type": "change", "rules": [_READ | {"tot": "str"}]})
    return chain(kind, codes, MESSAGES)


def contexts(contest: Contest) -> Iterator[Row]:
    """Each case at each size, and how much more the largest size costs than the smallest."""
    for case in CASES:
        rows: list[Row] = []
        for size in SIZES[:2] if contest.quick else SIZES:
            name = f"context-{case}-{size}"
            values = contest.in_turn(name, flow_of(case, size), cpu_per_message, in_python=False)
            rows += rows_of(name, "us", values)
        yield from rows
        if len(rows) == len(SIZES):
            growth = rows[-1].node_red / rows[0].node_red, rows[-1].vgd / rows[0].vgd
            yield row(f"context-{case}-growth", "times", *growth)
    yield from in_user_directory(contest)


def in_user_directory(contest: Contest) -> Iterator[Row]:
    """Functions with a module where their tabs run in Node-RED's runtime."""
    contest = replace(contest, vgd=VgdInUserDirectory)
    flows = {
        "userdir-module": chain("lap", with_modules(1), MESSAGES),
        "userdir-context": flow_of("module-lap", 3000),
    }
    for name, flow in flows.items():
        values = contest.in_turn(name, flow, cpu_per_message, in_python=False)
        yield from rows_of(name, "us", values)
