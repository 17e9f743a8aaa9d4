"""Inspection queries that list, inspect, retry and rewind the threads of a run's graphs."""

from functools import partial
from typing import Any

from vgd_kernel.features.ai.graph_model import GRAPH_TYPE
from vgd_kernel.model.errors import FlowError
from vgd_kernel.services.inspection import Inspection, Questions, ReadOnly


def attach(inspection: Inspection) -> None:
    """Register ``graph.threads`` and the queries about a single thread."""
    run = inspection.running

    def graphs(node: str) -> list[str]:
        plans = filter(None, map(run().plan_of, run().shared_state.offers))
        return [p.id for p in plans if p.builtin_type == GRAPH_TYPE and node in ("", p.id, p.name)]

    def threads(node: str = "", **choice: Any) -> list[dict[str, Any]]:
        """Return the threads, each with the ``node`` of its graph."""
        offered = run().shared_state.offered
        return [
            {**row, "node": id}
            for id in graphs(node)
            for row in offered(id, "threads").answer(**choice)
        ]

    async def ask(name: str, /, thread: str, node: str = "", **args: Any) -> Any:
        """Ask the graph that has a thread."""
        offered = run().shared_state.offered
        owners = [id for id in graphs(node) if offered(id, "has").answer(thread)]
        if len(owners) != 1:
            raise FlowError(
                f"Thread {thread!r:.80} was found in {len(owners)} graphs. Specify the node."
                if owners
                else f"No graph has a thread {thread!r:.80}. List the stored threads."
            )
        answer = offered(owners[0], name).answer
        return await Questions({name: answer}).answer(name, {"thread": thread, **args})

    inspection.questions.add(
        {
            "graph.threads": ReadOnly(threads),
            "graph.history": ReadOnly(ask, "history"),
            "graph.state": ReadOnly(ask, "state"),
            "graph.retry": partial(ask, "retry"),
            "graph.go_on": partial(ask, "go_on"),
            "graph.forget": partial(ask, "forget"),
        }
    )
