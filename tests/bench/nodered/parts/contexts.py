"""The CPU time of a message whose function touches one entry of a context value, by its size."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from figures import Row

from nodered.contest import Contest, rows_of
from nodered.flow_files import Flow
from nodered.parts.functions import chain, cpu_per_message, with_modules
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


def contexts(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Large context values.

    A function changes one entry of an object, an array or a map in the context. In the other cases
    a second function, a *change* node or a JSONata expression also reads the object, or the
    function imports a module. The figure is the CPU time of all processes for each of 20,000
    messages. The runtimes take turns, after one round that warms them up.
    """
    contest = Contest(repetitions)
    for case in CASES:
        for size in SIZES[:2] if quick else SIZES:
            name = f"{case}, {size:,} entries"
            values = contest.in_turn(flow_of(case, size), cpu_per_message, in_python=False)
            yield from rows_of(name, "us", values)
    yield from in_user_directory(contest)


def in_user_directory(contest: Contest) -> Iterator[Row]:
    """Functions with a module where their tabs run in Node-RED's runtime."""
    contest = replace(contest, vgd=VgdInUserDirectory)
    flows = {
        "user directory, no context value": chain("lap", with_modules(1), MESSAGES),
        "user directory, 3,000 entries": flow_of("module-lap", 3000),
    }
    for name, flow in flows.items():
        values = contest.in_turn(flow, cpu_per_message, in_python=False)
        yield from rows_of(name, "us", values)
