"""Finds the start-up messages that would enter a loop whose own message has been restored.

Node-RED loses the message of a polling loop when it restarts, so flows send one at each start. With
saved state, each restart would add a message to the loop.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from typing import NamedTuple

from vgd_kernel.engine.planning.compile import NodePlan
from vgd_kernel.engine.state.stale_locks import neighbors
from vgd_kernel.model.distribution.shared_state import texts_in
from vgd_kernel.model.document.wiring import reachable

_PASSING = frozenset({"change", "debug", "function", "inject", "junction", "link in", "link out"})
_HAS_EFFECT = re.compile(r"\b(?:context|flow|global|setInterval|this)")


class LoopStart(NamedTuple):
    """A node that starts a resumed loop; it is redundant if it does nothing else."""

    id: str
    is_redundant: bool


def loop_starts(nodes: Mapping[str, NodePlan], holding: Collection[str]) -> Iterator[LoopStart]:
    """Yield the nodes that send at start-up into a loop with one of the ``holding`` nodes."""
    starts = {id for id, node in nodes.items() if holding and _sends_once(node)}
    if not starts:
        return
    receivers, senders = neighbors(nodes)
    for holder in nodes.keys() & holding:
        upstream = reachable(senders[holder], senders.__getitem__)
        loop = set(reachable(receivers[holder], receivers.__getitem__)).intersection(upstream)
        sources = [nodes[id] for id in upstream if not senders[id]]
        is_closed = all(map(_is_single_inject, sources))  # else the message may be other work
        own = starts.intersection(upstream) if loop else set()
        outside = {id: [to for to in receivers[id] if to not in loop] for id in nodes if own}
        for id in own:
            before = (nodes[each] for each in reachable([id], outside.__getitem__))
            is_only_start = is_closed and len(own) == 1 and _is_single_inject(nodes[id])
            yield LoopStart(id, is_only_start and all(map(_only_passes, before)))
        starts -= own


def _is_single_inject(node: NodePlan) -> bool:
    repeats = node.entry.get("repeat") or node.entry.get("crontab")
    return node.builtin_type == "inject" and not repeats


def _sends_once(node: NodePlan) -> bool:
    if _is_single_inject(node):
        return bool(node.entry.get("once"))
    return "send(" in str(node.entry.get("initialize"))


def _only_passes(node: NodePlan) -> bool:
    entry = node.entry
    has_modules = entry.get("libs") or entry.get("language") == "python"
    has_effect = has_modules or any(_HAS_EFFECT.search(text) for _, text in texts_in(entry))
    return node.builtin_type in _PASSING and not has_effect
