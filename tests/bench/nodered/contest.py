"""The same flow on all runtimes: started together, measured in turn."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack
from dataclasses import dataclass, field
from typing import Literal

from figures import Row, beside

from nodered.flow_files import Flow
from nodered.install import Installation, install
from nodered.python_bodies import with_python
from nodered.runtimes import NodeRed, Runtime, Vgd

Contestant = Literal["node-red", "vgd", "vgd-python"]

Measure = Callable[[Runtime], Mapping[str, float]]
"""One repetition on one runtime: value by suffix of the row's name."""

Values = dict[Contestant, dict[str, list[float]]]
"""All repetitions by contestant and suffix."""

Vary = Callable[[Contestant, Flow], Flow]
"""Returns a contestant's own version of a flow."""


def _same(contestant: Contestant, flow: Flow) -> Flow:
    return flow


@dataclass(frozen=True, slots=True)
class Contest:
    """How to measure.

    Attributes:
        repetitions: Of each measurement.
        installation: Where Node-RED is.
        vgd: How VGD is started.
    """

    repetitions: int
    installation: Installation = field(default_factory=install)
    vgd: type[Vgd] = Vgd

    def starters(
        self, flow: Flow, *, vary: Vary = _same, heap_mib: int = 0, in_python: bool = True
    ) -> dict[Contestant, Callable[[], Runtime]]:
        """Return what starts a flow; with Python bodies too when it has function nodes.

        Args:
            flow: What all of them run.
            vary: Gives a contestant topics or ports of its own.
            heap_mib: Limit of Node.js's heap, 0 leaves it.
            in_python: Whether the function bodies have versions in Python.
        """
        theirs, ours = vary("node-red", flow), vary("vgd", flow)
        found: dict[Contestant, Callable[[], Runtime]] = {
            "node-red": lambda: NodeRed(theirs, self.installation, heap_mib=heap_mib),
            "vgd": lambda: self.vgd(ours),
        }
        modules = {library["module"] for entry in flow for library in entry.get("libs", ())}
        has_functions = any(entry["type"] == "function" for entry in flow)
        if in_python and has_functions and modules <= {"perf_hooks"}:
            python = with_python(vary("vgd-python", flow))
            found["vgd-python"] = lambda: self.vgd(python)
        return found

    def in_turn(
        self, flow: Flow, measure: Measure, *, vary: Vary = _same, in_python: bool = True
    ) -> Values:
        """Measure a flow on every runtime, one after the other, again and again.

        An idle runtime costs nothing, so all of them are up at once. The first round warms up
        and is not kept.
        """
        values: Values = {}
        starters = self.starters(flow, vary=vary, in_python=in_python)
        with ExitStack() as stack:
            running = {name: stack.enter_context(start()) for name, start in starters.items()}
            for number in range(1 + self.repetitions):
                for contestant, runtime in running.items():
                    figures = measure(runtime)
                    if number:
                        keep(values.setdefault(contestant, {}), figures)
        return values


def keep(values: dict[str, list[float]], found: Mapping[str, float]) -> None:
    """Add one repetition."""
    for suffix, value in found.items():
        values.setdefault(suffix, []).append(value)


def rows_of(name: str, unit: str, values: Values, suffix: str = "") -> Iterator[Row]:
    """Yield the row of one figure, and another if Python bodies were measured too."""
    theirs = values["node-red"][suffix]
    yield beside(name + suffix, unit, values["vgd"][suffix], "Node-RED", theirs)
    if "vgd-python" in values:
        ours = values["vgd-python"][suffix]
        yield beside(f"{name}{suffix} (VGD's functions in Python)", unit, ours, "Node-RED", theirs)


def require_python_engine(runtime: Runtime) -> None:
    """Fail if a flow whose figures are published as the Python engine's runs elsewhere."""
    log = "\n".join(runtime.lines())
    assert "runs in Node-RED's runtime" not in log, log
