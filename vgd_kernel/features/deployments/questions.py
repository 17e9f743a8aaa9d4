"""The run queries that report a replica's metrics for rollouts, and what waits in its nodes."""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from vgd_kernel.engine import Run
from vgd_kernel.engine.reporting.errors import error_text
from vgd_kernel.engine.state.acknowledgements import PENDING, RECEIPTS
from vgd_kernel.engine.state.contexts import messages_in, questions_in
from vgd_kernel.engine.state.snapshot import HELD
from vgd_kernel.model.document.expand import LISTENERS
from vgd_kernel.model.message import Message
from vgd_kernel.services.inspection import Inspection
from vgd_kernel.toolkit.security.redaction import redact

if TYPE_CHECKING:  # every run attaches these queries, but only a deployment asks them
    from vgd_kernel.features.deployments.probe import Probe

SLOW_MS = tuple(step * 10**power for power in range(5) for step in (1, 1.5, 2, 2.5, 3, 4, 5, 6, 8))
"""Times above which messages are counted as slow; a limit between two counts as the higher one."""

_BOUNDS_S = tuple(ms / 1000 for ms in SLOW_MS)

_INNER = LISTENERS | {"link in", "tool"}
"""No wire leads to these nodes, yet their messages come from inside the flow."""


class _Uncaught:
    """Counts the errors that nothing has handled since a replica's last deploy."""

    def __init__(self) -> None:
        self.reset()

    def reset(self, *_: object) -> None:
        self.count, self.node, self.text = 0, "", ""

    def prepare(self, run: Run) -> None:
        def note(
            _: str, node: str, error: str | BaseException, msg: Message | None, is_caught: bool
        ) -> None:
            if msg is not None and not (is_caught or run.will_retry(msg)):
                self.count, self.node, self.text = self.count + 1, node, error_text(error)

        if run.custody.is_available:
            run.observe_errors(note)
            run.on_deployed.append(self.reset)

    def last(self, run: Run) -> str:
        """Return the last error with its node, as a sentence; empty without one."""
        if (plan := run.plan_of(self.node)) is None:
            return ""
        error = redact(self.text).partition("\n")[0][:200].rstrip(".")
        return f'The last error was in node "{plan.label}": {error}.'


def count_waiting(states: Mapping[str, Any], logs: Mapping[str, list[Any]]) -> dict[str, Any]:
    """Count the ``questions`` and ``messages`` in the states and logs of a snapshot, by node.

    ``in_graphs`` has the graphs and steps of questions that interrupt a thread. ``redelivers`` is
    whether a node that restarts gets its messages again.
    """
    questions = {id: questions_in(state) for id, state in states.items()}
    held = {id: state.get(HELD, ()) for id, state in states.items()} | dict(logs)
    messages = Counter({id: len(messages_in(pieces)) for id, pieces in held.items()})
    messages.update(piece["node"] for piece in logs.get(PENDING, ()) if "node" in piece)
    in_graphs = (each for records in questions.values() for each in records if each.get("graph"))
    return {
        "questions": {id: len(records) for id, records in questions.items() if records},
        "messages": dict(+messages),
        "in_graphs": list({each[key] for each in in_graphs for key in ("node", "graph")}),
        "redelivers": RECEIPTS in logs,
    }


def attach(inspection: Inspection) -> None:
    """Add the ``run.fitness``, ``run.probe`` and ``run.waiting`` queries."""
    run = inspection.running
    probe: Probe | None = None
    uncaught = _Uncaught()
    inspection.on_prepare(uncaught.prepare)

    def waiting() -> dict[str, Any]:
        custody = run().custody
        logs = {PENDING: custody.pending()[0], RECEIPTS: []} if custody.is_on else {}
        return count_waiting(run().contexts.all_states(), logs)

    def sample(ends: Sequence[str] = (), crossed: Sequence[str] = ()) -> dict[str, int]:
        """Time messages for a while; return the samples since the last call."""
        from vgd_kernel.features.deployments.probe import Probe

        nonlocal probe
        if probe is None or probe.run is not run():
            probe = Probe(run())
        return probe.read(frozenset(ends), frozenset(crossed))

    async def read(crossed: Sequence[str] = (), *, memory: bool = False) -> dict[str, Any]:
        """Return the counters since the last deploy, and the run's current status.

        Args:
            crossed: IDs of nodes whose messages were counted in another partition.
            memory: Also estimate the memory, which takes time in large flows.
        """
        from vgd_kernel.features.deployments.canary import SHIFT

        running = run()
        metered = running.meter.read(_BOUNDS_S, since_deploy=True)
        counts = _counts(running, metered["nodes"], frozenset(crossed))
        counts |= {"cpu_s": metered["busy_s"], "uncaught": uncaught.count}
        offers = running.shared_state.offers
        shifts = [offers[id]["shift"].answer() for id in _of_type(running, SHIFT)]
        accounts = running.accounting().values() if memory else ()
        return {
            "counted_s": metered["counted_s"],
            "counts": {key: count for key, count in counts.items() if count},
            "bytes": sum(account.bytes for account in accounts),
            "failures": {id: offers[id]["failure"].answer() for id in _of_type(running, "fitness")},
            "error": uncaught.last(running),
            "shifts": shifts,
            "is_idle": await running.idle(0),
        }

    inspection.questions.add({"run.fitness": read, "run.probe": sample, "run.waiting": waiting})


def _of_type(run: Run, type: str) -> list[str]:
    """Return the IDs of the nodes of a type that respond to queries."""
    return [
        id
        for id in run.shared_state.offers
        if (plan := run.plan_of(id)) and plan.builtin_type == type
    ]


def _counts(run: Run, rows: Mapping[str, Any], crossed: Collection[str]) -> dict[str, float]:
    from vgd_kernel.features.deployments.canary import SHIFT

    plans = {id: plan for id in rows if (plan := run.plan_of(id)) is not None}
    wired = {id for plan in plans.values() for wires in plan.wires for id in wires}
    counts: Counter[str] = Counter(messages=0)
    for id, plan in plans.items():
        row = rows[id]
        is_inner = (
            id in wired or id in crossed or plan.builtin_type in _INNER or plan.container in plans
        )
        if plan.config is not None and not is_inner:
            counts["messages"] += row["sent" if plan.config.is_source() else "received"]
        if plan.builtin_type == SHIFT:  # the messages that it did not pass on went to the canary
            counts["messages"] -= row["received"] - row["sent"]
        counts["errors"] += row["errors"]
        counts[f"received:{id}"] = row["received"]
        counts.update({key: n for key, n in row["totals"].items() if key.startswith("status_")})
        counts["cost"] += row["totals"].get("cost", 0)
        if plan.builtin_type == "fitness":
            counts.update({f"{name}:{id}": total for name, total in row["totals"].items()})
        if row["buckets"] and not (plan.config is None or plan.config.spec.hidden):
            *within, timed = row["buckets"]
            counts["timed"] = max(counts["timed"], timed)
            for ms, count in zip(SLOW_MS, within, strict=True):
                if count == timed:  # none is slower than this or any higher bound
                    break
                counts[f"slow:{ms:g}"] += timed - count
    return dict(counts)
