"""Checks for table nodes that look as if they waited for several workflow steps."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from vgd_kernel.model.checks.view import View, make_problem
from vgd_kernel.model.document.wiring import wires_of
from vgd_kernel.model.errors import Problem


def check_steps(view: View) -> Iterator[Problem]:
    """Yield a warning for each table node that several steps start separately."""
    nodes = [(e, view.configs[e["id"]]) for e in view.running() if e["id"] in view.configs]
    steps = (entry for entry, config in nodes if config.spec.step)
    counts = Counter(target for entry in steps for _, target in wires_of(entry))
    for entry, config in nodes:
        if counts[entry["id"]] < 2 or config.spec.category != "data":
            continue
        combines = getattr(config, "knows_senders", False)
        if not combines and {"stream", "collector"}.isdisjoint(config.spec.roles):
            yield make_problem(
                entry,
                "wires",
                f"This node runs once for each of the {counts[entry['id']]} steps before it, "
                "with that step's results as its table",
                "",
                "To make one table of all their results, put an append tables node in between.",
                code="config",
            )
