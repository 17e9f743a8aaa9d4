"""Finds the loops whose bodies cannot run, for the checks and for the start of a run."""

from collections.abc import Iterator, Mapping

from vgd_kernel.model import Node
from vgd_kernel.model.document.expand import Expanded
from vgd_kernel.model.document.loops import Loop, find_loops, outermost
from vgd_kernel.model.registry import entry_name, has_role

NO_LOOP = (
    'No "for each" step leads to this one, so it has nothing to collect',
    "To get the result of a step, call output() instead of collect().",
)

Refusal = tuple[str, str, str]
"""The ID of the node that cannot run, the cause and the remedy."""


def refusals(flow: Expanded, configs: Mapping[str, Node]) -> Iterator[Refusal]:
    """Yield the problems of all *for each* and *collect* nodes of a flow."""
    loops = find_loops(flow)
    ends = {end for loop in loops.values() for end in loop.ends}
    for id, entry in flow.nodes.items():
        if has_role(entry, "ends loop") and id not in ends and not flow.is_node_disabled(entry):
            yield id, *NO_LOOP
    for loop in loops.values():
        others = [other for other in loops.values() if loop.start not in (other.start, *other.body)]
        for cause, remedy in (*_of_wires(loop, others, flow), *_of_steps(loop, flow, configs)):
            yield loop.start, cause, remedy


def _of_wires(loop: Loop, others: list[Loop], flow: Expanded) -> Iterator[tuple[str, str]]:
    def name(id: str) -> str:
        return f'"{entry_name(flow.nodes[id])}"'

    if any(outermost(flow, id) != id for id in (loop.start, *loop.ends)):
        yield "A loop cannot begin or end inside a subflow", "Move it to a tab."
    if inner := [id for id in loop.body if has_role(flow.nodes[id], "starts loop")]:
        yield (
            f"The loop contains another loop, {name(inner[0])}",
            "End the first one with collect(), or give one loop the combinations of both.",
        )
        return
    members = {loop.start, *loop.body}
    following = set(loop.wiring.downstream(loop.ends)).difference(loop.ends)
    following.update(id for other in others for id in other.body)
    if leaving := [id for id in (loop.start, *loop.body) if id in following]:
        yield (
            f'A wire leaves the loop for {name(leaving[0])} without passing "collect"',
            'Put a "collect" step on that wire.',
        )
    for end in loop.ends:
        if strangers := [id for id in loop.wiring.senders(end) if id not in members]:
            yield (
                f"{name(end)} also gets messages from {name(strangers[0])}, outside the loop",
                'Combine them after it, with "append tables".',
            )


def _of_steps(loop: Loop, flow: Expanded, configs: Mapping[str, Node]) -> Iterator[tuple[str, str]]:
    for id in loop.body:
        config, name = configs.get(id), entry_name(flow.nodes[id])
        if config is not None and (config.listens_or_repeats() or config.outlasts_batches):
            yield (
                f'"{name}" listens or repeats, so an item would never end',
                "Move it out of the loop.",
            )
        if config is not None and flow.nodes[id].get("since"):
            yield (
                f'"{name}" has a watermark (since), which the items of a loop cannot share',
                "Load the increment before the loop, or remove the watermark.",
            )
