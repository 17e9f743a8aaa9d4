"""A flow's fitness functions (*goals*), and how each is computed from a run's counters."""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass

from vgd_kernel.features.deployments.nodes.fitness import Fitness, Measure
from vgd_kernel.features.deployments.questions import SLOW_MS
from vgd_kernel.features.deployments.rollouts.evidence import Tally
from vgd_kernel.model.document.expand import expand
from vgd_kernel.model.errors import NodeConfigError
from vgd_kernel.model.flow import Entry
from vgd_kernel.model.registry import has_type, mention

Counts = Mapping[str, float]
"""A revision's counters for one time slice; see `vgd_kernel.features.deployments.questions`."""

SLOW_SHARE = 0.05
"""Messages that may take longer than the limit of latency, which makes it a 95th percentile."""

_UNITS: Mapping[Measure, str] = {"errors": "%", "latency": "%", "cpu": "ms", "memory": "MB"}


@dataclass(frozen=True, slots=True)
class Goal:
    """One fitness function.

    Attributes:
        id: Its node's ID; empty for the default goal that every flow has.
        name: Its name in messages.
        measure: See the fitness node.
        limit: In the unit of the node's form; None without one.
        tolerance: A fraction; 0.25 tolerates 25 %.
        sign: 1 if more is worse, -1 if less is.
        expression: The language and source; values of different expressions are not compared.
        node: Its node in messages, if ``name`` is only the expression.
    """

    id: str = ""
    name: str = "errors"
    measure: Measure = "errors"
    limit: float | None = None
    tolerance: float = 0.25
    sign: int = 1
    expression: str = ""
    node: str = ""

    @property
    def counts_events(self) -> bool:
        """Whether it is a share of the messages; else it is a mean."""
        return self.measure in ("errors", "latency")

    @property
    def unit(self) -> str:
        return _UNITS.get(self.measure, "")

    @property
    def worst_mean(self) -> float | None:
        """The limit in the unit of `observe`."""
        if self.limit is None or not self.counts_events:
            return self.limit
        return SLOW_SHARE if self.measure == "latency" else self.limit / 100

    def observe(self, counts: Counts) -> Tally:
        """Return a slice's observations; for cost, time and memory a slice is one value."""
        messages = counts.get("messages", 0)
        match self.measure:
            case "errors":
                errors = counts.get("errors", 0)
                return Tally(max(0, messages), errors)
            case "latency":
                bound = next((ms for ms in SLOW_MS if ms >= (self.limit or 0)), SLOW_MS[-1])
                return Tally(counts.get("timed", 0), counts.get(f"slow:{bound:g}", 0))
            case "value":
                return Tally(
                    *(counts.get(f"{n}:{self.id}", 0) for n in ("values", "sum", "squares"))
                )
            case "memory":
                return _one(counts["bytes"] / 1e6) if "bytes" in counts else Tally()
            case _:
                amount = (
                    counts.get("cost", 0)
                    if self.measure == "cost"
                    else counts.get("cpu_s", 0) * 1e3
                )
                return _one(amount / messages) if messages > 0 else Tally()

    def total(self, slices: Iterable[Counts]) -> Tally:
        """Return the combined observations of several slices."""
        tally = Tally()
        for counts in slices:
            tally = tally.plus(self.observe(counts))
        return tally

    def figure(self, tally: Tally) -> float | None:
        """Return the mean in `unit`; None without observations."""
        return tally.mean * (100 if self.counts_events else 1) if tally.count else None

    def show(self, mean: float) -> str:
        figure = mean * 100 if self.counts_events else mean
        number = f"{figure:,.0f}" if abs(figure) >= 999.5 else f"{figure:.3g}"
        return f"{number} {self.unit}".rstrip()


def _one(value: float) -> Tally:
    return Tally(1, value, value * value)


def goals_of(entries: Iterable[Entry]) -> tuple[Goal, ...]:
    """Return the fitness functions of a flow; errors are always among them."""
    listed = list(entries)
    goals = []
    if any(has_type(entry, "fitness") for entry in listed):
        flow = expand(listed)
        for entry in flow.nodes.values():
            tab = flow.containers.get(str(entry.get("z") or ""))
            if has_type(entry, "fitness") and not entry.get("d") and not (tab and tab.disabled):
                with suppress(NodeConfigError):  # the run leaves it out, and says so
                    goals.append(_goal(entry))
    has_errors = any(goal.measure == "errors" for goal in goals)
    return tuple(goals) if has_errors else (Goal(), *goals)


def _goal(entry: Entry) -> Goal:
    node = Fitness.load(entry)
    is_value = node.measure == "value"
    names = {
        "latency": f"messages slower than {node.limit} ms",
        "cpu": "CPU time per message",
        "cost": "cost per message",
        "value": node.expression[:60],
    }
    return Goal(
        entry["id"],
        node.name or names.get(node.measure, node.measure),
        node.measure,
        node.bound,
        node.tolerance / 100,
        -1 if is_value and node.better == "higher" else 1,
        f"{node.language}:{node.expression}" if is_value else "",
        mention(entry) if is_value and not node.name else "",
    )
