"""Flows that time themselves: a generator, what is measured, and a counter that stops the clock.

The last node puts ``{"ms": …, "n": …}`` into the global context value ``bench``.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from figures import Row

from nodered.contest import Contest, Values, require_python_engine, rows_of
from nodered.flow_files import Flow, read
from nodered.runtimes import Runtime

FANOUT = 10
"""Wires of the fan-out."""

KINDS = {
    "junction": "junction",
    "change": "change",
    "switch": "switch",
    "template": "template",
    "change-jsonata": "JSONata",
}
"""The nodes of a chain, as the flow files and the rows name them."""


def rates(
    contest: Contest, flow: Flow, per_message: int, *, on_python_engine: bool = False
) -> Values:
    """Return the hops, deliveries or items per second, of which each message makes a number."""

    def measure(runtime: Runtime) -> Mapping[str, float]:
        result = runtime.measure()
        if on_python_engine:
            require_python_engine(runtime)
        return {"": result["n"] * per_message * 1000 / max(result["ms"], 1)}

    return contest.in_turn(flow, measure)


def _chains(contest: Contest, traffic: str, *lengths: int) -> Iterator[Row]:
    for kind, label in KINDS.items():
        for length in lengths:
            flow = read(f"{traffic}-{kind}-{length}")
            values = rates(contest, flow, length + 1, on_python_engine=True)
            yield from rows_of(f"{label}, chain of {length}", "hops/s", values)


def burst(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Core nodes, in a burst.

    A function sends 5,000 to 20,000 messages at once through a chain of ten nodes of one type, and
    a second function counts them and stops the clock. A hop is one delivery to a node, including
    the counter. The JSONata chain consists of *change* nodes with an expression.

    Node-RED and `vgd serve FILE` run the same flow file and take turns, after one round that warms
    them up. VGD uses its Python engine. It also runs a copy of the flow with the two functions
    rewritten in Python.
    """
    return _chains(Contest(repetitions), "burst", 10)


def burst_lengths(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Short and long chains, in a burst.

    A function sends up to 100,000 messages at once through 1 or 50 core nodes, and a second
    function counts them and stops the clock. A hop is one delivery to a node, including the
    counter. Node-RED and VGD's Python engine take turns, after one round that warms them up.
    """
    return _chains(Contest(repetitions), "burst", 1, 50)


def lap(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Core nodes, one message at a time.

    A single message circles thousands of times through 3 or 10 core nodes and a function that
    counts its laps. A hop is one delivery to a node, including the counter. Node-RED and VGD's
    Python engine take turns, after one round that warms them up.
    """
    return _chains(Contest(repetitions), "lap", 3, 10)


def fanout(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """One message to ten receivers.

    A function builds messages that each hold a list of records, and every message goes through ten
    junctions to a counter. The time includes building the messages. The runtimes take turns, after
    one round that warms them up. VGD's Python engine lets receivers that change nothing share one
    copy.
    """
    contest = Contest(repetitions)
    for file, records in (("fanout-100", 8), ("fanout-1000", 83), ("fanout-10000", 833)):
        yield from rows_of(f"{records} records", "deliveries/s", rates(contest, read(file), FANOUT))


def split_join(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Splitting and joining.

    A list of numbers goes through *split* and *join* repeatedly, and the flow times itself. The
    runtimes take turns, after one round that warms them up.
    """
    contest = Contest(repetitions)
    for file, items, name in (
        ("splitjoin-10000", 10_000, "10,000 items"),
        ("splitjoin-10000-mid", 10_000, "10,000 items, each through a function"),
        ("splitjoin-100000", 100_000, "100,000 items"),
    ):
        yield from rows_of(name, "items/s", rates(contest, read(file), items))


def latency(repetitions: int, /, *, quick: bool) -> Iterator[Row]:
    """Latency of three nodes.

    One message at a time goes through a *change*, a *switch* and a function node, and the flow
    times it. Each sample is a percentile of 4,500 messages, which follow 500 that do not count. The
    runtimes take turns.
    """
    contest = Contest(repetitions)

    def measure(runtime: Runtime) -> Mapping[str, float]:
        found = runtime.measure()
        return {"median": found["p50_us"], "99th percentile": found["p99_us"]}

    values = contest.in_turn(read("lat3"), measure)
    for statistic in ("median", "99th percentile"):
        yield from rows_of("", "us", values, statistic)
